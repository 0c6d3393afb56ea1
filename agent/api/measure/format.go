package measure

import (
	"github.com/mooring-dev/mooring/agent/api/units"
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
		return units.Seconds(v)
	case MemoryInUse, DiskReads:
		return units.FormatBytes(v, units.Number)
	}
	return units.Number(v)
}

// errorsText formats an error rate for which only a lower bound is known.
func errorsText(seen float64) string {
	if seen == 0 {
		return "unknown"
	}
	return "unknown (at least " + units.Number(seen) + ")"
}
