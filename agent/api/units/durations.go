package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Duration formats a duration in a sentence, with a suitable unit and about three significant digits.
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

// Seconds formats a metric in seconds, which can be negative, with a suitable unit.
func Seconds(v float64) string {
	switch a := math.Abs(v); {
	case a == 0:
		return "0 s"
	case a < 0.001:
		return Number(v*1e6) + " µs"
	case a < 1:
		return Number(v*1e3) + " ms"
	case a < 120:
		return Number(v) + " s"
	}

	d := time.Duration(min(math.Abs(v), 1e9) * float64(time.Second)).Round(time.Second)
	text := strconv.Itoa(int(d/time.Minute)) + " min"
	if d >= 2*time.Hour {
		text = Number(d.Hours()) + " h"
	} else if rest := d % time.Minute; rest > 0 {
		text += " " + strconv.Itoa(int(rest/time.Second)) + " s"
	}
	if v < 0 {
		return "−" + text
	}
	return text
}

// CompactDuration formats a duration without a space, so that it stays one field of a row.
func CompactDuration(d time.Duration) string {
	switch {
	case d <= 0:
		return "0"
	case d >= time.Hour:
		return fmt.Sprintf("%dh%02dm", int64(d.Hours()), int64(d.Minutes())%60)
	case d >= 100*time.Second:
		return fmt.Sprintf("%dm%02ds", int64(d.Minutes()), int64(d.Seconds())%60)
	case d >= time.Second:
		return fmt.Sprintf("%.3gs", d.Seconds())
	case d >= time.Millisecond:
		return fmt.Sprintf("%.3gms", float64(d)/1e6)
	}
	return fmt.Sprintf("%.3gµs", float64(d)/1e3)
}

// RoundedDuration rounds a duration for display.
func RoundedDuration(d time.Duration) string {
	switch {
	case d >= time.Second:
		return d.Round(time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	}
	return d.Round(100 * time.Nanosecond).String()
}

// ExactDuration formats d without trailing zero units: 2h instead of 2h0m0s.
func ExactDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// PreciseSeconds formats a duration in seconds, with up to three decimal places.
func PreciseSeconds(d time.Duration) string {
	return strconv.FormatFloat(float64(d.Round(time.Millisecond).Milliseconds())/1000, 'f', -1, 64) + " s"
}

// Estimate rounds an estimate to about two digits, such as "2.5s", "40s", "12m" or "3h30m".
func Estimate(d time.Duration) string {
	const tenth = 100 * time.Millisecond
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.2gs", max(tenth, d.Round(tenth)).Seconds())
	case d < 100*time.Second:
		return fmt.Sprintf("%.0fs", d.Seconds())
	case d < 100*time.Minute:
		return fmt.Sprintf("%.0fm", d.Minutes())
	}
	return strings.TrimSuffix(d.Round(10*time.Minute).String(), "0s")
}

// Time renders a time in UTC, to the minute.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }
