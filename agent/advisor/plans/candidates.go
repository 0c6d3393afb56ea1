package plans

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// maxReordered limits the candidates of a table that no statement was advised.
const maxReordered = 24

// candidates collects the advice for the statements of a server.
type candidates struct {
	dialect  indexadvice.Dialect
	all      []candidate
	byTable  map[tableKey][]int
	requests []indexRequest
}

type tableKey struct {
	database string
	catalog.Name
}

type candidate struct {
	indexadvice.Index
	database string
	name     string
}

// indexRequest is one index that was advised for a statement.
type indexRequest struct {
	statement *agentpb.WorkloadStatement
	result    *planner.Result
	advice    indexadvice.Advice
	// own is its position among the candidates.
	own int
}

func newCandidates(engine state.Engine) *candidates {
	return &candidates{dialect: indexadvice.DialectOf(engine), byTable: map[tableKey][]int{}}
}

// add takes the advice of an entry, which may be nil.
func (c *candidates) add(statement *agentpb.WorkloadStatement, e *entry) {
	if e == nil || e.failure != nil || !e.advised {
		return
	}

	examined, _ := e.examinedTenants()
	for i, share := range sharesOf(examined) {
		if examined[i].result != nil {
			c.addResult(statement, examined[i].result, share)
		}
	}
}

// addResult takes the advice for the share of a statement's time that it spends for one tenant.
func (c *candidates) addResult(statement *agentpb.WorkloadStatement, result *planner.Result, share float64) {
	var database string
	if c.dialect == indexadvice.Postgres {
		database = result.Plan.GetDatabase()
	}

	for _, a := range result.Advice {
		a.Saving *= share
		c.requests = append(c.requests, indexRequest{
			statement: statement,
			result:    result,
			advice:    a,
			own:       c.position(database, a.Index),
		})
	}
}

// position adds an index unless it is known.
func (c *candidates) position(database string, x indexadvice.Index) int {
	table := tableKey{database, x.Table.Name}
	name := c.dialect.Describe(x).Name
	for _, i := range c.byTable[table] {
		if c.all[i].name == name {
			return i
		}
	}

	c.byTable[table] = append(c.byTable[table], len(c.all))
	c.all = append(c.all, candidate{x, database, name})
	return len(c.all) - 1
}

func (c *candidates) tableOf(r indexRequest) []int {
	return c.byTable[tableKey{c.all[r.own].database, r.advice.Table.Name}]
}

// offer returns the candidates, and adds to each statement which of them would help it.
func (c *candidates) offer() (messages []*agentpb.IndexCandidate) {
	c.addReordered()
	for _, r := range c.requests {
		r.statement.Needs = append(r.statement.Needs, c.needOf(r))
	}

	for _, x := range c.all {
		messages = append(messages, &agentpb.IndexCandidate{
			Database: x.database,
			Schema:   x.Table.Schema,
			Table:    x.Table.Table,
			Name:     x.name,
			Keys:     keyNames(x.Keys),
			Columns:  x.Columns(),
			Plain:    isPlain(x.Index),
			Create:   c.dialect.Create(x.Index),
			Undo:     c.dialect.Drop(x.Index),
			Bytes:    x.Bytes(),
		})
	}
	return messages
}

// isPlain is false if the names of the keys do not tell all that the index can do.
func isPlain(x indexadvice.Index) bool {
	isSpecial := func(k catalog.Key) bool { return k.Pattern || k.Prefix > 0 || k.NullsReversed }
	return x.Method == indexadvice.BTree && !x.OnlyNulls && !slices.ContainsFunc(x.Keys, isSpecial)
}

// addReordered adds the orders of an advised index's keys that serve more statements: first those with the keys of
// another statement in front, and then those that start with each key, for the statements of other members.
func (c *candidates) addReordered() {
	added := map[tableKey]int{}
	reorder := func(r indexRequest, front []catalog.Key) {
		table := tableKey{c.all[r.own].database, r.advice.Table.Name}
		x, changed := startingWith(r.advice.Index, front)
		if changed && added[table] < maxReordered {
			known := len(c.all)
			c.position(table.database, x)
			added[table] += len(c.all) - known
		}
	}

	for _, r := range c.requests {
		for _, other := range c.requests {
			if slices.Contains(c.tableOf(r), other.own) && other.own != r.own {
				reorder(r, other.advice.Keys)
			}
		}
	}
	for _, r := range c.requests {
		// Each candidate of a partitioned table has statements for all partitions.
		if len(r.advice.Table.Partitions) > 0 {
			continue
		}
		for i := range r.advice.Equal {
			reorder(r, r.advice.Keys[i:i+1])
		}
	}
}

// startingWith moves the first keys of front to the start of an index, as far as their order does not matter to it.
func startingWith(x indexadvice.Index, front []catalog.Key) (_ indexadvice.Index, changed bool) {
	keys := slices.Clone(x.Keys)
	for at, wanted := range front[:min(len(front), x.Equal)] {
		isWanted := func(k catalog.Key) bool { return k.Column == wanted.Column && k.Function == wanted.Function }
		i := slices.IndexFunc(keys[at:x.Equal], isWanted)
		if i < 0 {
			break
		}

		key := keys[at+i]
		keys = slices.Insert(slices.Delete(keys, at+i, at+i+1), at, key)
	}

	changed = !slices.Equal(keys, x.Keys)
	x.Keys = keys
	return x, changed
}

func (c *candidates) needOf(r indexRequest) *agentpb.IndexNeed {
	need := &agentpb.IndexNeed{
		Confirmed: r.advice.Confirmed,
		Options:   []*agentpb.IndexOption{{Candidate: int32(r.own), Saving: r.advice.Saving}},
	}

	existing := r.savingWithExisting()
	for _, i := range c.tableOf(r) {
		saving := r.savingWith(c.all[i].Index, existing)
		if i != r.own && saving > 0 {
			need.Options = append(need.Options, &agentpb.IndexOption{Candidate: int32(i), Saving: saving})
		}
	}
	return need
}

// savingWith also credits an index that serves the statement only in part.
func (r indexRequest) savingWith(x indexadvice.Index, existing float64) float64 {
	if x.Serves(r.advice.Index) {
		return r.advice.Saving
	}

	// The estimate is for the whole statement, and does not tell which of several indexes it replaces.
	if len(r.result.Advice) > 1 {
		return 0
	}

	own := r.result.Query.SavingWith(r.advice.Index) - existing
	if own <= 0 {
		return 0
	}
	return r.advice.Saving * min(1, max(0, r.result.Query.SavingWith(x)-existing)/own)
}

// savingWithExisting returns the best estimate for an index that the table already has. That part is no real saving.
func (r indexRequest) savingWithExisting() (saving float64) {
	for _, x := range r.advice.Table.Indexes {
		if x.Ordered && !x.Partial && !x.Invalid && len(x.Keys) > 0 {
			saving = max(saving, r.result.Query.SavingWith(indexadvice.Index{Table: r.advice.Table, Keys: x.Keys}))
		}
	}
	return saving
}
