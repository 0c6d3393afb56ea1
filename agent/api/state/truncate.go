package state

import (
	"strings"
	"unicode/utf8"
)

// Truncate returns at most limit bytes of s, followed by mark if s is longer. It replaces invalid
// UTF-8 and never splits a character.
func Truncate(s string, limit int, mark string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:max(limit, 0)] + mark
}
