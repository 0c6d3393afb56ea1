package report

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestTheHeadlineGivesTheFailover(t *testing.T) {
	drill := func(target, other Memory) *Report {
		e := experiment()
		e.Status.Targets = e.Status.Targets[:1]
		e.Status.Targets[0].Pod = "orders-0"
		e.Status.Targets[0].Role = string(Primary)
		remember := func(*v1alpha1.ChaosTargetStatus) Memory { return target }
		return New(e, noon, nil, remember, Bystander{Pod: "orders-1", Cluster: "orders", Memory: other})
	}
	r := drill(went(100, 10, 120, 0, -900, Primary, 8, Silent, 61, Replica), went(10, 0, 0, 0, -900, Replica, 24, Primary))
	require.Regexp(t, `^Database cluster orders failed over from orders-0 to orders-1, with an outage of at most 21 s\. `,
		r.Status().Message)
	require.Contains(t, r.Targets[0].Findings[0].Title, "lost the primary role")
	require.NotContains(t, fmt.Sprint(r.Targets[0].Findings), "almost no statements")

	r = drill(went(100, 10, 20, 0, -900, Primary, 8, Silent, 30, Primary), went(10, 0, 0, 0, -900, Replica))
	require.NotContains(t, r.Verdict.Text, "failed over")
	require.Contains(t, fmt.Sprint(r.Targets[0].Findings), "almost no statements")
}
