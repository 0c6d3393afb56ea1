package sqlmatch

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// latin writes bytes as the characters of their numbers, which is how an expression
// sees them.
func latin(b []byte) string {
	runes := make([]rune, len(b))
	for i, c := range b {
		runes[i] = rune(c)
	}
	return string(runes)
}

// TestAutomatonMatchesRegexp compares walks with the standard library's own.
func TestAutomatonMatchesRegexp(t *testing.T) {
	for _, e := range []string{
		`abc`, `a*`, `(?s).*b.`, `(a|ab)(c|bcd)*`, `[^a-c]+x?`, `(?i:ab)c{2,3}`, `\x00[\x80-\xff]{2}`, `(?:a|b)*abb`, `a.{3}`,
		`(?s)'(?:[^'\\]|''|\\.)*'`, ``,
	} {
		a, err := Compile(e)
		require.NoError(t, err, e)
		want := regexp.MustCompile(`^(?:` + e + `)$`)
		rapid.Check(t, func(t *rapid.T) {
			b := rapid.SliceOfN(rapid.SampledFrom([]byte("aAbBcdx'\\\n\x00\x80\xff")), 0, 12).Draw(t, "bytes")
			_, ok := a.Match(b)
			require.Equal(t, want.MatchString(latin(b)), ok, "%q of %q", e, b)
		})
	}
}

func TestCompileRefuses(t *testing.T) {
	for e, want := range map[string]string{
		`a(`:                       "missing closing",
		`a\b`:                      "word boundary",
		`(?s).*a.{14}`:             ErrTooLong.Error(),
		`(?:` + alphabet() + `)*x`: "byte classes",
	} {
		_, err := Compile(e)
		require.ErrorContains(t, err, want, e)
	}
}

func alphabet() string {
	var all []string
	for b := range 200 {
		all = append(all, fmt.Sprintf(`\x{%02x}%s`, b, strings.Repeat("a", b%7)))
	}
	return strings.Join(all, "|")
}

// The messages in which clients send a statement.
var frames = map[Protocol]map[string]func(string) []byte{
	PostgreSQL: {
		"query": func(s string) []byte { return pg('Q', s+"\x00") },
		"parse": func(s string) []byte { return pipeline("S_1", s) },
		"behind BEGIN": func(s string) []byte {
			return append(append(append(pg('P', "\x00BEGIN\x00\x00\x00"), pg('B', "\x00\x00\x00\x00\x00\x00\x00\x00")...),
				pg('E', "\x00\x00\x00\x00\x00")...), pipeline("", s)...)
		},
		"behind BEGIN by name": func(s string) []byte {
			return append(append(append(pg('C', "SS_9\x00"), pg('B', "\x00S_4\x00\x00\x00\x00\x00\x00\x00")...),
				pg('E', "\x00\x00\x00\x00\x00")...), pipeline("S_2", s)...)
		},
	},
	MySQL: {
		"query":           func(s string) []byte { return my("\x03" + s) },
		"prepare":         func(s string) []byte { return my("\x16" + s) },
		"with attributes": func(s string) []byte { return my("\x03\x00\x01" + s) },
	},
}

func pg(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(body)+4)), body...)
}

func pipeline(name, s string) []byte {
	m := pg('P', name+"\x00"+s+"\x00\x00\x01\x00\x00\x00\x17")
	return append(append(m, pg('B', "\x00"+name+"\x00\x00\x00\x00\x00\x00\x00")...), pg('S', "")...)
}

func my(body string) []byte {
	n := len(body)
	return append([]byte{byte(n), byte(n >> 8), byte(n >> 16), 0}, body...)
}

var statements = map[Protocol][]string{
	PostgreSQL: append([]string{
		`SELECT "Name" FROM "T" WHERE a = $1`, `select "Name" from "T" where a='x'`, `SELECT name FROM t WHERE a = E'it\'s' AND b = U&'x'`,
		`SELECT a::int, b->>'x' FROM t WHERE b IS NOT NULL`, `SELECT ARRAY[1,2,3], a[1:2] FROM (VALUES (1,'a'),(2,'b')) AS v(x, y)`,
		`INSERT INTO t VALUES ($1, $2, now())`, `INSERT INTO t VALUES ('a', '(b''', now()), ('c', 'd', now())`,
		`SELECT $tag$secret$tag$ FROM t`,
		`SAVEPOINT "s1_x2"`, `DECLARE "_curs_1" NO SCROLL CURSOR FOR SELECT 1`, `DECLARE c2 NO SCROLL CURSOR FOR SELECT 2`,
		`FETCH 100 FROM "_curs_1"`, `FETCH 5 FROM c2`, `FETCH NEXT FROM c2`, `FETCH c2`, `FETCH 5 c2`, `CLOSE "_curs_1"`, `CLOSE alls`,
		`CLOSE ALL`,
		`DELETE FROM t WHERE CURRENT OF c1`, `DELETE FROM t WHERE CURRENT OF "c2"`, `DEALLOCATE _pg3_0`, `DEALLOCATE a12`,
		`DEALLOCATE mine`,
		`SELECT a FROM t WHERE b IN ($1::varchar(20)) AND c`, `SELECT a FROM t WHERE b IN ($1::varchar(20), 'x'::varchar(3), NULL) AND c`,
		`SELECT ARRAY[$1::timestamp with time zone]`, `SELECT ARRAY[$1::timestamp with time zone, $2::timestamp with time zone]`,
		`SELECT ARRAY[[1, 2]]`, `SELECT ARRAY[[1, 2], [3, 4]]`,
	}, common...),
	MySQL: append([]string{
		"SELECT `Name` FROM `T` WHERE a = \"x\"", "select `Name` from `T` where a=5", `SELECT a FROM t WHERE b = 'it\'s' AND c = _utf8'x'`,
		`REPLACE INTO t SET a = 5, b = "\""`, `SELECT a FROM t # comment` + "\n WHERE b <=> NULL", `SELECT @@global.max_connections`,
		"SELECT a FROM t WHERE b = '\xd6\xd0\xb9\xfa' AND c = 1", `INSERT INTO t (a) VALUES (1) ON DUPLICATE KEY UPDATE a = VALUES(a)`,
		"SAVEPOINT `s 1`", "SELECT `名称` FROM `订单` WHERE `用户名` = 1", "SELECT `名称` FROM `用户` WHERE `用户名` = 1", "COMMIT # it's done",
	}, common...),
}

var common = []string{
	"SELECT * FROM accounts WHERE id = 17", "select  *\nfrom accounts /* app=till */ where id=-5;",
	"SELECT * FROM accounts WHERE id = 17 FOR UPDATE",
	"SELECT * FROM accounts", "SELECT * FROM accounts2 WHERE id = 17", "SELECT * FROM accounts WHERE id IN (1, 2, 3)",
	"SELECT * FROM accounts WHERE id IN (1)",
	"UPDATE accounts SET balance = balance + 100.50 WHERE id = 17", "update accounts set balance=balance+1e-3 where id=18",
	"UPDATE accounts SET balance = 5 WHERE id = 17",
	"INSERT INTO history (a, b, c) VALUES (1, 'x', NULL)", "INSERT INTO history (a, b, c) VALUES (1, 'x', 3), (2, 'it''s), (', 4)",
	"INSERT INTO history (a, b) VALUES (1, 'x')",
	"DELETE FROM history WHERE at < '2026-01-01' AND kind = 'a;b'", "BEGIN", "COMMIT", "commit;",
	"SELECT t1.c2, a - 5, count(*) FROM t1 JOIN t2 USING (id) WHERE (a, b) IN ((1, 2), (3, 4)) ORDER BY 1 LIMIT 10, 20 -- end\n",
	"SAVEPOINT s1", "savepoint active_record_2", "RELEASE SAVEPOINT s1", "RELEASE SAVEPOINT s2", "ROLLBACK TO SAVEPOINT s1",
	"ROLLBACK TO s2",
	"SELECT a IN (CAST(1 AS char(3)))", "SELECT a IN (CAST(1 AS char(3)), CAST('b' AS char(3)))", "SELECT a IN (DATE '2026-01-01')",
	"SELECT a IN (DATE '2026-01-01', DATE '2026-01-02')", "COMMIT; -- it's done",
	"/* first */ SELECT 1", "(SELECT a FROM t) UNION (SELECT b FROM u)",
}

// TestExpressionMatchesExactlyItsDigest: of two statements the one is found by the text of the other
// exactly when package sqltext gives them one digest.
func TestExpressionMatchesExactlyItsDigest(t *testing.T) {
	for p, texts := range statements {
		d := dialects[p]
		for _, wanted := range texts {
			shown := string(sqltext.AppendNormalized(nil, d, []byte(wanted), 4096))
			for _, asked := range []string{wanted, shown} {
				e, err := Expression(p, asked)
				require.NoError(t, err, asked)
				a, err := Compile(e)
				require.NoError(t, err, asked)
				for _, sent := range texts {
					same := sqltext.Key(d, []byte(wanted)) == sqltext.Key(d, []byte(sent))
					require.Equal(t, same, a.Finds(p, string(sqltext.AppendNormalized(nil, d, []byte(sent), 4096))),
						"%s, asked for %q, shown %q", p, asked, sent)
					for name, frame := range frames[p] {
						if name == "behind BEGIN" && strings.EqualFold(wanted, "begin") {
							continue // which is there
						}
						m := frame(sent)
						at, ok := a.Match(m)
						require.Equal(t, same, ok, "%s, asked for %q, sent %q by %s", p, asked, sent, name)
						if ok {
							require.Equal(t, strings.ToLower(firstWord(sent)), strings.ToLower(firstWord(string(m[at:]))))
						}
					}
				}
			}
		}
	}
}

func firstWord(s string) string {
	s = strings.TrimPrefix(s, "/* first */ ")
	return s[:strings.IndexFunc(s+" ", func(r rune) bool { return r < 'A' && r != '(' })]
}

func TestBeginnings(t *testing.T) {
	for p, frames := range frames {
		for asked, matches := range map[string][]bool{
			"select * from accounts …":            {true, true, false},
			"SELECT * FROM accounts WHERE id ...": {true, false, false},
		} {
			e, err := Expression(p, asked)
			require.NoError(t, err)
			a, err := Compile(e)
			require.NoError(t, err)
			for i, sent := range []string{"SELECT * FROM accounts WHERE id = 5", "select * from accounts", "select 1"} {
				_, ok := a.Match(frames["query"](sent))
				require.Equal(t, matches[i], ok, "%s: %q, %q", p, asked, sent)
			}
		}
	}

	t.Run("a text that was cut is found by its beginning", func(t *testing.T) {
		e, err := Expression(MySQL, "SELECT a FROM t WHERE b = 5 AND c = 6")
		require.NoError(t, err)
		a, err := Compile(e)
		require.NoError(t, err)
		require.True(t, a.Finds(MySQL, "select a from t where b = ? …"))
		require.False(t, a.Finds(MySQL, "select a from t2 …"))
	})
	t.Run("what is longer than the window counts as far as that", func(t *testing.T) {
		long := "select " + strings.Repeat("column_name, ", 200) + "last from t where id = "
		e, err := Expression(MySQL, long+"?")
		require.NoError(t, err)
		a, err := Compile(e)
		require.NoError(t, err)
		_, ok := a.Match(my("\x03" + long + "5"))
		require.True(t, ok)
		_, ok = a.Match(my("\x03" + strings.Replace(long, "column", "colunm", 1) + "5"))
		require.False(t, ok)
	})
}

func compiled(t *testing.T, p Protocol, statement string) *Automaton {
	t.Helper()
	e, err := Expression(p, statement)
	require.NoError(t, err, statement)
	a, err := Compile(e)
	require.NoError(t, err, statement)
	return a
}

func TestBeginningInsideBrackets(t *testing.T) {
	const sent = "INSERT INTO t (a, b, c) SELECT a, b, c FROM u WHERE a IN (1, 2) AND (b = 1 OR c = 2)"
	for p := range frames {
		for _, asked := range []string{
			"insert into t(a, b …", "insert into t(a,…", "insert into t(a, b, c) select a, b, c from u where a in (? …",
		} {
			_, ok := compiled(t, p, asked).Match(frames[p]["query"](sent))
			require.True(t, ok, "%s %q", p, asked)
		}
	}
}

func TestFindsShortenedText(t *testing.T) {
	const shown = "select a, b, … from t where id = ?"
	for p := range frames {
		for asked, want := range map[string]bool{
			"select a, b, c - 1, d from t where id = 5": true, "select a, b, …": true, "select a, b, c, d …": true,
			"select a, b, c from u where id = 5": false, "select a, b, c from t where name = 5": false,
			"select a, b, c from t": false, "select a, x …": false, "select a, b": false,
		} {
			require.Equal(t, want, compiled(t, p, asked).Finds(p, shown), "%s %q", p, asked)
		}
		require.True(t, compiled(t, p, "select a, b from t where c and d").Finds(p, "select a, … from t where c …"))
		require.False(t, compiled(t, p, "select a, b from u where c and d").Finds(p, "select a, … from t where c …"))
	}
}

func TestCommands(t *testing.T) {
	resp := func(args ...string) []byte {
		s := fmt.Sprintf("*%d\r\n", len(args))
		for _, a := range args {
			s += fmt.Sprintf("$%d\r\n%s\r\n", len(a), a)
		}
		return []byte(s)
	}
	bson := func(name, value string) []byte {
		s := "\x02" + name + "\x00\x07\x00\x00\x00" + value + "\x00\x00"
		return []byte("\x40\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\xdd\x07\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00" + s)
	}
	for _, c := range []struct {
		p       Protocol
		asked   string
		sent    []byte
		matches bool
	}{
		{Redis, "GET ?", resp("get", "a"), true},
		{Redis, "GET ?", resp("GETSET", "a", "b"), false},
		{Redis, "get", []byte("GET a\r\n"), true},
		{Redis, "CONFIG SET", resp("config", "set", "a", "b"), true},
		{Redis, "CONFIG SET", resp("config", "get", "a"), false},
		{MongoDB, "find orders filter: {a: ?}", bson("find", "orders"), true},
		{MongoDB, "find orders", bson("find", "ordersold"), false},
		{MongoDB, "find", bson("find", "other"), true},
		{MongoDB, "find", bson("insert", "orders"), false},
	} {
		e, err := Expression(c.p, c.asked)
		require.NoError(t, err)
		a, err := Compile(e)
		require.NoError(t, err)
		at, ok := a.Match(c.sent)
		require.Equal(t, c.matches, ok, "%q, %q", c.asked, c.sent)
		if ok {
			name := strings.ToLower(strings.Fields(c.asked)[0])
			require.Equal(t, name, strings.ToLower(string(c.sent[at:at+len(name)])))
		}
	}
}

func TestExpressionRefuses(t *testing.T) {
	for _, c := range []struct {
		p               Protocol
		statement, want string
	}{
		{MySQL, " ", "is empty"}, {MySQL, "…", "is empty"}, {PostgreSQL, "-1", "start with a keyword"},
		{PostgreSQL, strings.Repeat("x", MaxStatement+1), "at most 4096"},
		{MySQL, "select a, … from t where id = ?", "omission in the middle"},
		{PostgreSQL, "select a, … from t where …", "omission in the middle"},
		{PostgreSQL, "select a, ... from t", "omission in the middle"}, {MySQL, "select \ufffd from t", "not UTF-8"},
		{Redis, "?", "start with its name"}, {Redis, "a\"b", "not a command name"}, {MongoDB, "a{", "not a command name"},
		{"smtp", "helo", "cannot be matched"},
	} {
		_, err := Expression(c.p, c.statement)
		require.ErrorContains(t, err, c.want, "%s %q", c.p, c.statement)
	}
}

func FuzzExpression(f *testing.F) {
	for p, texts := range statements {
		for _, s := range texts {
			f.Add(string(p), s)
		}
	}

	f.Add("redis", "GET ?")
	f.Fuzz(func(t *testing.T, p, s string) {
		e, err := Expression(Protocol(p), s)
		if err != nil {
			return
		}
		a, err := Compile(e)
		if err != nil {
			require.ErrorIs(t, err, ErrTooLong)
			return
		}
		require.LessOrEqual(t, len(a.Rows), maxStates)
		a.Match([]byte(s))
	})
}
