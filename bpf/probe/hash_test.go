package probe

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

func hashOf(text string) uint64 {
	return textHash(ProtocolMySQL, 0, []byte(text), uint32(len(text)), shaped)
}

// Texts of one hash count under one digest without the agent having read each, so they may
// differ in literals and nothing else.
func TestTextsThatDifferInLiteralsHaveOneHash(t *testing.T) {
	for _, pair := range [][2]string{
		{"SELECT a FROM t WHERE id = 12345", "SELECT a FROM t WHERE id = 7"},
		{"SELECT a FROM t WHERE id=1;", "SELECT a FROM t WHERE id=1234567890;"},
		{"SELECT a FROM t WHERE name = 'Ann' AND b > 2", "SELECT a FROM t WHERE name = 'Bartholomew the Third' AND b > 17"},
		{"SELECT a FROM t WHERE name = 'O''Neill' LIMIT 1", "SELECT a FROM t WHERE name = 'Le''Fèvre, J.' LIMIT 1"},
		{"UPDATE t SET a = a + -1234 WHERE b = 5", "UPDATE t SET a = a + -9 WHERE b = 60000"},
		{"INSERT INTO t VALUES (1, 22.50, '', 4444444444444, 5)", "INSERT INTO t VALUES (9, 1000000.01, '张三', 3, 0)"},
		{"/* shop */ SELECT '2024-01-02' FROM `t` -\t1", "/* shop */ SELECT 'today' FROM `t` -\t20"},
		{"SELECT \"a\" FROM \"t\" WHERE \"id\" = 5", "SELECT \"a\" FROM \"t\" WHERE \"id\" = 64"},
		{"SELECT 1", "SELECT 12345678901234567890"},
		{"SELECT a FROM t WHERE id IN (1) AND b", "SELECT a FROM t WHERE id IN (1, 22,333) AND b"},
		{"SELECT a FROM t WHERE id IN (?) AND b", "SELECT a FROM t WHERE id IN (?, ?, ?) AND b"},
		{"INSERT INTO t VALUES (1, 'a')", "INSERT INTO t VALUES (1, 'b'), (NULL, now()), (-3, ')')"},
		{`SELECT '{\"a\": 1}\n'`, `SELECT 'C:\\'`},
		{"/* it's 00-a1 */ SELECT 1 # a", "/* traceparent='00-b2' */ SELECT 1 # bc"},
		{"SELECT `名称` FROM `订单` WHERE `编号` = 1", "SELECT `名称` FROM `订单` WHERE `编号` = 22"},
		{"SAVEPOINT `s1_x1`", "SAVEPOINT `s1_x22`"},
		{"SELECT ''", "SELECT 'it''s'"},
		{"XA START 'one','',1", "XA START 'another','',1"},
		{"CALL p(1, 'a'); SELECT 3", "CALL p(19, 'b;'); SELECT 42"},
	} {
		require.Equal(t, hashOf(pair[0]), hashOf(pair[1]), "%q", pair)
		n := uint32(len(pair[0]))
		require.NotEqual(t, textHash(ProtocolMySQL, 0, []byte(pair[0]), n, unshaped),
			textHash(ProtocolMySQL, 0, []byte(pair[1]), n, unshaped), "plain %q", pair)
	}
}

func TestOtherTextsHaveHashesOfTheirOwn(t *testing.T) {
	for _, pair := range [][2]string{
		{"SELECT a FROM t1", "SELECT a FROM t2"},
		{"SELECT a FROM t_1 ", "SELECT a FROM t_2 "},
		{"SELECT $1 FROM t", "SELECT $2 FROM t"},
		{"SELECT $a$ b '$a$ FROM t1 WHERE c = ''", "SELECT $a$ b '$a$ FROM t2 WHERE c = ''"},
		{"SELECT a FROM 2023_sales", "SELECT a FROM 2024_sales"},
		{"SELECT a FROM 12345678901234567_sales", "SELECT a FROM 12345678901234568_sales"},
		{"SELECT a FROM \"2023\"", "SELECT a FROM \"2024\""},
		{"SELECT a FROM \"log-2023-1\"", "SELECT a FROM \"log-2024-1\""},
		{"SELECT a FROM `x 2023 y`", "SELECT a FROM `x 2024 y`"},
		{"SELECT a FROM `it's` JOIN t1 ON b = 'c'", "SELECT a FROM `it's` JOIN t2 ON b = 'c'"},
		{"SELECT a FROM \"it's\" JOIN t1 ON b = 'c'", "SELECT a FROM \"it's\" JOIN t2 ON b = 'c'"},
		{"SELECT a /* it's */ FROM t1 WHERE b = 'c'", "SELECT a /* it's */ FROM t2 WHERE b = 'c'"},
		{"SELECT a /* /* */ ' */ FROM t1 WHERE b = 'c'", "SELECT a /* /* */ ' */ FROM t2 WHERE b = 'c'"},
		{"SELECT a -- it's\n FROM t1 WHERE b = 'c'", "SELECT a -- it's\n FROM t2 WHERE b = 'c'"},
		{"SELECT a # it's\n FROM t1 WHERE b = 'c'", "SELECT a # it's\n FROM t2 WHERE b = 'c'"},
		{"SELECT 'a\\' FROM t1 WHERE b = 'c'", "SELECT 'a\\' FROM t2 WHERE b = 'c'"},
		{"SELECT `\xb1`'` FROM t1 WHERE b = 'c'", "SELECT `\xb1`'` FROM t2 WHERE b = 'c'"},
		{"/*! SELECT '*/' */; SELECT a; SELECT 'x'", "/*! SELECT '*/' */; DROP TABLE t; SELECT 'x'"},
		{"SELECT q'[a' ]'; SELECT b; SELECT 'x'", "SELECT q'[a' ]'; DROP TABLE t; SELECT 'x'"},
		{"SELECT `表` = '`; SELECT b -- '", "SELECT `表` = '`; DROP TABLE t -- '"},
		{"SELECT a /*+ SEMIJOIN(t1) */", "SELECT a /*+ SEMIJOIN(t2) */"},
		{"SELECT a /*!50000 , b */", "SELECT a /*!50000 , c */"},
		{"SELECT a /*M! , b */", "SELECT a /*M! , c */"},
		{"SELECT 1 --x\n", "SELECT 1 --y\n"},
		{"SELECT savepoint a_1", "SELECT savepoint a_2"},
		{"INSERT INTO t VALUES (1), (2) AS a", "INSERT INTO t VALUES (1), (2) AS b"},
		{"SELECT a IN (1, ab", "SELECT a IN (1, ab\x00"},
		{"SELECT a FROM db.1", "SELECT a FROM db.2"},
		{"SELECT 'a'", "SELECT 'a"},
		{"SELECT 1", "SELECT 'a'"},
		{"SELECT f(1, a)", "SELECT f(1 a)"},
	} {
		for pad := range 8 { // each place in a word
			blanks := "        "[:pad]
			require.NotEqual(t, hashOf(blanks+pair[0]), hashOf(blanks+pair[1]), "%q", pair)
		}
	}
	require.NotZero(t, textHash(0, 0, nil, 0, shaped))
}

func TestHashesOfPostgreSQL(t *testing.T) {
	hash := func(text string) uint64 { return shapeTable().sqlShape([]byte(text), true) }
	for _, pair := range [][2]string{
		{"SELECT a FROM t WHERE id IN ($1) ORDER BY a", "SELECT a FROM t WHERE id IN ($1, $2, $30) ORDER BY a"},
		{"SELECT 1 -- traceparent=a\x00", "SELECT 2 -- traceparent=b\x00"},
		{"SELECT $1\x00\x00\x01\x00\x00\x00\x17", "SELECT $1\x00\x00\x01\x00\x00\x00\x14"},
		{`SAVEPOINT "s1401_x1"`, `SAVEPOINT "s1401_x22"`},
		{`/* a */ RELEASE SAVEPOINT sp_1;`, `/* b */ RELEASE SAVEPOINT sp_200;`},
		{`DECLARE "_curs_1" NO SCROLL CURSOR FOR SELECT 1`, `DECLARE "_curs_22" NO SCROLL CURSOR FOR SELECT 2`},
		{`FETCH FORWARD 100 FROM "_curs_1"`, `FETCH FORWARD 2000 FROM "_curs_22"`},
		{`CLOSE "_curs_1"`, `CLOSE "_curs_22"`},
	} {
		require.NotZero(t, hash(pair[0]), "%q", pair)
		require.Equal(t, hash(pair[0]), hash(pair[1]), "%q", pair)
	}

	require.NotEqual(t, hash("CLOSE ALL"), hash("CLOSE c"))
	for _, text := range []string{
		"SELECT 1 ` ' ` '; DROP TABLE t; SELECT ''", "SELECT $a$ b $a$", "DECLARE v_1 int", "SELECT /* /* */ */",
	} {
		require.Zero(t, hash(text), "%q is hashed as it is", text)
	}
}

func TestDocumentsOfOneShapeHaveOneHash(t *testing.T) {
	read := uint8(slices.Index(operationNames(), "read"))
	hash := func(operation uint8, d wire.D) uint64 {
		text := wire.Msg(0, d)[21:]
		return textHash(ProtocolMongo, operation, text, uint32(len(text)), shaped)
	}
	find := func(collection, field string, value any, session string) wire.D {
		return wire.D{{Name: "find", Value: collection},
			{Name: "filter", Value: wire.D{{Name: field, Value: value}, {Name: "done", Value: false}}},
			{Name: "lsid", Value: wire.D{{Name: "id", Value: []byte(session)}}}, {Name: "$db", Value: "shop"}}
	}
	one := hash(read, find("orders", "customer", "Ann", "0123456789abcdef"))
	require.Equal(t, one, hash(read, find("orders", "customer", "Bartholomew", "fedcba9876543210")))
	for _, other := range []wire.D{
		find("invoices", "customer", "Ann", "0"), find("orders", "number", "Ann", "0"),
		find("orders", "customer", wire.D{{Name: "$gt", Value: "A"}}, "0"),
		find("orders", "customer", int32(1), "0"),
	} {
		require.NotEqual(t, one, hash(read, other))
	}

	long := find("orders", "customer", "Ann", "0")
	text := []byte(nil)
	text = wire.Msg(0, long)[21:]
	text[4+1+len("find")+1]++ // the length of the collection's name
	require.NotEqual(t, one, textHash(ProtocolMongo, read, text, 0, shaped))
	explain := func(collection string) wire.D {
		return wire.D{{Name: "explain", Value: find(collection, "a", "b", "c")}}
	}
	show := uint8(slices.Index(operationNames(), "show"))
	require.NotEqual(t, hash(show, explain("orders")), hash(show, explain("drivers")))
}

// FuzzTextsOfOneHashHaveOneDigest changes a text somewhere: where its hash stays the same, so do
// its digest and what an audit takes it for, however its server reads it. Behind a semicolon in a
// string an audit may look for a statement where there is none.
func FuzzTextsOfOneHashHaveOneDigest(f *testing.F) {
	for _, text := range []string{
		"SELECT a1 FROM t WHERE id = 12345 AND \"b2\" < 7.5", "INSERT INTO `t` (a, b) VALUES ('it''s', 2), ('', -3)",
		"/*!50000 SELECT */ 'x' FROM t -- it's\n", "SELECT $$a'$$, E'\\'', $1::int; DROP TABLE t", "PREPARE s FROM 'DROP TABLE t'",
		"SELECT `\xb1`'` FROM t",
		"insert into t values (1, f(2)), ($1, 'a'), (3) on conflict", "/* a */ savepoint \"s_1\"; x",
		"declare c_1 cursor for select 1 -- a\r\n",
		"fetch 1 from c_1", "select `表` = 'a' # b\n, ?, 1 /*+ c */", "select a in ($1, $2::int) /*M! 1 */",
	} {
		f.Add([]byte(text), 12, 3, []byte("'77"))
		f.Add([]byte(text), 20, 0, []byte("8"))
	}

	f.Fuzz(func(t *testing.T, text []byte, at, size int, other []byte) {
		if at < 0 || size < 0 || at > len(text) || size > len(text)-at || len(text)+len(other) > 512 {
			return
		}

		changed := slices.Concat(text[:at], other, text[at+size:])
		for protocol, dialect := range map[Protocol]sqltext.Dialect{ProtocolMySQL: sqltext.MySQL, ProtocolPostgres: sqltext.PostgreSQL} {
			hash := func(text []byte) uint64 {
				if protocol == ProtocolPostgres {
					text = append(slices.Clone(text), 0)
				}
				return textHash(protocol, 0, text, uint32(len(text)), shaped)
			}
			if hash(text) != hash(changed) {
				continue
			}

			text := text
			changed := changed
			if protocol == ProtocolPostgres { // a zero byte ends the text
				text, _, _ = bytes.Cut(text, []byte{0})
				changed, _, _ = bytes.Cut(changed, []byte{0})
			}

			for _, known := range []sqltext.Dialect{
				0, sqltext.Complete, sqltext.Backslash, sqltext.NoBackslash, sqltext.SafeCharset, sqltext.QuotedNames,
				sqltext.QuotedStrings, sqltext.SafeCharset | sqltext.Backslash | sqltext.QuotedStrings,
			} {
				require.Equal(t, sqltext.Key(dialect|known, text), sqltext.Key(dialect|known, changed), "%q and %q", text, changed)
				require.Equal(t, sqltext.Privileges(dialect|known, text), sqltext.Privileges(dialect|known, changed), "%q and %q",
					text, changed)
				if !bytes.ContainsRune(text, ';') && !bytes.ContainsRune(changed, ';') {
					require.Equal(t, sqltext.Does(dialect|known, text), sqltext.Does(dialect|known, changed), "%q and %q", text, changed)
				}
			}
		}
	})
}

func TestTruncatedTextHasItsOwnHash(t *testing.T) {
	text := []byte(strings.Repeat("do 1234;", maxText/len("do 1234;")))
	hash := func(length uint32) uint64 { return textHash(ProtocolMySQL, 0, text, length, shaped) }
	require.NotEqual(t, hash(maxText), hash(maxText+1))
	require.Equal(t, hash(maxText+1), hash(maxText+2))
}
