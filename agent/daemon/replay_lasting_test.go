package daemon

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/recording"
)

// extension continues a history with its last steps. It has the steps that the agent keeps in memory.
type extension struct {
	trendbook.History
	cycle []trend.Summary
	// counted has the cumulative counters of each digest.
	counted map[string]trend.Counts
}

const (
	repeatedSteps = 3
	fineSpan      = 10 * time.Minute
	coarseLength  = 5 * time.Minute
)

func newExtension(h trendbook.History) *extension {
	x := &extension{History: h, counted: map[string]trend.Counts{}}
	x.cycle = slices.Clone(h.Points[len(h.Points)-repeatedSteps:])
	x.Days = slices.Clone(h.Days)
	x.Current = trend.Summary{}
	x.Blocking = nil
	for i := range x.cycle {
		x.cycle[i].Changes = nil
		for _, d := range x.cycle[i].Digests {
			x.counted[d.ID] = trend.Counts{Calls: d.BeforeCalls + d.Timed(), Busy: d.BeforeBusy + d.Busy}
		}
	}
	return x
}

func (x *extension) end() time.Time { return x.Points[len(x.Points)-1].End() }

func (x *extension) add(s trend.Summary) {
	shift := x.end().Sub(s.Start)
	s.Start = x.end()
	if b := s.Sessions.Blocking; b != nil {
		s.Sessions.Blocking = new(*b)
		s.Sessions.Blocking.Time = b.Time.Add(shift)
	}
	s.Digests = slices.Clone(s.Digests)
	for i := range s.Digests {
		d := &s.Digests[i]
		d.BeforeCalls = x.counted[d.ID].Calls
		d.BeforeBusy = x.counted[d.ID].Busy
		x.counted[d.ID] = trend.Counts{Calls: d.BeforeCalls + d.Timed(), Busy: d.BeforeBusy + d.Busy}
	}

	if x.Days[len(x.Days)-1].From.UTC().Day() != s.Start.UTC().Day() {
		x.Days = append(x.Days, trendbook.Day{})
	}
	x.Days[len(x.Days)-1].Add(&s)
	for s.End().Sub(x.Points[0].End()) > trendbook.MemorySpan {
		x.Points = x.Points[1:]
	}
	x.Points = append(x.Points, s)
}

// until adds coarse steps, and then ten minutes of fine ones.
func (x *extension) until(t time.Time) {
	coarse := trend.Merge(slices.Repeat(x.cycle, int(coarseLength/trend.Step)/repeatedSteps), trend.Digests)
	coarse.NamedLoad = nil
	coarse.Templates = nil
	coarse.Sessions.Senders = nil
	for t.Sub(x.end()) > fineSpan+coarseLength {
		x.add(coarse)
	}
	for i := 0; x.end().Before(t); i++ {
		x.add(x.cycle[i%repeatedSteps])
	}
}

func TestARecordedIncidentIsNeverHealthyInThreeDays(t *testing.T) {
	t.Parallel()
	all, err := os.ReadDir(recordingsDir)
	require.NoError(t, err)
	for _, scenario := range all {
		dir := filepath.Join(recordingsDir, scenario.Name())
		cases := slices.DeleteFunc(readChecks(t, dir), func(c *replayCheck) bool { return c.Incident == nil || c.isControl() })
		if len(cases) == 0 {
			continue
		}
		ticks, err := recording.Read[recording.Tick](filepath.Join(dir, ticksFile))
		require.NoError(t, err)

		histories := map[*replayCheck]trendbook.History{}
		replayCases(t, ticks, cases, func(*state.InstanceStatus) {}, func(r *replayedAgent, c *replayCheck, in *state.InstanceStatus) {
			now := r.Snapshot().Time
			if c.To.Sub(now) > trend.Step {
				return
			}
			h := histories[c]
			if !now.After(c.To) {
				h, err = r.trends.History(in.ID)
				require.NoError(t, err)
			}
			if kept := r.findings.Baselines.Of(h.Key); kept != nil { // the monitor can be a step behind
				h.Baseline = kept
			}
			histories[c] = h
		})
		require.Len(t, histories, len(cases))
		for c, h := range histories {
			t.Run(scenario.Name()+"/"+c.Case, func(t *testing.T) { requireLasting(t, h) })
		}
	}
}

func requireLasting(t *testing.T, h trendbook.History) {
	x := newExtension(h)
	start := x.end()
	for _, age := range []time.Duration{5 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour, 72 * time.Hour} {
		x.until(start.Add(age))
		page := explain.Explain(x.History, explain.Options{Now: x.end()})
		assert.NotEqual(t, state.VerdictHealthy, page.Result().Value, "after %v: %s", age, page.Verdict())
		t.Log(age, page.Result().Value, page.Result().Reason)
		if !page.Departure.FromKept && page.Departure.Returned {
			x.Baseline = nil // as the monitor does
		}
	}
}
