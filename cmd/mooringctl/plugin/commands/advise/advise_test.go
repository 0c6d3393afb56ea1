package advise_test

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/advise"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
)

// pages are those of several agents, by their pod.
type pages map[string]string

func (p pages) Read(_ context.Context, _, pod, _, path string) ([]byte, error) {
	text, ok := p[pod]
	if !ok || path != "metrics/advice" {
		return nil, apierrors.NewNotFound(schema.GroupResource{Resource: "pods"}, path)
	}
	return []byte(text), nil
}

// gauges are series in Prometheus' text format, given as NAME{LABELS} VALUE.
func gauges(lines ...string) string {
	slices.Sort(lines)
	var b strings.Builder
	last := ""
	for _, l := range lines {
		if name, _, _ := strings.Cut(l, "{"); name != last {
			b.WriteString("# TYPE " + name + " gauge\n")
			last = name
		}
		b.WriteString(l + "\n")
	}
	return b.String()
}

func TestAdviceOfAllNodesIsOneListWithWhatSavesMostFirst(t *testing.T) {
	orders := `{namespace="shop",pod="orders-0",container="pg",instance="shop/orders-0/pg"`
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.AgentPod("n1", true), plugintest.AgentPod("n2", true), plugintest.AgentPod("n3", true))
	c.Pods = pages{
		"mooring-agent-n1": gauges(
			"mooring_instance_advised_cpu_cores"+orders+"} 1.5", "mooring_instance_spare_cpu_cores"+orders+"} 0.5",
			"mooring_instance_partner_ratio"+orders+`,partner="shop/cards-0/pg"} 0.31`),
		"mooring-agent-n2": gauges(
			`mooring_instance_advised_memory_bytes{namespace="shop",pod="big-0",instance="b"} 1073741824`, `mooring_instance_spare_memory_bytes{namespace="shop",pod="big-0",instance="b"} 3221225472`,
			`mooring_instance_advised_memory_bytes{namespace="shop",pod="small-0",instance="s"} 2147483648`, `mooring_instance_spare_memory_bytes{namespace="shop",pod="small-0",instance="s"} -1073741824`,
			`mooring_instance_advised_cpu_cores{namespace="else",pod="ledger-0",instance="l"} 1`, `mooring_instance_spare_cpu_cores{namespace="else",pod="ledger-0",instance="l"} 1`),
	}
	out, errs, err := c.Run(t.Context(), "advise")
	require.NoError(t, err)
	require.Regexp(t, `(?s)big-0 +n2 +- +- +4Gi +1Gi +-.*orders-0 +n1 +2 +1500m +- +- +shop/cards-0/pg \(31%\).*small-0 +n2 +- +- +1Gi +2Gi.*`+
		`possible savings: CPU 500m, memory 3Gi; instances that need more: 1`, out)
	require.NotContains(t, out, "ledger")
	require.Contains(t, errs, "no data from 1 nodes whose agents are outdated or not responding: n3")

	out, _, err = c.Run(t.Context(), "advise", "-A", "-o", "json")
	require.NoError(t, err)
	var l advise.Result
	require.NoError(t, json.Unmarshal([]byte(out), &l))
	require.Len(t, l.Items, 4)
	require.Equal(t, advise.Size{Limit: 4 << 30, Advised: 1 << 30}, l.Items[0].Memory)
	require.Contains(t, l.Silent, "n3")

	c.Pods = pages{}
	_, _, err = c.Run(t.Context(), "advise")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	_, _, err = plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "advise")
	require.ErrorContains(t, err, "check that Mooring is installed there")
}
