package integration

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// TestAResizeEndsInTimeAndItsCacheAlwaysFits has agents that are slow, or do not answer for a while or
// for good, and kubelets that do nothing. What they do follows from the number of the test.
func TestAResizeEndsInTimeAndItsCacheAlwaysFits(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			draw := rand.New(rand.NewPCG(seed, 0))
			w := newWorld(t)
			k := newKubelets(w)
			n := w.agents.nodes["n1"]
			n.cache = 600 << 20
			n.slow = draw.IntN(20)
			fits := func(when string) {
				require.Less(t, n.cache, n.reply.Instances[0].Resources.MemoryLimitBytes, when)
			}
			w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
				fits(r.String())
				return nil
			}
			if draw.IntN(3) == 0 {
				reason := []string{corev1.PodReasonDeferred, corev1.PodReasonInfeasible}[draw.IntN(2)]
				k.stuck["pg-1"] = corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: reason}
			}

			silent := time.Duration(draw.IntN(90)) * time.Second
			again := time.Duration(draw.IntN(300)) * time.Second
			to := []string{"256Mi", "512Mi", "2Gi", "4Gi"}[draw.IntN(4)]
			w.newResize(following(to))
			// The change, the wait for measurements after the soak, and the rollback can each time out.
			deadline := guard.MemoryDuration + 3*defaultTimeout
			began := w.clock
			for !lifecycle.ResizeFinished(w.resized("grow").Status.Phase) {
				gone := w.clock.Sub(began)
				require.Less(t, gone, deadline, "%+v", w.resized("grow").Status)
				n.err = nil
				if gone >= silent && gone < silent+again {
					n.err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable}
				}
				w.resizeTurn("grow")
				fits("limits")
				w.after(2 * time.Second)
			}

			z := w.resized("grow")
			t.Logf("to %s in %v: %s", to, w.clock.Sub(began), z.Status.Phase)
			if z.Status.Phase == v1alpha1.ResizeDone {
				require.Equal(t, to+"/"+to, w.memory(1))
			}
		})
	}
}
