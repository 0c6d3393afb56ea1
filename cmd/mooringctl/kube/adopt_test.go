package kube

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func runningPod(namespace, name, node string, labels map[string]string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: labels},
		Spec:       corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

func foundPage(servers ...[3]string) string {
	text := "mooring_unresolved 0\n"
	for _, s := range servers {
		text += fmt.Sprintf("mooring_instance_info{namespace=%q,pod=%q,db_system_name=%q,container=\"db\"} 1\n", s[0], s[1], s[2])
	}
	return text
}

// withoutPolicies has a CloudNativePG pod, a MongoDB pod without known labels, an application and another tenant.
func withoutPolicies(t *testing.T, hooks interceptor.Funcs) *cluster {
	c := newCluster(t, hooks, agentPod("n1", true),
		runningPod("shop", "orders-1", "n1", map[string]string{
			"cnpg.io/cluster": "orders", "cnpg.io/podRole": "instance", "cnpg.io/instanceRole": "primary",
		}),
		runningPod("shop", "docs-0", "n1", nil), runningPod("shop", "web", "n1", nil), runningPod("bank", "ledger-0", "n1", nil))
	c.metrics.text = foundPage([3]string{"shop", "orders-1", "postgresql"}, [3]string{"shop", "docs-0", "mongodb"},
		[3]string{"bank", "ledger-0", "mariadb"})
	return c
}

func TestInstancesListsDatabasesWithoutAPolicy(t *testing.T) {
	c := withoutPolicies(t, interceptor.Funcs{})
	out, errs, err := c.run(t.Context(), "instances")
	require.NoError(t, err)
	require.Regexp(t, `shop +orders-1 +n1 +primary +orders +postgresql +- +- +- +no policy\n`, out)
	require.Regexp(t, `shop +docs-0 +n1 +- +- +mongodb `, out)
	require.NotContains(t, out, "ledger-0")
	require.Contains(t, errs, "adopt -n")

	out, _, err = c.run(t.Context(), "instances", "-A", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "pod/ledger-0\npod/docs-0\npod/orders-1\n", out)
	out, _, err = c.run(t.Context(), "describe", "instance", "docs-0")
	require.NoError(t, err)
	require.Contains(t, out, "none (mongodb)")

	for warning, agent := range map[string]page{
		"mooring-doctor":  {err: forbidden("", "pods/proxy", "get")},
		"on 1 of 1 nodes": {text: ""},
	} {
		c.metrics = agent
		out, errs, err = c.run(t.Context(), "instances")
		require.NoError(t, err)
		require.Regexp(t, `orders-1 .*not confirmed by an agent`, out)
		require.NotContains(t, out, "docs-0")
		require.Contains(t, errs, warning)
	}
}

// countingAgents reports one server on each node.
type countingAgents struct {
	reads atomic.Int32
	err   error
}

func (a *countingAgents) Read(_ context.Context, _, pod, _, _ string) ([]byte, error) {
	a.reads.Add(1)
	return []byte(foundPage([3]string{"shop", strings.Replace(pod, agentName, "db", 1), "redis"})), a.err
}

func TestInstancesOnAThousandNodes(t *testing.T) {
	var agents, pods []corev1.Pod
	for i := range 1000 {
		node := "n" + strconv.Itoa(i)
		agents, pods = append(agents, *agentPod(node, true)), append(pods, *runningPod("shop", "db-"+node, node, nil))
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
			page.Items, page.Continue = pods[:o.Limit], "next"
		default:
			page.Items = pods[o.Limit:]
		}
		return nil
	}
	c, readers := newCluster(t, interceptor.Funcs{List: list}), &countingAgents{}
	c.pods = readers
	out, _, err := c.run(t.Context(), "instances", "-A", "-o", "name", "--request-timeout", "10m")
	require.NoError(t, err)
	require.Equal(t, 1000, strings.Count(out, "pod/db-"))
	require.EqualValues(t, 1000, readers.reads.Swap(0))

	readers.err = forbidden("", "pods/proxy", "get")
	_, _, err = c.run(t.Context(), "instances", "-A")
	require.NoError(t, err)
	require.LessOrEqual(t, int(readers.reads.Load()), agentsAtOnce, "a forbidden query is not repeated for every node")
}

func TestAdoptPrintsThenCreatesAndNeverOverwrites(t *testing.T) {
	c := withoutPolicies(t, interceptor.Funcs{})
	out, errs, err := c.run(t.Context(), "adopt")
	require.NoError(t, err)
	require.Contains(t, errs, "skipped docs-0: this pod runs mongodb")
	require.NotContains(t, out, "chaos")
	documents, err := manifest.Parse("output", []byte(out))
	require.NoError(t, err)
	require.Len(t, documents, 1)
	_, err = documents[0].Decode()
	require.NoError(t, err)
	var p v1alpha1.DatabasePolicy
	key := client.ObjectKey{Namespace: "shop", Name: "orders"}
	require.Error(t, c.Get(t.Context(), key, &p))

	out, errs, err = c.run(t.Context(), "adopt", "orders", "--apply", "--allow-chaos", "--probe-secret", "login", "--tls-text=false")
	require.NoError(t, err)
	require.Equal(t, "policy shop/orders created\n", out)
	require.Contains(t, errs, "--resource-name=login")
	require.NoError(t, c.Get(t.Context(), key, &p))
	require.True(t, p.Spec.Chaos.Allow)
	require.Equal(t, "login", p.Spec.Probe.SecretRef.Name)
	require.Nil(t, p.Spec.Statements)

	out, errs, err = c.run(t.Context(), "adopt", "orders", "--apply", "--numa", "Pack")
	require.NoError(t, err)
	require.Empty(t, out)
	require.Contains(t, errs, "already covered by policy orders")
	var after v1alpha1.DatabasePolicy
	require.NoError(t, c.Get(t.Context(), key, &after))
	require.Equal(t, p, after)
}

func TestAdoptErrors(t *testing.T) {
	c := withoutPolicies(t, interceptor.Funcs{Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error {
		return forbidden(v1alpha1.GroupName, "databasepolicies", "create")
	}})
	for args, want := range map[string]struct {
		status  int
		message string
	}{
		"-A":                                     {2, "use -n"},
		"--numa sideways":                        {2, "SingleNode"},
		"--probe-secret a;b":                     {2, "secretRef.name"},
		"--probe-secret a --probe-socket-user b": {2, "not both"},
		"ghost":                                  {1, `no database cluster "ghost"`},
		"docs-0":                                 {1, "cannot generate"},
		"--apply":                                {1, "mooring-operator"},
	} {
		_, _, err := c.run(t.Context(), strings.Fields("adopt "+args)...)
		require.ErrorContains(t, err, want.message, args)
		require.Equal(t, want.status, exit(err), args)
	}
}
