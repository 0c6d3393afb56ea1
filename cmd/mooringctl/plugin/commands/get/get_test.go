package get_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/get"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestTypesHaveTheNamesOfTheAPI(t *testing.T) {
	files, err := filepath.Glob(plugintest.DeployDir + "crds/mooring.dev_*.yaml")
	require.NoError(t, err)
	// A query exists only while a command waits for its reply.
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_diagnosticqueries.yaml") })
	// Stored sizes are the controller's state. The plugin shows them with the instances.
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_databasesizes.yaml") })
	require.Len(t, resources.Types(), len(files)+1, "instances have no file")
	taken := map[string]bool{}
	for _, n := range resources.Types() {
		for _, name := range n.Names {
			require.False(t, taken[name], "two types are called %q", name)
			taken[name] = true
		}
	}

	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var crd struct {
			Spec struct {
				Scope string
				Names struct {
					Kind, Plural, Singular string
					ShortNames             []string
				}
			}
		}
		require.NoError(t, yaml.Unmarshal(text, &crd))
		names := crd.Spec.Names
		for _, name := range append(names.ShortNames, names.Plural, names.Singular, names.Kind, names.Singular+".mooring.dev") {
			n, err := resources.Lookup(name)
			require.NoError(t, err)
			require.Equal(t, names.Plural, n.Names[0])
			require.Equal(t, crd.Spec.Scope == "Cluster", n.ClusterScoped, name)
		}
	}
}

func TestGetShowsInstancesWithTheirSizeAndWhatIsDoneToThem(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.BusyCluster()...)
	out, _, err := c.Run(t.Context(), "get", "instances")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 +n1 +primary +orders +postgresql +1 +yes +resize to CPU 2 +-`, out)
	require.Regexp(t, `orders-1 +n2 +replica +orders +postgresql +any +no +net-delay delay=300ms +no agent`, out)
	require.NotContains(t, out, "MEMORY")

	out, _, err = c.Run(t.Context(), "get", "in", "orders-0", "orders-1", "-o", "wide")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 .* 2 +- +orders\n`, out, "the kubelet's word counts more than the spec")
	require.Regexp(t, `orders-1 .* 1500m +4Gi +orders\n`, out)

	out, _, err = c.Run(t.Context(), "get", "instances", "-l", "role=replica", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "pod/orders-1\n", out)
	_, _, err = c.Run(t.Context(), "get", strings.TrimSpace(out))
	require.NoError(t, err, "what -o name prints can be asked for")

	out, _, err = c.Run(t.Context(), "get", "instance/orders-1", "-o", "json")
	require.NoError(t, err)
	var in get.Instance
	require.NoError(t, json.Unmarshal([]byte(out), &in))
	require.Equal(t, "4Gi", in.Memory.String())
	require.Equal(t, "chaosexperiment.mooring.dev/slow", in.Operations[0].Object)

	_, _, err = c.Run(t.Context(), "get", "instance", "ghost")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, `"ghost"`)
}

func TestGetShowsLostSizes(t *testing.T) {
	grow := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "past"}}
	grow.Spec.Resources.Memory = new(resource.MustParse("2Gi"))
	grow.Status = v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeDone, Targets: []v1alpha1.ResizeTargetStatus{
		{Pod: "orders-0", State: crdtypes.TargetVerified, TemplateSize: &v1alpha1.ResizeResources{Memory: new(resource.MustParse("1Gi"))}},
	}}
	grow.Status.Targets[0].OwnerPatch = "kubectl patch statefulset orders"
	c := plugintest.NewCluster(t, interceptor.Funcs{}, append(plugintest.BusyCluster(), grow)...)
	out, _, err := c.Run(t.Context(), "get", "instances")
	require.NoError(t, err)
	require.Regexp(t,
		`orders-0 .*reverted to its pod template's size, memory 1Gi; instanceresize.mooring.dev/past requested memory 2Gi`, out)
	require.Contains(t, out, "; to make it permanent, run: kubectl patch statefulset orders")
}

func TestSizesAreOmittedWithoutPodAccess(t *testing.T) {
	c := plugintest.NewCluster(t,
		interceptor.Funcs{List: func(ctx context.Context, w client.WithWatch, l client.ObjectList, o ...client.ListOption) error {
			if _, pods := l.(*corev1.PodList); pods {
				return plugintest.Forbidden("", "pods", "list")
			}
			return w.List(ctx, l, o...)
		}}, plugintest.BusyCluster()...)
	out, errs, err := c.Run(t.Context(), "get", "instances", "-o", "wide")
	require.NoError(t, err)
	require.Contains(t, out, "orders-1")
	require.Contains(t, errs, "ClusterRole view")
	_, _, err = c.Run(t.Context(), "get", "instances", "-l", "role=replica")
	require.Equal(t, 1, plugintest.ExitStatus(err), "nobody can tell which have the label")
}

func TestGetListsObjectsAsKubectlDoes(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.BusyCluster()...)
	out, _, err := c.Run(t.Context(), "get", "chaos", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "chaosexperiment.mooring.dev/past\nchaosexperiment.mooring.dev/slow\n", out)
	out, _, err = c.Run(t.Context(), "get", "experiments", "-l", "drill=friday")
	require.NoError(t, err)
	require.Contains(t, out, "slow")
	require.NotContains(t, out, "past")
	out, errs, err := c.Run(t.Context(), "get", "experiments", "-n", "bank")
	require.NoError(t, err)
	require.Empty(t, out)
	require.Equal(t, "no chaosexperiments found in namespace \"bank\"\n", errs)

	out, _, err = c.Run(t.Context(), "get", "chaosexperiment.mooring.dev/slow", "-o", "yaml")
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, yaml.UnmarshalStrict([]byte(out), &x))
	require.Equal(t, "ChaosExperiment", x.Kind)
	out, _, err = c.Run(t.Context(), "get", "experiments", "-o", "json")
	require.NoError(t, err)
	var list struct {
		Kind  string
		Items []v1alpha1.ChaosExperiment
	}
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Equal(t, "List", list.Kind)
	require.Equal(t, "mooring.dev/v1alpha1", list.Items[1].APIVersion)

	out, _, err = c.Run(t.Context(), "get", "experiment", "slow", "ghost")
	require.Equal(t, 1, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, `there is no experiment "ghost" in namespace "shop"`)
	require.Contains(t, out, "slow", "what is there is shown all the same")
}

func TestDescribeShowsAllThatIsKnown(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, append(plugintest.BusyCluster(), plugintest.SystemObjects()...)...)
	out, _, err := c.Run(t.Context(), "describe", "experiment", "slow")
	require.NoError(t, err)
	for _, says := range []string{
		"net-delay delay=300ms", "  duration: 1s\n", "orders-1 on n2 active\n", "phase Active\n", "Slow", "the agent took long",
	} {
		require.Contains(t, out, says)
	}
	require.NotContains(t, out, "of another object")
	require.NotContains(t, out, "recovered", "nobody knows yet")

	c.Metrics.Text = `# TYPE mooring_instance_info gauge
mooring_instance_info{namespace="shop",pod="orders-0",container="pg"} 1
# TYPE mooring_instance_cpuset_info gauge
mooring_instance_cpuset_info{namespace="shop",pod="orders-0",container="pg",cpus="0-3",mems="1"} 1
mooring_instance_cpuset_info{namespace="bank",pod="orders-0",container="pg",cpus="9",mems="9"} 1
# TYPE mooring_instance_memory_in_use_bytes gauge
mooring_instance_memory_in_use_bytes{namespace="shop",pod="orders-0",container="pg"} 3221225472
# TYPE mooring_instance_numa_local_ratio gauge
mooring_instance_numa_local_ratio{namespace="shop",pod="orders-0",container="pg"} 0.98
# TYPE mooring_fault_active gauge
mooring_fault_active{namespace="shop",pod="orders-0",container="pg",kind="freeze"} 1
mooring_fault_active{namespace="shop",pod="orders-0",container="pg",kind="io-error"} 0
`
	out, _, err = c.Run(t.Context(), "describe", "instance", "orders-0")
	require.NoError(t, err)
	for _, says := range []string{"role primary", "node n1, NUMA node 1", "CPU 2, memory -",
		"resize to CPU 2 (instanceresize.mooring.dev/grow): resizing",
		"CPUs 0-3, memory of NUMA nodes 1 (98% of memory is local)", "in use 3Gi", "freeze is active"} {
		require.Contains(t, out, says)
	}
	require.NotContains(t, out, "io-error")

	out, errs, err := c.Run(t.Context(), "describe", "instance", "orders-1")
	require.NoError(t, err)
	require.Contains(t, out, "no, no agent is ready on n2")
	require.Contains(t, errs, "has not discovered this instance")

	c.Metrics.Err = plugintest.Forbidden("", "pods/proxy", "get")
	out, errs, err = c.Run(t.Context(), "describe", "instance", "orders-0")
	require.NoError(t, err)
	require.Contains(t, out, "role primary")
	require.Contains(t, errs, "mooring-doctor")
	out, _, err = c.Run(t.Context(), "describe", "policy", "orders")
	require.NoError(t, err)
	require.Contains(t, out, "orders-1 on n2 not ready: no agent is ready on n2\n")
}

func TestEveryTypeCanBeListedAndDescribed(t *testing.T) {
	for _, n := range resources.Types() {
		if n.List == nil {
			continue
		}

		o := n.Object.DeepCopyObject().(client.Object)
		o.SetName("x")
		if !n.ClusterScoped {
			o.SetNamespace("shop")
		}

		c := plugintest.NewCluster(t, interceptor.Funcs{}, o)
		for _, args := range []string{"get " + n.Names[0], "get " + n.Title() + " x -o wide", "describe " + n.Title() + " x"} {
			out, _, err := c.Run(t.Context(), strings.Fields(args)...)
			require.NoError(t, err, args)
			require.Contains(t, out, "x", args)
		}
	}
}

func TestAMoveForANodePoolIsShownWithWhatClientsNoticed(t *testing.T) {
	p := &v1alpha1.NodePool{}
	p.Status.Moves = []v1alpha1.PoolMove{
		{Instance: "db/pg-0/server", Node: "n1", To: 1, State: v1alpha1.MoveMoved, P99Before: "2ms", P99During: "4ms"},
		{Instance: "db/pg-1/server", Node: "n2", To: 1, State: v1alpha1.MoveMoved},
	}
	var out strings.Builder
	progress.PrintStatus(&plugin.Client{Out: &out}, progress.NewReporter(&out, nil), p)
	require.Equal(t, "db/pg-0/server on n1 moved from NUMA node 0 to 1: p99 2ms before, 4ms during\n"+
		"db/pg-1/server on n2 moved from NUMA node 0 to 1\n", out.String())
}
