package sqltext

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// series joins n copies of format, each with its number.
func series(format, separator string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(parts, separator)
}

func TestAppendShortened(t *testing.T) {
	columns := series("c%d", ", ", 200)
	sets := series("c%d = 1", ", ", 200)
	for _, c := range []struct{ in, want string }{
		{"SELECT a FROM t WHERE b = 'x'", "select a from t where b = ?"},
		{"SELECT " + columns + " FROM t JOIN u USING (id) WHERE a = 5 ORDER BY b",
			"select c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15, …" +
				" from t join u using (id) where a = ? order by b"},
		{`SELECT (SELECT 1 FROM v WHERE x), a IS DISTINCT FROM b, t.from, " from ", ` + columns + " FROM t WHERE a = 5",
			"select (select ? from v where x), a is distinct from b, t.from, \" from \"," +
				" c0, c1, c2, c3, c4, c5, c6, c7, … from t where a = ?"},
		{"SELECT count(*) FROM (SELECT " + columns + " FROM t WHERE a = 5) s WHERE b = 6",
			"select count(*) from (select c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11," +
				" c12, c13, … from t where a = ?) s where b = ?"},
		{"(SELECT " + columns + " FROM t WHERE a = 5) UNION (SELECT " + columns + " FROM u)",
			"(select c0, c1, c2, c3, c4, c5, … from t where a = ?) union (select c0, c1," +
				" c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, …"},
		{"UPDATE t SET " + sets + " WHERE id = 5",
			"update t set c0 = ?, c1 = ?, c2 = ?, c3 = ?, c4 = ?, c5 = ?, c6 = ?, c7 = ?," +
				" c8 = ?, c9 = ?, c10 = ?, c11 = ?, … where id = ?"},
		{"WITH w AS (SELECT " + columns + " FROM u) UPDATE t SET " + sets + " WHERE id = 5",
			"with w as (select c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, … update t set c0 =" +
				" ?, c1 = ?, c2 = ?, c3 = ?, c4 = … where id = ?"},
		{"INSERT INTO t (" + columns + ") VALUES (1) ON CONFLICT (id) DO UPDATE SET " + sets + " WHERE t.v < 5",
			"insert into t(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11 … values (?) on" +
				" conflict(id) do update set c0 … where t.v < ?"},
		{"INSERT INTO t (" + columns + ") SELECT " + columns + " FROM u WHERE a = 5",
			"insert into t(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, … select c0, c1," +
				" c2, c3, c4, c5, c6, c7, c8 … from u where a = ?"},
		{"DELETE FROM t WHERE " + series("c%d = 1", " OR ", 200),
			"delete from t where c0 = ? or c1 = ? or c2 = ? or c3 = ? or c4 = ? or c5 = ?" +
				" or c6 = ? or c7 = ? or c8 = ? or c9 = ? or c10 …"},
		{"CREATE TABLE t (" + series("c%d int", ", ", 200) + ")",
			"create table t(c0 int, c1 int, c2 int, c3 int, c4 int, c5 int, c6 int, c7 int," +
				" c8 int, c9 int, c10 int, c11 int, c12 int, c13…"},
	} {
		got := string(AppendShortened([]byte("x "), PostgreSQL, []byte(c.in), 128))
		require.Equal(t, "x "+c.want, got)
		for limit := range 300 {
			require.LessOrEqual(t, len(AppendShortened(nil, PostgreSQL, []byte(c.in), limit)), limit)
		}
	}
}

func TestAppendShortenedKeepsFilterWhole(t *testing.T) {
	filter := " from t where " + series("c%d = ?", " and ", 50)
	got := string(AppendShortened(nil, MySQL, []byte("select "+series("`列%d`", ", ", 1000)+filter), 1024))
	require.True(t, strings.HasSuffix(got, " …"+filter), got)
	require.InDelta(t, 1016, len(got), 8)
}
