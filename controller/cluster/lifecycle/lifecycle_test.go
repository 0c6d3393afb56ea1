package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestResumableTargetStaysClaimed(t *testing.T) {
	now := time.Now()
	deadline := metav1.NewMicroTime(now.Add(time.Minute))
	base := func() (*v1alpha1.ChaosExperiment, *v1alpha1.ChaosTargetStatus) {
		return &v1alpha1.ChaosExperiment{
				Spec:   v1alpha1.ChaosExperimentSpec{OnAgentRestart: v1alpha1.Resume},
				Status: v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentActive, Deadline: &deadline},
			},
			&v1alpha1.ChaosTargetStatus{State: v1alpha1.ChaosEnded, Reason: EndAgentStopped}
	}
	e, x := base()
	require.True(t, MayResume(e, x, now))
	e.Spec.OnAgentRestart = v1alpha1.End
	e.Spec.OnContainerRestart = v1alpha1.Resume
	x.Reason = EndWithContainer
	require.True(t, MayResume(e, x, now))
	for name, change := range map[string]func(*v1alpha1.ChaosExperiment, *v1alpha1.ChaosTargetStatus){
		"it is not to be resumed": func(e *v1alpha1.ChaosExperiment,
			_ *v1alpha1.ChaosTargetStatus) {
			e.Spec.OnAgentRestart = v1alpha1.End
		},
		"it is aborted": func(e *v1alpha1.ChaosExperiment, _ *v1alpha1.ChaosTargetStatus) { e.Spec.Abort = true },
		"it is over": func(e *v1alpha1.ChaosExperiment, _ *v1alpha1.ChaosTargetStatus) {
			e.Status.Phase = v1alpha1.ExperimentRecovered
		},
		"its time is over": func(e *v1alpha1.ChaosExperiment, _ *v1alpha1.ChaosTargetStatus) {
			past := metav1.NewMicroTime(now.Add(-time.Second))
			e.Status.Deadline = &past
		},
		"its container ended": func(_ *v1alpha1.ChaosExperiment, x *v1alpha1.ChaosTargetStatus) { x.Reason = EndWithContainer },
		"it ended by itself":  func(_ *v1alpha1.ChaosExperiment, x *v1alpha1.ChaosTargetStatus) { x.Reason = "deadline" },
	} {
		t.Run(name, func(t *testing.T) {
			e, x := base()
			change(e, x)
			require.False(t, MayResume(e, x, now))
		})
	}
}
