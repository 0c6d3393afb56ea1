package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/report"
)

// past is what an agent remembers of an instance that answered a tenth of its
// statements between two moments.
func past(slow, until time.Time) func(string, *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	return func(_ string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h := &agentpb.HistoryReply{Instance: r.GetInstance(), Remembered: r.GetSince()}
		for at := r.GetSince().AsTime(); at.Before(r.GetUntil().AsTime()); at = at.Add(10 * time.Second) {
			memory := int64(1 << 28)
			s := &agentpb.HistoryStep{
				Start:            timestamppb.New(at),
				Length:           durationpb.New(10 * time.Second),
				Statements:       true,
				Calls:            1000,
				P50:              durationpb.New(time.Millisecond),
				P99:              durationpb.New(5 * time.Millisecond),
				CpuUsed:          durationpb.New(5 * time.Second),
				MemoryInUseBytes: &memory,
				Connections:      7,
				Unread:           &agentpb.Unread{},
				Replication:      &agentpb.CountedReplication{Delay: durationpb.New(time.Second)},
				Waits:            map[string]*durationpb.Duration{"io": durationpb.New(time.Second)},
			}
			if !at.Before(slow) && at.Before(until) {
				s.Calls = 100
				s.Errors = 50
				s.P99 = durationpb.New(time.Second)
				s.ErrorCodes = map[string]uint64{"57014": 50}
			}
			h.Steps = append(h.Steps, s)
		}

		h.Findings = []*agentpb.Finding{{Severity: "notice", Title: "what the agent found", Evidence: []string{"e"}, Next: "n"}}
		return h, nil
	}
}

// ran is an experiment of a minute that is just over.
func ran(t *testing.T, change ...change) *world {
	w := newWorld(t)
	w.experiment(change...)
	w.chaos("lag")
	w.agents.remember = past(w.clock, w.clock.Add(80*time.Second))
	w.after(time.Minute)
	for _, n := range w.agents.nodes {
		for _, f := range n.reply.Faults {
			f.Hits = 7
			w.agents.endFault(f, "deadline")
		}
	}

	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
	return w
}

func (w *world) reports() []corev1.ConfigMap {
	w.Helper()
	var list corev1.ConfigMapList
	require.NoError(w, w.kube.List(w.Context(), &list))
	return list.Items
}

// stored is the one report there is.
func (w *world) stored() *report.Report {
	w.Helper()
	all := w.reports()
	require.Len(w, all, 1)
	require.Equal(w, w.lag().Status.Report, all[0].Name)
	r, err := report.Read(all[0].BinaryData)
	require.NoError(w, err)
	return r
}

func TestAReportIsMadeOnceTheDatabasesHadTimeToComeBack(t *testing.T) {
	w := ran(t)
	require.Equal(t, report.Watched, w.chaos("lag"), "there is nothing to see of the recovery yet")
	require.Empty(t, w.reports())
	w.after(report.Watched)
	require.Zero(t, w.chaos("lag"))
	r := w.stored()
	require.Equal(t, "recovered", r.Verdict.Outcome)
	require.EqualValues(t, 20, *r.Verdict.Recovery)
	require.Equal(t, &v1alpha1.ExperimentVerdict{
		Outcome: v1alpha1.OutcomeRecovered,
		Server:  v1alpha1.ImpactAffected,
		Clients: v1alpha1.ImpactAffected,
		Message: r.Verdict.Text,
	}, w.lag().Status.Verdict, "without active probes nobody knows more")
	x := r.Targets[0]
	require.InDelta(t, 100, x.Before[measure.Rate], 1e-9)
	require.InDelta(t, 10, x.During[measure.Rate], 1e-9)
	require.InDelta(t, 5, x.During[measure.Errors], 1e-9)
	require.InDelta(t, 0.5, x.Before[measure.CPU], 1e-9)
	require.InDelta(t, 0.1, x.Before[measure.Waiting+"io"], 1e-9)
	require.Equal(t, "what the agent found", x.Findings[len(x.Findings)-1].Title)
	require.Empty(t, r.Missing)

	m := w.reports()[0]
	require.True(t, *m.Immutable)
	require.Equal(t, "lag-report-eeeeeeee", m.Name)
	require.True(t, metav1.IsControlledBy(&m, w.lag()), "it goes with its experiment")
	require.Equal(t, 3, w.agents.called("history"))
	w.fresh()
	require.Zero(t, w.chaos("lag"))
	require.Equal(t, 3, w.agents.called("history"), "each agent is asked once")
}

// roles has agents remember what each server answered, every five seconds, from so many seconds
// after the begin of the experiment on.
func (w *world) roles(began time.Time, all map[string][]any) {
	remember := w.agents.remember
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h, err := remember(node, r)
		for i, says := 0, all[node]; i < len(says); i += 2 {
			at := began.Add(time.Duration(says[i].(int)) * time.Second)
			up := says[i+1] != ""
			s := &agentpb.RoleStep{Since: timestamppb.New(at), Up: &up, Role: says[i+1].(string)}
			if i > 0 {
				s.After = timestamppb.New(at.Add(-5 * time.Second))
			}
			h.Roles = append(h.Roles, s)
		}
		return h, err
	}
}

func TestAReportTellsHowTheWholeClusterRecovered(t *testing.T) {
	w := newWorld(t)
	w.experiment(anyRole, named("pg-0"))
	w.chaos("lag")
	began := w.clock
	w.agents.remember = past(began, began)
	w.roles(began,
		map[string][]any{"n0": {-300, "primary", 7, "", 70, "replica"}, "n1": {-300, "replica", 30, "primary"}, "n2": {-300, "replica"}})
	w.after(time.Minute)
	w.agents.endFault(w.agents.fault("n0"), "deadline")
	w.chaos("lag")
	w.after(report.Watched)
	w.chaos("lag")
	c := w.stored().Clusters
	require.Len(t, c, 1)
	require.Equal(t, "orders", c[0].Name)
	require.Len(t, c[0].Members, 3)
	require.EqualValues(t, 28, *c[0].RecoveryTime.Seconds, "from the last answer of one primary to the first of the next")
	require.EqualValues(t, 10, c[0].RecoveryTime.Resolution, c[0].RecoveryTime.Text)
	require.EqualValues(t, 1, *c[0].DataLoss.Seconds)
	require.Contains(t, c[0].DataLoss.Text, "pg-1 was promoted, and its last known lag was 1 s")
	v := w.lag().Status.Verdict
	require.EqualValues(t, "28s", *v.RecoveryTime)
	require.EqualValues(t, "1s", *v.DataLossWindow)
}

func TestReportIncludesEarlierExperiments(t *testing.T) {
	w := ran(t, named("pg-1"))
	w.after(time.Minute)
	w.experiment(waiting("next", 0), named("pg-2"))
	began := w.clock
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("next"))
	w.after(time.Minute)
	w.agents.endFault(w.agents.fault("n2"), "deadline")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.phase("next"))
	since := w.clock
	remember := w.agents.remember
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		h, err := remember(node, r)
		if node == "n2" {
			since = r.GetSince().AsTime()
			h.Findings[0].Title = "found since " + began.Sub(since).String() + " before"
		}
		return h, err
	}
	w.after(report.Watched)
	w.chaos("next")
	require.Equal(t, began.Add(-10*time.Minute), since)
	made, err := report.Read(w.reports()[0].BinaryData)
	require.NoError(t, err)
	found := made.Targets[0].Findings
	require.Equal(t, "found since 2m0s before", found[len(found)-1].Title, "what was wrong before is of the other one")
}

func TestReportListsUnreachableAgents(t *testing.T) {
	for says, lose := range map[string]func(*world){
		"there is no data for pg-0: pod \"pg-0\": the agent on node \"n0\" cannot be reached": func(w *world) {
			w.agents.nodes["n0"].err = &fleet.Error{Node: "n0", Reason: fleet.Unreachable}
		},
		"there is no data for others: the policy was deleted": func(w *world) {
			require.NoError(w, w.kube.Delete(w.Context(), w.policyObject()))
		},
	} {
		w := ran(t, named("pg-1"))
		lose(w)
		w.after(report.Watched)
		w.chaos("lag")
		c := w.stored().Clusters[0]
		require.Nil(t, c.RecoveryTime.Seconds)
		require.Contains(t, c.RecoveryTime.Text, says)
	}
}

func TestReportingResumesAfterACrash(t *testing.T) {
	w := ran(t)
	w.after(report.Watched)
	w.hooks.SubResourcePatch = func(context.Context, client.Client, string, client.Object, client.Patch,
		...client.SubResourcePatchOption) error {
		return errCrash
	}
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
	require.ErrorIs(t, err, errCrash)
	w.hooks.SubResourcePatch = nil
	w.fresh()
	w.chaos("lag")
	w.stored()
}

func TestReportMarksMissingHistory(t *testing.T) {
	t.Run("an older agent", func(t *testing.T) {
		w := ran(t)
		w.agents.remember = nil
		w.after(report.Watched)
		w.chaos("lag")
		r := w.stored()
		require.Equal(t, "unknown", r.Verdict.Outcome)
		require.Contains(t, r.Missing[0], "upgrade it")
	})
	t.Run("one that was restarted", func(t *testing.T) {
		w := ran(t)
		w.agents.remember = func(string, *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
			return nil, status.Error(codes.FailedPrecondition, "no history yet of \"x\"")
		}
		w.after(report.Watched)
		w.chaos("lag")
		require.Contains(t, w.stored().Missing[0], "no history yet")
	})
	t.Run("one that is gone is waited for a little", func(t *testing.T) {
		w := ran(t)
		w.agents.nodes[w.target()].err = &fleet.Error{Node: w.target(), Reason: fleet.Unreachable}
		w.after(report.Watched)
		require.Equal(t, renewEvery, w.chaos("lag"))
		require.Empty(t, w.reports())
		w.after(time.Minute)
		require.Zero(t, w.chaos("lag"))
		require.Contains(t, w.stored().Missing[0], "cannot be reached")
	})
}

// timesOut makes the history requests to some nodes time out until restore is called.
func (w *world) timesOut(slow func(node string) bool) (restore func()) {
	remember := w.agents.remember
	w.agents.remember = func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		if slow(node) {
			return nil, status.FromContextError(context.DeadlineExceeded).Err()
		}
		return remember(node, r)
	}
	return func() { w.agents.remember = remember }
}

func TestReportWaitsForASlowAgent(t *testing.T) {
	for name, c := range map[string]struct {
		ofTarget bool
		// delay is how late the first attempt is, as after a long canary run.
		delay time.Duration
	}{
		"of the target":           {ofTarget: true},
		"of another member":       {},
		"at a late first attempt": {ofTarget: true, delay: 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			w := ran(t)
			target := w.target()
			restore := w.timesOut(func(node string) bool { return (node == target) == c.ofTarget })
			w.after(report.Watched + c.delay)
			retry := w.chaos("lag")
			require.Positive(t, retry)
			require.Empty(t, w.reports())
			require.Nil(t, w.lag().Status.Verdict)

			restore()
			w.after(retry)
			require.Zero(t, w.chaos("lag"))
			require.Empty(t, w.stored().Missing)
			require.Equal(t, v1alpha1.OutcomeRecovered, w.lag().Status.Verdict.Outcome)
		})
	}
	t.Run("for at most a minute", func(t *testing.T) {
		w := ran(t)
		w.timesOut(func(string) bool { return true })
		w.after(report.Watched)
		require.Positive(t, w.chaos("lag"))
		w.after(50 * time.Second)
		require.Positive(t, w.chaos("lag"))
		w.after(10 * time.Second)
		require.Zero(t, w.chaos("lag"))
		require.Contains(t, w.stored().Missing[0], "the agent did not reply in time")
		require.Equal(t, v1alpha1.OutcomeUnknown, w.lag().Status.Verdict.Outcome)
	})
}

func TestNoReport(t *testing.T) {
	t.Run("of what was never begun", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(dryRun)
		w.chaos("lag")
		w.after(5 * time.Minute)
		require.Zero(t, w.chaos("lag"))
		require.Empty(t, w.reports())
	})
	t.Run("of what nobody remembers", func(t *testing.T) {
		w := ran(t)
		w.after(2 * time.Hour)
		require.Zero(t, w.chaos("lag"))
		require.Empty(t, w.reports())
	})
	t.Run("while another is made", func(t *testing.T) {
		w := ran(t)
		w.after(report.Watched)
		var concurrent time.Duration
		w.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
			w.hooks.List = nil
			concurrent = w.chaos("lag")
			return c.List(ctx, l, opts...)
		}
		w.chaos("lag")
		require.Equal(t, time.Second, concurrent)
		w.stored()
	})
}

// full is an API server that takes no ConfigMap.
type full struct {
	client.Client
	err error
}

func (f full) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	if _, ok := o.(*corev1.ConfigMap); ok {
		return f.err
	}
	return f.Client.Create(ctx, o, opts...)
}

func TestAReportThatIsNotTakenIsTriedAgain(t *testing.T) {
	w := ran(t)
	w.after(report.Watched)
	w.r.Kube.Client = full{w.kube, apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "x", errors.New("exceeded quota"))}
	require.Equal(t, reportRetry, w.chaos("lag"))
	require.Equal(t, v1alpha1.OutcomeRecovered, w.lag().Status.Verdict.Outcome, "the verdict needs no room")
	w.r.Kube.Client = full{w.kube, errCrash}
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
	require.ErrorIs(t, err, errCrash)
	w.r.Kube.Client = w.kube
	w.chaos("lag")
	w.stored()
}
