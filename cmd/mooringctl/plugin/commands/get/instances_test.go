package get_test

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// countingAgents reports one server on each node.
type countingAgents struct {
	reads atomic.Int32
	err   error
}

func (a *countingAgents) Read(_ context.Context, _, pod, _, _ string) ([]byte, error) {
	a.reads.Add(1)
	return []byte(plugintest.FoundPage([3]string{"shop", strings.Replace(pod, system.AgentName, "db", 1), "redis"})), a.err
}

func TestInstancesListsWhatPoliciesDeclare(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Policy())
	out, _, err := c.Run(t.Context(), "instances")
	require.NoError(t, err)
	require.Contains(t, out, "NAMESPACE")
	require.Regexp(t, `shop +orders-0 +n1 +primary +orders +postgresql +1 +yes +-`, out)
	require.Regexp(t, `shop +orders-1 +n2 +replica +orders +postgresql +any +no +- +no agent is ready on n2`, out)
	out, errs, err := c.Run(t.Context(), "instances", "-n", "other")
	require.NoError(t, err)
	require.NotContains(t, out, "orders")
	require.Equal(t, "no databasepolicies found in namespace \"other\"\n", errs)
	out, _, err = c.Run(t.Context(), "instances", "-n", "other", "-A")
	require.NoError(t, err)
	require.Contains(t, out, "orders-0")
}

func TestInstancesListsDatabasesWithoutAPolicy(t *testing.T) {
	c := plugintest.WithoutPolicies(t, interceptor.Funcs{})
	out, errs, err := c.Run(t.Context(), "instances")
	require.NoError(t, err)
	require.Regexp(t, `shop +orders-1 +n1 +primary +orders +postgresql +- +- +- +no policy\n`, out)
	require.Regexp(t, `shop +docs-0 +n1 +- +- +mongodb `, out)
	require.NotContains(t, out, "ledger-0")
	require.Contains(t, errs, "adopt -n")

	out, _, err = c.Run(t.Context(), "instances", "-A", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "pod/ledger-0\npod/docs-0\npod/orders-1\n", out)
	out, _, err = c.Run(t.Context(), "describe", "instance", "docs-0")
	require.NoError(t, err)
	require.Contains(t, out, "none (mongodb)")

	for warning, agent := range map[string]plugintest.MetricsReader{
		"mooring-doctor":  {Err: plugintest.Forbidden("", "pods/proxy", "get")},
		"on 1 of 1 nodes": {Text: ""},
	} {
		c.Metrics = agent
		out, errs, err = c.Run(t.Context(), "instances")
		require.NoError(t, err)
		require.Regexp(t, `orders-1 .*not confirmed by an agent`, out)
		require.NotContains(t, out, "docs-0")
		require.Contains(t, errs, warning)
	}
}

func TestInstancesOnAThousandNodes(t *testing.T) {
	var agents, pods []corev1.Pod
	for i := range 1000 {
		node := "n" + strconv.Itoa(i)
		agents = append(agents, *plugintest.AgentPod(node, true))
		pods = append(pods, *plugintest.RunningPod("shop", "db-"+node, node, nil))
	}
	list := func(ctx context.Context, w client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		page, ok := l.(*corev1.PodList)
		if !ok {
			return w.List(ctx, l, opts...)
		}
		o := (&client.ListOptions{}).ApplyOptions(opts)
		switch {
		case o.Namespace == "mooring-system":
			page.Items = agents
		case o.Continue == "":
			page.Items = pods[:o.Limit]
			page.Continue = "next"
		default:
			page.Items = pods[o.Limit:]
		}
		return nil
	}
	c := plugintest.NewCluster(t, interceptor.Funcs{List: list})
	readers := &countingAgents{}
	c.Pods = readers
	out, _, err := c.Run(t.Context(), "instances", "-A", "-o", "name", "--request-timeout", "10m")
	require.NoError(t, err)
	require.Equal(t, 1000, strings.Count(out, "pod/db-"))
	require.EqualValues(t, 1000, readers.reads.Swap(0))

	readers.err = plugintest.Forbidden("", "pods/proxy", "get")
	_, _, err = c.Run(t.Context(), "instances", "-A")
	require.NoError(t, err)
	require.LessOrEqual(t, int(readers.reads.Load()), system.MaxConcurrentQueries, "a forbidden query is not repeated for every node")

	c.Relay = func(s v1alpha1.MetricsSelection) query.Metrics {
		reply := query.Metrics{}
		for _, node := range s.Nodes {
			reply[node] = query.MetricsText{Text: "mooring_unresolved 0\n" +
				`mooring_instance_info{namespace="shop",pod="db-` + node + `",db_system_name="redis"} 1` + "\n"}
		}
		return reply
	}
	out, _, err = c.Run(t.Context(), "instances", "-A", "-o", "name", "--request-timeout", "10m")
	require.NoError(t, err)
	require.Equal(t, 1000, strings.Count(out, "pod/db-"), "the controller relays the metrics")
}

func TestInstancesFailsWithoutANode(t *testing.T) {
	p := plugintest.Policy()
	p.Status.Instances[1].NodeLost = true
	c := plugintest.NewCluster(t, interceptor.Funcs{}, p)
	out, _, err := c.Run(t.Context(), "instances")
	require.ErrorContains(t, err, `lacks node "n2"`)
	require.Regexp(t, `(?s)orders-0.*orders-1`, out)
	_, _, err = c.Run(t.Context(), "get", "instances", "orders-0")
	require.NoError(t, err)
}
