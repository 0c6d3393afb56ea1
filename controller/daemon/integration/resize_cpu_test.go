package integration

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// needing is a world whose instances are held back with less than so many millicores. Their
// agents measure in steps of ten seconds, and tell of those that are over.
func needing(t *testing.T, millicores int64) (*world, *kubelets) {
	w := newWorld(t)
	const length = 10 * time.Second
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		held := time.Duration(0)
		if w.agents.nodes[node].reply.Instances[0].Resources.CpuMillicores < millicores {
			held = 4 * time.Second
		}

		h := &agentpb.HistoryReply{Instance: r.GetInstance(), Remembered: r.GetSince()}
		for at := r.GetSince().AsTime().Truncate(length); !at.Add(length).After(w.clock); at = at.Add(length) {
			h.Steps = append(h.Steps, &agentpb.HistoryStep{
				Start:      timestamppb.New(at),
				Length:     durationpb.New(length),
				Statements: true,
				Calls:      1000,
				P99:        durationpb.New(5 * time.Millisecond),
				Waits:      map[string]*durationpb.Duration{"throttled": durationpb.New(held)},
				Unread:     &agentpb.Unread{},
			})
		}
		return h, nil
	}
	return w, newKubelets(w)
}

// cpu gives one replica another CPU limit.
func cpu(limit string) func(*v1alpha1.InstanceResize) {
	return func(z *v1alpha1.InstanceResize) {
		q := resource.MustParse(limit)
		z.Spec.Resources = v1alpha1.ResizeResources{CPU: &q}
		z.Spec.Target.Pods = []string{"pg-1"}
	}
}

func TestCPUIsTakenAwayInSteps(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("500m"), func(z *v1alpha1.InstanceResize) {
		z.Name = "plan"
		z.UID = "plan"
		z.Spec.DryRun = true
	})
	w.resizeTurn("plan")
	require.Equal(t, "from cpu 1 to cpu 500m in 4 steps", w.resized("plan").Status.Targets[0].Message)
	w.newResize(cpu("500m"))
	began := w.clock
	last := 0
	for !lifecycle.ResizeFinished(w.resized("grow").Status.Phase) {
		w.resizeTurn("grow")
		if len(k.cpus) > last && last > 0 {
			require.GreaterOrEqual(t, w.clock.Sub(began), 10*time.Second, "a whole step is measured before the next")
		}
		if len(k.cpus) > last {
			began = w.clock
			last = len(k.cpus)
		}
		w.after(time.Second)
	}

	z := w.resized("grow")
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	require.Equal(t, []string{"800m", "640m", "520m", "500m"}, k.cpus)
	require.GreaterOrEqual(t, w.clock.Sub(began), 10*time.Second, "the last one is watched as well")
	x := z.Status.Targets[0]
	require.Equal(t, "1", x.From.CPU.String())
	require.Equal(t, "10%", x.Guards[0].Limit)
	require.Equal(t, "11ms", x.Guards[1].Limit, "twice what it was, and a little")
}

func TestCPUIncreaseIsImmediate(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("4"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Equal(t, []string{"4"}, k.cpus)
	require.Zero(t, w.agents.called("history"))
}

func TestThrottlingRollsBackACPUDecrease(t *testing.T) {
	w, k := needing(t, 600)
	w.newResize(cpu("250m"), func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1", "pg-2"} })
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	require.Equal(t, []string{"800m", "640m", "520m", "1"}, k.cpus, "in one step")
	require.Equal(t, map[string]crdtypes.ResizeState{"pg-1": "RolledBack", "pg-2": "Pending"}, states(z))
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		`"pg-1" violated a guard at cpu 520m: throttled 40% for 10s (limit: 10%)`, "all changes were rolled back")
}

func TestThrottledInstanceIsNotShrunk(t *testing.T) {
	w, k := needing(t, 2000)
	w.newResize(cpu("500m"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, lifecycle.ReasonNotSteady, "40% for 1m",
		"already throttled")
	require.Empty(t, k.order)

	w, k = needing(t, 2000)
	w.newResize(cpu("500m"), soaks("30s", crdtypes.GuardLimit{MaxThrottled: "100%"}))
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Len(t, k.cpus, 4)
}

func TestCPUDecreaseNeedsMeasurements(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("500m"))
	w.resizeTurn("grow")
	w.agents.remember = nil
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "NotMeasured",
		`no measurements of "pg-1" at cpu 800m`)
	require.Equal(t, []string{"800m", "1"}, k.cpus)
}

func TestMemoryGoesWithTheFirstStep(t *testing.T) {
	w, k := needing(t, 0)
	order := withCaches(w, k)
	w.newResize(following("512Mi"), func(z *v1alpha1.InstanceResize) { z.Spec.Resources.CPU = new(resource.MustParse("700m")) })
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"fit 512Mi", "limit", "limit"}, *order)
	require.Equal(t, []string{"800m", "700m"}, k.cpus)
	require.Equal(t, "512Mi/512Mi", w.memory(1))
}

func TestTheAgentTakesCPUAwayInStepsAsWell(t *testing.T) {
	for _, bears := range []bool{true, false} {
		w, k := needing(t, map[bool]int64{true: 0, false: 700}[bears])
		k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
		// As an earlier resize has left it: the pod's spec knows nothing of that.
		has := w.agents.nodes["n1"].reply.Instances[0].Resources
		has.CpuMillicores = 1200
		var sizes []int64
		w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
			if r.GetSize() != nil && !r.GetDryRun() {
				sizes = append(sizes, r.GetSize().GetCpuMillicores())
			}
			return nil
		}
		w.newResize(cpu("600m"))
		z := w.resizeAll()
		if bears {
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
			require.Equal(t, []int64{960, 770, 620, 600}, sizes)
			continue
		}

		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status)
		require.Equal(t, []int64{960, 770, 620, 1200}, sizes)
	}
}

func TestRoundedCPULimitIsAccepted(t *testing.T) {
	w, k := needing(t, 0)
	k.rounds = true
	w.newResize(cpu("505m"))
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	require.Equal(t, []string{"800m", "640m", "520m", "505m"}, k.cpus)

	// The agent writes what it is asked for, and the runtime writes it once more.
	w, k = needing(t, 0)
	k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
	has := w.agents.nodes["n1"].reply.Instances[0].Resources
	w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
		if r.GetSize() != nil && !r.GetDryRun() {
			has.CpuMillicores = (has.CpuMillicores + 9) / 10 * 10
		}
		return nil
	}
	w.newResize(cpu("505m"))
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
	require.EqualValues(t, 510, has.CpuMillicores)
	require.NoError(t, w.kube.Delete(t.Context(), z))
	w.newResize(cpu("503m"))
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "what makes no difference ends as well: %+v", z.Status)
}

// TestLostAgentResponseIsNotAnExternalChange has an agent not be heard any more after it has done
// what it was asked for.
func TestLostAgentResponseIsNotAnExternalChange(t *testing.T) {
	for n := 1; n <= 4; n++ {
		for _, away := range []time.Duration{time.Second, 80 * time.Second} {
			w, k := needing(t, 0)
			k.refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
			asked := 0
			node := w.agents.nodes["n1"]
			w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
				if r.GetSize() == nil || r.GetDryRun() {
					return nil
				}

				asked++
				if asked != n {
					return nil
				}

				node.err = &fleet.Error{Node: "n1", Reason: fleet.Unreachable}
				return status.Error(codes.Unavailable, "connection lost")
			}
			w.newResize(cpu("500m"))
			for lost := time.Duration(0); !lifecycle.ResizeFinished(w.resized("grow").Status.Phase); w.after(time.Second) {
				w.resizeTurn("grow")
				if node.err != nil {
					lost += time.Second
					if lost > away {
						node.err = nil
					}
				}
			}
			z := w.resized("grow")
			want := int64(500)
			phase := v1alpha1.ResizeDone
			if n == 1 && away > time.Minute { // later ones are waited for as long as one that is not measured
				want = 1000
				phase = v1alpha1.ResizeRolledBack
			}
			require.Equal(t, phase, z.Status.Phase, "%d %v: %+v", n, away, z.Status)
			require.Equal(t, want, node.reply.Instances[0].Resources.CpuMillicores)
		}
	}
}

// TestACrashBetweenStepsSkipsNone has the controller lose an answer of the API server at
// each of its writes, before or after it took effect.
func TestACrashBetweenStepsSkipsNone(t *testing.T) {
	for _, need := range []int64{0, 600} {
		for _, after := range []bool{false, true} {
			for n, writes := 1, 1; n <= writes; n++ {
				t.Run(fmt.Sprintf("needs %d, write %d, after it took effect: %t", need, n, after), func(t *testing.T) {
					w, k := needing(t, need)
					w.newResize(cpu("500m"))
					c := &crashAt{n: n, after: after}
					patch := w.hooks.SubResourcePatch
					w.hooks.SubResourcePatch = func(ctx context.Context, cl client.Client, sub string, o client.Object, p client.Patch,
						opts ...client.SubResourcePatchOption) error {
						hit := c.hit()
						if hit && !after {
							return errCrash
						}
						if err := patch(ctx, cl, sub, o, p, opts...); err != nil || !hit {
							return err
						}
						return errCrash
					}
					began := w.clock
					for asked := 0; !lifecycle.ResizeFinished(w.resized("grow").Status.Phase); w.after(time.Second) {
						require.Less(t, w.clock.Sub(began), 5*time.Minute)
						was := states(w.resized("grow"))["pg-1"]
						_, err := w.r.reconcile(t.Context(), key{kindResize, "db", "grow"})
						if err != nil {
							w.fresh()
						}
						if len(k.cpus) > asked {
							require.True(t, asked == 0 || k.cpus[asked] == "1" || w.clock.Sub(began) >= 10*time.Second, "%v", k.cpus)
							asked = len(k.cpus)
							began = w.clock
						} else if err == nil && was == crdtypes.TargetSoaking {
							// Until the next measurement, each turn would repeat the same progress update.
							w.clock = w.clock.Truncate(10 * time.Second).Add(9 * time.Second)
						}
					}

					if c.step >= n {
						writes = n + 1
					}

					want := []string{"800m", "640m", "520m", "500m"}
					if need > 0 {
						want[3] = "1"
					}
					require.Equal(t, want, k.cpus)
				})
			}
		}
	}
}
