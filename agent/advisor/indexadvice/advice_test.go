package indexadvice

import (
	"slices"
	"strings"
	"testing"
	"time"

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
	return &Query{
		Structure: s.Query.Structure(),
		Result:    s.Query.Result(),
		Reads:     []Read{{Table: table, Alias: "t", Full: true, Examined: float64(rows)}},
	}
}

func advisedKeys(advice []Advice) string {
	var all []string
	for _, a := range advice {
		all = append(all, strings.ReplaceAll("("+strings.Join(Postgres.Describe(a.Index).Keys, ", ")+")", `"`, ""))
	}
	return strings.Join(all, " ")
}

func TestSuggestions(t *testing.T) {
	partial := btree("a")
	unique := btree("a")
	invalid := btree("a")
	partial.Partial = true
	unique.Unique = true
	invalid.Invalid = true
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
		assert.Equal(t, c.want, advisedKeys(scanOf(t, c.conditions, 1e5, c.existing).Suggest()), "%s with %v", c.conditions, c.existing)
	}

	assert.Regexp(t, "invalid", scanOf(t, "where a = 1", 1e5, invalid).Explain(nil).Gaps, "the index plan lists the gaps")
	ordered := scanOf(t, "order by a limit 1", 1e5, btree("a"))
	ordered.Reads[0].Index = "old"
	assert.Empty(t, ordered.Explain(nil).Notes, "the plan uses the index")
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
		q.Dialect = c.dialect
		q.Structure = s.Query.Structure()
		if c.read.Examined > 0 {
			q.Reads[0].Full = c.read.Full
			q.Reads[0].Examined = c.read.Examined
			q.Reads[0].Runs = c.read.Runs
		}

		for _, name := range []string{"u", "v"} {
			other := scanOf(t, "", 1e5, primary, btree("b")).Reads[0].Table
			other.Table = name
			q.Reads = append(q.Reads, Read{Table: other, Alias: name, Examined: 1})
		}
		assert.Equal(t, c.want, advisedKeys(q.Suggest()), name)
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
		require.Equal(t, c.want, advisedKeys(advice))
		require.Equal(t, c.confirmed, len(advice) > 0 && advice[0].Confirmed, "%+v", c)
	}
}

func TestNoValueOfAColumnBreaksAnIndex(t *testing.T) {
	text := func(name string, characters int) catalog.Column {
		return catalog.Column{Name: name, Class: catalog.Text, Characters: characters, Bytes: 4 * characters}
	}
	columns := []catalog.Column{
		text("short", 100), text("medium", 600), text("other", 600), text("long", 4000), {Name: "number"},
		{Name: "blob", Class: catalog.LongText, Bytes: 65535},
		{Name: "unlimited", Class: catalog.Text, Bytes: catalog.Unlimited},
		{Name: "indexed", Class: catalog.Text, Bytes: catalog.Unlimited},
	}

	for _, c := range []struct {
		dialect Dialect
		details catalog.Details
		keys    string
		want    string
	}{
		{dialect: Postgres, keys: "medium number", want: "medium number"},
		{dialect: Postgres, keys: "medium short"},
		{dialect: Postgres, keys: "long"},
		{dialect: Postgres, keys: "number unlimited"},
		{dialect: Postgres, keys: "number indexed", want: "number indexed"},
		{dialect: MySQL, keys: "medium short", want: "medium short"},
		{dialect: MySQL, keys: "medium other short", want: "medium(191) other(191) short"},
		{dialect: TiDB, keys: "long blob", want: "long(191) blob(191)"},
		{dialect: MySQL, details: catalog.Details{MaxPartBytes: 767}, keys: "medium short", want: "medium(191) short"},
		{dialect: MariaDB, details: catalog.Details{MaxKeyBytes: 768}, keys: "blob short", want: "blob(95) short(95)"},
		{dialect: MySQL, details: catalog.Details{BlockingEngine: "MyISAM"}, keys: "number"},
	} {
		table := &catalog.Table{Columns: columns, Indexes: []catalog.Index{btree("indexed")}, Details: c.details}
		x, ok := c.dialect.BTree(table, btree(c.keys).Keys, 0)

		var keys []string
		for _, k := range x.Keys {
			keys = append(keys, k.String())
		}
		if assert.Equal(t, c.want != "", ok, "%+v", c) && ok {
			assert.Equal(t, c.want, strings.Join(keys, " "))
		}
	}

	old := &catalog.Table{Columns: columns, Details: catalog.Details{IgnoresDescending: true}}
	_, ok := MySQL.BTree(old, []catalog.Key{{Column: "number"}, {Column: "short", Descending: true}}, 0)
	assert.False(t, ok, "MySQL 5.7 would ignore the direction")
}

func TestAdviceFollowsTheValuesOfTheCalls(t *testing.T) {
	for name, c := range map[string]struct {
		conditions string
		share      float64
		usage      Usage
		want       string
		confirmed  bool
		gap        bool
	}{
		"rare literal":          {conditions: "where f = true", share: 0.001, want: "(f)", confirmed: true},
		"common literal":        {conditions: "where a = 1", share: 0.95},
		"evenly spread values":  {conditions: "where a = $1", share: 0.001, want: "(a)", confirmed: true},
		"skewed values":         {conditions: "where a = $1", share: 0.9, gap: true},
		"calls with few rows":   {conditions: "where a = $1", share: 0.9, usage: Usage{Rows: new(3.0)}, want: "(a)"},
		"calls with many rows":  {conditions: "where a = $1", share: 0.9, usage: Usage{Rows: new(9e4)}},
		"rows after a function": {conditions: "where a = $1 and g(b)", share: 0.9, usage: Usage{Rows: new(3.0)}, gap: true},
		"rows up to a limit": {
			conditions: "where a = $1 limit 3",
			share:      0.9,
			usage:      Usage{Rows: new(3.0), Mean: 50 * time.Microsecond},
			gap:        true,
		},
		"calls too fast": {conditions: "where a = $1", share: 0.001, usage: Usage{Mean: 50 * time.Microsecond}, gap: true},
	} {
		q := scanOf(t, c.conditions, 1e5)
		q.Generic = strings.Contains(c.conditions, "$")
		q.Usage = c.usage
		require.NoError(t, q.Measure(func(_ *catalog.Table, questions []Question) ([]float64, error) {
			return slices.Repeat([]float64{c.share}, len(questions)), nil
		}))

		advice := q.Suggest()
		assert.Equal(t, c.want, advisedKeys(advice), name)
		assert.Equal(t, c.gap, len(q.Explain(advice).Gaps) > 0, name)
		if len(advice) > 0 {
			assert.InDelta(t, 1, advice[0].Saving, 0.05, name)
			assert.InDelta(t, advice[0].Saving, q.SavingWith(advice[0].Index), 0.001, name)
		}

		if q.Generic || c.want != "" {
			// A generic plan takes any value for a rare one.
			advice, err := q.Confirm(func(indexes []Index) (float64, error) { return 1000 / float64(1+99*len(indexes)), nil })
			require.NoError(t, err)
			assert.Equal(t, c.want, advisedKeys(advice), name)
			assert.Equal(t, c.confirmed, len(advice) > 0 && advice[0].Confirmed, name)
		}
	}
}
