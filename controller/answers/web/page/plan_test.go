package page

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestPlansAreDrawnAndNamesStayText(t *testing.T) {
	const name = `账户 "<img src=x>`
	scan := &agentpb.PlanNode{Operator: "Seq Scan", Table: name, Alias: name, Columns: []string{name}, CostShare: 0.9}
	p := &instancePage{}
	p.shown.Plan.Value = &agentpb.QueryPlanReply{
		Plans: []*agentpb.ExecutionPlan{
			{Database: name, Basis: agentpb.BasisGeneric, Root: &agentpb.PlanNode{Operator: "Sort", Children: []*agentpb.PlanNode{scan}}},
			{Root: &agentpb.PlanNode{Operator: "Sort", Children: []*agentpb.PlanNode{{Operator: "Index Scan", Index: name}}}},
		},
		Tables: []*agentpb.PlannedTable{{Name: name, Indexes: []*agentpb.TableIndex{{Name: name}}}},
		Advice: []*agentpb.IndexAdvice{{Table: name, Ddl: "CREATE INDEX ON " + name, Helps: []*agentpb.AffectedStatement{{Text: name}}}},
		Notes:  []string{name},
	}
	var html strings.Builder
	require.NoError(t, p.plans().Render(&html))
	require.NotContains(t, html.String(), "<img")
	require.Regexp(t, `Current plan.*Generic.*operator costly"><span><b>Seq Scan on 账户 &#34;&lt;img.*Earlier plan.*not confirmed`,
		html.String())
	require.Equal(t, 2, strings.Count(html.String(), "<mark>"), "only the scans differ")
}
