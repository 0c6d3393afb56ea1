package indexplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// rowCost is about the time that a server takes to put one row into one cached B-tree.
	rowCost = 5 * time.Microsecond
	// maxPerTable limits the indexes that one plan adds to a table.
	maxPerTable = 4
	// minShare is the part of all that indexes could save on a table which each added index must save.
	minShare = 0.02
	// An index serves a statement if it saves this part of what the statement's own index would.
	servedShare = 0.8
)

// The reasons for leaving an index out.
var (
	reasonWrites = "writes would lose more time than reads gain"
	reasonOnce   = "its statements have run only once"
	reasonShare  = fmt.Sprintf("it adds less than %.0f%% to the time that indexes can save on this table", 100*minShare)
	reasonLimit  = fmt.Sprintf("%d other indexes on this table save more", maxPerTable)
)

// table has the candidates of one table, and the statements that need them.
type table struct {
	candidates map[string]*candidate
	needs      []*need
}

type candidate struct {
	*agentpb.IndexCandidate
	bytes int64
	// writes has the statements that would maintain it, and cost is the time that they would lose.
	writes statements
	cost   float64
}

// need is an index that a statement lacks on one member.
type need struct {
	member    string
	statement *agentpb.WorkloadStatement
	own       *candidate
	confirmed bool
	// once is true for a statement that may never run again.
	once bool
	// saved has the seconds per second that each candidate would save.
	saved map[*candidate]float64
}

func (p *Plan) addIndexes(members []Member) {
	w := workloadOf(members)
	for _, t := range w.tables {
		chosen := t.choose()
		for _, c := range chosen {
			addition := t.describe(c, members, func(n *need) bool { return n.best(chosen) == c })
			addition.Create = c.GetCreate()
			addition.Undo = c.GetUndo()
			p.Add = append(p.Add, addition)
		}
		p.LeftOut = append(p.LeftOut, t.leftOut(chosen, members)...)
	}

	slices.SortFunc(p.Add, compareAdditions)
	slices.SortFunc(p.LeftOut, compareAdditions)
	p.Unexamined = w.unexamined.sorted()
	p.Load = w.load
}

func compareAdditions(a, b Addition) int {
	return cmp.Or(cmp.Compare(b.Saved-b.Cost, a.Saved-a.Cost), a.compare(b.Index))
}

// best returns the candidate that saves the most, or nil if none helps.
func (n *need) best(among []*candidate) (best *candidate) {
	for _, c := range among {
		if n.saved[c] > n.saved[best] {
			best = c
		}
	}
	return best
}

// gain returns the time that a candidate saves in addition to others.
func (t *table) gain(c *candidate, others []*candidate) (gain float64) {
	for _, n := range t.needs {
		if !n.once {
			gain += max(0, n.saved[c]-n.saved[n.best(others)])
		}
	}
	return gain
}

// minGain is what an index must save to be worth its space, and the risk that it changes other plans.
func (t *table) minGain() (gain float64) {
	for _, n := range t.needs {
		if !n.once {
			gain += minShare * n.saved[n.own]
		}
	}
	return gain
}

// sorted starts with the candidates that win a tie: narrow ones, and those that were advised for a statement.
func (t *table) sorted() []*candidate {
	advised := map[*candidate]int{}
	for _, n := range t.needs {
		advised[n.own]++
	}
	return slices.SortedFunc(maps.Values(t.candidates), func(a, b *candidate) int {
		return cmp.Or(
			cmp.Compare(len(a.GetKeys()), len(b.GetKeys())),
			cmp.Compare(advised[b], advised[a]),
			cmp.Compare(a.GetName(), b.GetName()),
		)
	})
}

// choose repeatedly takes the candidate with the largest gain after its cost. A later one can displace an earlier one.
func (t *table) choose() (chosen []*candidate) {
	minGain := t.minGain()
	pays := func(c *candidate, gain float64) bool { return gain >= minGain && gain > c.cost }

	remaining := t.sorted()
	for len(chosen) < maxPerTable {
		var best *candidate
		var bestProfit float64
		for _, c := range remaining {
			gain := t.gain(c, chosen)
			if pays(c, gain) && gain-c.cost > bestProfit {
				best = c
				bestProfit = gain - c.cost
			}
		}
		if best == nil {
			break
		}

		remaining = without(remaining, best)
		earlier := chosen
		chosen = append(slices.Clone(chosen), best)
		for _, c := range earlier {
			others := without(chosen, c)
			if !pays(c, t.gain(c, others)) {
				chosen = others
			}
		}
	}
	return chosen
}

func without(all []*candidate, c *candidate) []*candidate {
	return slices.DeleteFunc(slices.Clone(all), func(other *candidate) bool { return other == c })
}

// leftOut returns the advised indexes of the statements that the chosen ones do not serve.
func (t *table) leftOut(chosen []*candidate, members []Member) (all []Addition) {
	for _, c := range t.sorted() {
		isUnserved := func(n *need) bool { return n.own == c && n.saved[n.best(chosen)] < servedShare*n.saved[c] }
		if !slices.ContainsFunc(t.needs, isUnserved) {
			continue
		}

		addition := t.describe(c, members, isUnserved)
		gain := t.gain(c, chosen)
		switch {
		case c.cost >= max(addition.Saved, gain):
			addition.Reason = reasonWrites
		case gain == 0:
			addition.Reason = reasonOnce
		case gain < t.minGain() || len(chosen) < maxPerTable:
			addition.Reason = reasonShare
		default:
			addition.Reason = reasonLimit
		}
		all = append(all, addition)
	}
	return all
}

// describe returns an Addition without statements, with the savings of some needs.
func (t *table) describe(c *candidate, members []Member, counts func(*need) bool) Addition {
	addition := Addition{
		Index:  tableOf(c.IndexCandidate).named(c.GetName()),
		Keys:   c.GetKeys(),
		Bytes:  c.bytes,
		Cost:   c.cost,
		Writes: c.writes.sorted(),
	}

	helps := statements{}
	var helped []string
	for _, n := range t.needs {
		if !counts(n) {
			continue
		}
		addition.Saved += n.saved[c]
		addition.Confirmed = addition.Confirmed || n.confirmed && n.own == c
		helps.add(n.statement)
		helped = append(helped, n.member)
	}

	addition.Helps = helps.sorted()
	addition.Shards = someShards(members, helped)
	return addition
}
