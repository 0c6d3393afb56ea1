// Package indexadvice proposes indexes for a statement from its plan and the catalog.
//
// Candidates come from the comparisons, joins and orderings on the tables of which the plan reads many rows. One that an
// existing index serves is dropped. A server with hypothetical indexes chooses among the rest by their costs; otherwise
// the most promising one of each table is a suggestion. Nothing here talks to a server or creates an index.
package indexadvice

import (
	"cmp"
	"fmt"
	"slices"
)

const (
	// Costs are estimates, and a statement also spends time outside its plan. To halve the measured time, an index must
	// quarter the cost, on a table that takes much longer to scan than a round trip.
	confirmedCost, confirmedRows = 0.25, 5000
	// suggestedCost is the most that a plan may cost with all chosen indexes. Servers charge a cached page that an index
	// fetches as a read from disk, so the real saving is usually larger.
	suggestedCost = 0.75
	// minSaving is the share of the cost that each index must save.
	minSaving = 0.15
	// A wider index must be this much cheaper than a narrower one.
	widerCost = 0.8
	// tidbSelectivity is the share of a table up to which TiDB prefers an index to a scan.
	tidbSelectivity = 0.01
	// These limit the plans that a server makes for one statement.
	maxCandidates, maxChosen = 12, 3
	// These limit the agent's work, because each join is compared with the others.
	maxTables, maxPredicates = 64, 256
)

// Trial returns the cost of the statement's plan if some indexes existed.
type Trial func([]Index) (cost float64, err error)

// Advice is an index with its effect.
type Advice struct {
	Index
	Confirmed bool
	// CostBefore and CostAfter are 0 without a Trial.
	CostBefore, CostAfter float64
}

// CheckSize returns an error for a query that gets no advice. Only Benefits may then be called.
func (q *Query) CheckSize() error {
	if len(q.Structure.Tables) > maxTables || len(q.Structure.Predicates) > maxPredicates {
		return fmt.Errorf("no index is searched for a statement with more than %d tables or %d comparisons", maxTables, maxPredicates)
	}
	return nil
}

// Trials returns how many plans Confirm needs to choose the first index.
func (q *Query) Trials() int { return 1 + min(len(q.candidates()), maxCandidates) }

// Suggest returns the most promising missing index for each table of which the plan reads many rows, and one for each
// join that has none.
func (q *Query) Suggest() []Advice { return q.suggest(func(candidate) bool { return true }) }

func (q *Query) suggest(allowed func(candidate) bool) (all []Advice) {
	var chosen []candidate
	for _, r := range q.expensive() {
		if c, ok := q.mostLikely(r); ok {
			chosen = append(chosen, c)
		}
	}
	for _, c := range append(chosen, q.unindexedJoins()...) {
		for _, x := range c.missing().indexes {
			serves := func(a Advice) bool { return a.Table.Name == x.Table.Name && x.isServedBy(a.Keys) }
			if allowed(c) && !slices.ContainsFunc(all, serves) {
				all = append(all, Advice{Index: x})
			}
		}
	}
	return all
}

// mostLikely can return indexes that exist, because a worse one would not help either.
func (q *Query) mostLikely(r *Read) (candidate, bool) {
	primary := r.Table.PrimaryKey()
	for _, c := range q.candidatesFor(r) {
		// An order on the primary key, or a join that the server starts here, says nothing about how else the table is filtered.
		byPrimary := len(primary) > 0 && sameColumn(c.indexes[0].Keys[0], primary[0])
		incidental := byPrimary || c.joined && r.Full && !r.isRescanned()
		if c.likely && (!incidental || len(c.missing().indexes) > 0) {
			return c, true
		}
	}
	return candidate{}, false
}

// Confirm lets the server choose among the candidates.
func (q *Query) Confirm(trial Trial) ([]Advice, error) {
	candidates := q.candidates()
	if len(candidates) == 0 {
		return nil, nil
	}
	candidates = candidates[:min(len(candidates), maxCandidates)]
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(len(a.indexes[0].Keys), len(b.indexes[0].Keys)) })
	before, err := trial(nil)
	if err != nil {
		return nil, err
	}
	var advice []Advice
	var chosen []Index
	current := before
	for round := 0; round < maxChosen && current > minSaving*before; round++ {
		best, cost, err := cheapest(trial, chosen, candidates)
		if err != nil {
			return nil, err
		}
		if current-cost < minSaving*before {
			break
		}
		indexes := candidates[best].indexes
		var rows int64
		for _, x := range indexes {
			rows += x.Table.LikelyRows()
		}
		confirmed := round == 0 && cost <= confirmedCost*before && rows >= confirmedRows
		for _, x := range indexes {
			advice = append(advice, Advice{x, confirmed, current, cost})
		}
		chosen, current = append(chosen, indexes...), cost
	}
	if current > suggestedCost*before {
		return q.suggest(q.isMisjudged), nil
	}
	return advice, nil
}

// isMisjudged reports whether the server can reject a candidate only because it has to guess its rows.
func (q *Query) isMisjudged(c candidate) bool {
	if q.Dialect != TiDB {
		return q.Generic && c.ranged // without its bounds, a range counts as a third of the table
	}
	// A hypothetical index has at least a thousandth of the table for each value, and a fortieth for a range.
	return slices.ContainsFunc(q.Reads, func(r Read) bool {
		return r.Table == c.indexes[0].Table && r.Full && r.Returned <= tidbSelectivity*r.Examined && len(r.Predicates) > 0
	})
}

func cheapest(trial Trial, chosen []Index, candidates []candidate) (best int, lowest float64, _ error) {
	for i, c := range candidates {
		cost, err := trial(slices.Concat(chosen, c.indexes))
		if err != nil {
			return 0, 0, err
		}
		wider := len(c.indexes[0].Keys) > len(candidates[best].indexes[0].Keys)
		if i == 0 || cost < widerCost*lowest || cost < lowest && !wider {
			best, lowest = i, cost
		}
	}
	return best, lowest, nil
}

// Benefits reports whether the query could use an index where its plan now reads many rows.
func (q *Query) Benefits(from Index) bool {
	if q.CheckSize() != nil {
		return false
	}
	for _, c := range q.candidates() {
		if slices.ContainsFunc(c.indexes, func(x Index) bool { return x.Table.Name == from.Table.Name && x.isServedBy(from.Keys) }) {
			return true
		}
	}
	return false
}

// Unused explains the full scans for which an index exists.
func (q *Query) Unused() (notes []string) {
	for _, r := range q.expensive() {
		c, ok := q.mostLikely(r)
		if !ok || !r.Full || len(c.missing().indexes) > 0 {
			continue
		}
		index := c.indexes[0].existing()
		if index.Name == r.Index { // it reads the rows in this order
			continue
		}
		note := "index %s of %s fits the statement, but the plan does not search it: check that it is visible, that the " +
			"statistics are current, and that the values have the columns' types and select few rows"
		if index.Invalid {
			note = "index %s of %s fits the statement, but is invalid: unless it is still being built, run REINDEX INDEX CONCURRENTLY"
		}
		notes = append(notes, fmt.Sprintf(note, index.Name, r.Table.Table))
	}
	return slices.Compact(notes)
}
