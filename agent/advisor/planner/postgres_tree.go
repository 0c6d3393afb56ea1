package planner

import (
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// postgresNode has the fields of EXPLAIN's JSON that are read (src/backend/commands/explain.c).
type postgresNode struct {
	Type         string `json:"Node Type"`
	Operation    string
	JoinType     string `json:"Join Type"`
	Relationship string `json:"Parent Relationship"`
	Schema       string
	Relation     string `json:"Relation Name"`
	Alias        string
	Index        string  `json:"Index Name"`
	TotalCost    float64 `json:"Total Cost"`
	Rows         float64 `json:"Plan Rows"`
	Plans        []postgresNode

	Filter     string
	IndexCond  string   `json:"Index Cond"`
	Recheck    string   `json:"Recheck Cond"`
	HashCond   string   `json:"Hash Cond"`
	MergeCond  string   `json:"Merge Cond"`
	JoinFilter string   `json:"Join Filter"`
	SortKey    []string `json:"Sort Key"`
	GroupKey   []string `json:"Group Key"`
}

// fromPostgres converts a node that accounts for some part of the plan's cost.
func (t *tree) fromPostgres(p postgresNode, cost float64) *node {
	operator := p.Type
	if p.Type == "ModifyTable" {
		operator = p.Operation
	} else if p.JoinType != "" && p.JoinType != "Inner" {
		operator = p.JoinType + " " + p.Type
	}
	n, d := t.newNode(operator)
	n.Rows = &p.Rows
	n.Cost = &p.TotalCost
	n.Index = p.Index
	conditions := []string{p.IndexCond, p.Recheck, p.Filter, p.HashCond, p.MergeCond, p.JoinFilter}
	d.conditions = slices.DeleteFunc(conditions, func(c string) bool { return c == "" })
	d.sortKeys = slices.Concat(p.SortKey, p.GroupKey)
	// A row that is fetched through an index costs about one unit.
	d.examined = max(p.Rows, p.TotalCost)
	d.returned = p.Rows
	d.runs = math.Round(cost / max(p.TotalCost, 1e-9))
	if p.Filter != "" && d.runs <= 1 {
		// The plan does not tell how many rows the filter removes. Each costs at least this much.
		const minRowCost = 0.03
		d.examined = max(p.Rows, p.TotalCost/minRowCost)
	}

	d.index = p.Index
	if p.Recheck != "" && len(p.Plans) > 0 {
		d.index = p.Plans[len(p.Plans)-1].Index
	}

	if p.Relation != "" {
		n.Schema = p.Schema
		n.Table = p.Relation
		if p.Alias != p.Relation {
			n.Alias = p.Alias
		}
	}
	switch {
	case p.Relation == "" && p.Index == "", p.Type == "ModifyTable":
	case p.IndexCond != "", p.Recheck != "":
		n.Access = agentpb.AccessIndex
	default:
		n.Access = agentpb.AccessFull
	}

	// A child's cost is that of one complete run. It can run many times, or be stopped by a limit.
	var once float64
	for _, child := range p.Plans {
		once += child.TotalCost
	}
	costs := make([]float64, len(p.Plans))
	sum := 0.0
	for i, child := range p.Plans {
		costs[i] = child.TotalCost * p.runsOf(i, once)
		sum += costs[i]
	}
	scale := cost / max(p.TotalCost, sum, 1e-9)
	n.CostShare = max(0, p.TotalCost-sum) * scale
	for i, child := range p.Plans {
		n.Children = append(n.Children, t.fromPostgres(child, costs[i]*scale))
	}
	return n
}

// runsOf estimates how often a node runs one of its children. once is the cost of one run of each.
func (p *postgresNode) runsOf(i int, once float64) float64 {
	switch child := p.Plans[i]; {
	case child.Relationship == "SubPlan":
		return 1 + max(0, p.TotalCost-once)/max(child.TotalCost, 1)/2
	case p.Type == "Nested Loop" && child.Relationship == "Inner" && i > 0 && child.Type != "Materialize":
		return max(1, min(p.Plans[i-1].Rows, (p.TotalCost-p.Plans[i-1].TotalCost)/max(child.TotalCost, 1e-9)))
	}
	return 1
}
