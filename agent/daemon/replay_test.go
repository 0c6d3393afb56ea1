package daemon

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	recordingsDir = "testdata/recordings"
	ticksFile     = "ticks.json.gz"
	// replayPatience is how much later than in the recording a decision may come. The scenario would have waited too.
	replayPatience = 10 * time.Second
)

var captures = flag.String("captures", "", "turn the captures in this directory into recordings, and replay only those")

// TestReplay repeats the decisions of recorded scenarios. With -v, it prints what each result was judged by.
func TestReplay(t *testing.T) {
	all, err := os.ReadDir(cmp.Or(*captures, recordingsDir))
	require.NoError(t, err)
	require.NotEmpty(t, all)
	for _, scenario := range all {
		t.Run(scenario.Name(), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(recordingsDir, scenario.Name())
			if *captures != "" {
				importCapture(t, filepath.Join(*captures, scenario.Name()), dir)
			}
			replayRecording(t, dir)
		})
	}
}

func importCapture(t *testing.T, from, to string) {
	results, err := os.ReadFile(filepath.Join(from, expect.File))
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(to, 0o755))
	require.NoError(t, recording.Import(from, filepath.Join(to, ticksFile)))
	require.NoError(t, os.WriteFile(filepath.Join(to, expect.File), results, 0o644))
}

func replayRecording(t *testing.T, dir string) {
	ticks, err := recording.Read[recording.Tick](filepath.Join(dir, ticksFile))
	require.NoError(t, err)
	checks := readChecks(t, dir)
	findings := newTimeline()
	r := &replayedAgent{t: t}
	for i := range ticks {
		r.play(&ticks[i])
		findings.observe(r)
		for _, c := range checks {
			// A request sees the latest snapshot, so each is valid until the next.
			if i == len(ticks)-1 || ticks[i+1].Snapshot.Time.After(c.start()) {
				c.observe(r)
			}
		}
	}

	t.Run("timeline", func(t *testing.T) { findings.compare(t, filepath.Join(dir, timelineFile)) })
	for _, c := range checks {
		t.Run(cmp.Or(c.Case, c.Pod, string(c.View)), func(t *testing.T) {
			t.Logf("%s%s", c.source, c.seen)
			require.NotEmpty(t, c.seen, "the agent made no such decision in this period")
			if c.Missed != "" {
				t.Log("known miss:", c.Missed)
				require.False(t, c.holds, `the result now holds: remove "missed" from it and from its scenario`)
				return
			}
			require.True(t, c.holds, "the replay does not have the expected result")
		})
	}
}

// replayCheck follows one expected result through a replay.
type replayCheck struct {
	expect.Result
	source  string
	pattern *regexp.Regexp
	// seen is the latest view. Once the check is final, later ones do not matter.
	seen         string
	holds, final bool
}

func readChecks(t *testing.T, dir string) (checks []*replayCheck) {
	text, err := os.ReadFile(filepath.Join(dir, expect.File))
	require.NoError(t, err)
	require.NotEmpty(t, text)
	for line := range bytes.Lines(text) {
		c := &replayCheck{source: string(line)}
		decoder := json.NewDecoder(bytes.NewReader(line))
		decoder.DisallowUnknownFields()
		require.NoError(t, decoder.Decode(&c.Result), c.source)
		require.True(t, c.Incident != nil || (c.Shows == "") != (c.Never == ""), "set either shows or never: %s", line)
		c.pattern, err = regexp.Compile(c.Shows + c.Never)
		require.NoError(t, err)
		checks = append(checks, c)
	}
	return checks
}

func (c *replayCheck) isControl() bool { return c.Incident != nil && c.Incident.Cause == nil }

func (c *replayCheck) start() time.Time {
	switch {
	case c.isControl():
		return time.Time{}
	case c.Incident != nil:
		return c.To
	}
	return c.From
}

func (c *replayCheck) observe(r *replayedAgent) {
	snap := r.Snapshot()
	if late := snap.Time.Sub(c.To); late > replayPatience || late > 0 && c.Shows == "" {
		return
	}
	for i := range snap.Instances {
		if in := &snap.Instances[i]; !c.final && (c.Pod == "" || c.Pod == in.Pod) {
			c.judge(r, in)
		}
	}
}

func (c *replayCheck) judge(r *replayedAgent, in *state.InstanceStatus) {
	heading := fmt.Sprintf("%s at %s:\n", in.Pod, r.Snapshot().Time.Format(time.TimeOnly))
	if c.isControl() {
		c.judgeControl(r, in, heading)
	} else if c.Incident != nil {
		page, err := r.explained(expect.Diagnosis, in, c.To.Sub(c.From))
		require.NoError(r.t, err, c.source)
		all := printedFindings(page)
		verdict := c.Incident.Verdict(expect.Warnings(all))
		c.seen = heading + strings.Join(append(findingLines(all), "verdict: "+verdict), "\n")
		c.holds = verdict == "right" || verdict == "healthy"
	} else if lines, ok := r.view(c.View, in); ok {
		text := strings.Join(lines, "\n")
		matches := c.pattern.MatchString(text)
		c.seen = heading + text
		c.final = matches
		c.holds = matches == (c.Shows != "")
	}
}

// judgeControl ends the check at the first warning in the alerts, on the default page or in the scenario's period.
func (c *replayCheck) judgeControl(r *replayedAgent, in *state.InstanceStatus, heading string) {
	warnings := alertLines(in.Diagnosis)
	for _, since := range []time.Duration{explain.DefaultSince, c.To.Sub(c.From)} {
		page, err := r.explained(expect.Diagnosis, in, since)
		if err != nil && c.seen == "" {
			return // a new instance has no history
		}
		require.NoError(r.t, err, c.source)
		warnings = append(warnings, findingLines(expect.Warnings(printedFindings(page)))...)
	}

	c.seen = heading + strings.Join(warnings, "\n")
	c.holds = len(warnings) == 0
	c.final = len(warnings) > 0
}
