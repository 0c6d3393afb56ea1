package kube

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func TestTypesHaveTheNamesOfTheAPI(t *testing.T) {
	files, err := filepath.Glob("../../../deploy/crds/mooring.dev_*.yaml")
	require.NoError(t, err)
	require.Len(t, nouns(), len(files)+1, "instances have no file")
	taken := map[string]bool{}
	for _, n := range nouns() {
		for _, name := range n.names {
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
			n, err := nounOf(name)
			require.NoError(t, err)
			require.Equal(t, names.Plural, n.names[0])
			require.Equal(t, crd.Spec.Scope == "Cluster", n.cluster, name)
		}
	}
}

// busy is a cluster in which an instance is broken and another resized.
func busy() []client.Object {
	until := metav1.NewMicroTime(time.Now().Add(30 * time.Second))
	slow := experiment("slow")
	slow.UID, slow.Labels = "u1", map[string]string{"drill": "friday"}
	slow.Status = status(v1alpha1.ExperimentActive, v1alpha1.ChaosTargetStatus{Pod: "orders-1", Node: "n2", State: v1alpha1.ChaosActive, Deadline: &until})
	slow.Status.Fault = "net-delay delay=300ms"
	past := experiment("past")
	past.Status = status(v1alpha1.ExperimentRecovered, v1alpha1.ChaosTargetStatus{Pod: "orders-0", State: v1alpha1.ChaosEnded})
	grow := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}}
	grow.Spec.Resources.CPU = new(resource.MustParse("2"))
	grow.Status = v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeRunning, Targets: []v1alpha1.ResizeTargetStatus{{Pod: "orders-0", State: v1alpha1.TargetResizing}}}
	p := policy()
	p.Spec.Selector.MatchLabels = map[string]string{"app": "orders"}
	for i := range p.Status.Instances {
		p.Status.Instances[i].Container = "pg"
	}
	pod := func(name, role string) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": "orders", "role": role}},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "pg", Resources: corev1.ResourceRequirements{
				Limits: corev1.ResourceList{"cpu": resource.MustParse("1500m"), "memory": resource.MustParse("4Gi")},
			}}}},
		}
	}
	resized := pod("orders-0", "primary")
	resized.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "pg", Resources: &corev1.ResourceRequirements{Limits: corev1.ResourceList{"cpu": resource.MustParse("2")}}}}
	return []client.Object{p, slow, past, grow, resized, pod("orders-1", "replica"),
		&corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "e1"}, InvolvedObject: corev1.ObjectReference{UID: "u1"}, Type: "Warning", Reason: "Slow", Message: "the agent took long"},
		&corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "e2"}, InvolvedObject: corev1.ObjectReference{UID: "u2"}, Reason: "Else", Message: "of another object"},
	}
}

func TestGetShowsInstancesWithTheirSizeAndWhatIsDoneToThem(t *testing.T) {
	c := newCluster(t, interceptor.Funcs{}, busy()...)
	out, _, err := c.run(t.Context(), "get", "instances")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 +n1 +primary +orders +postgresql +1 +yes +resize to CPU 2 +-`, out)
	require.Regexp(t, `orders-1 +n2 +replica +orders +postgresql +any +no +net-delay delay=300ms +no agent`, out)
	require.NotContains(t, out, "MEMORY")

	out, _, err = c.run(t.Context(), "get", "in", "orders-0", "orders-1", "-o", "wide")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 .* 2 +- +orders\n`, out, "the kubelet's word counts more than the spec")
	require.Regexp(t, `orders-1 .* 1500m +4Gi +orders\n`, out)

	out, _, err = c.run(t.Context(), "get", "instances", "-l", "role=replica", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "pod/orders-1\n", out)
	_, _, err = c.run(t.Context(), "get", strings.TrimSpace(out))
	require.NoError(t, err, "what -o name prints can be asked for")

	out, _, err = c.run(t.Context(), "get", "instance/orders-1", "-o", "json")
	require.NoError(t, err)
	var in instance
	require.NoError(t, json.Unmarshal([]byte(out), &in))
	require.Equal(t, "4Gi", in.Memory.String())
	require.Equal(t, "chaosexperiment.mooring.dev/slow", in.Operations[0].Object)

	_, _, err = c.run(t.Context(), "get", "instance", "ghost")
	require.Equal(t, 1, exit(err))
	require.ErrorContains(t, err, `"ghost"`)
}

func TestGetShowsWhoHasItsTemplatesSizeAgain(t *testing.T) {
	grow := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "past"}}
	grow.Spec.Resources.Memory = new(resource.MustParse("2Gi"))
	grow.Status = v1alpha1.InstanceResizeStatus{Phase: v1alpha1.ResizeDone, Targets: []v1alpha1.ResizeTargetStatus{
		{Pod: "orders-0", State: v1alpha1.TargetVerified, TemplateSize: &v1alpha1.ResizeResources{Memory: new(resource.MustParse("1Gi"))}},
	}}
	grow.Status.Targets[0].OwnerPatch = "kubectl patch statefulset orders"
	c := newCluster(t, interceptor.Funcs{}, append(busy(), grow)...)
	out, _, err := c.run(t.Context(), "get", "instances")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 .*reverted to its pod template's size, memory 1Gi; instanceresize.mooring.dev/past requested memory 2Gi`, out)
	require.Contains(t, out, "; to make it permanent, run: kubectl patch statefulset orders")
}

func TestWhoMayNotReadPodsSeesInstancesWithoutTheirSize(t *testing.T) {
	c := newCluster(t, interceptor.Funcs{List: func(ctx context.Context, w client.WithWatch, l client.ObjectList, o ...client.ListOption) error {
		if _, pods := l.(*corev1.PodList); pods {
			return forbidden("", "pods", "list")
		}
		return w.List(ctx, l, o...)
	}}, busy()...)
	out, errs, err := c.run(t.Context(), "get", "instances", "-o", "wide")
	require.NoError(t, err)
	require.Contains(t, out, "orders-1")
	require.Contains(t, errs, "ClusterRole view")
	_, _, err = c.run(t.Context(), "get", "instances", "-l", "role=replica")
	require.Equal(t, 1, exit(err), "nobody can tell which have the label")
}

func TestGetListsObjectsAsKubectlDoes(t *testing.T) {
	c := newCluster(t, interceptor.Funcs{}, busy()...)
	out, _, err := c.run(t.Context(), "get", "chaos", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "chaosexperiment.mooring.dev/past\nchaosexperiment.mooring.dev/slow\n", out)
	out, _, err = c.run(t.Context(), "get", "experiments", "-l", "drill=friday")
	require.NoError(t, err)
	require.Contains(t, out, "slow")
	require.NotContains(t, out, "past")
	out, errs, err := c.run(t.Context(), "get", "experiments", "-n", "bank")
	require.NoError(t, err)
	require.Empty(t, out)
	require.Equal(t, "no chaosexperiments found in namespace \"bank\"\n", errs)

	out, _, err = c.run(t.Context(), "get", "chaosexperiment.mooring.dev/slow", "-o", "yaml")
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, yaml.UnmarshalStrict([]byte(out), &x))
	require.Equal(t, "ChaosExperiment", x.Kind)
	out, _, err = c.run(t.Context(), "get", "experiments", "-o", "json")
	require.NoError(t, err)
	var list struct {
		Kind  string
		Items []v1alpha1.ChaosExperiment
	}
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Equal(t, "List", list.Kind)
	require.Equal(t, "mooring.dev/v1alpha1", list.Items[1].APIVersion)

	out, _, err = c.run(t.Context(), "get", "experiment", "slow", "ghost")
	require.Equal(t, 1, exit(err))
	require.ErrorContains(t, err, `there is no experiment "ghost" in namespace "shop"`)
	require.Contains(t, out, "slow", "what is there is shown all the same")
}

func TestDescribeShowsAllThatIsKnown(t *testing.T) {
	c := newCluster(t, interceptor.Funcs{}, append(busy(), system()...)...)
	out, _, err := c.run(t.Context(), "describe", "experiment", "slow")
	require.NoError(t, err)
	for _, says := range []string{"net-delay delay=300ms", "  duration: 1s\n", "orders-1 on n2 active\n", "phase Active\n", "Slow", "the agent took long"} {
		require.Contains(t, out, says)
	}
	require.NotContains(t, out, "of another object")
	require.NotContains(t, out, "recovered", "nobody knows yet")

	c.metrics.text = `# TYPE mooring_instance_info gauge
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
	out, _, err = c.run(t.Context(), "describe", "instance", "orders-0")
	require.NoError(t, err)
	for _, says := range []string{"role primary", "node n1, NUMA node 1", "CPU 2, memory -", "resize to CPU 2 (instanceresize.mooring.dev/grow): resizing",
		"CPUs 0-3, memory of NUMA nodes 1 (98% of memory is local)", "in use 3Gi", "freeze is active"} {
		require.Contains(t, out, says)
	}
	require.NotContains(t, out, "io-error")

	out, errs, err := c.run(t.Context(), "describe", "instance", "orders-1")
	require.NoError(t, err)
	require.Contains(t, out, "no, no agent is ready on n2")
	require.Contains(t, errs, "has not discovered this instance")

	c.metrics.err = forbidden("", "pods/proxy", "get")
	out, errs, err = c.run(t.Context(), "describe", "instance", "orders-0")
	require.NoError(t, err)
	require.Contains(t, out, "role primary")
	require.Contains(t, errs, "mooring-doctor")
	out, _, err = c.run(t.Context(), "describe", "policy", "orders")
	require.NoError(t, err)
	require.Contains(t, out, "orders-1 on n2 not ready: no agent is ready on n2\n")
}

func TestEveryTypeCanBeListedAndDescribed(t *testing.T) {
	for _, n := range nouns() {
		if n.list == nil {
			continue
		}
		o := n.one.DeepCopyObject().(client.Object)
		o.SetName("x")
		if !n.cluster {
			o.SetNamespace("shop")
		}
		c := newCluster(t, interceptor.Funcs{}, o)
		for _, args := range []string{"get " + n.names[0], "get " + n.title() + " x -o wide", "describe " + n.title() + " x"} {
			out, _, err := c.run(t.Context(), strings.Fields(args)...)
			require.NoError(t, err, args)
			require.Contains(t, out, "x", args)
		}
	}
}
