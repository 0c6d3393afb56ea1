package sqltext

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// analyzes reports whether one pass suffices for a text, and requires that it then agrees with the separate passes.
func analyzes(t require.TestingT, d Dialect, text []byte) bool {
	got, ok := Analyze(d, text)
	if ok {
		require.Equal(t, Analysis{
			Key: Key(d, text), Normalized: AppendNormalized([]byte{}, d, text, math.MaxInt), Does: Does(d, text),
			Drops: Drops(d, text), Privileges: Privileges(d, text), Sensitive: Sensitive(d, text),
		}, got, "%08b %q", d, text)
	}
	return ok
}

func TestOrdinaryTextsNeedOnePass(t *testing.T) {
	for text, want := range map[string]bool{
		"SELECT a FROM t WHERE b IN (1, 2) AND c = 'x';": true,
		"INSERT INTO t VALUES (1, 'a'), (2, 'b')":        true,
		"SELECT 1; ALTER TABLE t DROP c":                 true,
		"CREATE USER u PASSWORD 'secret'":                true,
		"BEGIN p(1); END;":                               true,
		"":                                               true,
		"SELECT a FROM t WHERE b IN (1::int, 2::int)":    false,
		`SELECT 'it\'s' FROM t`:                          false,
		"\ufeffDELETE FROM t":                            false,
	} {
		for _, d := range []Dialect{MySQL, PostgreSQL | Complete} {
			require.Equal(t, want, analyzes(t, d, []byte(text)), text)
		}
	}
}

func TestSetConfigIsFoundInAnyCase(t *testing.T) {
	require.NotEmpty(t, Steps(PostgreSQL|Complete, []byte("SELECT a_b, Set_CONFIG('role', 'r', false);")))
	require.Empty(t, Steps(PostgreSQL|Complete, []byte("SELECT a_b, set_ FROM t;")))
}
