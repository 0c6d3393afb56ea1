package wording

import (
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
)

// amount formats an average with the words that fit the rounded number.
func amount(f float64, singular, plural string) string {
	if units.Digits(f) == "1" {
		return "1 " + singular
	}
	return units.Digits(f) + " " + plural
}

func sessions(f float64) string { return amount(f, "session", "sessions") }

func activeSessions(f float64) string { return amount(f, "active session", "active sessions") }

func threads(f float64) string { return amount(f, "thread", "threads") }

// Cores formats a number of CPUs.
func Cores(f float64) string { return amount(f, "core", "cores") }

// split lists the classes that have at least half a percent.
func split(t state.TimeSplit) string {
	var parts []string
	for _, c := range state.WaitClasses() {
		if share := t.Share(c); share >= 0.005 {
			parts = append(parts, units.Percent(share)+" "+c.Label())
		}
	}
	if t.DiskReadBytes > 0 {
		parts = append(parts, units.Bytes(t.DiskReadBytes)+" read from disk")
	}
	return strings.Join(parts, ", ")
}

func byteRate(f float64) string { return units.Bytes(f) + "/s" }

func seconds(s float64) string { return units.Duration(period.Seconds(s)) }

func clock(t time.Time) string { return t.UTC().Format(time.TimeOnly) + " UTC" }
