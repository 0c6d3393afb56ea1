package sqltext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The kernel's hash omits the name after FROM or IN in any FETCH, even a malformed one. The digest must omit it
// too, but only until the statement ends.
func TestFetchOmitsTheCursorName(t *testing.T) {
	for prefix, omitted := range map[string]bool{
		"fetch next from c":                   true,
		"fetch -1 from c":                     true,
		"fetch absolute +3 in c":              true,
		"fetch nxt from c":                    true,
		`fetch "a" "b" in c`:                  true,
		"move 1, 2 from c":                    true,
		"fetch c; select a from t":            false,
		"fetch c into a, b; select a from t":  false,
		"select 1 fetch first row only, a, t": false,
	} {
		for _, dialect := range []Dialect{PostgreSQL, MySQL} {
			same := Key(dialect, []byte(prefix+"1")) == Key(dialect, []byte(prefix+"2"))
			if dialect == PostgreSQL || !omitted {
				require.Equal(t, omitted, same, prefix)
			}
		}
	}
}
