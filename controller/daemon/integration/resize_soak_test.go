package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func soaks(d crdtypes.Duration, limits ...crdtypes.GuardLimit) func(*v1alpha1.InstanceResize) {
	return func(z *v1alpha1.InstanceResize) { z.Spec.Soak = &crdtypes.Soak{Duration: d, Limits: limits} }
}

func TestEachInstanceIsWatchedBeforeTheNextIsResized(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	w.newResize(soaks("1m", crdtypes.GuardLimit{MaxP99: "300%"}))
	began := w.clock
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%v", z.Status.Conditions)
	require.Equal(t, []string{"pg-1", "pg-2", "pg-0"}, k.order)
	require.GreaterOrEqual(t, w.clock.Sub(began), 3*time.Minute)
	for _, x := range z.Status.Targets {
		require.Equal(t, "15ms", x.Guards[0].Limit)
		require.Equal(t, "5ms", x.Guards[0].Worst)
	}
}

func TestFailedSoakRollsBack(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	w.newResize(soaks("1m", crdtypes.GuardLimit{MaxP99: "300%"}))
	for range 500 {
		_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
		require.NoError(t, err)
		// The second one is slow with its new size.
		if z := w.resized("grow"); states(z)["pg-2"] == crdtypes.TargetSoaking && len(k.order) == 2 {
			w.slowFrom("n2", w.clock)
			break
		}
		w.after(time.Second)
	}

	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		`"pg-2" violated a guard at memory 2Gi: p99 1s for`, "all changes were rolled back")
	require.Equal(t, []string{"pg-1", "pg-2", "pg-2", "pg-1"}, k.order)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
	require.Equal(t, "1Gi/1Gi", w.memory(2))
	i := slices.IndexFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool { return x.Pod == "pg-2" })
	require.True(t, z.Status.Targets[i].Guards[0].Broken)
}

func TestASoakThatNobodyMeasuredIsTakenBack(t *testing.T) {
	w := watchful(t)
	newKubelets(w)
	w.newResize(soaks("1m", crdtypes.GuardLimit{MaxErrors: "1%"}))
	_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
	require.NoError(t, err)
	w.agents.remember = nil
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "NotMeasured", "no measurements")
}

func TestASoakIsRefusedWhereItCouldSeeNothing(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	w.slowFrom("n0", w.clock.Add(-time.Hour))
	w.newResize(soaks("1m", crdtypes.GuardLimit{MaxP99: "100ms"}))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		`"pg-0" already violates a guard at its current size`)
	require.Empty(t, k.order)
}

// TestLessMemoryIsWatchedForAWhile has a server whose statements become slow a minute after it was
// given less, when it needs what it has no room for any more.
func TestLessMemoryIsWatchedForAWhile(t *testing.T) {
	for _, bears := range []bool{true, false} {
		w := watchful(t)
		k := newKubelets(w)
		w.newResize(shrinking)
		began := w.clock
		if !bears {
			w.slowFrom("n1", w.clock.Add(time.Minute))
		}

		z := w.resizeAll()
		if bears {
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
			require.GreaterOrEqual(t, w.clock.Sub(began), 3*guard.MemoryDuration)
			continue
		}

		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
			`"pg-1" violated a guard at memory 512Mi: p99 1s for 30s (limit: 11ms)`, "all changes were rolled back")
		require.Equal(t, []string{"pg-1", "pg-1"}, k.order)
		require.Equal(t, "1Gi/1Gi", w.memory(1))
	}
}

func TestMemoryDecreaseWithoutBaselineIsRejected(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	w.agents.remember = nil
	w.newResize(shrinking)
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "NotMeasured", "no measurements")
	require.Empty(t, k.order)
}

func TestSoakWithoutApplicableGuardsNeedsMeasurements(t *testing.T) {
	w := watchful(t)
	newKubelets(w)
	w.newResize(soaks("1m"))
	w.resizeTurn("grow")
	require.Empty(t, w.resized("grow").Status.Targets[0].Guards)
	w.agents.remember = nil
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "NotMeasured", "no measurements")
}

func TestMeasurementGapRollsBackALongSoak(t *testing.T) {
	w := watchful(t)
	newKubelets(w)
	measure := w.agents.remember
	lost := w.clock.Add(30 * time.Second)
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h, err := measure(node, r)
		h.Steps = slices.DeleteFunc(h.Steps, func(s *agentpb.HistoryStep) bool { return !s.GetStart().AsTime().Before(lost) })
		return h, err
	}
	w.newResize(soaks("5m", crdtypes.GuardLimit{MaxErrors: "1%"}))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "NotMeasured", "were received for 2m")
}
