package policy

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAnInstanceThatTheStatusHasNoRoomForIsCountedAsDead(t *testing.T) {
	p := &v1alpha1.DatabasePolicy{Status: v1alpha1.DatabasePolicyStatus{
		Instances:  []v1alpha1.InstanceStatus{{Pod: "pg-0", Ready: true}},
		Conditions: []metav1.Condition{{Type: v1alpha1.PolicyAlive, Status: metav1.ConditionFalse, Reason: "InstanceDead"}},
	}}
	require.Equal(t, 1, ReportedDead(p))
	p.Status.Conditions[0].Status = metav1.ConditionUnknown
	require.Zero(t, ReportedDead(p))
}
