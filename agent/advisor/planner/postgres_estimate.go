package planner

import "github.com/mooring-dev/mooring/agent/sql/sqlshape"

// These estimate the memory of a session that plans, from measurements of PostgreSQL 15.
const (
	// A table, partition or index takes relationBytes, and useBytes each time that the statement reads it.
	relationBytes, useBytes = 16 << 10, 8 << 10
	// The planner copies a subquery for each one around it.
	nestedTokenBytes = 256
)

var errTooNested = &Failure{Reason: "the plan is too large: its subqueries would exceed Mooring's share of the server's free memory"}

// maxRelations returns how many tables, partitions and indexes the plan of a query may open.
func (p *postgres) maxRelations(query sqlshape.Tokens) (int64, error) {
	headroom := p.budget.Headroom() - query.NestedTokens()*nestedTokenBytes
	if headroom <= 0 {
		return 0, errTooNested
	}

	uses, mostUses := map[string]int64{}, int64(1)
	for _, t := range query.Structure().Tables {
		uses[t.Name]++
		mostUses = max(mostUses, uses[t.Name])
	}
	return min(p.locks, p.budget.Memory()/relationBytes, headroom/(mostUses*useBytes)), nil
}
