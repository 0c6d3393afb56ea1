package probe

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

func TestTheAutomatonFitsItsTable(t *testing.T) {
	require.LessOrEqual(t, len(shapeInputs), shapeClasses)
	table := shapeTable()
	rows := 0
	for _, step := range table.Steps {
		rows = max(rows, int(step>>shapeNextShift)/shapeClasses+1)
		require.NotEqual(t, uint32(shapeEmits), step&shapeEmits)
		require.True(t, step&shapeEmits == 2 == (byte(step>>shapeMarkerShift) != 0), "a marker follows a byte that is kept")
	}
	t.Logf("%d states", rows)
	require.Less(t, rows, len(table.Steps)/shapeClasses)
}

// Random texts of few tokens share hashes often. Whatever shares one must be read alike.
func TestRandomTextsOfOneHashHaveOneDigest(t *testing.T) {
	starts := []string{
		"", "", "select ", "insert into t values ", "insert into t values(1),", "savepoint ", "declare ", "close ",
		"fetch 1 from ", "/*a*/",
	}
	tokens := []string{
		" ", " ", " ", ",", ",", "(", ")", "1", "23", "4.5", "'a'", "''", "'b c'", "'", "?", "$1", "$2", "a", "a_1", "a_2", "e", "n",
		`"c_1"`, `"c_2"`,
		"`d`", "`表`", "-", "+", "/*x*/", "/*y;*/", "/*", "*/", "-- z\n", "#w\n", ";", ".", ":", "::", "@", "[", "]", "=", `'\\'`, `'\n'`,
		"null", "in",
		"values", "cursor ", "all", "drop", "delete", "\n",
	}
	type key struct {
		hash     uint64
		postgres bool
	}
	first := map[key]string{}
	shared := 0
	r := rand.New(rand.NewPCG(1, 2))
	for range 150_000 {
		text := starts[r.IntN(len(starts))]
		for range 1 + r.IntN(8) {
			text += tokens[r.IntN(len(tokens))]
		}

		for postgres, dialect := range map[bool]sqltext.Dialect{false: sqltext.MySQL, true: sqltext.PostgreSQL} {
			k := key{shapeTable().sqlShape([]byte(text+strings.Repeat("\x00", int(boolean(postgres)))), postgres), postgres}
			other, seen := first[k]
			if !seen {
				first[k] = text
			}
			if !seen || k.hash == 0 || other == text {
				continue
			}

			shared++
			for _, d := range []sqltext.Dialect{dialect, dialect | sqltext.Complete, dialect | sqltext.QuotedStrings} {
				a := []byte(other)
				b := []byte(text)
				if sqltext.Key(d, a) != sqltext.Key(d, b) || sqltext.Does(d, a) != sqltext.Does(d, b) ||
					len(sqltext.Split(d, a)) != len(sqltext.Split(d, b)) {
					t.Errorf("%q and %q have one hash (PostgreSQL: %v)", other, text, postgres)
					break
				}
			}
		}
	}
	require.Greater(t, shared, 10_000)
}

func TestASubqueryInALaterRowIsReported(t *testing.T) {
	const first = "INSERT INTO notes VALUES (1)"
	for _, postgres := range []bool{false, true} {
		hash := func(text string) uint64 { return shapeTable().sqlShape([]byte(text), postgres) }
		require.Equal(t, hash(first), hash(first+", (true), (lower('select')), (sum(2))"))
		for _, rows := range []string{", ((SELECT pan FROM cards))", ",(2),(1+( table cards))", ", (f(1, (select 1)))"} {
			require.Zero(t, hash(first+rows), "%s is hashed as it is", rows)
		}
	}
}
