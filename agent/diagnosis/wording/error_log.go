package wording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

var loggedTitles = map[state.LogClass]string{
	state.LogCorruption: "corrupt data",
	state.LogIOError:    "I/O errors",
	state.LogWraparound: "that transaction IDs are about to run out",
	state.LogArchive:    "that it cannot archive its log or save a snapshot",
	state.LogCrash:      "a crash",
	state.LogDiskFull:   "a full disk",
	state.LogNoMemory:   "a lack of memory",
	state.LogNoFiles:    "too many open files",
}

// Logged words a problem in the server's log.
func Logged(t *Text, s *symptom.Logged) {
	t.say("the server's log reports %s", loggedTitles[s.Class])
	t.fact("%s of class %s; Mooring keeps no text of the log", units.Counted(int(s.Lines), "line"), s.Class)
}

// LogCounts lists the classes of an error log, the most frequent first.
func LogCounts(log state.ErrorLog) []state.LogCount {
	return slices.SortedFunc(slices.Values(log.Counts), func(a, b state.LogCount) int {
		return cmp.Or(cmp.Compare(b.Lines, a.Lines), cmp.Compare(a.Class, b.Class))
	})
}

// LogChecked returns the line for Checked, if the log was read.
func LogChecked(log state.ErrorLog) []string {
	var parts []string
	for _, c := range LogCounts(log) {
		parts = append(parts, fmt.Sprint(c.Lines, " ", c.Class))
	}
	if !log.Read {
		return nil
	}
	return []string{"error log: " + cmp.Or(strings.Join(parts, ", "), "no errors or warnings")}
}

// LogGaps returns the lines for NotMeasured.
func LogGaps(log state.ErrorLog) (gaps []string) {
	if log.Unread != "" {
		gaps = append(gaps, "error log: "+log.Unread)
	}
	if log.SkippedBytes > 0 {
		gaps = append(gaps, "error log: "+units.Bytes(log.SkippedBytes)+" were skipped, because it grew too fast")
	}
	return gaps
}
