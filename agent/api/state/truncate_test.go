package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTruncate(t *testing.T) {
	for _, c := range []struct {
		text  string
		limit int
		want  string
	}{
		{"", 0, ""},
		{"abc", 3, "abc"},
		{"abcd", 3, "abc…"},
		{"abc", -1, "…"},
		{"数据库", 2, "…"},
		{"数据库", 5, "数…"},
		{"数据库", 6, "数据…"},
		{"a\xffb", 5, "a\uFFFDb"},
		{"a\xffb", 3, "a…"},
		{"\x80abcd", 5, "\uFFFDab…"},
	} {
		require.Equal(t, c.want, Truncate(c.text, c.limit, "…"), "%q, limit %d", c.text, c.limit)
	}
}
