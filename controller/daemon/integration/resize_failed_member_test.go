package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func (w *world) loseAgent(i int) {
	node := fmt.Sprint("n", i)
	w.agents.nodes[node].err = &fleet.Error{Node: node, Reason: fleet.Unreachable}
}

func (w *world) loseNode(i int) {
	notReady(i)(w)
	w.loseAgent(i)
}

func TestSurvivorGrowsAtOnce(t *testing.T) {
	for name, fail := range map[string]func(*world){
		"a lost node":     func(w *world) { w.loseNode(1) },
		"a hung server":   func(w *world) { w.says(1, "") },
		"a disputed role": func(w *world) { w.says(1, "primary") },
		"a quota for limits that agents write": func(w *world) {
			resizeByAgents(w)
			w.memoryQuota("4Gi")
			w.loseNode(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := asked(t)
			newKubelets(w)
			fail(w)
			w.newResize(resizeOfPods("grow", "pg-0"))
			w.resizeTurn("grow")
			require.EqualValues(t, 2*gi, w.cgroupOf("n0").MemoryLimitBytes, "%+v", w.resized("grow").Status)
		})
	}
}

func TestGrowthSkipsAFailedMember(t *testing.T) {
	loseNode := func(w *world) { w.loseNode(2) }
	recreate := func(w *world) { w.madeAnew(2) }
	for name, c := range map[string]struct {
		when crdtypes.ResizeState
		fail func(*world)
	}{
		"lost before the resize":     {"", loseNode},
		"lost before its turn":       {crdtypes.TargetPending, loseNode},
		"lost in its turn":           {crdtypes.TargetResizing, loseNode},
		"lost while it is monitored": {crdtypes.TargetSoaking, loseNode},
		"lost but still ready":       {crdtypes.TargetPending, func(w *world) { w.loseAgent(2) }},
		"recreated before its turn":  {crdtypes.TargetPending, recreate},
		"just lost":                  {"", func(w *world) { w.loseAgent(2) }},
		"restarted": {crdtypes.TargetSoaking, func(w *world) {
			pod := w.pod(2)
			pod.Status.ContainerStatuses[0].RestartCount++
			w.update(pod)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			newKubelets(w)
			w.newResize(soaks("30s"))
			for states(w.resized("grow"))["pg-2"] != c.when {
				require.False(t, lifecycle.ResizeFinished(w.resized("grow").Status.Phase))
				w.resizeTurn("grow")
				w.after(5 * time.Second)
			}

			c.fail(w)
			z := w.resizeAll()
			require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Verified", "pg-1": "Verified", "pg-2": "Skipped"}, states(z))
			require.Equal(t, []string{"2Gi/2Gi", "2Gi/2Gi"}, []string{w.memory(0), w.memory(1)})
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "MembersSkipped", "2 of 3", "pg-2")
		})
	}
}

func TestDecreaseSkipsNoMember(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.loseNode(2)
	w.newResize(shrinking)
	requireResizeRejected(t, w.resizeAll(), string(fleet.Unreachable), "pg-2")
	require.Empty(t, k.order)
}

func TestLoadFromAFailedMemberDoesNotUndoGrowth(t *testing.T) {
	for failed, want := range map[bool]string{true: "2Gi/2Gi", false: "1Gi/1Gi"} {
		w := newWorld(t)
		newKubelets(w)
		w.agents.remember = past(w.clock.Add(time.Second), w.clock.Add(time.Hour))
		w.newResize(resizeOfPods("grow", "pg-0"), soaks("2m", crdtypes.GuardLimit{MaxP99: "300%"}))
		w.resizeTurn("grow")
		if failed {
			w.loseNode(1)
		}
		w.resizeAll()
		require.Equal(t, want, w.memory(0))
	}
}

func TestSkippedMemberFollowsAnAutoscaledCluster(t *testing.T) {
	s := newScaling(t)
	s.loseNode(1)
	s.newResize()
	s.run(5)
	require.Equal(t, "1Gi/1Gi", s.memory(1))
	s.agents.nodes["n1"].err = nil
	s.run(5)
	s.requireMemory(2048, 0)
}

func TestGrowthDoesNotWaitForTheAutomaticGrowthOfALostMember(t *testing.T) {
	s := newScaling(t)
	s.wantsCPU(state.DemandThrottled, 2000, 1)
	s.run(1)
	s.loseNode(1)
	s.newResize()
	s.resizeAll()
	require.Equal(t, "2Gi/2Gi", s.memory(0))
}

func TestFollowerWaitsOnlyForAHealthyMember(t *testing.T) {
	for failed, want := range map[bool]int64{false: 1000, true: 2000} {
		s := newScaling(t)
		if failed {
			notReady(1)(s.world)
		}
		s.wantsCPU(state.DemandThrottled, 2000, 0)
		s.run(3)
		s.requireCPU(2000, 2000, want)
	}
}

func TestGrowthThatRestartsReplicasSparesThePrimary(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	k.restarts["pg-1"] = true
	k.restarts["pg-2"] = true
	w.newResize()
	require.Equal(t, map[string]crdtypes.ResizeState{"pg-0": "Pending", "pg-1": "Skipped", "pg-2": "Failed"}, states(w.resizeAll()))
}

func TestSurvivorIsNotTheTrialOfAnUnknownOperator(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.ownPods("example.com/v1", "Database")
	w.loseNode(1)
	w.newResize()
	_, z := w.again("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", "allowAgent")
	require.Empty(t, k.order)
}

func TestGrowthOvertakesADecreaseThatWaitsForAFailedMember(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(shrinking)
	w.finishFirstTarget(notReady(0))
	w.newResize(resizeOfPods("more", "pg-2"))
	w.finish("more")
	requireCondition(t, w.resizeAll().Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Changed", "has grown")
	require.Equal(t, "2Gi/2Gi", w.memory(2))
}

func TestResizeEndsIfItsCRDCannotSkip(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	next := w.hooks.SubResourcePatch
	w.hooks.SubResourcePatch = func(
		ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		if z, ok := o.(*v1alpha1.InstanceResize); ok && states(z)["pg-2"] == crdtypes.TargetSkipped {
			return apierrors.NewInvalid(z.GroupVersionKind().GroupKind(), z.Name, nil)
		}
		return next(ctx, c, sub, o, p, opts...)
	}
	w.loseNode(2)
	w.newResize()
	_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
	require.Error(t, err)
	requireCondition(t, w.resizeAll().Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "OutdatedCRD")
}

func TestExperimentEndsWithItsLostNode(t *testing.T) {
	w := newWitnessed(t)
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Pods: []string{"pg-1"}}
		e.Spec.Duration.Duration = 10 * time.Minute
	})
	w.chaos("lag")
	w.chaos("lag")
	w.losesNode()
	require.Equal(t, v1alpha1.MemberDead, w.stateAfter(5*time.Second))
	w.chaos("lag")
	require.False(t, lifecycle.TargetEnded(&w.lag().Status.Targets[0]), "the lease has not expired: %+v", w.lag().Status)
	for range 6 {
		w.stateAfter(5 * time.Second)
		w.chaos("lag")
	}
	require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase, "%+v", w.lag().Status)
}

func TestDecreaseEndsWithItsLostNode(t *testing.T) {
	w := newWitnessed(t)
	k := newKubelets(w.world)
	w.newResize(resizeOfPods("grow", "pg-1"), shrinking, soaks("30m"), func(z *v1alpha1.InstanceResize) { z.Spec.Timeout = "30m" })
	for range 3 {
		w.resizeTurn("grow")
		w.stateAfter(5 * time.Second)
	}

	require.Equal(t, crdtypes.TargetSoaking, states(w.resized("grow"))["pg-1"], "%+v", w.resized("grow").Status)
	k.stuck["pg-1"] = corev1.PodCondition{Type: corev1.PodResizeInProgress, Status: corev1.ConditionTrue}
	w.losesNode()
	for range 4 {
		w.stateAfter(5 * time.Second)
		w.resizeTurn("grow")
	}

	require.True(t, lifecycle.ResizeFinished(w.resized("grow").Status.Phase), "%+v", w.resized("grow").Status)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}
