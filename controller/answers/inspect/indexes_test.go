package inspect

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// oldWorkloads are those of agents that lack the request.
type oldWorkloads struct{}

func (oldWorkloads) IndexWorkload(context.Context, string, *agentpb.IndexWorkloadRequest) (*agentpb.IndexWorkloadReply, error) {
	return nil, status.Error(codes.Unimplemented, "")
}

// idleIndex returns three agents, each of which has decided alone to drop an index.
func idleIndex() agents {
	all := agents{}
	for i := range 3 {
		all[fmt.Sprint("n", i)] = &agentpb.InspectReply{
			Checks: []*agentpb.CheckResult{{
				Name:   indexplan.CheckUnused,
				Group:  agentpb.GroupSchema,
				Result: agentpb.CheckFailed,
				Items:  []*agentpb.CheckItem{{Object: "s.t.x", Remedy: "the agent's own"}},
			}},
			Indexes: &agentpb.IndexSurvey{
				Engine:      "postgresql",
				UnusedAfter: durationpb.New(day),
				Suspects:    []*agentpb.SuspectIndex{{Schema: "s", Table: "t", Name: "x", Bytes: 1 << 20, Idle: durationpb.New(9 * day)}},
			},
		}
	}
	return all
}

func TestTheAuditShowsTheDropsOfThePlan(t *testing.T) {
	replies := idleIndex()
	w, a := auditor(replies)
	w.policy.Spec.Probe.Plans = true
	a.Inspector = w.inspector()
	a.Workloads = oldWorkloads{}

	plans, err := a.IndexPlans(t.Context(), "db", query.AuditRequest{})
	require.NoError(t, err)
	plan := plans.Databases[0]
	require.Len(t, plan.Drop, 1)
	assert.True(t, plan.AddIncomplete)
	assert.Contains(t, plan.Gaps[0].Reason, "upgrade")

	item := named(audited(t, a, "db"), indexplan.CheckUnused).Items[0]
	assert.Equal(t, plan.Drop[0].Drop, item.Remedy)
	assert.Equal(t, "no scan in the 9d observed, on 3 of 3 members; size 1Mi", item.Evidence)

	_, err = a.IndexPlans(t.Context(), "db", query.AuditRequest{Policy: "other"})
	assert.ErrorContains(t, err, `no DatabasePolicy or database "other"`)
}

func TestAnAgentOfTheLastReleaseCausesNoDrop(t *testing.T) {
	replies := idleIndex()
	replies["n1"].Indexes = nil
	_, a := auditor(replies)

	check := named(audited(t, a, "db"), indexplan.CheckUnused)
	assert.Equal(t, query.CheckUnknown, check.Result)
	assert.Empty(t, check.Items[0].Remedy)
	assert.Contains(t, check.Remedy, "upgrade the agent")
}
