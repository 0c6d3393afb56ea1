package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func shrinking(z *v1alpha1.InstanceResize) {
	q := resource.MustParse("512Mi")
	z.Spec.Resources.Memory = &q
}

// TestReservationLastsWhileRollbackIsPossible watches what agents are asked for while three
// instances become smaller, one after the other.
func TestReservationLastsWhileRollbackIsPossible(t *testing.T) {
	w := watchful(t)
	k := newKubelets(w)
	for _, n := range w.agents.nodes {
		n.reply.Pool = &agentpb.Pool{Class: "dedicated"}
	}

	k.refuse = func(pod string, dry bool) error {
		if !dry {
			require.EqualValues(t, 1<<30, w.agents.nodes["n"+pod[3:]].reserved.GetSize().GetMemoryBytes(), "before the limit shrinks")
		}
		return nil
	}
	w.newResize(soaks("3m"), shrinking)
	for range 1000 {
		w.resizeTurn("grow")
		z := w.resized("grow")
		over := lifecycle.ResizeFinished(z.Status.Phase)
		for _, x := range z.Status.Targets {
			kept := w.agents.nodes[x.Node].reserved
			if over {
				require.Nil(t, kept.GetPeriod(), "it is free again")
			} else if x.State != crdtypes.TargetPending {
				require.Equal(t, reserveFor, kept.GetPeriod().AsDuration(), "%s is %s", x.Pod, x.State)
			}
		}

		if over {
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
			// Once a minute for nine, six and three minutes, and once more to free it.
			require.InDelta(t, 9+6+3+3, w.agents.called("reserve"), 3)
			return
		}
		w.after(time.Second)
	}
	require.Fail(t, "the resize does not come to an end")
}

func TestWithoutLinesNoRoomIsKept(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(shrinking)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Zero(t, w.agents.called("reserve"))
}

func TestAnAgentThatIsStartedAgainIsAskedAtOnceToKeepRoom(t *testing.T) {
	w := watchful(t)
	newKubelets(w)
	n := w.agents.nodes["n1"]
	n.reply.Pool = &agentpb.Pool{Class: "dedicated"}
	w.newResize(soaks("3m"), shrinking)
	for range 10 {
		w.resizeTurn("grow")
		w.after(time.Second)
	}
	require.NotNil(t, n.reserved)
	n.session = 2
	n.reserved = nil
	w.resizeTurn("grow")
	require.NotNil(t, n.reserved)

	// One that does not answer is asked again soon, and holds nothing up.
	n.session = 3
	n.reserved = nil
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		if r.GetReserve() != nil {
			return status.Error(codes.Unavailable, "it is being started")
		}
		return nil
	}
	w.resizeTurn("grow")
	require.Nil(t, n.reserved)
	w.agents.hook = nil
	w.after(reserveAgain)
	w.resizeTurn("grow")
	require.NotNil(t, n.reserved)
}

func TestRoomIsKeptForWhatAKubeletIsAskedFor(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	n := w.agents.nodes["n1"]
	n.reply.Pool = &agentpb.Pool{Class: "dedicated"}
	k.stuck["pg-1"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonDeferred}
	taken := true
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		if r.GetReserve().GetGrows() && taken {
			return noRoom(agentpb.Rejection_ABOVE_RED_LINE, "it would be above its red line")
		}
		return nil
	}
	w.newResize()
	for range 3 {
		w.resizeTurn("grow")
	}
	require.Empty(t, k.order, "another one was quicker")
	taken = false
	w.after(time.Second) // a rejected write is repeated once per second
	w.resizeTurn("grow")
	require.Equal(t, []string{"pg-1"}, k.order)
	require.EqualValues(t, 2<<30, n.reserved.GetSize().GetMemoryBytes())

	n.session = 2
	n.reserved = nil
	w.resizeTurn("grow")
	require.EqualValues(t, 2<<30, n.reserved.GetSize().GetMemoryBytes(), "the next agent keeps it, too")
	require.Equal(t, reserveFor, n.reserved.GetPeriod().AsDuration())
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Nil(t, n.reserved.GetPeriod(), "it is free again")
}
