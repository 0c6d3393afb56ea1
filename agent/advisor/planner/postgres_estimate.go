package planner

import (
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// These estimate the memory of a session that plans, from measurements of PostgreSQL 15.
const (
	// A table, partition or index takes relationBytes, and useBytes each time that the statement reads it.
	relationBytes = 16 << 10
	useBytes      = 8 << 10
	// The planner copies a subquery for each one around it.
	nestedTokenBytes = 256
)

var errTooNested = &Failure{Reason: "the plan is too large: its subqueries would exceed Mooring's share of the server's memory"}

// maxRelations returns how many tables, partitions and indexes the plan of a query may open.
func (p *postgres) maxRelations(query sqlshape.Tokens) (int64, error) {
	nestedBytes := query.NestedTokens() * nestedTokenBytes
	if nestedBytes >= p.budget.Memory() {
		return 0, errTooNested
	}
	headroom := p.budget.Headroom() - nestedBytes

	uses := map[string]int64{}
	mostUses := int64(1)
	for _, t := range query.Structure().Tables {
		uses[t.Name]++
		mostUses = max(mostUses, uses[t.Name])
	}
	return min(p.maxLocks(), p.budget.Memory()/relationBytes, headroom/(mostUses*useBytes)), nil
}

// maxLocks returns how many locks a plan may hold.
func (p *postgres) maxLocks() int64 { return budget.Locks(p.features.MaxLocks, p.features.UsedLocks) }
