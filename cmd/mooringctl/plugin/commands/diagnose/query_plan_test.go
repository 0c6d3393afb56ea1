package diagnose_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestQueryPlan(t *testing.T) {
	scan := &agentpb.PlanNode{Operator: "Seq Scan", Table: "账户\x1b[2J", Columns: []string{"a"}, CostShare: 0.9, Rows: new(5.0)}
	plan := &agentpb.QueryPlanReply{
		Plans:  []*agentpb.ExecutionPlan{{Root: &agentpb.PlanNode{Operator: "Sort", Children: []*agentpb.PlanNode{scan}}}},
		Advice: []*agentpb.IndexAdvice{{Ddl: `CREATE INDEX ON "账户  x" ("a");`, Writes: []*agentpb.AffectedStatement{{Text: "insert"}}}},
	}
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	queries := 0
	c.Diagnose = func(v1alpha1.DiagnosticQuerySpec) query.Reply {
		queries++
		return query.Reply{Instances: []query.Instance{{Name: "orders-0", Plan: query.Message[*agentpb.QueryPlanReply]{Value: plan}}}}
	}
	_, _, err := c.Run(t.Context(), "query-plan", "orders-0", "select")
	require.ErrorContains(t, err, "not SQL")
	require.Zero(t, queries)

	out, _, err := c.Run(t.Context(), "query-plan", "orders-0", "00c0ffee00c0ffee")
	require.NoError(t, err)
	require.Regexp(t, `(?s)Current plan.*generic.*Sort\n▶ +90% +5 +- +└─ Seq Scan on 账户\?\[2J \(a\).*"账户  x" \("a"\);.*slows.*insert`, out)

	plan.Advice[0].Undo = "DROP INDEX x;"
	plan.Advice = append(plan.Advice, &agentpb.IndexAdvice{Ddl: "ALTER INDEX x;", Continues: true})
	out, _, err = c.Run(t.Context(), "query-plan", "orders-0", "00c0ffee00c0ffee")
	require.NoError(t, err)
	require.Regexp(t, `\("a"\);\n  ALTER INDEX x;\n.*To undo it:\n  DROP INDEX x;`, out)

	plan.Advice = nil
	plan.Tables = []*agentpb.PlannedTable{{Name: "t"}}
	plan.AdviceIncomplete = true
	out, _, err = c.Run(t.Context(), "query-plan", "orders-0", "00c0ffee00c0ffee")
	require.NoError(t, err)
	require.Contains(t, out, "cannot tell whether an index would help")
	require.NotContains(t, out, "No index is advised")

	plan.Unavailable = "the table is locked"
	out, _, err = c.Run(t.Context(), "query-plan", "orders-0", "00c0ffee00c0ffee")
	require.ErrorContains(t, err, "orders-0: no current plan: the table is locked")
	require.Contains(t, out, "Earlier plan")
}
