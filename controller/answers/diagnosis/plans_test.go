package diagnosis

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const plannedDigest = "00c0ffee00c0ffee"

// QueryPlan has a scan on n7, and a lookup everywhere else.
func (agents) QueryPlan(_ context.Context, node string, r *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	root := &agentpb.PlanNode{Operator: "Index Scan", Table: "t", Access: agentpb.AccessIndex}
	if node == "n7" {
		root.Operator = "Seq Scan"
	}
	return &agentpb.QueryPlanReply{Digest: r.Digest, Plans: []*agentpb.ExecutionPlan{{Fingerprint: root.Operator, Root: root}}}, nil
}

type slowStatement struct{ *shardAgents }

func (slowStatement) Diagnose(context.Context, string, *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	finding := &agentpb.Finding{Kind: "slow-shard", Digest: plannedDigest}
	return &agentpb.DiagnoseReply{Explain: &agentpb.ExplainReply{Findings: []*agentpb.Finding{finding}}}, nil
}

func TestAPlanIsComparedWithThatOfAnotherShard(t *testing.T) {
	a := &shardAgents{}
	s := Service{shardedInventory(a), slowStatement{a}}
	const difference = "pg-0 of shard s0 has another plan: Index Scan on t, instead of Seq Scan on t"

	reply, err := s.ask(t.Context(), "db", spec{Type: v1alpha1.QueryDiagnose, Pod: "pg-7"})
	require.NoError(t, err)
	require.Equal(t, []string{difference}, reply.Instances[0].Diagnosis.Value.GetExplain().GetFindings()[0].GetEvidence())

	for pod, want := range map[string]string{"pg-7": difference, "pg-1": "pg-10 of shard s5 has the same plan"} {
		reply, err = s.Plan(t.Context(), "db", query.PlanRequest{Pod: pod, Digest: plannedDigest})
		require.NoError(t, err)
		in := reply.Instances[0]
		require.Equal(t, want, in.PeerPlan.Comparison(in.Plan.Value.GetPlans()[0]))
	}
	_, err = s.Plan(t.Context(), "db", query.PlanRequest{Pod: "pg-7", Digest: "select 1"})
	require.ErrorContains(t, err, "hexadecimal")
}
