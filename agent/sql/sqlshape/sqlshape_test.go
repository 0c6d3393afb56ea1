package sqlshape

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

const (
	pg = sqltext.PostgreSQL
	my = sqltext.MySQL
)

func TestAStatementBecomesTheQueryThatFindsItsRows(t *testing.T) {
	for _, c := range []struct {
		dialect    sqltext.Dialect
		text, want string
	}{
		{pg, "select substring(c, 1, 2) /* x */ from t group by 1; ", "select substring(c, 1, 2) from t group by 1"},
		{pg, `select E'a\';', $q$ ; $q$, "a;" from t`, `select E'a\';', $q$ ; $q$, "a;" from t`},
		{my, `select /*+ NO_ICP(t) */ 'a\';', "b;" from t # c`, `select /*+ NO_ICP(t) */ 'a\';', "b;" from t`},
		{my, "select /*!40001 SQL_NO_CACHE */ a from t", "select SQL_NO_CACHE a from t"},
		{
			pg, "select * from (select a from t for no key update of t skip locked) x for share limit 1",
			"select * from (select a from t) x limit 1",
		},
		{my, "select /*+ job #12 */ a from t for update", "select /*+ job #12 */ a from t"},
		{my, "select a from t lock in share mode", "select a from t"},
		{pg, "select substring(a from 1 for 2) from t", "select substring(a from 1 for 2) from t"},
		{pg, "update only t x set a = b is distinct from c from u where u.i = x.i returning a", "SELECT * FROM t x , u where u.i = x.i"},
		{my, "update ignore t join u using (i) set t.a = (select 1) limit 5", "SELECT * , (select 1) FROM t join u using (i) limit 5"},
		{pg, "UPDATE t SET a = 1 WHERE a IS DISTINCT;", "SELECT * FROM t WHERE a IS DISTINCT"},
		{pg, "delete from t using u where u.i = t.i returning *", "SELECT * FROM t , u where u.i = t.i"},
		{my, "delete from t using t join u on u.i = t.i", "SELECT * FROM t join u on u.i = t.i"},
		{my, "delete t from t join u using (i)", "SELECT * FROM t join u using (i)"},
		{pg, "with x as (select 1) insert into t (a) select a from x join u on true on conflict do nothing",
			"with x as (select 1) select a from x join u on true"},
		{pg, "with a as (select 1), d (x) as (update t set b = 1 from u where c = 2 returning t.i) select x from d",
			"with a as (select 1), d (x) AS MATERIALIZED (SELECT t.i FROM t , u where c = 2 ) select x from d"},
		{pg, "with d as (delete from t returning i) select 1", "with d as (delete from t returning i) select 1"},
		{my, "insert into t values ((select 1)) on duplicate key update a = 1", ""},
	} {
		s, err := Parse(c.dialect, c.text)
		require.NoError(t, err, c.text)
		assert.Equal(t, c.want, s.Query.String())
	}
}

func TestOnlyOneStatementWithAPlanIsAccepted(t *testing.T) {
	for text, want := range map[string]error{
		"": errNoPlan, "analyze select 1": errNoPlan, "for connection 1": errNoPlan, "call p()": errNoPlan,
		"/*!50000 analyze */ select 1": errNoPlan, "select 1; drop table t": errSeveral, "select 'a": ErrUnreadable,
		"select /*+ a /* b */ 1 */ 2": ErrUnreadable, "select /*+ a": ErrUnreadable,
		"select a into outfile '/tmp/x' from t":     errInto,
		"select " + strings.Repeat("(", maxDepth+1): errTooDeep,
	} {
		_, err := Parse(my, text)
		assert.ErrorIs(t, err, want, text)
	}
}

func TestStructure(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT extract(year FROM d) FROM s."T" AS a, u LEFT JOIN v ON v.i = u.i, w WHERE a.x IN ($1, 2) AND 3 = y`: "s.T:a u v w | " +
			"v.i join, a.x in, y equal",
		"select 1 from t where (a = 1 or b > 2) and c between 1 and 2 and d like 'x%' and e like '%x'": "t | " +
			"a equal or, b above or, c between, d prefix, e substring",
		"select 1 from t, u where (t.i = u.i and a = 1 and b < 2) or (t.i = u.i and a in (2, 3) and (b < 3 or c = 1))": "t u | " +
			"t.i join, a equal, b below or, t.i join, a in, b below or, c equal or",
		"select case when a = 1 then 1 end from t where not (b = 1) and f(c) = 1 and d + 1 = 2 and e <> 1 and g <@ h": "t | " +
			"b other, c other, d other, e unequal, g other",
		"select 1 from t where not a and b is true and c like $1 and d like $2 || '%' and e @> $3 and 1 = 1 and f ilike 'x'": "t | " +
			"a equal, b equal, c pattern, d prefix, e contains, f substring",
		"select 1 from t join u using (i, j) where a between b and c and d is not null": "t u | u.i join, u.j join, a between, d unequal",
		"select 1 from t where a = 1 or exists (select 1 from u where b < now())":       "t u | a equal or,  other or, b below",
		"select 1 from t where lower(a::text) = $1 and b is null and c::date = $2":      "t | a equal, b null, c other",
	} {
		parsed, err := Parse(pg, text)
		require.NoError(t, err)
		s := parsed.Query.Structure()
		var tables, predicates []string
		for _, x := range s.Tables {
			tables = append(tables, strings.TrimSuffix(strings.TrimPrefix(x.Schema+"."+x.Name, ".")+":"+x.Alias, ":"+x.Name))
		}

		for _, p := range s.Predicates {
			operator := strings.Fields("equal in above below between prefix substring join null pattern unequal contains other")[p.Operator]
			if p.Alternative {
				operator += " or"
			}
			predicates = append(predicates, fmt.Sprint(strings.TrimPrefix(p.Column.Qualifier+"."+p.Column.Name, "."), " ", operator))
		}
		assert.Equal(t, want, strings.Join(tables, " ")+" | "+strings.Join(predicates, ", "), text)
	}
}

func TestOnlyConstantOperandsCanBeMeasured(t *testing.T) {
	for condition, want := range map[string]string{
		"a in (1, 'x') order by b":                     "in (1, 'x')",
		"a between 1 and 2 and b = 3":                  "between 1 and 2",
		"(a > '2027-01-01'::timestamp with time zone)": "> '2027-01-01'::timestamp with time zone",
		"a <= now() - interval '1' day":                "<= now() - interval '1' day",
		"7 = a":                                        "= 7",
		"not a":                                        "= false",
		"a is not null":                                "is not null",
		"a = $1":                                       "",
		"a between 1 and $1":                           "",
		"a = 1 + b":                                    "",
		"a = own_function(1)":                          "",
		"a in (select 1)":                              "",
		"a = 1; drop table t":                          "",
	} {
		tokens, _ := Tokenize(pg, condition)
		assert.Equal(t, want, tokens.Predicates()[0].Test.String(), condition)
	}
}

func TestResult(t *testing.T) {
	for text, want := range map[string]Result{
		"select * from t where a = 1 limit 5, 10": {Plain: true, Limited: true, Limit: 15},
		"select * from t order by a limit ?":      {Plain: true, Sorted: true, Limited: true},
		"select f(a), t.* from t":                 {Plain: true, Calls: true},
		"select distinct * from t":                {},
		"select count(*) from t":                  {Calls: true, Columns: []string{"select", "from", "t"}},
	} {
		tokens, _ := Tokenize(my, text)
		assert.Equal(t, want, tokens.Result(), text)
	}
}

func TestWritesThatMaintainAnIndex(t *testing.T) {
	for text, want := range map[string]bool{
		"insert into t values (?)": true, "delete from s.t": true, "update t set (b, a) = (?) where c = ?": true,
		"update t set b = a where a = ?": false, "insert into other.t values (?)": false, "select a from t": false,
	} {
		s, err := Parse(pg, text)
		require.NoError(t, err)
		assert.Equal(t, want, s.Changes("s", "t", []string{"a"}), text)
	}
}

func TestAnySequenceOfTokensEndsWithLinearMemory(t *testing.T) {
	deep := func(open, middle string) string {
		return strings.Repeat(open, maxDepth-2) + middle + strings.Repeat(")", maxDepth-2)
	}
	grammar := parsertest.Grammar{
		Starts: []string{"select", "select a from t where", "update", "update t set", "delete", "insert", "with", "declare", "("},
		Tokens: strings.Fields(`select from where update set delete insert into values with as join on using ( ) ( ) , , . and or not
			in exists any all union order by limit group having for lock merge returning conflict t a.b "q" 'x' 1 ? $1 = < :: [ ] *
			min count over lower between like is null distinct distinct only /*+x*/ (select`),
		Repeats: [][4]string{
			{"update t set ", "a=(select 1),", "b=1"},
			{"update t set a = 1 where ", "a is distinct from ", "a is distinct"},
			{"select 1 from t where ", "a=1 or ", "b=1"},
			{"select 1 from t where ", "a between or "},
			{"select 1 from t where ", "a in (1,1) and not f(b) and ", "c"},
			{"with ", "d as (delete from t returning a),", "e as (select 1) select * from d"},
			{"select ", "min(a),", "1"},
			{"select ", "(select 1),", "1"},
			{"select ", "(", "1", ")"},
			{"select * from ", deep("(select count(*) from ", "t") + ","},
			{"select 1 from t where ", deep("(a=1 or ", "a=1") + " or "},
		},
		BytesPerByte: 2000,
	}
	for _, d := range []sqltext.Dialect{pg, my} {
		parsertest.Check(t, grammar, func(text string) {
			tokens, _ := Tokenize(d, text)
			tokens.Predicates()
			if s, err := Parse(d, text); err == nil {
				s.Query.Structure()
				s.Query.Result()
				s.Query.NestedTokens()
				s.Query.WithVariableSubqueries()
			}
		})
	}
}

// FuzzParse checks that no text makes a query of something else than one statement with a plan.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"with", "update", "update t set", "delete", "insert (select", "select ((select 1", "select 1 from t where a between",
		"declare", "select /*+", "select a from t order by", "(", "select `", "with x as (", "insert into t select on",
	} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range []sqltext.Dialect{pg, my} {
			s, err := Parse(d, text)
			if err != nil || len(s.Query.List) == 0 {
				continue
			}
			s.Query.Structure()
			s.Query.WithVariableSubqueries()
			require.True(t, s.Query.At(0).Is("select", "with", "merge", "("), "%q", s.Query)
			require.False(t, s.Query.Contains(";"))
		}
	})
}
