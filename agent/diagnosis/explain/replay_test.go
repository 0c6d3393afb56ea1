package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// replay returns the page at a time after the agent's start. The server has 1,000 lookups a second of 0.2 ms, which never
// slow down. other gives the calls per second and the CPU time per call of one more statement.
func replay(at time.Duration, other func(time.Duration) (rate float64, cost time.Duration)) Page {
	h := trendbook.History{ID: "db", Engine: "postgresql"}
	var calls uint64
	var busy time.Duration
	for t := time.Duration(0); t < at; {
		length := 5 * time.Minute
		if at-t <= 10*time.Minute {
			length = trend.Step
		}

		rate, cost := other(t)
		p := trend.Summary{Start: now.Add(t - at), Length: length, Statements: true, Limits: trend.Limits{Known: true, CPUMillicores: 4000}}
		add := func(d trend.DigestSummary, rate float64, cost time.Duration) trend.Counts {
			d.Calls = uint64(rate * length.Seconds())
			d.Busy = time.Duration(d.Calls) * cost
			d.Time = state.TimeSplit{CPU: d.Busy}
			if d.Calls > 0 {
				p.Digests = append(p.Digests, d)
			}
			p.Total.Calls = p.Total.Calls + d.Calls
			p.Total.Busy = p.Total.Busy + d.Busy
			p.Total.Time = p.Total.Time.Plus(d.Time)
			return d.Counts
		}
		c := add(trend.DigestSummary{ID: "bbbbbbbbbbbbbbbb", BeforeCalls: calls, BeforeBusy: busy}, rate, cost)
		add(trend.DigestSummary{ID: "aaaaaaaaaaaaaaaa"}, 1000, 200*time.Microsecond)
		calls = calls + c.Calls
		busy = busy + c.Busy
		p.LoadSplit = p.Total.Time
		p.CPU = trend.Meter{Known: true, Total: p.Total.Busy}
		if at-t <= 5*time.Hour+10*time.Minute {
			h.Points = append(h.Points, p)
		}
		t += length
	}
	return Explain(h, Options{Now: now})
}

func firstWarning(p Page) string {
	for _, f := range p.Findings {
		if f.Severity > Notice {
			return f.Severity.String() + " " + f.Title
		}
	}
	return ""
}

// A poll of a growing table goes from 5 ms to 300 ms in a week, and from 0.05 to 3 of the 4 cores.
// Right: a warning names it at some time.
func TestDrift(t *testing.T) {
	const week = 7 * 24 * time.Hour
	poll := func(at time.Duration) (float64, time.Duration) {
		return 10, 5*time.Millisecond + time.Duration(float64(295*time.Millisecond)*at.Seconds()/week.Seconds())
	}
	warned := 0
	for at := time.Hour; at <= week; at += time.Hour {
		if p := replay(at, poll); firstWarning(p) != "" {
			warned++
			require.Contains(t, firstWarning(p), "more expensive")
			require.Equal(t, "bbbbbbbbbbbbbbbb", p.Findings[0].Digest)
		}
	}

	if warned == 0 {
		t.Error("no warning in any of the 168 hours")
	}
}

// A batch uses one of four cores for 30 minutes every night, and slows no other statement.
// Right: no warning, at least on the seventh night.
func TestNightly(t *testing.T) {
	const day = 24 * time.Hour
	batch := func(at time.Duration) (float64, time.Duration) {
		if at%day >= 12*time.Hour && at%day < 12*time.Hour+30*time.Minute {
			return 2, 500 * time.Millisecond
		}
		return 0, 0
	}
	if w := firstWarning(replay(6*day+12*time.Hour+5*time.Minute, batch)); w != "" {
		t.Error(w)
	}
}

// A new statement uses up the CPU limit for the last 50 seconds. In the second history, the server was also throttled for
// a quarter of a second, half a minute earlier. Right: the statement comes first in both.
func TestEarlierBlip(t *testing.T) {
	for _, blip := range []bool{false, true} {
		h := trendbook.History{ID: "db", Engine: "postgresql"}
		for i := range 20 {
			p := trend.Summary{Start: now.Add(time.Duration(i-20) * trend.Step), Length: trend.Step, Statements: true}
			p.Limits = trend.Limits{Known: true, CPUMillicores: 250}
			p.Waits[trend.Throttled].Known = true
			add := func(id string, calls uint64, cpu, wait time.Duration) {
				c := trend.Counts{Calls: calls, Busy: cpu + wait, Time: state.TimeSplit{CPU: cpu, RunQueue: wait}}
				p.Digests = append(p.Digests, trend.DigestSummary{ID: id, Counts: c})
				p.Total.Calls = p.Total.Calls + calls
				p.Total.Busy = p.Total.Busy + c.Busy
				p.Total.Time = p.Total.Time.Plus(c.Time)
			}
			var wait time.Duration
			switch {
			case i >= 15:
				add("bbbbbbbbbbbbbbbb", 5, 2400*time.Millisecond, 7600*time.Millisecond)
				wait = 4 * time.Second
				p.Waits[trend.Throttled].Total = 8 * time.Second
			case i == 14 || i == 12 && blip: // the first moments of the incident, and the blip
				wait = 150 * time.Millisecond
				p.Waits[trend.Throttled].Total = 250 * time.Millisecond
			}

			add("aaaaaaaaaaaaaaaa", 1400, 140*time.Millisecond, wait)
			p.LoadSplit = p.Total.Time
			p.CPU = trend.Meter{Known: true, Total: p.Total.Time.CPU}
			h.Points = append(h.Points, p)
		}

		p := Explain(h, Options{Now: now})
		if p.Findings[0].Kind != KindHeavy {
			t.Errorf("with blip %v, the first finding is %q", blip, firstWarning(p))
		}
	}
}
