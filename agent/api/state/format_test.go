package state

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormatBytes(t *testing.T) {
	fourDigits := func(n float64) string { return fmt.Sprintf("%.4g", n) }
	for _, c := range []struct {
		size           float64
		exact, rounded string
	}{
		{0, "0Mi", "0 bytes"},
		{1023, "1023 bytes", "1023 bytes"},
		{1024, "1Ki", "1Ki"},
		{1025, "1025 bytes", "1.001Ki"},
		{1536 << 20, "1536Mi", "1.5Gi"},
		{-1536 << 20, "-1536Mi", "-1.5Gi"},
		{2 << 30, "2Gi", "2Gi"},
		{1<<40 + 1<<20, "1048577Mi", "1Ti"},
		{1 << 50, "1024Ti", "1024Ti"},
	} {
		require.Equal(t, c.exact, FormatBytes(c.size, nil))
		require.Equal(t, c.rounded, FormatBytes(c.size, fourDigits))
	}
}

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
