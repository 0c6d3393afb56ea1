package report

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// payday is the report of a workflow that stopped after its first experiment, which found texts.
func payday(text string) *Drill {
	rest := crdtypes.Duration("5m")
	rto := crdtypes.Duration("28s")
	w := &v1alpha1.ChaosWorkflow{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "payday", UID: "w-1"},
		Spec: v1alpha1.ChaosWorkflowSpec{Steps: []v1alpha1.WorkflowStep{
			{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?" + text}},
			{Name: "slow-replicas", Run: []string{"slow", "lost"}},
			{
				Name: "both",
				Parallel: []v1alpha1.ParallelStep{
					{Name: "rest", Pause: &rest}, {Name: "well", Settled: &v1alpha1.Settled{Policy: "orders"}},
				},
			},
		}},
		Status: v1alpha1.ChaosWorkflowStatus{
			Phase: v1alpha1.WorkflowFailed, RequestedBy: "alice" + text,
			Conditions: []metav1.Condition{{Type: v1alpha1.WorkflowComplete, Message: "databases did not recover" + text}},
			Steps: []v1alpha1.WorkflowStepStatus{
				{
					Name:       "look",
					State:      v1alpha1.StepDone,
					StartedAt:  micro(noon.Add(-time.Minute)),
					EndedAt:    micro(noon),
					ApprovedBy: "bob" + text,
				},
				{Name: "slow-replicas",
					State:     v1alpha1.StepFailed,
					StartedAt: micro(noon),
					EndedAt:   micro(noon.Add(3 * time.Minute)),
					Message:   "wrong" + text,
					Experiments: []v1alpha1.StepExperiment{
						{Name: "payday.slow-replicas.slow", Phase: v1alpha1.ExperimentRecovered},
						{Name: "payday.slow-replicas.lost", Phase: v1alpha1.ExperimentFailed, Message: "somebody deleted it" + text},
					}},
			},
		},
	}
	return NewDrill(w, noon.Add(4*time.Minute), func(name string) *v1alpha1.ChaosExperiment {
		if name != "payday.slow-replicas.slow" {
			return nil
		}

		e := experiment()
		e.Status.Fault = e.Status.Fault + text
		e.Status.Report = "slow-report"
		e.Status.ReportURL = "s3://drills/slow.html" + text
		e.Status.Verdict = &v1alpha1.ExperimentVerdict{
			Outcome:      v1alpha1.OutcomeNotRecovered,
			Message:      "1 of 2 targets did not work as before." + text,
			RecoveryTime: &rto,
		}
		return e
	})
}

func TestADrillSaysWhatBecameOfEachStep(t *testing.T) {
	d := payday("")
	require.Equal(t, noon.Add(-time.Minute), d.Began)
	require.Equal(t, noon.Add(3*time.Minute), d.Ended)
	var names []string
	for _, s := range d.Steps {
		names = append(names, s.Name+" "+s.State)
	}

	require.Equal(t, []string{"look Done", "slow-replicas Failed", "both ", "rest ", "well "}, names)
	data, err := d.Pack(Pages.Workflow)
	require.NoError(t, err)
	back, err := ReadDrill(data)
	require.NoError(t, err)
	require.Equal(t, d, back)
	page, err := Unpack(data, HTMLKey)
	require.NoError(t, err)
	_, texts := outline(t, string(page))
	for _, says := range []string{
		"databases did not recover", "approved by bob", "not started", "4 min from", "The application bears slow replicas.",
		"net-delay delay=50ms", "orders-1, orders-2",
		"NotRecovered.", "1 of 2 targets did not work as before.", "28 s", "unknown", "somebody deleted it",
		"kubectl mooring chaos report payday.slow-replicas.slow -n shop", "s3://drills/slow.html",
	} {
		require.Contains(t, texts, says)
	}

	d.Version = version + 1
	data, err = d.Pack(Pages.Workflow)
	require.NoError(t, err)
	_, err = ReadDrill(data)
	require.ErrorContains(t, err, "upgrade it")
}

func TestNoTextBreaksOutOfTheReportOfADrill(t *testing.T) {
	draw := func(text string) map[string]bool {
		var b strings.Builder
		require.NoError(t, Pages.Workflow(payday(text), &b))
		elements, _ := outline(t, b.String())
		return elements
	}
	harmless := draw("")
	require.NotContains(t, harmless, "script")
	require.NotContains(t, harmless, "a href", "the page needs another file")
	require.Equal(t, harmless, draw(`"><script>alert(1)</script><img src=x onerror=alert(1)></title></style><!--`))
}
