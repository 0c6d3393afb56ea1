package chaos_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const partitionCommand = "chaos run --policy orders --fault net-partition --set other-sites=all --duration 1m "

func TestSiteFlagsTargetAllInstancesOfTheSite(t *testing.T) {
	for flags, site := range map[string]v1alpha1.Site{
		"--zone b":                   {Label: v1alpha1.ZoneLabel, Value: "b"},
		"--site example.com/rack=r1": {Label: "example.com/rack", Value: "r1"},
	} {
		c := plugintest.NewCluster(t, interceptor.Funcs{})
		_, _, err := c.Run(t.Context(), strings.Fields(partitionCommand+flags)...)
		require.NoError(t, err)
		var all v1alpha1.ChaosExperimentList
		require.NoError(t, c.List(t.Context(), &all))
		spec := all.Items[0].Spec
		require.Equal(t, v1alpha1.ChaosTarget{Policy: "orders", Site: &site, Count: new(intstr.FromString("100%"))}, spec.Target)
		require.Equal(t, v1alpha1.SitePeersAll, spec.Fault.NetworkPartition.OtherSites)
	}
}

func TestInvalidSiteFlagsAreUsageErrors(t *testing.T) {
	for flags, message := range map[string]string{
		"--zone=":                 `invalid --zone ""`,
		"--zone a,b":              `invalid --zone "a,b"`,
		"--site rack":             "LABEL=VALUE",
		"--site =r1":              "LABEL=VALUE",
		"--zone b --site rack=r1": "specify only one",
		"--zone b --role primary": "remove --role",
		"--zone b --count 1":      "remove --role",
	} {
		_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), strings.Fields(partitionCommand+flags)...)
		require.ErrorContains(t, err, message, flags)
		require.Equal(t, 2, plugintest.ExitStatus(err), flags)
	}
}
