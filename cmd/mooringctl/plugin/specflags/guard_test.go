package specflags

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestNetworkGuardFlags(t *testing.T) {
	for text, want := range map[string]crdtypes.GuardLimit{
		"max-round-trip=200ms":  {MaxRoundTrip: new(crdtypes.Duration("200ms"))},
		"max-retransmissions=5": {MaxRetransmissions: new(int32(5))},
		"max-resets=0":          {MaxResets: new(int32(0))},
		"max-failed-connects=1": {MaxFailedConnects: new(int32(1))},
	} {
		g, err := faultspec.ParseGuard(text)
		require.NoError(t, err)
		require.Equal(t, want, g.GuardLimit)
		_, err = ParseSoak(time.Minute, []string{text})
		require.ErrorContains(t, err, "only in experiments")
	}

	_, err := faultspec.ParseGuard("max-resets=1%")
	require.ErrorContains(t, err, `"1%" is not a whole number per second`)
}

func TestGuardsAsFlags(t *testing.T) {
	rate := intstr.FromString("50%")
	delay := crdtypes.Duration("10s")
	long := crdtypes.Duration("30s")
	for text, want := range map[string]v1alpha1.Guard{
		"max-p99=300%":                   {Of: v1alpha1.GuardOthers, GuardLimit: crdtypes.GuardLimit{MaxP99: "300%"}},
		"max-errors=1%,of=targets":       {Of: v1alpha1.GuardTargets, GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}},
		"min-rate=50%,for=30s,of=others": {Of: v1alpha1.GuardOthers, GuardLimit: crdtypes.GuardLimit{MinRate: &rate, For: &long}},
		"for=30s,max-replication-delay=10s": {
			Of:         v1alpha1.GuardOthers,
			GuardLimit: crdtypes.GuardLimit{MaxReplicationDelay: &delay, For: &long},
		},
	} {
		g, err := faultspec.ParseGuard(text)
		require.NoError(t, err)
		require.Equal(t, want, g, text)
	}
}
