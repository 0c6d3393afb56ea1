package faultspec

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestFieldsAreSetByTheirNames(t *testing.T) {
	f := func() v1alpha1.Fault {
		return v1alpha1.Fault{
			StatementDelay: &v1alpha1.StatementDelay{
				Statement:      "select 1",
				Delay:          metav1.Duration{Duration: time.Second},
				NetworkTraffic: v1alpha1.NetworkTraffic{Ports: []int32{5432}},
			},
		}
	}
	delay := f()
	require.NoError(t, setFields(&delay, map[string]v1alpha1.FaultValue{"statement": "42", "delay": "200ms", "replication": "true"}))
	want := f()
	want.StatementDelay.Statement = "42"
	want.StatementDelay.Delay.Duration = 200 * time.Millisecond
	want.StatementDelay.Replication = true
	require.Equal(t, want, delay)
	threads := v1alpha1.Fault{ThreadLimit: &v1alpha1.ThreadLimit{}}
	require.NoError(t, setFields(&threads, map[string]v1alpha1.FaultValue{"spare": "7"}))
	require.EqualValues(t, 7, threads.ThreadLimit.Spare)
	for name, says := range map[string]string{"Delay": "unknown field", "spare": "unknown field", "delay": `set delay to "soon"`} {
		delay := f()
		require.ErrorContains(t, setFields(&delay, map[string]v1alpha1.FaultValue{name: "soon"}), says)
		require.Equal(t, f(), delay)
	}
}

func TestWorkflowExperimentRestrictsTheTarget(t *testing.T) {
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"zone": "a"}}
	x := &v1alpha1.WorkflowExperiment{Policy: "orders", Selector: selector, Pods: []string{"orders-1"}}
	spec, err := FromTemplate(&v1alpha1.ChaosTemplate{}, x)
	require.NoError(t, err)
	require.Equal(t, v1alpha1.ChaosTarget{Policy: "orders", Selector: selector, Pods: []string{"orders-1"}}, spec.Target)
}
