package sqltext

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestShortenFitsANormalizedTextIntoAnyLimit(t *testing.T) {
	text := "select " + strings.Repeat("名称, ", 100) + "id from orders where id = ?"
	for limit := range len(text) + 1 {
		got := Shorten(text, limit)
		require.LessOrEqual(t, len(got), limit)
		require.True(t, utf8.ValidString(got), got)
		if limit >= 80 && limit < len(text) {
			require.Regexp(t, `^select 名称.* … from orders where id = \?$`, got)
		}
	}
	require.Equal(t, text, Shorten(text, len(text)))
	require.Equal(t, "hgetall …", Shorten("hgetall something", 11))
}
