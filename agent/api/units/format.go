// Package units renders quantities and errors for the messages of the agent's components.
package units

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// OneLine renders an error on one line. It returns "" for nil.
func OneLine(err error) string {
	if err == nil {
		return ""
	}
	return strings.Join(strings.FieldsFunc(errors.Join(err).Error(), func(r rune) bool { return r == '\n' }), "; ")
}

// CPU renders millicores as a number of CPUs.
func CPU(millicores int64) string {
	if millicores == 1000 {
		return "1 CPU"
	}
	return strconv.FormatFloat(float64(millicores)/1000, 'f', -1, 64) + " CPUs"
}

// Memory renders bytes. It rounds down to whole Mi, so that a reported maximum is always a valid request.
func Memory(bytes int64) string { return state.FormatBytes(float64(bytes>>20<<20), nil) }

// Time renders a time in UTC, to the minute.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// Duration rounds an estimate to about two digits, such as "2.5s", "40s", "12m" or "3h30m".
func Duration(d time.Duration) string {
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
