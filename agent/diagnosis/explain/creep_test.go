package explain

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const day = 24 * time.Hour

// A generated history starts on a Saturday. Its wait starts to grow after a week.
var (
	saturday   = time.Date(2026, 11, 7, 0, 0, 0, 0, time.UTC)
	creepStart = saturday.Add(7*day + 9*time.Hour)
)

// workloadAt returns the calls per second of an update at some time, and the time of each.
type workloadAt func(time.Time) (rate float64, call state.TimeSplit)

// generated is a history of coarse steps that keeps its baseline as the monitor does.
type generated struct {
	trendbook.History
	workload workloadAt
	end      time.Time
}

func generate(w workloadAt, until time.Time) *generated {
	g := &generated{History: trendbook.History{ID: "db", Engine: "postgresql"}, workload: w, end: saturday}
	g.extend(until)

	return g
}

func (g *generated) extend(until time.Time) {
	const length = 5 * time.Minute

	for ; g.end.Before(until); g.end = g.end.Add(length) {
		rate, call := g.workload(g.end)
		p := trend.Summary{Start: g.end, Length: length, Statements: true}
		p.Total.Calls = uint64(rate * length.Seconds())
		p.Total.Busy = time.Duration(p.Total.Calls) * call.Total()
		p.Total.Time = call.Scaled(p.Total.Busy)
		p.CPU = trend.Meter{Known: true, Total: p.Total.Time.CPU}
		p.Waits[trend.IO].Known = true
		p.Digests = []trend.DigestSummary{{ID: orders, Operation: "update", Counts: p.Total}}

		if g.end.Equal(g.end.Truncate(day)) {
			g.Days = append(g.Days[max(0, len(g.Days)+1-trendbook.ProfileDays):], trendbook.Day{})
		}
		g.Days[len(g.Days)-1].Add(&p)
		g.Points = append(g.Points[max(0, len(g.Points)+1-int(trendbook.MemorySpan/length)):], p)
	}
}

// diagnoseAt continues the history, and returns the page and its open problems.
func (g *generated) diagnoseAt(t *testing.T, at time.Time) (Page, []Finding) {
	g.extend(at)
	p := Explain(g.History, Options{Now: g.end})

	switch d := p.Departure; {
	case d.FromKept:
	case !d.Onset.IsZero():
		stored, err := g.BaselineAt(d.Onset).WithDigest(d.Digest).Encode()
		require.NoError(t, err)

		g.Baseline, err = trend.DecodeBaseline(stored)
		require.NoError(t, err)
	case d.Returned:
		g.Baseline = nil
	}

	return p, slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return f.Severity < Warning || !f.Until.IsZero() })
}

// creeping adds a wait to a statement of 1 ms, until that takes 20 times as long.
func creeping(wait state.TimeSplit, over time.Duration) workloadAt {
	return func(at time.Time) (float64, state.TimeSplit) {
		progress := min(1, max(0, at.Sub(creepStart).Seconds()/over.Seconds()))
		added := wait.Scaled(time.Duration(progress * float64(19*time.Millisecond)))

		return 8, added.Plus(state.TimeSplit{CPU: 800 * time.Microsecond, Asleep: 200 * time.Microsecond})
	}
}

func TestAWaitThatCreepsUpIsNeverUsual(t *testing.T) {
	for kind, wait := range map[string]state.TimeSplit{
		KindLock: {Asleep: 1}, KindIO: {Disk: 1}, KindQueue: {RunQueue: 1}, KindClient: {Client: 1}, KindBacklog: {Queued: 1},
	} {
		for _, over := range []time.Duration{6 * time.Hour, day, 3 * day, 10 * day} {
			t.Run(fmt.Sprint(kind, " over ", over), func(t *testing.T) {
				g := generate(creeping(wait, over), creepStart)
				for at := creepStart; at.Before(creepStart.Add(over + 10*day)); at = at.Add(min(over/12, 6*time.Hour)) {
					_, call := g.workload(at)
					p, problems := g.diagnoseAt(t, at)
					if call.Total() < 12*time.Millisecond {
						continue
					}

					require.Len(t, problems, 1, "after %v: %s", at.Sub(creepStart), p.Verdict())
					require.Equal(t, kind, problems[0].Kind)
				}

				g.workload = creeping(wait, math.MaxInt64)
				_, problems := g.diagnoseAt(t, g.end.Add(10*time.Minute))
				require.Empty(t, problems, "the wait has ended")
			})
		}
	}
}

func TestACreepInAHeavyStatementIsOneFinding(t *testing.T) {
	light := creeping(state.TimeSplit{Disk: 1}, 3*day)
	g := generate(func(at time.Time) (float64, state.TimeSplit) {
		_, call := light(at)
		return 200, call
	}, creepStart)

	for days := range time.Duration(12) {
		p, problems := g.diagnoseAt(t, creepStart.Add((days+2)*day))
		require.Len(t, problems, 1, "%v: %s", g.end, p.Verdict())
		require.Equal(t, KindIO, problems[0].Kind)
	}
}

func TestACreepIsComparedWithLastWeek(t *testing.T) {
	g := generate(creeping(state.TimeSplit{Asleep: 1}, 10*day), creepStart)
	_, problems := g.diagnoseAt(t, creepStart.Add(5*day))
	require.Len(t, problems, 1)
	require.Equal(t, Warning, problems[0].Severity)
	require.Contains(t, problems[0].Evidence, "the wait has grown over time: digest "+orders+" takes 10.5 ms, and took 1 ms on 2026-11-12")

	busy := g.workload
	g.workload = func(at time.Time) (float64, state.TimeSplit) {
		_, call := busy(at)
		return 1, call
	}
	_, problems = g.diagnoseAt(t, g.end.Add(2*time.Hour))
	require.Len(t, problems, 1, "fewer calls are as slow")
}

func TestPatternsAndGrowthAreNoCreep(t *testing.T) {
	// peak is 1 at an hour of the day, and falls slowly enough to start no slowdown.
	peak := func(at time.Time, hour float64) float64 {
		return math.Pow((1+math.Cos(2*math.Pi*(at.Sub(saturday).Hours()-hour)/24))/2, 2)
	}
	waiting := func(ms float64) state.TimeSplit {
		return state.TimeSplit{CPU: time.Millisecond, Asleep: time.Duration(ms * float64(time.Millisecond))}
	}
	weekdays := func(hour float64) workloadAt {
		return func(at time.Time) (float64, state.TimeSplit) {
			if d := at.Add(-time.Duration(hour-12) * time.Hour).Weekday(); d == time.Saturday || d == time.Sunday {
				return 50, waiting(0.2)
			}
			return 50 + 200*peak(at, hour), waiting(0.2 + 8*peak(at, hour))
		}
	}

	for name, w := range map[string]workloadAt{
		"a busy afternoon": func(at time.Time) (float64, state.TimeSplit) {
			return 20 + 200*peak(at, 15), waiting(8 * peak(at, 15))
		},
		"a quiet but slow night": func(at time.Time) (float64, state.TimeSplit) {
			return 200 - 180*peak(at, 3), waiting(20 * math.Pow(peak(at, 3), 8))
		},
		"quiet weekends":                   weekdays(12),
		"weekdays that end after 0:00 UTC": weekdays(23),
		"growth of 5% a day": func(at time.Time) (float64, state.TimeSplit) {
			growth := math.Pow(1.05, at.Sub(saturday).Hours()/24)
			return 100 * growth, waiting(2 * growth * growth)
		},
		"a wait that no client notices": func(at time.Time) (float64, state.TimeSplit) {
			return 1000, state.TimeSplit{CPU: 50 * time.Microsecond, Asleep: at.Sub(saturday) / day * 40 * time.Microsecond}
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := generate(w, saturday)
			for g.end.Before(saturday.Add(18 * day)) {
				g.extend(g.end.Add(time.Hour))
				require.Nil(t, period.NewView(&g.History, g.end.Add(-DefaultSince), g.end).Creep, g.end)
			}
		})
	}
}
