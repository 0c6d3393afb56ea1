package rules

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// minRowTime is less than any server needs for one row. A faster statement has stopped early, as with LIMIT.
const minRowTime = 5 * time.Nanosecond

// measured describes the period, and notes what the agent could not read.
func measured(in *Input, r *result, remedy, limit string) {
	w := in.Workload
	if w.Unread != nil {
		r.lacks(*w.Unread)
	}
	r.describe(remedy, "checked %s of the last %s for %s", units.Counted(len(w.Statements), "digest"), period(in.Now.Sub(w.Since)), limit)
}

func needsTexts(in *Input, r *result) {
	if in.Workload.Textless {
		r.lacks(catalog.Gap{Reason: "the policy hides statement texts", Remedy: "set spec.statements.text to Normalized"})
	}
}

func largeTransactions(in *Input, r *result) {
	limit := in.Policy.GetTransactionRows()
	measured(in, r, "commit in batches; a large transaction holds its locks and delays replicas",
		"changes of more than "+units.Counted(int(limit), "row"))
	for _, t := range in.Workload.Transactions {
		if t.Rows > limit {
			r.add(t.Digest, "", "changed %d rows in a transaction of %s, %s ago",
				t.Rows, units.Counted(int(t.Statements), "statement"), period(in.Now.Sub(t.At))).Text = clean(t.Text)
		}
	}
}

func (in *Input) tokens(text string) sqlshape.Tokens {
	t, _ := sqlshape.Tokenize(sqlshape.DialectOf(in.Engine), text) // a shortened text can end inside quotes
	return t
}

func fullScans(in *Input, r *result) {
	limit := in.Policy.GetScanRows()
	measured(in, r, "see the index advice of `kubectl mooring query-plan POD DIGEST`",
		"scans of tables above "+units.Counted(int(limit), "row"))
	large := map[string][]*catalog.Table{}
	for _, t := range in.Tables {
		if name := strings.ToLower(t.Table); t.Rows > limit {
			large[name] = append(large[name], t)
		}
	}

	if len(large) > 0 {
		needsTexts(in, r)
	}

	for _, s := range in.Workload.Statements {
		if t := scanned(s, large); t != nil {
			r.add(s.Digest, "", "scans %s, with about %d rows, in %s of %v each",
				tableName(t), t.Rows, units.Counted(int(s.Calls), "call"), s.Mean.Round(time.Millisecond/10)).Text = clean(s.Text)
		} else if s.Plan == nil && in.mayScan(s, large) {
			r.lacks(catalog.Gap{
				Reason: "statements on large tables have no plan",
				Remedy: "set spec.probe.plans (see docs/plans.md); if it is set, `kubectl mooring query-plan` gives the reason",
			})
		}
	}
}

func couldScan(s Statement, t *catalog.Table) bool { return s.Mean >= time.Duration(t.Rows)*minRowTime }

func scanned(s Statement, large map[string][]*catalog.Table) *catalog.Table {
	for n := range s.Plan.GetRoot().All() {
		for _, t := range large[strings.ToLower(n.GetTable())] {
			same := slices.Contains([]string{"", t.Schema}, n.GetSchema()) &&
				slices.Contains([]string{"", s.Plan.GetDatabase()}, t.Database)
			if n.GetAccess() == agentpb.AccessFull && same && couldScan(s, t) {
				return t
			}
		}
	}
	return nil
}

// mayScan reports whether a query names a large table, and is slow enough to have scanned it.
func (in *Input) mayScan(s Statement, large map[string][]*catalog.Table) bool {
	scans := func(name string) bool {
		return slices.ContainsFunc(large[name], func(t *catalog.Table) bool { return couldScan(s, t) })
	}
	if in.Engine == state.MongoDB {
		words := strings.FieldsFunc(strings.ToLower(s.Text), func(r rune) bool { return strings.ContainsRune(` .:,{}"`, r) })
		return slices.ContainsFunc(words, scans)
	}
	if !in.tokens(s.Text).Contains("select", "update", "delete") {
		return false
	}

	return slices.ContainsFunc(in.tablesOf(s.Text), func(u sqltext.TableUse) bool {
		if !strings.HasSuffix(u.Name, "?") {
			return scans(strings.ToLower(u.Name))
		}
		// A folded name stands for the tables with any number.
		return slices.ContainsFunc(slices.Collect(maps.Keys(large)), func(name string) bool { return u.Matches(name) && scans(name) })
	})
}

func (in *Input) tablesOf(text string) []sqltext.TableUse {
	return slices.Collect(sqltext.UsesOf(sqlshape.DialectOf(in.Engine), text).All())
}

func wideJoins(in *Input, r *result) {
	limit := int(in.Policy.GetJoinTables())
	measured(in, r, "split the query, or store what it looks up with the rows", "joins of more than "+units.Counted(limit, "table"))
	needsTexts(in, r)
	for _, s := range in.Workload.Statements {
		if n := widestJoin(in.tokens(s.Text)); n > limit && !in.readsCatalog(s.Text) {
			r.add(s.Digest, "", "joins %d tables, in %s", n, units.Counted(int(s.Calls), "call")).Text = clean(s.Text)
		}
	}
}

// readsCatalog recognizes the queries of drivers, tools and Mooring.
func (in *Input) readsCatalog(text string) bool {
	return in.tokens(text).Contains("pg_catalog", "information_schema", "performance_schema") ||
		slices.ContainsFunc(in.tablesOf(text), func(u sqltext.TableUse) bool { return strings.HasPrefix(u.Name, "pg_") })
}

// widestJoin returns the most tables in one FROM clause. A subquery or a branch of UNION is a query of its own.
func widestJoin(t sqlshape.Tokens) (widest int) {
	type scope struct {
		// tables is shared with the brackets of a nested join. It is nil outside FROM.
		tables *int
		// list is true where a comma precedes another table.
		list bool
	}
	scopes := []scope{{}}
	for i, x := range t.List {
		top := &scopes[len(scopes)-1]
		switch {
		case t.At(i - 1).Is("."):
		case x.Is("("):
			nested := top.tables != nil && t.At(i-1).Is("from", "join", ",", "(")
			scopes = append(scopes, scope{top.tables, nested && top.list})
		case x.Is(")") && len(scopes) > 1:
			scopes = scopes[:len(scopes)-1]
		case x.Is("from") && !t.At(i-1).Is("distinct"), x.Is("update") && i == 0:
			*top = scope{new(1), true}
		case x.Is("select", "values", "where", "set", "group", "order", "having", "limit", "window", "returning", "for", "update", ";"):
			*top = scope{}
		case top.tables != nil && (x.Is("join", "straight_join") || x.Is(",") && top.list):
			*top.tables++
			widest = max(widest, *top.tables)
		}
	}
	return widest
}
