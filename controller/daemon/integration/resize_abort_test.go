package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// abort has alice abort the resize "grow", and returns what the webhook warns of.
func (w *world) abort() []string {
	w.Helper()
	z := w.resized("grow")
	after := z.DeepCopy()
	after.Spec.Abort = true
	after.Generation++
	w.submit("alice", z, after)
	answer := w.ask(after, z)
	require.True(w, answer.Allowed)
	w.update(after)
	return answer.Warnings
}

// TestAResizeThatIsAbortedIsTakenBack aborts one after each of its turns, and has another controller
// take over after the next.
func TestAResizeThatIsAbortedIsTakenBack(t *testing.T) {
	soaking := func(z *v1alpha1.InstanceResize) { z.Spec.Soak = &crdtypes.Soak{Duration: "30s"} }
	approved := func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary }
	for name, change := range map[string]func(*v1alpha1.InstanceResize){
		"at once": func(*v1alpha1.InstanceResize) {},
		"soaking": soaking,
		"asking":  approved,
	} {
		t.Run(name, func(t *testing.T) {
			met := map[crdtypes.ResizeState]bool{}
			for turns := 0; ; turns++ {
				w := newWorld(t)
				k := newKubelets(w)
				w.newResize(change)
				for range turns {
					w.resizeTurn("grow")
					w.after(5 * time.Second)
				}

				before := w.resized("grow")
				if lifecycle.ResizeFinished(before.Status.Phase) || turns > 8 {
					break
				}

				for _, s := range states(before) {
					met[s] = true
				}

				given := slices.Compact(slices.Clone(k.order))
				k.order = nil
				require.Empty(t, w.abort())
				w.resizeTurn("grow")
				w.fresh()
				z := w.resizeAll()
				require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
				says := "all changes were rolled back"
				if len(given) == 0 {
					says = "nothing was changed"
				}

				requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Aborted",
					"the resize was aborted by alice; "+says)
				require.Contains(t, []string{"0/3", "0/0"}, z.Status.Progress)
				slices.Reverse(given)
				require.Equal(t, given, slices.Compact(k.order), "the last one first")
				for i := range 3 {
					require.Equal(t, "1Gi/1Gi", w.memory(i))
				}
			}
			require.True(t, met[crdtypes.TargetVerified] || met[crdtypes.TargetSoaking], "%v", met)
		})
	}
}

func TestRollbackRunsInReverseOrder(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	k.refuse = func(pod string, dry bool) error {
		if !dry && pod == "pg-1" { // pg-2 is promoted meanwhile
			for i, role := range map[int]string{0: "replica", 2: "primary"} {
				p := w.pod(i)
				p.Labels["role"] = role
				w.update(p)
			}
		}
		return nil
	}
	k.stuck["pg-2"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: "Deferred"}
	w.newResize()
	for range 5 {
		w.resizeTurn("grow")
		w.after(time.Second)
	}

	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"pg-1", "pg-0", "pg-2", "pg-0", "pg-1"}, slices.Compact(k.order))
}

func TestAnInstanceThatCannotBeTakenBackHoldsUpNoOther(t *testing.T) {
	for name, change := range map[string]func(*world){
		"somebody has changed it": func(w *world) { w.somebodySets(2, "3Gi") },
		"it is made again": func(w *world) {
			require.NoError(t, w.kube.Delete(t.Context(), w.pod(2)))
			p := fixture.Pod(2)
			p.UID = "another"
			require.NoError(t, w.kube.Create(t.Context(), p))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			newKubelets(w)
			w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
			require.Equal(t, "pg-0", w.turnsOf("grow").Status.Next)
			change(w)
			w.abort()
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Aborted",
				"some changes could not be rolled back, see status.targets")
			require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "RolledBack", "pg-2": "Failed"}, states(z))
			require.Equal(t, "1Gi/1Gi", w.memory(1))
		})
	}
}

func TestCPUThatIsTakenAwayInStepsComesBackAtOnce(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("500m"))
	for len(k.cpus) < 2 {
		w.resizeTurn("grow")
		w.after(time.Second)
	}
	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"800m", "640m", "1"}, k.cpus)
}

func TestAResizeThatIsSuspendedCanBeAborted(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	w.resizeTurn("grow")
	z := w.resized("grow")
	z.Spec.Suspend = true
	w.update(z)
	requireCondition(t, w.turnsOf("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonSuspended)
	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.turnsOf("grow").Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestLateAbortIsReported(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Contains(t, w.abort()[0], "already finished (Complete)")
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, "2Gi/2Gi", w.memory(1))
}

func TestResizeRequesterIsRecorded(t *testing.T) {
	for _, policy := range []string{"pg", "nobody's"} {
		w := newWorld(t)
		newKubelets(w)
		w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Policy = policy })
		w.submit("alice", nil, w.resized("grow"))
		w.after(lifecycle.StartGrace + time.Second)
		w.resizeTurn("grow")
		w.fresh()
		require.Equal(t, "alice", w.resizeAll().Status.RequestedBy)
	}
}
