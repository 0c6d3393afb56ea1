package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestAContainerThatIsRestarted(t *testing.T) {
	t.Run("End: the fault is over, which is no failure", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes)
		w.chaos("lag")
		w.agents.endFault(w.agents.fault(w.target()), "container ended")
		w.after(5 * time.Second)
		w.chaos("lag")
		e := w.lag()
		require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
		requireCondition(t, e.Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, reasonOver, "(container ended)")
		require.Empty(t, w.agents.inForce())
	})
	t.Run("End: nor is it one that nobody had written down as begun", func(t *testing.T) {
		w := newWorld(t)
		mayHitTwo(w)
		w.experiment(two, anyRole, named("pg-0", "pg-1"))
		w.agents.lie = func(r *agentpb.ApplyReply) {
			if r.GetFault().GetInstance() == "db/pg-0/server" {
				r.Fault.Phase = "ended"
				r.Fault.Reason = "container ended"
				r.Fault.Verified = true
			}
		}
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, "Partial", "container ended")
	})
	t.Run("Resume: the next container has the fault until the first one's end", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(comesAgain)
		w.chaos("lag")
		node := w.target()
		first := *w.lag().Status.Deadline
		w.agents.endFault(w.agents.fault(node), "container ended")
		n := w.agents.nodes[node]
		known := n.reply.Instances
		n.reply.Instances = nil // it is not up again yet
		w.after(10 * time.Second)
		require.Equal(t, time.Second, w.chaos("lag"))
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		n.reply.Instances = known
		w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
			require.Equal(t, first.UTC(), r.GetFault().GetNotAfter().AsTime())
			return status.Error(codes.FailedPrecondition, "it was started again a moment ago")
		}
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase, "its agent has not looked yet")
		w.agents.hook = nil
		w.chaos("lag")
		x := w.lag().Status.Targets[0]
		require.Equal(t, experimentUID+"-"+x.UID[:8]+"-r1", x.FaultUID)
		require.Equal(t, []string{x.FaultUID}, w.agents.inForce())
		require.Empty(t, x.Reason, "how the first one ended is past")
		require.Nil(t, x.EndedAt)
	})
	t.Run("Resume: one that does not come back is waited for until the end, and judged then", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(comesAgain, func(e *v1alpha1.ChaosExperiment) { e.Spec.Duration.Duration = 8 * time.Minute })
		w.chaos("lag")
		node := w.target()
		remember := past(w.clock, w.clock)
		gone := w.clock.Add(5 * time.Second)
		w.agents.remember = func(n string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
			h, err := remember(n, r)
			if n == node {
				h.Steps = slices.DeleteFunc(h.Steps, func(s *agentpb.HistoryStep) bool { return s.GetStart().AsTime().After(gone) })
			}
			return h, err
		}
		w.after(5 * time.Second)
		w.agents.fault(node).Hits = 7
		w.agents.endFault(w.agents.fault(node), "container ended")
		w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error { // its agent still lists the one that has ended
			if r.GetWithdraw() {
				return nil
			}
			return status.Error(codes.FailedPrecondition, "its server has ended")
		}
		for range 3 {
			w.chaos("lag")
			w.after(time.Second)
		}

		require.Equal(t, v1alpha1.ChaosPending, w.lag().Status.Targets[0].State)
		w.after(8 * time.Minute)
		w.chaos("lag")
		e := w.lag()
		require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
		require.Equal(t, "container ended", e.Status.Targets[0].Reason)
		require.True(t, gone.Equal(e.Status.Targets[0].EndedAt.Time))
		requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Verified", "on every target")
		require.True(t, w.clock.Equal(e.Status.EndedAt.Time), "a workflow waits for its verdict from here on")
		require.Equal(t, report.Watched, w.chaos("lag"))
		w.after(report.Watched)
		w.chaos("lag")
		require.Equal(t, v1alpha1.OutcomeNotRecovered, w.lag().Status.Verdict.Outcome, w.lag().Status.Verdict.Message)
	})
	t.Run("Resume: not where only agents are meant", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(comesAgain)
		w.chaos("lag")
		w.agents.endFault(w.agents.fault(w.target()), "agent stopped")
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
	})
}

func TestAnAgentThatIsRestarted(t *testing.T) {
	t.Run("End: its record of the end is taken over", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		w.agents.endFault(w.agents.fault(w.target()), "recovered")
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
		require.Equal(t, "recovered", w.lag().Status.Targets[0].Reason)
	})
	t.Run("End: without a record it is over, and nobody knows when", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		w.agents.nodes[w.target()].reply.Faults = nil
		w.after(10 * time.Second)
		w.chaos("lag")
		e := w.lag()
		require.Equal(t, v1alpha1.ExperimentFailed, e.Status.Phase, "nobody has seen that nothing is left")
		requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "AgentRestarted")
		require.Nil(t, e.Status.Targets[0].EndedAt)
		require.Contains(t, e.Status.Targets[0].Message, "has no record of the fault")
	})
	t.Run("a status from before the start says nothing", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		w.agents.nodes[w.target()].reply.Faults = nil
		w.after(time.Second)
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	})
	t.Run("Resume: the fault begins again for the time that is left", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes)
		w.chaos("lag")
		node := w.target()
		first := *w.lag().Status.Deadline
		w.agents.endFault(w.agents.fault(node), "agent stopped")
		w.after(20 * time.Second)
		w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
			require.Equal(t, r.GetUid(), w.lag().Status.Targets[0].FaultUID, "on record before it begins")
			require.Equal(t, first.UTC(), r.GetFault().GetNotAfter().AsTime())
			return nil
		}
		w.chaos("lag")
		x := w.lag().Status.Targets[0]
		require.Equal(t, experimentUID+"-"+x.UID[:8]+"-r1", x.FaultUID)
		require.Equal(t, []string{x.FaultUID}, w.agents.inForce())
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		w.agents.endFault(w.agents.fault(node), "recovered")
		w.chaos("lag")
		require.Equal(t, experimentUID+"-"+x.UID[:8]+"-r2", w.lag().Status.Targets[0].FaultUID)
		w.after(42 * time.Second)
		w.agents.endFault(w.agents.fault(node), "deadline")
		w.agents.hook = nil
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
		require.Empty(t, w.agents.inForce())
	})
	t.Run("Resume: waits for the agent to find the instance again", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes)
		w.chaos("lag")
		n := w.agents.nodes[w.target()]
		w.agents.endFault(w.agents.fault(w.target()), "agent stopped")
		known := n.reply.Instances
		n.reply.Instances = nil
		w.after(5 * time.Second)
		require.Equal(t, time.Second, w.chaos("lag"))
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		n.reply.Instances = known
		w.chaos("lag")
		require.Len(t, w.agents.inForce(), 1)
	})
	t.Run("Resume: not where nobody has looked at what the last one left", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes)
		w.chaos("lag")
		w.agents.nodes[w.target()].reply.Faults = nil
		w.after(5 * time.Second)
		w.chaos("lag")
		require.Empty(t, w.agents.inForce())
		require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
	})
	t.Run("Resume: not while another member is lost", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes, named("pg-1"))
		w.chaos("lag")
		w.agents.endFault(w.agents.fault("n1"), "agent stopped")
		notReady(2)(w)
		w.after(5 * time.Second)
		require.Equal(t, time.Second, w.chaos("lag"))
		require.Empty(t, w.agents.inForce())
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		require.Contains(t, w.lag().Status.Targets[0].Message, "1 not ready (pg-2)")
		p := w.pod(2)
		p.Status.Conditions[0].Status = corev1.ConditionTrue
		w.update(p)
		w.chaos("lag")
		require.Len(t, w.agents.inForce(), 1)
	})
	t.Run("Resume: not on a replica that has become the primary", func(t *testing.T) {
		for role, says := range map[string]string{
			"primary": `pod "pg-1" has become the primary`,
			"replica": "its server reports that it is a primary",
		} {
			w := asked(t)
			w.experiment(resumes, named("pg-1"))
			w.chaos("lag")
			w.agents.endFault(w.agents.fault("n1"), "agent stopped")
			p := w.pod(1)
			p.Labels["role"] = role
			w.update(p)
			w.says(1, "primary")
			w.after(5 * time.Second)
			w.chaos("lag")
			require.Empty(t, w.agents.inForce())
			require.Contains(t, w.lag().Status.Targets[0].Message, says)
		}
	})
	t.Run("Resume: a start of which nobody knows whether it happened is asked about in the end", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(resumes)
		w.chaos("lag")
		w.agents.endFault(w.agents.fault(w.target()), "agent stopped")
		w.after(20 * time.Second)
		w.agents.hook = func(string, *agentpb.ApplyRequest) error { return status.Error(codes.Unavailable, "broke") }
		require.Equal(t, time.Second, w.chaos("lag"))
		require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
		w.after(time.Minute)
		w.agents.hook = nil
		w.chaos("lag")
		require.Equal(t, 1, w.agents.called("withdraw"))
		require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
	})
	t.Run("Resume: not when hardly any time is left, nor after an abort", func(t *testing.T) {
		for name, meanwhile := range map[string]func(w *world){
			"late":    func(w *world) { w.after(59 * time.Second) },
			"aborted": func(w *world) { e := w.lag(); e.Spec.Abort = true; w.update(e) },
			"pod gone": func(w *world) {
				for i := range 3 {
					require.NoError(w, w.kube.Delete(w.Context(), w.pod(i)))
				}
			},
		} {
			t.Run(name, func(t *testing.T) {
				w := newWorld(t)
				w.experiment(resumes)
				w.chaos("lag")
				w.agents.endFault(w.agents.fault(w.target()), "agent stopped")
				meanwhile(w)
				w.chaos("lag")
				require.Empty(t, w.agents.inForce())
				require.True(t, lifecycle.Finished(w.lag().Status.Phase), w.lag().Status.Phase)
			})
		}
	})
}
