// Package indexadvice proposes indexes for a statement from its plan and the catalog.
//
// Candidates come from the comparisons, joins and orderings on the tables of which the plan reads many rows. Each is
// valid for the longest values that its columns allow, and one that an existing index serves is dropped. Measure finds
// out how many rows each comparison selects, which gives the work that a candidate leaves. A server with hypothetical
// indexes chooses among the candidates by their costs; otherwise the most promising one of each table is a suggestion.
// Explain says where the search was incomplete. Nothing here talks to a server or creates an index.
package indexadvice

import (
	"cmp"
	"fmt"
	"slices"
)

const (
	// Costs are estimates, and a statement also spends time outside its plan. To halve the measured time, an index must
	// quarter the cost, on a table that takes much longer to scan than a round trip.
	confirmedCost = 0.25
	confirmedRows = 5000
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
	maxCandidates = 12
	maxChosen     = 3
	// These limit the agent's work, because each join is compared with the others.
	maxTables     = 64
	maxPredicates = 256
)

// Trial returns the cost of the statement's plan if some indexes existed. Their method is BTree or Hash.
type Trial func([]Index) (cost float64, err error)

// Advice is an index with its effect.
type Advice struct {
	Index
	Confirmed bool
	// CostBefore and CostAfter are 0 without a Trial.
	CostBefore float64
	CostAfter  float64
	// Saving is the estimated part of the statement's time that it saves. Those of one statement add up to at most 1.
	Saving float64
}

// CheckSize returns an error for a query that gets no advice. Only Benefits and SavingWith may then be called.
func (q *Query) CheckSize() error {
	if len(q.Structure.Tables) > maxTables || len(q.Structure.Predicates) > maxPredicates {
		return fmt.Errorf("no index is searched for a statement with more than %d tables or %d comparisons", maxTables, maxPredicates)
	}
	return nil
}

// Trials returns how many plans Confirm needs to choose the first index.
func (q *Query) Trials() int { return 1 + min(len(q.candidates()), maxCandidates) }

// Suggest returns the most promising missing index for each table of which the plan reads many rows, and one for each
// join and foreign key that has none.
func (q *Query) Suggest() []Advice {
	return q.complete(q.suggest(func(candidate) bool { return true }))
}

func (q *Query) suggest(allowed func(candidate) bool) (all []Advice) {
	var chosen []candidate
	for _, r := range q.expensive() {
		if c, ok := q.mostLikely(r); ok {
			chosen = append(chosen, c)
		}
	}

	for _, c := range append(chosen, q.unindexedJoins()...) {
		if allowed(c) {
			all = appendAdvice(all, c)
		}
	}
	return all
}

func appendAdvice(all []Advice, c candidate) []Advice {
	missing := c.missing().indexes
	for _, x := range missing {
		if !slices.ContainsFunc(all, func(a Advice) bool { return a.Serves(x) }) {
			all = append(all, Advice{Index: x, Saving: c.saving / float64(len(missing))})
		}
	}
	return all
}

// complete adds the indexes of foreign keys, which no plan shows, and limits the sum of the savings.
func (q *Query) complete(all []Advice) []Advice {
	for _, c := range q.unindexedForeignKeys() {
		all = appendAdvice(all, c)
	}

	var total float64
	for _, a := range all {
		total += a.Saving
	}
	for i := range all {
		all[i].Saving /= max(1, total)
	}
	return all
}

// Confirm lets the server choose among the candidates.
func (q *Query) Confirm(trial Trial) ([]Advice, error) {
	// The first trial has no index.
	var before float64
	var used []Index
	advice, err := q.choose(func(indexes []Index) (float64, error) {
		cost, err := trial(indexes)
		if len(indexes) == 0 {
			before = cost
		} else if cost < before {
			used = append(used, indexes...)
		}
		return cost, err
	})
	if err != nil {
		return nil, err
	}

	if len(advice) == 0 {
		advice = q.suggest(func(c candidate) bool { return q.isMisjudged(c, slices.ContainsFunc(used, c.indexes[0].equals)) })
	}
	return q.complete(advice), nil
}

// choose returns the indexes that lower the plan's cost most, if they save enough together.
func (q *Query) choose(trial Trial) ([]Advice, error) {
	candidates := slices.DeleteFunc(q.candidates(), func(c candidate) bool { return !q.isTestable(c) })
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

		confirmed := round == 0 && cost <= confirmedCost*before && q.canConfirm(best)
		for _, x := range best.indexes {
			advice = append(advice, Advice{
				Index:      x,
				Confirmed:  confirmed,
				CostBefore: current,
				CostAfter:  cost,
				Saving:     (current - cost) / before / float64(len(best.indexes)),
			})
		}
		chosen = append(chosen, best.indexes...)
		current = cost
	}

	if current > suggestedCost*before {
		return nil, nil
	}
	return advice, nil
}

// isTestable reports whether a trial can tell the effect of a candidate.
func (q *Query) isTestable(c candidate) bool {
	if slices.ContainsFunc(c.indexes, func(x Index) bool { return x.Method == Trigram || x.Method == Containment }) {
		return false
	}
	// Without a value, PostgreSQL assumes that all are equally common.
	return q.Dialect != Postgres || !q.Generic || q.isSteady(c) || c.likely
}

// canConfirm reports whether a trial has compared the plans that calls have without and with the indexes.
func (q *Query) canConfirm(c candidate) bool {
	var rows int64
	for _, x := range c.indexes {
		if x.Method == Radix {
			return false
		}
		rows += x.Table.LikelyRows()
	}
	return rows >= confirmedRows && q.isPlanOfCalls() && (q.Dialect != Postgres || !q.Generic || q.isSteady(c))
}

// isMisjudged reports whether the server can reject a candidate only because it has to guess its rows.
// isUsed is true if the candidate has lowered the cost at all.
func (q *Query) isMisjudged(c candidate, isUsed bool) bool {
	r := c.read
	if q.Dialect == TiDB {
		// A hypothetical index has at least a thousandth of the table for each value, and a fortieth for a range.
		return r.Full && r.Returned <= tidbSelectivity*r.Examined && len(r.Predicates) > 0
	}

	// The server expects a scan in the order of an index to find its first rows soon.
	expectsEarlyEnd := r.Full && r.Index != "" && !c.joined && (isUsed || q.Generic)
	lacksValues := q.Generic && !c.joined && (q.Structure.Optional || !q.isSteady(c))
	return !q.isTestable(c) || expectsEarlyEnd || lacksValues
}

func cheapest(trial Trial, chosen []Index, candidates []candidate) (best candidate, lowest float64, _ error) {
	for i, c := range candidates {
		// HypoPG has no SP-GiST.
		indexes := slices.Concat(chosen, c.indexes)
		for j, x := range indexes {
			if x.Method == Radix {
				indexes[j].Method = BTree
			}
		}

		cost, err := trial(indexes)
		if err != nil {
			return candidate{}, 0, err
		}
		if i == 0 || cost < widerCost*lowest || cost < lowest && len(c.indexes[0].Keys) <= len(best.indexes[0].Keys) {
			best = c
			lowest = cost
		}
	}
	return best, lowest, nil
}

// Benefits reports whether the query could use an index where its plan now reads many rows.
func (q *Query) Benefits(from Index) bool { return q.SavingWith(from) > 0 }

// SavingWith estimates the part of the statement's time that any index would save.
func (q *Query) SavingWith(x Index) (saving float64) {
	if q.CheckSize() != nil {
		return 0
	}

	for _, c := range append(q.candidates(), q.unindexedForeignKeys()...) {
		if slices.ContainsFunc(c.indexes, x.Serves) && (c.joined || len(c.indexes) > 1) {
			saving = max(saving, c.saving/float64(len(c.indexes)))
		}
	}

	for _, r := range q.expensive() {
		if r.Table.Name == x.Table.Name && !q.isTooFast(r) && q.partialIndexInUse(r) == nil {
			filters := q.filters(r)
			saving = max(saving, q.saving(r, filters, q.workWith(r, x, filters)))
		}
	}
	return saving
}
