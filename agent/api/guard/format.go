package guard

import (
	"math"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Text formats the value of a metric with its unit, or returns "not measured".
func (f Figure) Text(in Figures) string {
	if seen, hidden := in[ErrorsSeen]; hidden && f == Errors {
		return errorsText(seen)
	}
	v, ok := in[f]
	if !ok {
		return "not measured"
	}
	switch f {
	case P50, P99, Lag, RoundTrip:
		return FormatSeconds(v)
	case MemoryInUse, DiskReads:
		return state.FormatBytes(v, FormatNumber)
	}
	return FormatNumber(v)
}

// FormatNumber formats a number with three significant digits.
func FormatNumber(v float64) string {
	digits := 0
	if v != 0 {
		digits = min(max(2-int(math.Floor(math.Log10(math.Abs(v)))), 0), 3)
	}
	s := strconv.FormatFloat(v, 'f', digits, 64)
	if digits > 0 {
		s = trimZeros(s)
	}
	return s
}

func trimZeros(s string) string {
	for s[len(s)-1] == '0' {
		s = s[:len(s)-1]
	}
	if s[len(s)-1] == '.' {
		s = s[:len(s)-1]
	}
	return s
}

// FormatSeconds formats a duration with a suitable unit.
func FormatSeconds(v float64) string {
	switch a := math.Abs(v); {
	case a == 0:
		return "0 s"
	case a < 0.001:
		return FormatNumber(v*1e6) + " µs"
	case a < 1:
		return FormatNumber(v*1e3) + " ms"
	case a < 120:
		return FormatNumber(v) + " s"
	}
	d := time.Duration(min(math.Abs(v), 1e9) * float64(time.Second)).Round(time.Second)
	text := strconv.Itoa(int(d/time.Minute)) + " min"
	if d >= 2*time.Hour {
		text = FormatNumber(d.Hours()) + " h"
	} else if rest := d % time.Minute; rest > 0 {
		text += " " + strconv.Itoa(int(rest/time.Second)) + " s"
	}
	if v < 0 {
		return "−" + text
	}
	return text
}

// errorsText formats an error rate for which only a lower bound is known.
func errorsText(seen float64) string {
	if seen == 0 {
		return "unknown"
	}
	return "unknown (at least " + FormatNumber(seen) + ")"
}
