package indexadvice

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

func btree(columns string) catalog.Index {
	x := catalog.Index{Name: "old", Ordered: true}
	for _, c := range strings.Fields(columns) {
		x.Keys = append(x.Keys, catalog.Key{Column: c})
	}
	return x
}

// scanOf returns a query that scans the table t with the columns a, b, c and the flag f.
func scanOf(t *testing.T, conditions string, rows int64, indexes ...catalog.Index) *Query {
	s, err := sqlshape.Parse(sqltext.PostgreSQL, "select * from t "+conditions)
	require.NoError(t, err)
	table := &catalog.Table{
		Name: catalog.Name{Schema: "s", Table: "t"}, Rows: rows, Indexes: indexes,
		Columns: []catalog.Column{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "f", Class: catalog.Flag}},
	}
	return &Query{Structure: s.Query.Structure(), Reads: []Read{{Table: table, Alias: "t", Full: true, Examined: float64(rows)}}}
}

func keysOf(advice []Advice) string {
	var all []string
	for _, a := range advice {
		all = append(all, strings.ReplaceAll(Postgres.keys(a.Index), `"`, ""))
	}
	return strings.Join(all, " ")
}

func TestSuggestions(t *testing.T) {
	partial, unique, invalid := btree("a"), btree("a"), btree("a")
	partial.Partial, unique.Unique, invalid.Invalid = true, true, true
	for _, c := range []struct {
		conditions string
		existing   catalog.Index
		want       string
	}{
		{"where b > 1 and f = true and a = 1", catalog.Index{}, "(a, f, b)"},
		{"where a = 1 order by b desc, c limit 1", catalog.Index{}, "(a, b, c DESC)"},
		{"where a like 'x%'", btree("a"), "(a text_pattern_ops)"},
		{"where a = 1 or b = 1", btree("a"), "(b)"},
		{"where (a = 1 and b = 1) or (a = 2 and c = 1)", catalog.Index{}, "(a)"},
		{"where a like '%x'", catalog.Index{}, ""},
		{"where a = 1", btree("b a"), "(a)"},
		{"where a = 1", partial, "(a)"},
		{"where a = 1", btree("a b"), ""},
		{"where a = 1 and b = 1", btree("b a c"), ""},
		{"where a = 1 and b = 1", unique, ""},
		{"where a = 1", invalid, ""},
		{"where f = true", catalog.Index{}, ""},
		{"order by a", catalog.Index{}, ""},
	} {
		assert.Equal(t, c.want, keysOf(scanOf(t, c.conditions, 1e5, c.existing).Suggest()), "%s with %v", c.conditions, c.existing)
	}
	assert.Regexp(t, "invalid", scanOf(t, "where a = 1", 1e5, invalid).Unused())
	ordered := scanOf(t, "order by a limit 1", 1e5, btree("a"))
	ordered.Reads[0].Index = "old"
	assert.Empty(t, ordered.Unused(), "the plan uses the index")
}

func TestSuggestionsForJoins(t *testing.T) {
	const join = "select * from t, u, v where t.a = u.a and u.b = v.b"
	primary := btree("a")
	primary.Primary = true
	// Unless a case changes t, each join has its indexes, and the plan starts with a scan of t.
	for name, c := range map[string]struct {
		filter  string
		dialect Dialect
		rows    int64
		index   catalog.Index
		read    Read
		want    string
	}{
		"no filter":                  {rows: 1e5},
		"filter two joins away":      {filter: " and v.c like '%x%'", rows: 1e5, want: "(a)"},
		"filter on the table itself": {filter: " and t.c = 1", rows: 1e5, want: "(c)"},
		"filters on both sides":      {filter: " and t.c = 1 and v.c = 1", rows: 1e5, want: "(c) (a)"},
		"join that has its index":    {filter: " and t.c > 1 and v.c = 1", rows: 1e5, index: btree("a"), want: "(c)"},
		"scan inside a loop":         {rows: 1e5, read: Read{Full: true, Examined: 1e5, Runs: 50}, want: "(a)"},
		"lookups of all rows": {
			filter: " and t.c > 1", rows: 1e5, index: btree("a"), read: Read{Examined: 20, Runs: 5000}, want: "(c)",
		},
		"few lookups":                {filter: " and t.c > 1", rows: 1e5, index: btree("a"), read: Read{Examined: 20, Runs: 50}},
		"small table that is hashed": {rows: 200, read: Read{Full: true, Examined: 200, Runs: 500}},
		"small table inside a loop":  {dialect: MySQL, rows: 200, read: Read{Full: true, Examined: 200, Runs: 500}, want: "(a)"},
		"small table that starts":    {filter: " and v.c = 1", dialect: MySQL, rows: 200},
	} {
		s, err := sqlshape.Parse(sqltext.PostgreSQL, join+c.filter)
		require.NoError(t, err)
		q := scanOf(t, "", c.rows, c.index)
		q.Dialect, q.Structure = c.dialect, s.Query.Structure()
		if c.read.Examined > 0 {
			q.Reads[0].Full, q.Reads[0].Examined, q.Reads[0].Runs = c.read.Full, c.read.Examined, c.read.Runs
		}
		for _, name := range []string{"u", "v"} {
			other := scanOf(t, "", 1e5, primary, btree("b")).Reads[0].Table
			other.Table = name
			q.Reads = append(q.Reads, Read{Table: other, Alias: name, Examined: 1})
		}
		assert.Equal(t, c.want, keysOf(q.Suggest()), name)
	}
}

func TestOnlyALargeSavingIsConfirmed(t *testing.T) {
	for _, c := range []struct {
		rows      int64
		cost      float64
		want      string
		confirmed bool
	}{{1e5, 10, "(a)", true}, {1e5, 400, "(a)", false}, {2000, 10, "(a)", false}, {1e5, 700, "(a)", false}, {1e5, 800, "", false}} {
		advice, err := scanOf(t, "where a = 1 and b = 1", c.rows).Confirm(func(indexes []Index) (float64, error) {
			for _, x := range indexes {
				if x.Keys[0].Column == "a" {
					return c.cost - float64(len(x.Keys))/2, nil // the wider index is barely better
				}
			}
			return 1000, nil
		})
		require.NoError(t, err)
		require.Equal(t, c.want, keysOf(advice))
		require.Equal(t, c.confirmed, len(advice) > 0 && advice[0].Confirmed, "%+v", c)
	}
}
