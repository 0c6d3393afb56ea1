package wording

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
)

// Duration formats d with a suitable unit and about three significant digits.
func Duration(d time.Duration) string {
	s := d.Seconds()
	switch {
	case d >= time.Hour:
		return fmt.Sprintf("%dh%02dm", int64(d.Hours()), int64(d.Minutes())%60)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%dm%02ds", int64(d.Minutes()), int64(s)%60)
	case d >= time.Second:
		return Digits(s) + " s"
	case d >= time.Millisecond:
		return Digits(s*1e3) + " ms"
	}
	return Digits(s*1e6) + " µs"
}

// Digits formats f with about three significant digits and no trailing zeros.
func Digits(f float64) string {
	decimals := 0
	switch a := math.Abs(f); {
	case a == 0 || math.IsNaN(f) || math.IsInf(f, 0):
	case a < 9.995:
		decimals = 2
	case a < 99.95:
		decimals = 1
	}
	s := fmt.Sprintf("%.*f", decimals, f)
	if strings.Contains(s, ".") {
		s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	}
	return s
}

// amount formats an average with the words that fit the rounded number.
func amount(f float64, singular, plural string) string {
	if Digits(f) == "1" {
		return "1 " + singular
	}
	return Digits(f) + " " + plural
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
			parts = append(parts, Percent(share)+" "+c.Label())
		}
	}
	if t.DiskReadBytes > 0 {
		parts = append(parts, Bytes(t.DiskReadBytes)+" read from disk")
	}
	return strings.Join(parts, ", ")
}

// Percent formats a share of 1.
func Percent(share float64) string { return Digits(share*100) + "%" }

// Rate formats a number per second.
func Rate(f float64) string { return Digits(f) + "/s" }

// Bytes formats a size.
func Bytes[T int64 | uint64 | float64](b T) string { return state.FormatBytes(float64(b), Digits) }

func byteRate(f float64) string { return Bytes(f) + "/s" }

func seconds(s float64) string { return Duration(period.Seconds(s)) }

func clock(t time.Time) string { return t.UTC().Format(time.TimeOnly) + " UTC" }

// Counted formats a number with its noun.
func Counted[T int | uint64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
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
