package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Decimal formats a number with at most the given decimal places, and no trailing zeros.
func Decimal(v float64, places int) string {
	text := strconv.FormatFloat(v, 'f', places, 64)
	if !strings.Contains(text, ".") {
		return text
	}

	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// Number formats a measurement with three significant digits, down to 0.001.
func Number(v float64) string { return significant(v, 3) }

// Digits formats a number in a sentence with three significant digits, down to 0.01.
func Digits(v float64) string { return significant(v, 2) }

func significant(v float64, maxPlaces int) string {
	if v == 0 || math.IsNaN(v) || math.IsInf(v, 0) {
		return Decimal(v, 0)
	}

	magnitude := int(math.Floor(math.Log10(math.Abs(v))))
	return Decimal(v, min(max(2-magnitude, 0), maxPlaces))
}

// CompactNumber formats a number for a narrow column.
func CompactNumber(f float64) string {
	switch {
	case f == 0:
		return "0"
	case f < 9.995:
		return fmt.Sprintf("%.2f", f)
	case f < 99.95:
		return fmt.Sprintf("%.1f", f)
	case f < 99999.5:
		return fmt.Sprintf("%.0f", f)
	}
	return fmt.Sprintf("%.3gM", f/1e6)
}

// Percent formats a share of 1.
func Percent(share float64) string { return Digits(share*100) + "%" }

// FixedPercent formats a share of 1 with one decimal place, so that a column lines up.
func FixedPercent(share float64) string { return fmt.Sprintf("%.1f%%", share*100) }

// Rate formats a number per second.
func Rate(f float64) string { return Digits(f) + "/s" }

// CPU renders millicores as a number of CPUs.
func CPU(millicores int64) string {
	if millicores == 1000 {
		return "1 CPU"
	}
	return Cores(millicores) + " CPUs"
}

// Cores formats millicores as a decimal number of CPUs.
func Cores(m int64) string { return strconv.FormatFloat(float64(m)/1000, 'f', -1, 64) }

// Counted formats a number with its noun.
func Counted[T int | int32 | int64 | uint64](n T, noun string) string {
	switch {
	case n == 1:
		return "1 " + noun
	case strings.HasSuffix(noun, "try"):
		return fmt.Sprintf("%d %sies", n, strings.TrimSuffix(noun, "y"))
	case strings.HasSuffix(noun, "x"):
		return fmt.Sprintf("%d %ses", n, noun)
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Times says how often.
func Times[T int | uint64](n T) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
