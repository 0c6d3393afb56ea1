package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// pooled gives the world's nodes labels and makes a pool of the first two.
func pooled(w *world, change ...func(*v1alpha1.NodePool)) {
	w.Helper()
	for _, n := range []struct{ name, tier string }{{"n0", "core"}, {"n1", "core"}, {"n2", "test"}} {
		err := w.kube.Create(w.Context(), roomyNode(n.name, "tier", n.tier))
		if err != nil {
			require.ErrorContains(w, err, "already exists")
		}
	}

	p := &v1alpha1.NodePool{
		ObjectMeta: metav1.ObjectMeta{Name: "core", Generation: 1},
		Spec: v1alpha1.NodePoolSpec{
			NodeSelector: metav1.LabelSelector{MatchLabels: map[string]string{"tier": "core"}},
			CPU:          v1alpha1.PoolLines{Blue: 60, Yellow: 75, Red: 90}, Memory: v1alpha1.PoolLines{Blue: 70, Yellow: 80, Red: 88},
		},
	}
	for _, c := range change {
		c(p)
	}
	require.NoError(w, w.kube.Create(w.Context(), p))
}

// roomyNode has 16 CPUs and 64Gi, and a label.
func roomyNode(name, key, value string) *corev1.Node {
	n := &corev1.Node{}
	n.Name = name
	n.Labels = map[string]string{key: value}
	n.Status.Allocatable = cpuAndMemory("16", "64Gi")
	n.Status.Allocatable[corev1.ResourcePods] = resource.MustParse("110")
	return n
}

// addSpare adds a node without instances to the pool "core".
func (w *world) addSpare(name string) {
	w.Helper()
	require.NoError(w, w.kube.Create(w.Context(), roomyNode(name, "tier", "core")))
	spare := *w.agents.nodes["n1"]
	spare.reply = &agentpb.StatusReply{Pool: &agentpb.Pool{NodePool: "core", Places: []*agentpb.PoolPlace{
		{Resource: "cpu", Capacity: 10000, Blue: 0.6, Yellow: 0.75, Red: 0.9},
		{Resource: "memory", Capacity: 4 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88},
	}}}
	w.agents.nodes[name] = &spare
}

// measured has agents say what they make of their pool: instances may use that many of ten
// processors.
func (w *world) measured(pool string, millicores ...int64) {
	for i, committed := range millicores {
		level := "free"
		if committed > 9000 {
			level = "red"
		}
		w.agents.nodes[[]string{"n0", "n1", "n2"}[i]].reply.Pool = &agentpb.Pool{Class: "standard",
			NodePool: pool,
			Places: []*agentpb.PoolPlace{
				{Resource: "cpu", Committed: committed, Capacity: 10000, Blue: 0.6, Yellow: 0.75, Red: 0.9, Level: level},
				{Resource: "memory", Committed: 1 << 30, Capacity: 4 << 30, Blue: 0.7, Yellow: 0.8, Red: 0.88, Level: "free"},
			}}
	}
}

func (w *world) pool(name string) *v1alpha1.NodePool {
	w.Helper()
	after, err := w.r.reconcile(w.Context(), key{kind: kindPool, name: name})
	require.NoError(w, err)
	require.Positive(w, after)
	var p v1alpha1.NodePool
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Name: name}, &p))
	return &p
}

func (w *world) tellNodes() {
	w.Helper()
	for _, n := range []string{"n0", "n1", "n2"} {
		_, err := w.r.reconcile(w.Context(), key{kind: kindNode, name: n})
		require.NoError(w, err)
	}
}

func TestAPoolsLinesReachItsNodesAndNoOther(t *testing.T) {
	w := newWorld(t)
	sent := map[string]*agentpb.Lines{}
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		sent[node] = r.GetPolicy().GetLines()
		return nil
	}
	w.tellNodes()
	require.Len(t, sent, 3)
	require.Nil(t, sent["n0"])

	overcommit := int32(250)
	pooled(w, func(p *v1alpha1.NodePool) { p.Spec.CPUOvercommitPercent = &overcommit })
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolApplied, metav1.ConditionFalse, "NotInForce", "2 of 2")
	w.tellNodes()
	require.Equal(t, "standard", sent["n1"].GetClass())
	require.Equal(t, "core", sent["n1"].GetNodePool())
	require.InDelta(t, 2.5, sent["n1"].GetCpuOvercommit(), 0)
	require.Equal(t, []float64{0.6, 0.75, 0.9}, sent["n1"].GetCpu())
	require.Nil(t, sent["n2"])

	// The thresholds count as applied only when the agents report them.
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolApplied, metav1.ConditionFalse, "NotInForce",
		"has not reported usage")
	calls := w.agents.called("policy")
	w.measured("core", 9500, 2500)
	w.tellNodes()
	require.Equal(t, calls, w.agents.called("policy"))
	st := w.pool("core").Status
	requireCondition(t, st.Conditions, v1alpha1.PoolApplied, metav1.ConditionTrue, "Applied", "all 2 nodes")
	require.Equal(t, v1alpha1.PoolLevels{Free: 1, Red: 1}, st.Levels)
	require.EqualValues(t, 60, st.CPUPercent)
	require.EqualValues(t, 25, st.MemoryPercent)

	// Whoever comes next finds out what the agents go by.
	w.fresh()
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolApplied, metav1.ConditionTrue, "Applied")

	pooled(w, func(p *v1alpha1.NodePool) {
		p.Name = "mine"
		p.Spec.NodeSelector.MatchLabels = map[string]string{"tier": "core"}
	})
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolApplied, metav1.ConditionFalse, "Conflict", `"n0" and "mine"`)
	w.tellNodes()
	require.Nil(t, sent["n0"], "a node of two pools goes by neither")
}

func TestAPoolThatSelectsNothingSaysSo(t *testing.T) {
	w := newWorld(t)
	for name, row := range map[string]struct {
		selector metav1.LabelSelector
		reason   string
	}{
		"empty":  {metav1.LabelSelector{}, "NoNodes"},
		"nobody": {metav1.LabelSelector{MatchLabels: map[string]string{"tier": "none"}}, "NoNodes"},
		"invalid": {
			metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "tier", Operator: "Like"}}}, "InvalidSelector",
		},
	} {
		pooled(w, func(p *v1alpha1.NodePool) {
			p.Name = name
			p.Spec.NodeSelector = row.selector
		})
		st := w.pool(name).Status
		requireCondition(t, st.Conditions, v1alpha1.PoolApplied, metav1.ConditionFalse, row.reason)
		require.Zero(t, st.Nodes)
	}
}

func TestPoolListsMisplacedInstances(t *testing.T) {
	w := newWorld(t)
	for i, n := range []string{"n0", "n1"} {
		w.agents.nodes[n].reply.Instances[0].Engine = []string{"postgresql", "redis"}[i]
	}

	pooled(w, func(p *v1alpha1.NodePool) {
		p.Spec.Admits = &v1alpha1.PoolAdmission{Engines: []v1alpha1.Engine{"postgresql"}}
	})
	requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolSeparated, metav1.ConditionFalse, "Strangers",
		`db/pg-1 (redis) on "n1"`)
	for name, row := range map[string]struct {
		selector metav1.LabelSelector
		status   metav1.ConditionStatus
		reason   string
	}{
		"all":       {metav1.LabelSelector{MatchLabels: map[string]string{"app": "pg"}}, metav1.ConditionTrue, "Separated"},
		"primaries": {metav1.LabelSelector{MatchLabels: map[string]string{"role": "primary"}}, metav1.ConditionFalse, "Strangers"},
		"invalid": {
			metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "Like"}}},
			metav1.ConditionUnknown, "InvalidSelector",
		},
	} {
		pooled(w, func(p *v1alpha1.NodePool) {
			p.Name = name
			p.Spec.Admits = &v1alpha1.PoolAdmission{PodSelector: &row.selector}
		})
		requireCondition(t, w.pool(name).Status.Conditions, v1alpha1.PoolSeparated, row.status, row.reason)
	}
}

// redLine has the agent of one node refuse sizes above a limit, as it does above its red line.
func redLine(w *world, node string, most *int64) {
	w.agents.hook = func(n string, r *agentpb.ApplyRequest) error {
		if n != node || r.GetSize() == nil || r.GetAboveRed() || r.GetSize().GetMemoryBytes() <= *most {
			return nil
		}
		return agentRejection(codes.OutOfRange, agentpb.Rejection_ABOVE_RED_LINE,
			`resize "db/pg-1/server": with 2048 MiB of memory this machine would be above its red line of 88 %: 1500 MiB would fit`,
			"; see `mooringctl pool`, or pass --above-red to override")
	}
}

func TestAResizeAboveTheRedLineIsRefusedWithWhereThereIsRoom(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	pooled(w)
	w.measured("core", 2500, 9500, 2500)
	w.addSpare("spare")
	w.agentPods()
	most := int64(1500 << 20)
	redLine(w, "n1", &most)
	w.newResize()
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, reasonAboveRed, "1500 MiB would fit",
		`capacity is available on node "spare";`, "aboveRed")
	require.NotContains(t, z.Status.Conditions[0].Message, "--above-red")
	require.Equal(t, "1Gi/1Gi", w.memory(1))

	require.NoError(t, w.kube.Delete(t.Context(), z))
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.AboveRed = true })
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, "2Gi/2Gi", w.memory(1))
}

func TestKubeletResizeRespectsNodeCapacity(t *testing.T) {
	says := noRoom(agentpb.Rejection_ABOVE_NODE, `resize "db/pg-1/server": 614400 MiB of memory is more than this machine has (65536 MiB)`)
	for _, aboveRed := range []bool{false, true} {
		w := newWorld(t)
		k := newKubelets(w)
		w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
			if r.GetSize().GetMemoryBytes() > 64<<30 {
				return says
			}
			return nil
		}
		w.newResize(func(z *v1alpha1.InstanceResize) {
			z.Spec.Resources.Memory = new(resource.MustParse("600Gi"))
			z.Spec.AboveRed = aboveRed
		})
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase, "%+v", z.Status)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, reasonAboveNode,
			inventory.AgentCause(says))
		require.Empty(t, k.order)

		// One that had more than there is before keeps it while it gets more CPU.
		for i := range 3 {
			w.somebodySets(i, "600Gi")
		}
		require.NoError(t, w.kube.Delete(t.Context(), z))
		w.newResize(func(z *v1alpha1.InstanceResize) {
			z.Spec.Resources = v1alpha1.ResizeResources{CPU: new(resource.MustParse("2")), Memory: new(resource.MustParse("600Gi"))}
		})
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	}
}

func TestKubeletResizeRespectsNUMACapacity(t *testing.T) {
	for name, row := range map[string]struct{ lines, aboveRed bool }{
		"on a node with lines": {lines: true}, "on one without": {}, "above the red line": {lines: true, aboveRed: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			if row.lines {
				w.measured("core", 2500, 2500, 2500)
			}

			w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
				if r.GetAboveRed() != row.aboveRed {
					return noRoom(agentpb.Rejection_ABOVE_RED_LINE, "it would be above its red line")
				}
				return noRoom(agentpb.Rejection_ABOVE_NUMA_NODE,
					`resize "db/pg-1/server": 4000m of CPU are more than the 2000m of NUMA node 1, where it is: have its DatabasePolicy place it by MinimalNodes`)
			}
			w.newResize(cpu("4"), func(z *v1alpha1.InstanceResize) { z.Spec.AboveRed = row.aboveRed })
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, reasonAboveNUMA,
				"2000m of NUMA node 1", "MinimalNodes")
			require.Empty(t, k.order)
		})
	}
}

func TestLostCapacityRollsBackTheResize(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.measured("core", 2500, 2500, 2500)
	most := int64(4 << 30)
	redLine(w, "n2", &most)
	w.newResize()
	k.refuse = func(pod string, dryRun bool) error {
		if !dryRun {
			most = 1500 << 20 // others take the room once the first is asked for
		}
		return nil
	}
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonAboveRed, "red line")
	for i := range 3 {
		require.Equal(t, "1Gi/1Gi", w.memory(i))
	}
	require.NotContains(t, k.order, "pg-2", "the kubelet was never asked for what does not fit")
}
