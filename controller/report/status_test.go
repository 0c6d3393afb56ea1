package report

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAStatusHasTheWorstOfAllClusters(t *testing.T) {
	few := 1.5
	many := 90.0
	r := &Report{Verdict: Verdict{Outcome: "notRecovered", Text: "x"}, Clusters: []Cluster{
		{RecoveryTime: Found{Seconds: &few}, DataLoss: Found{Seconds: &few}},
		{RecoveryTime: Found{Seconds: &many}},
	}}
	v := r.Status()
	require.Equal(t, v1alpha1.OutcomeNotRecovered, v.Outcome)
	require.EqualValues(t, "1m30s", *v.RecoveryTime)
	require.Nil(t, v.DataLossWindow, "what is not known of one may be worse than the others")
	require.Nil(t, (&Report{}).Status().RecoveryTime)
}

func TestEveryOutcomeHasANameInTheStatusAndOnThePage(t *testing.T) {
	require.Len(t, inStatus, 5)

	for outcome, name := range inStatus {
		require.NotEmpty(t, name, outcome)

		r := sample()
		r.Verdict.Outcome = outcome
		require.Regexp(t, "<title>"+r.Name+": [A-Z]", pageOf(t, r), outcome)
	}
}
