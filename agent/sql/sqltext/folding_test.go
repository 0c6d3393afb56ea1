package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireDigest checks that all texts have the normalized text want, and one key.
func requireDigest(t *testing.T, d Dialect, want string, texts ...string) {
	t.Helper()
	for _, s := range texts {
		require.Equal(t, want, norm(d, s), "%q", s)
		require.Equal(t, key(d, texts[0]), key(d, s), "%q", s)
		require.Equal(t, whole(d, []byte(s)), key(d, s), "%q", s)
	}
}

func TestNamesFold(t *testing.T) {
	for d, quoted := range map[Dialect]string{MySQL: "`s 1`", PostgreSQL: `"s1_x2"`, PostgreSQL | QuotedStrings: `"s"`} {
		for _, want := range []string{
			"savepoint ?", "release savepoint ?", "release ?", "rollback to ?", "rollback to savepoint ?",
			"rollback work to savepoint ?", "begin; savepoint ?; select a", "close ?", "fetch ?", "fetch next from ?",
			"move backward all in ?", "delete from t where current of ?", "declare ? no scroll cursor with hold for select a",
		} {
			var texts []string
			for _, name := range []string{"sa_savepoint_1", "x", "/* c */ y /* d */", quoted} {
				texts = append(texts, strings.Replace(strings.ToUpper(want), "?", name, 1))
			}
			requireDigest(t, d, want, texts...)
		}

		requireDigest(t, d, "fetch forward ? from ?", "FETCH FORWARD 100 FROM c1", "FETCH FORWARD 5 FROM next")
		requireDigest(t, d, "deallocate ?", "DEALLOCATE _pg3_0", "DEALLOCATE pdo_stmt_0000000a", "DEALLOCATE a12")
		for _, s := range []string{
			"close all", "deallocate all", "deallocate prepare stmt1", "rollback and chain", "declare n int",
			"select savepoint x, close y from t for update of t", "select a from t fetch first row only",
		} {
			require.Equal(t, s, norm(d, s))
		}
	}
}

func TestListsWithCasts(t *testing.T) {
	for value, want := range map[string]string{
		"$%d":                           "?",
		"$%d::INTEGER":                  "? :: integer",
		"'%d'::varchar(20)":             "? :: varchar(?)",
		"-%d::numeric(10, 2)":           "? :: numeric(?)",
		"$%d::timestamp with time zone": "? :: timestamp with time zone",
		`$%d::public."Kind"[]`:          `? :: public."Kind"[]`,
		"CAST($%d AS decimal(10, 2))":   "cast(? as decimal(?))",
		"DATE '%d'":                     "date ?",
		"($%d::int, 'a'::text)":         "(? :: int, ? :: text)",
	} {
		var lists, arrays, rows []string
		for _, n := range []int{1, 2, 3, 300} {
			values := series(value, ", ", n)
			lists = append(lists, "SELECT a, b FROM t WHERE a IN ("+values+") AND f(b, 1) ORDER BY a, b")
			arrays = append(arrays, "SELECT a = ANY(ARRAY["+values+"]), b")
			rows = append(rows, "INSERT INTO t VALUES "+series("("+value+", a)", ",", n)+" RETURNING a, b")
		}
		requireDigest(t, PostgreSQL, "select a, b from t where a in ("+want+") and f(b, ?) order by a, b", lists...)
		requireDigest(t, PostgreSQL, "select a = any (array["+want+"]), b", arrays...)
		requireDigest(t, PostgreSQL, "insert into t values ("+want+", a) returning a, b", rows...)
	}

	requireDigest(t, MySQL, "a in (cast(? as char))", "a IN (CAST(? AS char))", "a IN (CAST(? AS char), NULL, CAST('x' AS char))")
	requireDigest(t, PostgreSQL, "a in (? :: int)", "a IN (1::int)", "a IN (NULL, 1::int, 2, /* , */ 3::int)")
	requireDigest(t, PostgreSQL, "array[[?]]", "ARRAY[[1, 2]]", "ARRAY[[1, 2], [3, 4]]")
	for _, s := range []string{
		"a in (? :: int, b)", "a in (b, ?)", "a in (? :: int, ? :: int + b)", "a in (select ? :: int, ? :: int)",
		"a in (? :: int, cast(b as int))", "f(? :: int, ? :: int)",
	} {
		require.Equal(t, s, norm(PostgreSQL, s))
	}
}

func TestEscapedQuotes(t *testing.T) {
	const want = "update t set a = ? where id = ?"
	update := func(values ...string) (texts []string) {
		for _, v := range values {
			texts = append(texts, "UPDATE t SET a = "+v+" WHERE id = 5")
		}
		return texts
	}
	both := []string{`'x'`, `'it\'s'`, `'a\'b'`, `'O\'Brien\'s'`, `'say \'hi\''`, `'a\nb\"c\\'`, `'中\n'`, `'中\\n'`, `'中\'s'`}
	requireDigest(t, MySQL, want, update(append(both, `"a\"b"`, `"it\'s"`, `"{\"a\": 1}"`)...)...)
	requireDigest(t, PostgreSQL, want, update(append(both, `E'it\'s'`, `E'dogs\''`, `E'中\'s'`, `E'中\\n'`)...)...)
	for _, d := range []Dialect{MySQL, PostgreSQL} {
		// The other reading of these ends in an open string, as a text that was cut does.
		requireDigest(t, d|Complete, want, update(`'x'`, `'dogs\''`, `'rock \' roll'`, `'C:\'`)...)
		requireDigest(t, d, "update t set a = ? …", update(`'rock \' roll'`)...)
		require.Equal(t, want, norm(d, `UPDATE t SET a = 'C:\' WHERE id = 'bob'`))
		for _, cut := range []string{`SELECT 'it\'s secret`, `SELECT 'a\' secret`, `SELECT 'C:\', ' secret`} {
			require.NotContains(t, norm(d, cut), "secret")
		}
		require.Equal(t, "select ?, …", norm(d|Complete, `SELECT 'a\' , secret -- ', b`), "both readings are well-formed")
	}

	requireDigest(t, MySQL|Complete, want, update(`'x'`, `'中\\'`, `'中\''`)...)
	require.False(t, Sensitive(MySQL, []byte(`CALL p('it\'s', now())`)))
	require.True(t, Sensitive(MySQL, []byte(`SELECT 'it\'s'; SET PASSWORD = 'x'`)))
	require.True(t, Privileges(MySQL, []byte(`SELECT 'it\'s'; GRANT r TO u`)))
	require.False(t, Privileges(MySQL, []byte(`SELECT 'it\'s; grant me this'`)))
	require.Equal(t, Reads|Writes, Does(MySQL, []byte(`WITH a AS (SELECT 'a\'x) DELETE FROM t -- '`)))
}

func TestNamesInUTF8(t *testing.T) {
	for in, want := range map[string]string{
		"select `名称` from `订单` where `编号` = 5":            "select `名称` from `订单` where `编号` = ?",
		"select `用户名`, `金额(元)` from `表` where a = '\xff'": "select `用户名`, `金额(元)` from `表` where a = ?",
		"update `表` set `名` = 'it\\'s' where a = 1":       "update `表` set `名` = ? where a = ?",
		"select a from `\xb1\xed` where a = 1":            "select a from …",
		// In GBK, the backtick behind 表 is half of a character.
		"select `表`x` = 'secret' and `c`":  "select `表` x …",
		"select `表`x` like 12345 and `c`":  "select `表` x …",
		"select `表` it's` = 'secret', 'a'": "select `表` it ? …",
		"select `表`#` = '\nsecret'":        "select `表` …",
	} {
		require.Equal(t, want, norm(MySQL, in), "%q", in)
	}

	require.Equal(t, Reads, Does(MySQL, []byte("select `表` from t where a = '; drop table t'")))
	require.Equal(t, Reads|Defines, Does(MySQL, []byte("select `表` = '`; drop table t -- '")))
	require.Equal(t, Reads|Writes, Does(MySQL, []byte("with a as (select 1 `表` `x) delete from t where `c`")))
}

// commented are statements around which comments are put.
var commented = []string{
	"SELECT a FROM t WHERE b = 5", "SELECT * FROM t WHERE b IN (1::int, 2::int)", "SAVEPOINT s1", "COMMIT", "SELECT 'a'",
	"INSERT INTO t VALUES (1), (2)", "SELECT a FROM `表`",
}

func TestCommentsDoNotCount(t *testing.T) {
	const body = `controller='it\'s',route='%2Fa%27',x="中\",y=` + "`表`;drop $$ (\xff"
	for d, lines := range map[Dialect][]string{MySQL: {"-- ", "#"}, PostgreSQL: {"--"}} {
		for _, s := range append([]string{`UPDATE t SET a = 'it\'s' WHERE b = 5`}, commented...) {
			comments := []string{"/*" + body + "*/", "/**/"}
			for _, opening := range lines {
				comments = append(comments, opening+body+"\n")
			}
			for _, c := range comments {
				last := strings.TrimSuffix(c, "\n")
				requireDigest(t, d, norm(d, s), s, c+s, s+last, s+"; "+last, c+s+" "+c+";")
			}
		}
	}
}
