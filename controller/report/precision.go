package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// rounded rounds a measurement for display. Values below a second stay exact, so that none becomes zero.
func rounded(d time.Duration) time.Duration {
	switch {
	case d >= time.Minute:
		return d.Round(time.Second)
	case d >= time.Second:
		return d.Round(writeInterval)
	}
	return d
}

// formatLimit formats the limit of an objective, in minutes if it is a whole number of them.
func formatLimit(limit time.Duration) string {
	if limit > 0 && limit%time.Minute == 0 {
		return strconv.FormatInt(int64(limit/time.Minute), 10) + " min"
	}
	return units.PreciseSeconds(limit)
}

// formatAgainst formats a measurement. It keeps the milliseconds if rounding would change how d compares with limit.
func formatAgainst(d, limit time.Duration) string {
	if cmp.Compare(rounded(d), limit) != cmp.Compare(d, limit) {
		return units.PreciseSeconds(d)
	}
	return units.PreciseSeconds(rounded(d))
}

// Format rounds a measurement, unless an objective's message quotes its exact value. A stored report has no limits
// to compare with, so the messages determine the precision of the whole report. c may be nil.
func (c *Canary) Format(d time.Duration) string {
	quotes := func(o v1alpha1.ObjectiveStatus) bool { return strings.Contains(o.Message, " "+units.PreciseSeconds(d)) }
	if c != nil && slices.ContainsFunc(c.Objectives, quotes) {
		return units.PreciseSeconds(d)
	}
	return units.PreciseSeconds(rounded(d))
}
