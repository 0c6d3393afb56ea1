package state

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// FormatBytes formats a size with a binary suffix of Kubernetes. A size that fits no suffix is
// written as "100 bytes".
//
// If number is nil, the result is exact and uses the largest unit that divides the size: 1536Mi. Use
// this form for values that users copy into a command. Otherwise the result uses the largest unit that
// does not exceed the size, and number formats the count: 1.5Gi.
func FormatBytes(size float64, number func(float64) string) string {
	exact := number == nil
	if exact {
		if size == 0 {
			return "0Mi"
		}
		number = func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	}
	unit := " bytes"
	for _, next := range []string{"Ki", "Mi", "Gi", "Ti"} {
		if math.Abs(size) < 1024 || exact && math.Mod(size, 1024) != 0 {
			break
		}
		size, unit = size/1024, next
	}
	return number(size) + unit
}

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
