package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const (
	orders  = "aaaaaaaaaaaaaaaa"
	another = "cccccccccccccccc"
)

// spend adds time to a digest and to the total.
func spend(p *trend.Summary, id string, calls uint64, t state.TimeSplit) {
	if p.Digest(id) == nil {
		p.Digests = append(p.Digests, trend.DigestSummary{ID: id})
	}
	for _, c := range []*trend.Counts{&p.Total, &p.Digest(id).Counts} {
		c.Calls = c.Calls + calls
		c.Busy = c.Busy + t.Total()
		c.Time = c.Time.Plus(t)
	}
}

// contended is two minutes on a node that is always short of CPUs and has no I/O counters. The fault
// affects the last 40 seconds.
func contended(fault func(*trend.Summary)) trendbook.History {
	h := history(0, nil)
	h.Points = h.Points[len(h.Points)-12:]
	for i := range h.Points {
		p := &h.Points[i]
		p.Total = trend.Counts{}
		p.Digests = nil
		p.InFlight = 4
		p.Fsync = trend.Quick{}
		p.Block = trend.Quick{}
		p.Waits[trend.IO] = trend.Meter{}
		p.CPU.Total = 8 * time.Second
		p.Waits[trend.RunQueue].Total = 6 * time.Second
		spend(p, orders, 10000, state.TimeSplit{CPU: 5 * time.Second, RunQueue: 3 * time.Second, Disk: time.Second})
		spend(p, another, 10, state.TimeSplit{CPU: time.Millisecond})
		if i >= 8 {
			fault(p)
		}
	}
	return h
}

func standStill(p *trend.Summary) {
	p.Total = trend.Counts{}
	p.Digests = nil
	p.CPU.Total = 0
	p.Waits[trend.RunQueue].Total = 0
	r := state.RunningStatement{Digest: another, Age: 20 * time.Second}
	p.Running = []state.RunningStatement{r, r, r, r}
	p.OldestInFlight = r.Age
}

func TestTheSplitPutsTheCauseFirstAndNamesTheDigest(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		fault func(*trend.Summary)
		want  string
	}{
		"CPU throttling, with sessions asleep behind a throttled one": {func(p *trend.Summary) {
			p.Waits[trend.Throttled].Total = 4 * s
			spend(p, another, 10, state.TimeSplit{RunQueue: 10 * s, Asleep: 20 * s})
		}, KindThrottled},
		"CPU throttling that delays the reading of requests": {func(p *trend.Summary) {
			p.Waits[trend.Throttled].Total = 4 * s
			spend(p, another, 10, state.TimeSplit{Queued: 30 * s})
		}, KindThrottled},
		"CPU contention that delays the reading of requests": {func(p *trend.Summary) {
			p.Waits[trend.RunQueue].Total = 35 * s
			spend(p, another, 10, state.TimeSplit{Queued: 30 * s})
		}, KindQueue},
		"calls that fill a thread pool, with an old transaction": {func(p *trend.Summary) {
			p.Waits[trend.RunQueue].Total = 0
			p.OldestTransaction = time.Minute
			spend(p, another, 20000, state.TimeSplit{CPU: 10 * s, Queued: 900 * s})
		}, KindCalls},
		"a smaller thread pool": {func(p *trend.Summary) {
			p.Waits[trend.RunQueue].Total = 0
			spend(p, another, 10, state.TimeSplit{Queued: 900 * s, Unattributed: 10 * s})
			p.CPU.Total = 5 * s
		}, KindBacklog},
		"a lock that fills a thread pool": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{Asleep: 20 * s, Queued: 900 * s})
		}, KindLock},
		"a script that occupies the only thread": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{CPU: 8 * s})
			spend(p, orders, 0, state.TimeSplit{Queued: 90 * s})
		}, KindHeavy},
		"throttled reads": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{Disk: 30 * s, Asleep: 3 * s})
		}, KindIO},
		"throttled reads of evicted pages, with an old transaction": {func(p *trend.Summary) {
			p.Waits[trend.Memory].Total = 5 * s
			p.Waits[trend.RunQueue].Total = 0
			p.OldestTransaction = time.Minute
			spend(p, another, 10, state.TimeSplit{Disk: 30 * s})
		}, KindIO},
		"a lock that is released now and then": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{Asleep: 20 * s})
		}, KindLock},
		"a lock that stops a fixed pool of clients": {standStill, KindLock},
		"a lock that stops half of the clients": {func(p *trend.Summary) {
			others := *p
			standStill(p)
			p.Waits = others.Waits
			spend(p, orders, 5000, state.TimeSplit{CPU: 3 * s, RunQueue: 2 * s})
		}, KindLock},
		"a slow client": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{Client: 9 * s, CPU: s / 2})
		}, KindClient},
		"a client that has stopped reading": {func(p *trend.Summary) {
			p.Blocked = 1
			p.OldestBlocked = 20 * s
			p.Running = []state.RunningStatement{{Digest: another, Age: 20 * s, Blocked: true}}
		}, KindClient},
		"a heavy query that makes the others queue": {func(p *trend.Summary) {
			spend(p, another, 10, state.TimeSplit{CPU: 8 * s, RunQueue: 2 * s})
			spend(p, orders, 0, state.TimeSplit{RunQueue: 30 * s})
		}, KindHeavy},
	} {
		t.Run(name, func(t *testing.T) {
			p := page(contended(c.fault))
			require.Equal(t, c.want, p.Findings[0].Kind, "%v", kinds(p))
			require.Contains(t, fmt.Sprint(p.Findings[0].Title, p.Findings[0].Evidence), another)
			if c.want != KindLock {
				require.NotContains(t, kinds(p), KindLock)
			}
		})
	}
}

func TestFindingsExplainSpecialDigests(t *testing.T) {
	for id, meaning := range map[string]string{
		state.DigestTLS: "encrypted", state.DigestOther: "not tracked",
		state.DigestUnsampled: "not read", state.DigestBatch: "pipelines",
	} {
		p := page(contended(func(p *trend.Summary) {
			spend(p, id, 1000, state.TimeSplit{Disk: 30 * time.Second})
			p.P99 *= 5
		}))
		require.Regexp(t, fmt.Sprintf("the digest %q combines .*%s", id, meaning), p.Findings[0].Evidence)
	}
}

func TestRunningStatementsSuggestALockOnlyIfTheySleep(t *testing.T) {
	const d = 40 * time.Second
	for load, lock := range map[state.TimeSplit]bool{{Asleep: d}: true, {Unattributed: d}: false, {Disk: d}: false} {
		found := kinds(page(contended(func(p *trend.Summary) {
			standStill(p)
			p.LoadSplit = load
			p.Total.Unfinished = d
			p.Digests = []trend.DigestSummary{{ID: another, Counts: p.Total, Load: &load}}
		})))
		require.Equal(t, lock, slices.Contains(found, KindLock), "%+v: %v", load, found)
		require.Equal(t, load.Unattributed > 0, slices.Contains(found, KindServerWait), "%+v: %v", load, found)
	}
}

func TestALongWaitIsFoundWhenItsStatementsEnd(t *testing.T) {
	h := contended(func(p *trend.Summary) {
		p.CPU.Total = p.Total.Time.CPU
		p.Running = []state.RunningStatement{{Digest: another, Age: 9 * time.Second}}
	})
	spend(&h.Points[11], another, 1, state.TimeSplit{Asleep: 40 * time.Second})
	require.Equal(t, KindLock, page(h).Findings[0].Kind)
}

func TestALowerMemoryLimitComesBeforeTheReadsThatItCauses(t *testing.T) {
	p := page(contended(func(p *trend.Summary) {
		p.Waits[trend.Memory].Total = 5 * time.Second
		p.Limits.MemoryBytes = 5 << 30
		spend(p, orders, 0, state.TimeSplit{Disk: 30 * time.Second})
	}))
	require.Equal(t, KindMemory, p.Findings[0].Kind)
	require.Contains(t, p.Findings[0].Effects, KindIO)
}

func TestMoreCallsAndUnattributedTimeAreNotBlamed(t *testing.T) {
	p := page(contended(func(p *trend.Summary) { spend(p, orders, p.Total.Calls, p.Total.Time) }))
	require.Equal(t, Notice, p.Findings[0].Severity)
	p = page(contended(func(p *trend.Summary) { spend(p, commit, 10, state.TimeSplit{Unattributed: 27 * time.Second}) }))
	require.Equal(t, []string{KindQueue}, kinds(p))
	require.Contains(t, p.Checked, "statement time: 27.8% on CPU, 16.7% waiting for a CPU, 5.56% waiting for disk, 50% unattributed")
	require.Contains(t, fmt.Sprint(p.NotMeasured), "the cause of 50% of statement time: it is unattributed")
}

func abandoning(p *trend.Summary) {
	p.Total.Abandoned = 30
	p.Digests[0].Abandoned = 30
}

func TestOneClosedTerminalIsANotice(t *testing.T) {
	h := calm(1, abandoning)
	require.Equal(t, []string{KindAbandoned}, kinds(page(h)))
	require.Contains(t, page(h).Findings[0].Evidence, "text: "+h.Texts[orders])
	require.Empty(t, warnings(h))
}

func TestRunningStatementsAreListedAndALongOneIsAFinding(t *testing.T) {
	h := history(0, nil)
	h.Current = trend.Summary{Start: now, Statements: true, Running: []state.RunningStatement{{Digest: orders, Age: 2 * time.Second}}}
	require.Empty(t, page(h).Findings)
	require.Contains(t, page(h).Checked, "running for 2 s: digest "+orders+": "+h.Texts[orders])
	h.Current.Running[0].Age = time.Minute
	require.Equal(t, []string{KindRunning}, kinds(page(h)))
	require.Equal(t, now.Add(-time.Minute), page(h).Findings[0].Since)
	h.Texts = nil
	require.NotContains(t, fmt.Sprint(page(h)), "SELECT", "reports have no texts")
}

func TestSampledTLSIsLabelled(t *testing.T) {
	h := history(6, func(p *trend.Summary) { p.Unread.Encrypted = 900 })
	h.TLSShare = 0.25
	p := page(h)
	require.Contains(t, fmt.Sprint(p.NotMeasured), "sampled 25% of the time")
	require.NotContains(t, fmt.Sprint(p), "set statements.tlsText")
}

func TestActiveSessionsIncludeRunningStatements(t *testing.T) {
	p := page(history(30, func(p *trend.Summary) {
		standStill(p)
		p.Total.Unfinished = 4 * step
		p.LoadSplit.Unattributed = 4 * step
	}))
	require.Contains(t, p.Checked[0], " 4 active sessions")
	require.Contains(t, p.Checked, "load, including running statements: 100% unattributed")
}
