package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// killed has the kernel kill the server of a pod, which its kubelet starts again.
func (w *world) killed(i int) {
	w.Helper()
	pod := w.pod(i)
	s := &pod.Status.ContainerStatuses[0]
	s.RestartCount++
	s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137}
	pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(w.clock)
	w.update(pod)
}

// TestKillAfterAShrinkRollsBack has a server that is killed again and again until it has its
// former memory.
func TestKillAfterAShrinkRollsBack(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	withCaches(w, k)
	w.newResize(soaks("1m"), shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.Cache = v1alpha1.CacheFollow })
	for range 300 {
		w.resizeTurn("grow")
		if w.memory(2) == "512Mi/512Mi" {
			w.killed(2)
		}
		if lifecycle.ResizeFinished(w.resized("grow").Status.Phase) {
			break
		}
		w.after(time.Second)
	}

	z := w.resized("grow")
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Restarted",
		`"pg-2" restarted during the resize (OOMKilled)`, "all changes were rolled back")
	require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "RolledBack", "pg-2": "RolledBack"}, states(z))
	for i := range 3 {
		require.Equal(t, "1Gi/1Gi", w.memory(i))
	}
}

func TestExternalSizeOfAKilledServerIsKept(t *testing.T) {
	w := watchful(t)
	newKubelets(w)
	w.newResize(soaks("1m"), shrinking)
	w.resizeTurn("grow")
	require.Equal(t, "512Mi/512Mi", w.memory(1))
	w.killed(1)
	w.somebodySets(1, "768Mi")
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase, "%+v", z.Status)
	require.Contains(t, z.Status.Targets[0].Message, "the pod has memory 768Mi")
	require.Equal(t, "768Mi/512Mi", w.memory(1))
}

// TestAnAgentForgetsTheSizeWithWhichAServerWasKilled is where agents write limits: a container that
// is started again has those of its pod, and its agent would give it the smaller ones once more.
func TestAnAgentForgetsTheSizeWithWhichAServerWasKilled(t *testing.T) {
	for _, had := range []int64{1 << 30, 2 << 30} { // what its pod has, and what an earlier resize has left
		w := watchful(t)
		k := newKubelets(w)
		k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
		var last int64
		w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
			if r.GetSize() != nil && !r.GetDryRun() {
				last = r.GetSize().GetMemoryBytes()
			}
			return nil
		}
		has := w.agents.nodes["n1"].reply.Instances[0].Resources
		has.MemoryLimitBytes = had
		w.newResize(soaks("1m"), shrinking)
		w.resizeTurn("grow")
		require.EqualValues(t, 512<<20, last)
		w.after(2 * agentLag)
		w.killed(1)
		has.MemoryLimitBytes = 1 << 30
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
		require.Equal(t, had, last)
	}
}

func TestAbortRollsBackRestartedInstances(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
	require.Equal(t, "pg-0", w.turnsOf("grow").Status.Next)
	w.killed(2)
	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(2))
}

// TestAnAgentThatHasNotFoundAServerYetGivesItsSizeBackLater is in the first seconds after a kill, in
// which an agent refuses whatever it is asked for.
func TestAnAgentThatHasNotFoundAServerYetGivesItsSizeBackLater(t *testing.T) {
	for name, change := range map[string]func(*kubelets, *v1alpha1.InstanceResize){
		"where agents write limits": func(k *kubelets, z *v1alpha1.InstanceResize) {
			k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
			shrinking(z)
		},
		"where it is to fit less memory first": func(_ *kubelets, z *v1alpha1.InstanceResize) {
			cpu("900m")(z)
			z.Spec.Resources.Memory = new(resource.MustParse("2Gi"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, k := needing(t, 0)
			var found time.Time
			w.agents.hook = func(string, *agentpb.ApplyRequest) error {
				if w.clock.Before(found) {
					return status.Error(codes.FailedPrecondition, "it was made again since the instance was found; try again in 5s")
				}
				return nil
			}
			w.newResize(soaks("1m"), func(z *v1alpha1.InstanceResize) { change(k, z) })
			w.resizeTurn("grow")
			has := w.agents.nodes["n1"].reply.Instances[0].Resources
			require.False(t, has.MemoryLimitBytes == 1<<30 && has.CpuMillicores == 1000)
			w.after(2 * agentLag)
			w.killed(1)
			found = w.clock.Add(5 * time.Second)
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
			require.EqualValues(t, 1<<30, has.MemoryLimitBytes)
			require.EqualValues(t, 1000, has.CpuMillicores)
		})
	}
}

// TestKillAfterItsTurnRestoresMemory has a server that does not come back with less.
func TestKillAfterItsTurnRestoresMemory(t *testing.T) {
	for name, c := range map[string]struct {
		until func(*v1alpha1.InstanceResize) bool
		ready corev1.ConditionStatus
	}{
		"while the next one is watched": {
			func(z *v1alpha1.InstanceResize) bool { return states(z)["pg-2"] == crdtypes.TargetSoaking }, corev1.ConditionFalse,
		},
		"while somebody is to approve": {func(z *v1alpha1.InstanceResize) bool { return z.Status.Next == "pg-0" }, corev1.ConditionFalse},
		"and is ready again soon":      {func(z *v1alpha1.InstanceResize) bool { return z.Status.Next == "pg-0" }, corev1.ConditionTrue},
	} {
		t.Run(name, func(t *testing.T) {
			w := watchful(t)
			k := newKubelets(w)
			w.newResize(soaks("1m"), shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
			w.resizeTurn("grow")
			for range 300 {
				if c.until(w.resized("grow")) {
					break
				}
				w.after(time.Second)
				w.resizeTurn("grow")
			}

			require.Equal(t, crdtypes.TargetVerified, states(w.resized("grow"))["pg-1"])
			w.after(2 * time.Minute)
			w.killed(1)
			pod := w.pod(1)
			pod.Status.Conditions[0].Status = c.ready
			w.update(pod)
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Restarted",
				`"pg-1" restarted during the resize (OOMKilled)`, "all changes were rolled back")
			require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "RolledBack", "pg-2": "RolledBack"}, states(z))
			require.Equal(t, []string{"pg-1", "pg-2", "pg-1", "pg-2"}, k.order, "who was killed comes first")
		})
	}
}

// TestKillIsNotAnExternalChange has a container with the limits of its pod, of which
// the kubelet says only later that it is another one.
func TestKillIsNotAnExternalChange(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
	told := func(id string) {
		pod := w.pod(1)
		pod.Status.ContainerStatuses[0].ContainerID = "containerd://" + id
		w.update(pod)
	}
	in := w.agents.nodes["n1"].reply.Instances[0]
	in.ContainerId = "first"
	told("first")
	w.newResize(soaks("1m"), shrinking)
	w.resizeTurn("grow")
	require.EqualValues(t, 512<<20, in.Resources.MemoryLimitBytes)
	w.after(2 * agentLag)
	in.ContainerId = "second"
	in.Resources.MemoryLimitBytes = 1 << 30
	w.resizeTurn("grow")
	require.Equal(t, crdtypes.TargetSoaking, states(w.resized("grow"))["pg-1"])
	w.after(time.Second)
	w.killed(1)
	told("second")
	before := w.agents.called("size")
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, before+1, w.agents.called("size"), "its agent forgets the smaller one")
}
