package deploy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"
	"sigs.k8s.io/yaml"
)

// lookups answers the chart's calls of lookup.
type lookups struct{ dynamic.Interface }

func (l lookups) GetClientFor(version, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	resource, _ := meta.UnsafeGuessKindToResource(schema.FromAPIVersionAndKind(version, kind))
	return l.Resource(resource), true, nil
}

func TestAnUpgradeKeepsTheSettingOfTLSText(t *testing.T) {
	const (
		on       = "--tls-text-by-default"
		byPolicy = "--tls-text-by-default=false"
		never    = "--tls-text=false"
		agent    = `{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: mooring-agent, namespace: m},
			spec: {template: {spec: {containers: [{name: sidecar}, {args: [%s]}]}}}}`
	)
	with := func(args ...string) []string { return []string{fmt.Sprintf(agent, strings.Join(args, ", "))} }
	for name, c := range map[string]struct {
		live  []string
		value any
		want  []string
	}{
		"install or template": {nil, "auto", []string{on}},
		"upgrade while off":   {with("--log-json"), "auto", []string{on, byPolicy}},
		"upgrade, old values": {with("--log-json"), nil, []string{on, byPolicy}},
		"second upgrade":      {with(on, byPolicy), "auto", []string{on, byPolicy}},
		"upgrade while on":    {with(on), "auto", []string{on}},
		"turned on":           {with(on, byPolicy), true, []string{on}},
		"turned off":          {with(on), false, []string{on, never}},
		"stays off":           {with(on, never), "auto", []string{on, never}},
	} {
		var live []runtime.Object
		for _, text := range c.live {
			o := &unstructured.Unstructured{}
			require.NoError(t, yaml.Unmarshal([]byte(text), o))
			live = append(live, o)
		}

		loaded, err := loader.Load("helm/mooring")
		require.NoError(t, err)
		set := map[string]any{"agent": map[string]any{"tlsText": c.value}, "tls": map[string]any{"mode": "certManager"}}
		values, err := util.ToRenderValues(loaded, set, common.ReleaseOptions{Namespace: "m"}, nil)
		require.NoError(t, err)
		provider := lookups{fake.NewSimpleDynamicClient(runtime.NewScheme(), live...)}
		rendered, err := engine.RenderWithClientProvider(loaded, values, provider)
		require.NoError(t, err)
		flags := regexp.MustCompile(`--tls-text\S*`).FindAllString(rendered["mooring/templates/agent.yaml"], -1)
		require.Equal(t, c.want, flags, name)
	}
}
