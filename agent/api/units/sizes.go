package units

import (
	"math"
	"strconv"
	"strings"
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
		size = size / 1024
		unit = next
	}
	return number(size) + unit
}

// Bytes formats a size with three significant digits: 1.53Gi.
func Bytes[T int64 | uint64 | float64](b T) string { return FormatBytes(float64(b), Digits) }

// RoundedBytes formats a size with at most the given decimal places: 1.5Gi.
func RoundedBytes[T int64 | uint64 | float64](size T, places int) string {
	scale := math.Pow10(places)
	return FormatBytes(float64(size), func(n float64) string { return Decimal(math.Round(n*scale)/scale, places) })
}

// Size formats bytes with a Kubernetes suffix. It uses the largest unit that is exact or leaves at least two digits.
func Size(bytes int64) string {
	if bytes == 0 {
		return "0"
	}
	shift := 30
	for shift > 0 && bytes < 10<<shift {
		shift -= 10
	}
	// Without a space, the size stays one field of a table row.
	return strings.Replace(FormatBytes(float64(bytes>>shift<<shift), nil), " bytes", "B", 1)
}

// Memory renders bytes. It rounds down to whole Mi, so that a reported maximum is always a valid request.
func Memory(bytes int64) string { return FormatBytes(float64(bytes>>20<<20), nil) }
