package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// endsWith ends the active faults, which had hits.
func endsWith(reason string) func(*world) {
	return func(w *world) {
		for _, n := range w.agents.nodes {
			for _, f := range n.reply.Faults {
				f.Hits = 7
				w.agents.endFault(f, reason)
			}
		}
	}
}

func TestAFaultThatEndsEarlyIsCutShort(t *testing.T) {
	const (
		recovered = v1alpha1.ExperimentRecovered
		aborted   = v1alpha1.ExperimentAborted
		failed    = v1alpha1.ExperimentFailed
	)
	const (
		early   = `the fault on "pg-1" ended after 56s of 3m0s because `
		perhaps = `the fault on "pg-1" may have lasted less than 3m0s because `
	)
	abort := func(w *world) {
		e := w.lag()
		e.Spec.Abort = true
		w.update(e)
	}
	for name, c := range map[string]struct {
		after           time.Duration
		end             func(*world)
		phase           v1alpha1.ExperimentPhase
		reason, message string
	}{
		"agent upgrade":  {56, endsWith("agent stopped"), recovered, "AgentRestarted", early + "the agent was stopped or restarted"},
		"agent crash":    {56, endsWith("recovered"), recovered, "AgentRestarted", early + "the agent was stopped or restarted"},
		"lease":          {56, endsWith("lease"), recovered, "ControlLost", early + "the agent lost contact with the controller"},
		"container":      {56, endsWith("container ended"), recovered, "ContainerExited", early + "the container exited"},
		"no more effect": {56, endsWith("ended early"), failed, "EndedEarly", early + "it stopped having an effect on the node"},
		"on the node":    {56, endsWith("stopped"), failed, "StoppedOnNode", early + "it was stopped directly on the node"},
		"abort":          {56, abort, aborted, "Aborted", early + "it was stopped on request"},
		"kill switch": {
			56, func(w *world) { w.halt(); endsWith("stopped")(w) }, aborted, "Aborted", early + "it was stopped on request",
		},
		"wider outage": {41, func(w *world) { notReady(2)(w); w.phaseAfter(15 * time.Second) }, aborted,
			"WiderOutage", early + "another member or its node failed"},
		"agent back after the deadline": {
			200, endsWith("recovered"), recovered, "AgentRestarted", perhaps + "the agent was stopped or restarted",
		},
		"agent without a record": {56, func(w *world) { w.agents.nodes["n1"].reply.Faults = nil }, failed,
			"AgentRestarted", perhaps + "the agent was stopped or restarted"},
		"deadline":                   {180, endsWith("deadline"), recovered, "", ""},
		"agent stop at the deadline": {180, endsWith("agent stopped"), recovered, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.startLong(lasts(3 * time.Minute))
			w.agents.remember = past(w.clock, w.clock.Add(time.Minute))
			w.after(c.after * time.Second)
			c.end(w)
			require.Equal(t, c.phase, w.phase("lag"))
			w.after(report.Watched)
			w.chaos("lag")
			st := w.lag().Status
			r := w.stored()
			require.Equal(t, c.message, r.CutShort)
			if c.reason == "" {
				require.Nil(t, meta.FindStatusCondition(st.Conditions, v1alpha1.CutShort))
				require.Equal(t, v1alpha1.OutcomeRecovered, st.Verdict.Outcome)
				return
			}

			known := map[bool]metav1.ConditionStatus{
				true:  metav1.ConditionTrue,
				false: metav1.ConditionUnknown,
			}[strings.HasPrefix(c.message, early)]
			requireCondition(t, st.Conditions, v1alpha1.CutShort, known, c.reason, c.message)
			var page strings.Builder
			require.NoError(t, document.WriteExperiment(r, &page))
			require.Contains(t, page.String(), "<dt>Cut short</dt>")
			if c.phase == recovered {
				require.Equal(t, name != "container", st.Verdict.Outcome == v1alpha1.OutcomeUnknown, st.Verdict.Outcome)
				require.True(t, strings.HasPrefix(st.Verdict.Message, "Cut short: "+c.message+". "), st.Verdict.Message)
				require.Contains(t, strings.Join(w.takeEvents(), "\n"), "Warning Recovered ")
			}
		})
	}
}

func TestAFaultThatIsNotMeantToLastIsNotCutShort(t *testing.T) {
	w := newWorld(t)
	w.experiment(kills)
	require.Equal(t, v1alpha1.ExperimentRecovered, w.phase("lag"))
	require.Nil(t, meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.CutShort))
}

func TestAResumedFaultThatReachesItsDeadlineIsNotCutShort(t *testing.T) {
	w := newWorld(t)
	w.startLong(resumes)
	endsWith("agent stopped")(w)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("lag"))
	w.after(10 * time.Minute)
	endsWith("deadline")(w)
	require.Equal(t, v1alpha1.ExperimentRecovered, w.phase("lag"))
	require.Nil(t, meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.CutShort))
}

func TestAStepFailsWhoseFaultWasCutShort(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}})
	w.march()
	w.chaos("payday.first.slow")
	w.after(5 * time.Second)
	endsWith("agent stopped")(w)
	require.Equal(t, v1alpha1.ExperimentRecovered, w.phase("payday.first.slow"))
	w.after(report.Watched)
	w.chaos("payday.first.slow")
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
	require.Regexp(t, `^payday.first.slow did not pass: Cut short: the fault on "pg-." ended after 5s of `, o.Status.Steps[0].Message)
	require.Len(t, w.born(), 1)
}
