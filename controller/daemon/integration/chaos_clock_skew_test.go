package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestClockSkewPreventsFaults(t *testing.T) {
	for name, tt := range map[string]struct {
		ahead time.Duration
		says  string
	}{
		"an hour ahead":        {time.Hour, `the clock of node "n1", where pod "pg-1" runs, is 1h0m0s ahead of the controller's`},
		"an hour behind":       {-time.Hour, "is 1h0m0s behind the controller's"},
		"a delayed status":     {-17 * time.Second, "if they agree, the agent's status is delayed"},
		"a few seconds ahead":  {5 * time.Second, ""},
		"a few seconds behind": {-5 * time.Second, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.agents.nodes["n1"].ahead = tt.ahead
			_, err := w.r.reconcile(t.Context(), key{kind: kindNode, name: "n1"})
			require.NoError(t, err)
			row, _ := w.looks()
			require.True(t, row.Ready)
			w.experiment(named("pg-1"))
			w.chaos("lag")
			if tt.says != "" {
				require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase, "one status that is late looks the same")
				w.after(lifecycle.StartGrace + time.Second)
				w.chaos("lag")
			}

			if tt.says == "" {
				require.Empty(t, row.Message)
				require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
				return
			}

			require.Contains(t, row.Message, tt.says, "an operator sees which node it is")
			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "ClockWrong", tt.says)
			require.Empty(t, w.agents.calls[1:], "its agent is not asked")
		})
	}
}

func TestAReportIsMadeWhateverTheClocksDoMeanwhile(t *testing.T) {
	for name, off := range map[string]time.Duration{"an hour ahead": time.Hour, "an hour behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment()
			w.chaos("lag")
			began := w.lag().Status.StartedAt
			w.agents.remember = past(w.clock, w.clock.Add(time.Minute))
			w.after(time.Minute)
			// What was noted before the clock was wrong is translated as what came after it.
			f := w.agents.fault(w.target())
			w.agents.endFault(f, "deadline")
			f.Started = timestamppb.New(f.GetStarted().AsTime().Add(off))
			f.Ended = timestamppb.New(w.clock.Add(off))
			w.chaos("lag")
			require.True(t, began.Equal(w.lag().Status.Targets[0].StartedAt))
			require.True(t, w.clock.Equal(w.lag().Status.EndedAt.Time))
			w.after(report.Watched)
			w.chaos("lag")
			require.InDelta(t, 60, w.stored().Lasted, 1)
		})
	}
}
