package daemon

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	timelineFile = "timeline.txt"
	// timelineWidth is how much of a line of evidence or advice identifies it.
	timelineWidth = 48
)

var (
	updateTimelines = flag.Bool("update", false, "rewrite the timelines of the recordings")
	measuredFigure  = regexp.MustCompile(`\b\d[\d.,:]*( ?([nµm]?s|min|[KMG]i?B|B|k))?\b`)
)

// timeline lists each change of the findings, by pod. Unlike an expected result, it is not known to be right. It shows
// a reviewer what else a change of the diagnosis does: before an incident, to later findings, and in other scenarios.
type timeline struct {
	observed        time.Time
	latest, changes map[string]string
}

func newTimeline() *timeline {
	return &timeline{latest: map[string]string{}, changes: map[string]string{}}
}

func (l *timeline) observe(r *replayedAgent) {
	snap := r.Snapshot()
	if snap.Time.Sub(l.observed) < trend.Step {
		return
	}

	l.observed = snap.Time
	for i := range snap.Instances {
		in := &snap.Instances[i]
		page, _ := r.explained(expect.Diagnosis, in, explain.DefaultSince) // a new instance has no findings
		if text := outlineOfFindings(page.Findings); text != l.latest[in.Pod] {
			l.latest[in.Pod] = text
			l.changes[in.Pod] += in.Pod + " at " + snap.Time.Format(time.TimeOnly) + "\n" + cmp.Or(text, "  no findings\n")
		}
	}
}

// outlineOfFindings omits the figures, which change in every step.
func outlineOfFindings(all []explain.Finding) string {
	mask := func(text string) string { return measuredFigure.ReplaceAllString(text, "N") }
	var b strings.Builder
	for _, f := range all {
		fmt.Fprintf(&b, "  %s %s: %s\n", f.Severity, f.Kind, mask(f.Title))
		if !f.Until.IsZero() {
			b.WriteString("    ended\n")
			continue
		}
		for _, line := range append(slices.Clip(f.Evidence), "next: "+f.Next) {
			fmt.Fprintf(&b, "    %s\n", state.Truncate(mask(line), timelineWidth, "..."))
		}
	}
	return b.String()
}

func (l *timeline) compare(t *testing.T, file string) {
	var text string
	for _, pod := range slices.Sorted(maps.Keys(l.changes)) {
		text += l.changes[pod]
	}
	if *updateTimelines || *captures != "" {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	stored, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, string(stored) == text,
		"the findings differ from %s: run go test ./agent/daemon -run TestReplay -update, and review git diff", file)
}
