package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var now = time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)

const step = trend.Step

// unreadSupplies is the number of lines about the supplies, which the fixtures lack.
const unreadSupplies = 3

// healthy is ten seconds of an instance that has nothing wrong: 100 statements
// a second of two digests, all of it measured.
func healthy(i, n int) trend.Summary {
	s := trend.Summary{
		Start: now.Add(-time.Duration(n-i) * step), Length: step, Statements: true,
		Total: trend.Counts{Calls: 1000, Rows: 5000, Busy: 2 * time.Second}, P99: 9 * time.Millisecond,
		Gauges: trend.Gauges{
			InFlight:          2,
			Connections:       20,
			OpenTransactions:  1,
			OldestInFlight:    5 * time.Millisecond,
			OldestTransaction: 20 * time.Millisecond,
		},
		Limits: trend.Limits{
			Known:         true,
			CPUMillicores: 2000,
			MemoryBytes:   8 << 30,
			MemoryInUse:   4 << 30,
			LocalKnown:    true,
			LocalShare:    0.99,
		},
		CPU:   trend.Meter{Known: true, Total: 2 * time.Second},
		Fsync: trend.Quick{Known: true, Count: 300, Sum: 300 * time.Millisecond, P99: 3 * time.Millisecond},
		Block: trend.Quick{Known: true, Count: 500, Sum: 500 * time.Millisecond, P99: 3 * time.Millisecond},
		Digests: []trend.DigestSummary{
			digest("aaaaaaaaaaaaaaaa", 600, 1200*time.Millisecond, 600*i),
			digest("bbbbbbbbbbbbbbbb", 400, 800*time.Millisecond, 400*i),
		},
		Replication: trend.Replication{Known: true, Delay: 100 * time.Millisecond},
		Activity:    trend.Activity{HasNetwork: true, Connections: trend.ConnectionCounts{Known: true}},
		SeenBytes:   1e6, SocketBytes: 1e6,
	}
	for w := range s.Waits {
		s.Waits[w].Known = true
	}

	s.Waits[trend.Fsync].Total = s.Fsync.Sum
	s.Waits[trend.RunQueue].Total = 200 * time.Millisecond
	return s
}

func digest(id string, calls uint64, busy time.Duration, before int) trend.DigestSummary {
	return trend.DigestSummary{
		ID: id, Counts: trend.Counts{Calls: calls, Rows: 5 * calls, Busy: busy}, P99: 9 * time.Millisecond,
		BeforeCalls: uint64(before), BeforeBusy: time.Duration(before) * 2 * time.Millisecond,
	}
}

// history is twenty healthy minutes of which the last so many points are
// spoilt.
func history(last int, spoil func(*trend.Summary)) trendbook.History {
	const n = 120
	h := trendbook.History{
		ID:     "shop/orders-0/pg",
		Name:   "orders",
		Engine: "postgresql",
		Texts:  map[string]string{"aaaaaaaaaaaaaaaa": "SELECT * FROM orders WHERE id = ?"},
	}
	for i := range n {
		p := healthy(i, n)
		if i >= n-last {
			spoil(&p)
		}
		h.Points = append(h.Points, p)
	}
	return h
}

func page(h trendbook.History) Page { return Explain(h, Options{Now: now, Since: DefaultSince}) }

func kinds(p Page) []string {
	out := []string{}
	for _, f := range p.Findings {
		out = append(out, f.Kind)
	}
	return out
}

// slower multiplies the time of all statements.
func slower(p *trend.Summary, by int) {
	p.Total.Busy *= time.Duration(by)
	p.P99 *= time.Duration(by)
	for i := range p.Digests {
		p.Digests[i].Busy *= time.Duration(by)
		p.Digests[i].P99 *= time.Duration(by)
	}
}

// onCPU gives the time of all statements a split.
func onCPU(p *trend.Summary) {
	p.Total.Time.CPU = p.Total.Busy
	for i := range p.Digests {
		p.Digests[i].Time.CPU = p.Digests[i].Busy
	}
}

// cause is one thing that is wrong, and what the page must say of it.
type cause struct {
	name  string
	spoil func(*trend.Summary)
	// first is the finding to come first, then are all that may follow it.
	first    string
	then     []string
	severity Severity
}

var causes = []cause{
	{"one digest slow", func(p *trend.Summary) {
		p.Digests[0].Busy *= 8
		p.Total.Busy += 7 * 1200 * time.Millisecond
		p.InFlight = 3
		p.CPU.Total = 16 * time.Second
	}, KindHeavy, nil, Warning},
	{"new heavy digest", func(p *trend.Summary) {
		p.Digests = append(p.Digests, digest("cccccccccccccccc", 50, 20*time.Second, 0))
		p.Total.Busy += 20 * time.Second
		p.CPU.Total = 16 * time.Second
	}, KindHeavy, nil, Notice},
	{"client does not read", func(p *trend.Summary) {
		slower(p, 5)
		p.Waits[trend.Client].Total = 7 * time.Second
	}, KindClient, nil, Warning},
	{"clients have stopped reading", func(p *trend.Summary) {
		p.InFlight = 8
		p.Blocked = 6
		p.OldestInFlight = time.Minute
		p.OldestBlocked = time.Minute
		p.OldestAtWork = 5 * time.Millisecond
	}, KindClient, nil, Notice},
	{"a lock, which one that has stopped may hold", func(p *trend.Summary) {
		p.InFlight = 20
		p.Blocked = 1
		p.OldestInFlight = time.Minute
		p.OldestBlocked = time.Minute
		p.OldestAtWork = 50 * time.Second
		onCPU(p)
		spend(p, orders, 0, state.TimeSplit{Asleep: 19 * step})
	}, KindLock, []string{KindClient}, Critical},
	{"throttled", func(p *trend.Summary) {
		slower(p, 20)
		p.Waits[trend.Throttled].Total = 12 * time.Second
		p.Waits[trend.RunQueue].Total = 14 * time.Second
	}, KindThrottled, nil, Critical},
	{"neighbours on its CPUs", func(p *trend.Summary) {
		slower(p, 2)
		p.Waits[trend.RunQueue].Total = 6 * time.Second
	}, KindQueue, nil, Warning},
	{"fsync slow", func(p *trend.Summary) {
		slower(p, 6)
		p.Fsync.Sum = 9 * time.Second
		p.InFlight = 9
	}, KindIO, nil, Warning},
	{"fsync slow for a fast device", func(p *trend.Summary) { slower(p, 2); p.Fsync.Sum = 1500 * time.Millisecond }, KindIO, nil, Warning},
	{"block device slow", func(p *trend.Summary) { slower(p, 2); p.Block.Sum = 15 * time.Second }, KindIO, nil, Warning},
	{"stalls for I/O", func(p *trend.Summary) { slower(p, 2); p.Waits[trend.IO].Total = 7 * time.Second }, KindIO, nil, Warning},
	{"stalls for I/O that delay no statement", func(p *trend.Summary) { p.Waits[trend.IO].Total = 7 * time.Second }, KindIO, nil, Notice},
	{"memory stalls", func(p *trend.Summary) { p.Waits[trend.Memory].Total = time.Second }, KindMemory, nil, Warning},
	{"memory near its limit", func(p *trend.Summary) { p.Limits.MemoryInUse = 8<<30 - 1<<20 }, KindMemory, nil, Critical},
	{"killed for memory", func(p *trend.Summary) { p.OOMKills = 1; p.Restarts = 1 }, KindOOM, []string{KindRestart}, Critical},
	{"restarted", func(p *trend.Summary) { p.Restarts = 1 }, KindRestart, nil, Warning},
	{"lock with slow statements", func(p *trend.Summary) {
		onCPU(p)
		spend(p, orders, 0, state.TimeSplit{Asleep: 17 * step})
		p.InFlight = 18
		p.OpenTransactions = 18
		p.OldestTransaction = 40 * time.Second
		p.OldestInFlight = 3 * time.Second
	}, KindLock, nil, Critical},
	{"lock at which all stands still", func(p *trend.Summary) {
		standStill(p)
		p.InFlight = 20
		p.OldestInFlight = 50 * time.Second
		p.OldestTransaction = 100 * time.Second
		p.OpenTransactions = 20
	}, KindLock, nil, Critical},
	{"old transaction", func(p *trend.Summary) { p.OldestTransaction = time.Hour }, KindTransaction, nil, Warning},
	{"remote memory", func(p *trend.Summary) { p.Limits.LocalShare = 0.4 }, KindRemote, nil, Warning},
	{"replica behind", func(p *trend.Summary) { p.Replication.Delay = 20 * time.Second }, KindReplication, nil, Warning},
	{"replica far behind", func(p *trend.Summary) {
		p.Replication = trend.Replication{Known: true, Delay: time.Hour, Bytes: 5 << 30}
	}, KindReplication, nil, Critical},
	{"replica without heartbeats", func(p *trend.Summary) { p.Replication.Silence = time.Minute }, KindReplication, nil, Warning},
	{"replication stopped", func(p *trend.Summary) { p.Replication = trend.Replication{Stopped: true} }, KindReplication, nil, Critical},
	{"errors", func(p *trend.Summary) {
		p.Total.Errors = 100
		p.Codes = []trend.Code{{Code: "40001", Count: 90}, {Code: "23505", Count: 10}}
	}, KindErrors, nil, Warning},
	{"texts not read", func(p *trend.Summary) {
		p.Digests = append(p.Digests, digest("unsampled", 100, 100*time.Millisecond, 9))
	}, KindCoverage, nil, Notice},
	{"statements lost", func(p *trend.Summary) { p.Lost.Uncounted = 3 }, KindCoverage, nil, Notice},
	{"bytes not seen", func(p *trend.Summary) { p.SeenBytes = 9e5 }, KindCoverage, nil, Notice},
}

// spoilt is what the cause of that name does.
func spoilt(name string) func(*trend.Summary) {
	return causes[slices.IndexFunc(causes, func(c cause) bool { return c.name == name })].spoil
}

func TestEachCauseComesFirstAndNothingFalseFollows(t *testing.T) {
	for _, c := range causes {
		t.Run(c.name, func(t *testing.T) {
			for _, last := range []int{6, 20} {
				p := page(history(last, c.spoil))
				require.NotEmpty(t, p.Findings)
				f := p.Findings[0]
				require.Equal(t, c.first, f.Kind, "%v", kinds(p))
				require.Equal(t, c.severity, f.Severity, "%v", f)
				for _, k := range kinds(p)[1:] {
					require.Contains(t, append(c.then, c.first), k)
				}

				require.NotEmpty(t, f.Evidence)
				require.NotEmpty(t, f.Next)
				require.Zero(t, f.Until)
				if f.Kind != KindCoverage {
					require.Equal(t, now.Add(-time.Duration(last)*step), f.Since)
					require.False(t, f.SinceAtLeast)
				}
			}
		})
	}
}

func TestHealthyInstanceHasNoFindingAndTheFiguresLookedAt(t *testing.T) {
	p := page(history(0, nil))
	require.Empty(t, p.Findings)
	require.Equal(t, "healthy: clients are served (100 calls/s, mean 2 ms); no problems found in the last 5m00s", p.Verdict())
	require.Len(t, p.Checked, 15)
	require.Len(t, p.NotMeasured, unreadSupplies)
}

func TestMoreLoadIsNoTrouble(t *testing.T) {
	p := page(history(12, func(p *trend.Summary) {
		p.Total.Calls = 5000
		p.Total.Busy = 10 * time.Second
		p.CPU.Total = 18 * time.Second
		p.InFlight = 12
		for i := range p.Digests {
			p.Digests[i].Calls = p.Digests[i].Calls * 5
			p.Digests[i].Busy = p.Digests[i].Busy * 5
		}
	}))
	require.Equal(t, "healthy: clients are served (500 calls/s, mean 2 ms); 1 notice in the last 5m00s", p.Verdict())
}

func TestSustainedLoadIsNotALock(t *testing.T) {
	p := page(history(70, func(p *trend.Summary) {
		spoilt("one digest slow")(p)
		p.InFlight = 4
	}))
	require.Equal(t, []string{KindHeavy}, kinds(p))
	require.Equal(t, Warning, p.Findings[0].Severity)
}

func TestALockIsFoundInAShortHistory(t *testing.T) {
	h := history(4, spoilt("lock with slow statements"))
	h.Points = h.Points[len(h.Points)-8:]
	require.Contains(t, kinds(page(h)), KindLock)
}

func TestRefusedLoginsAreNotTakenForTheErrorsOfStatements(t *testing.T) {
	title := func(codes ...trend.Code) string {
		return page(history(6, func(p *trend.Summary) {
			p.Total.Errors = 100
			p.Codes = codes
		})).Findings[0].Title
	}
	require.Contains(t, title(trend.Code{Code: "40001", Count: 100}), "most of them 40001")
	require.Contains(t, title(trend.Code{Code: "28P01", Count: 500}, trend.Code{Code: "40001", Count: 100}), "most of them 40001")
}

func TestMissingMeasurementsAreReported(t *testing.T) {
	p := page(history(120, func(p *trend.Summary) {
		p.Limits.LocalShare = 0.4
		p.Limits.LocalWithCache = true
		p.Replication = trend.Replication{Role: state.RoleReplica, Bytes: 1 << 20}
	}))
	require.Empty(t, p.Findings)
	require.Contains(t, p.Checked, "replication: "+units.Bytes[int64](1<<20)+" behind")
	require.Len(t, p.NotMeasured, 2+unreadSupplies)
	require.Contains(t, p.NotMeasured[0], "page cache")
	require.Contains(t, p.NotMeasured[1], "in seconds")
	primary := history(120, func(p *trend.Summary) { p.Replication = trend.Replication{Role: state.RolePrimary} })
	require.Len(t, page(primary).NotMeasured, unreadSupplies)
}

func TestOneBadStepIsNoTrouble(t *testing.T) {
	for _, c := range causes {
		if slices.Contains([]string{KindOOM, KindRestart, KindTransaction, KindCoverage}, c.first) {
			continue // these are events
		}
		require.Empty(t, kinds(page(history(1, c.spoil))), c.name)
	}
}

func TestFindingsThatAreOverSaySoAndComeLater(t *testing.T) {
	h := history(20, func(p *trend.Summary) { p.Limits.LocalShare = 0.4 })
	for i := 80; i < 110; i++ {
		h.Points[i].Waits[trend.Throttled].Total = 2 * time.Second
	}

	p := page(h)
	require.Equal(t, []string{KindRemote, KindThrottled}, kinds(p))
	require.Equal(t, now.Add(-10*step), p.Findings[1].Until)
	require.Equal(t, now.Add(-40*step), p.Findings[1].Since)
	for i := range h.Points[:85] {
		h.Points[i].Waits[trend.Throttled].Total = 0
	}
	require.Empty(t, kinds(Explain(h, Options{Now: now.Add(time.Hour), Since: time.Minute})))
}

func TestSinceReachesBeyondTheWindowAndSaysWhereItCannot(t *testing.T) {
	p := page(history(80, func(p *trend.Summary) { p.Limits.LocalShare = 0.4 }))
	require.Equal(t, now.Add(-80*step), p.Findings[0].Since)
	p = page(history(120, func(p *trend.Summary) { p.Limits.LocalShare = 0.4 }))
	require.True(t, p.Findings[0].SinceAtLeast)
}

func TestTroubleSinceBeforeTheHistoryIsSeenByTheLifetimeMean(t *testing.T) {
	h := history(120, func(p *trend.Summary) {
		p.Digests[0].Busy *= 8
		p.Total.Busy += 7 * 1200 * time.Millisecond
	})
	for i := range h.Points {
		h.Points[i].Digests[0].BeforeCalls += 5000
		h.Points[i].Digests[0].BeforeBusy += 10 * time.Second
		h.Points[i].Digests[0].Time.CPU = h.Points[i].Digests[0].Busy
		h.Points[i].Start = now.Add(time.Duration(i-len(h.Points)) * 3 * step)
		h.Points[i].Length = 3 * step
	}

	p := page(h)
	require.Equal(t, []string{KindHeavy}, kinds(p))
	require.Equal(t, Warning, p.Findings[0].Severity)
}

func TestUsualErrorsAreANotice(t *testing.T) {
	p := page(history(120, func(p *trend.Summary) { p.Total.Errors = 100 }))
	require.Equal(t, []string{KindErrors}, kinds(p))
	require.Equal(t, Notice, p.Findings[0].Severity)
}

func TestWithoutIOFiguresALockIsSaidToBeLessSure(t *testing.T) {
	h := history(12, spoilt("lock with slow statements"))
	for i := range h.Points {
		h.Points[i].Fsync = trend.Quick{}
		h.Points[i].Block = trend.Quick{}
		h.Points[i].Waits[trend.IO] = trend.Meter{}
		h.Points[i].Waits[trend.Fsync] = trend.Meter{}
	}

	p := page(h)
	require.Equal(t, KindLock, p.Findings[0].Kind)
	require.Contains(t, p.Findings[0].Title, "the cause is unknown")
	require.Contains(t, fmt.Sprint(p.NotMeasured), "not measured on this node")
	require.Contains(t, fmt.Sprint(p.NotMeasured), "io.pressure")
}

func TestStatementsThatWereCountedAreNotLost(t *testing.T) {
	literals := func(p *trend.Summary) { p.Lost = trend.Losses{Known: true, Partial: 200000} }
	require.Empty(t, page(history(120, literals)).Findings, "texts of any instance of the node were not read")
	p := page(history(120, func(p *trend.Summary) {
		literals(p)
		p.Digests = append(p.Digests, digest("unsampled", 100, 100*time.Millisecond, 9))
	}))
	require.Equal(t, []string{KindCoverage}, kinds(p))
	require.Contains(t, p.Findings[0].Evidence[1], "counted without their text")
	require.Contains(t, p.Findings[0].Next, "compress")
	p = page(history(120, func(p *trend.Summary) { p.Lost = trend.Losses{Known: true, Uncounted: 1} }))
	require.Contains(t, p.Findings[0].Evidence[0], "not counted 30 times")
	require.NotContains(t, p.Findings[0].Next, "compress", "no text is missing")
}

func TestSuggestedCommandsAreValid(t *testing.T) {
	short := func(p *trend.Summary) {
		p.Limits.MemoryInUse = 8<<30 - 1<<20
		p.OOMKills = 1
		p.Waits[trend.Throttled].Total = 12 * time.Second
	}
	next := func(o trendbook.Owner) []string {
		h := history(6, short)
		h.Owner = o
		var out []string
		for _, f := range page(h).Findings {
			out = append(out, f.Next)
		}
		require.Len(t, out, 2)
		return out
	}
	for _, n := range next(trendbook.Owner{}) {
		require.Contains(t, n, ": mooringctl resize shop/orders-0/pg --")
	}

	pod := trendbook.Owner{Namespace: "shop", Pod: "orders-0", Policy: "shop/orders", Kubelet: true}
	for _, n := range next(pod) {
		require.Contains(t, n, "kubectl mooring resize -n shop --policy orders --pods orders-0 --")
		require.NotContains(t, n, "mooringctl resize")
	}

	pod.Policy = ""
	for _, n := range next(pod) {
		require.Contains(t, n, "DatabasePolicy")
		require.NotContains(t, n, "mooringctl resize")
	}
}

func TestGapEndsAFindingsDuration(t *testing.T) {
	h := history(80, func(p *trend.Summary) { p.Limits.LocalShare = 0.4 })
	for i := range h.Points[:60] {
		h.Points[i].Start = h.Points[i].Start.Add(-time.Hour)
	}
	p := page(h)
	require.Equal(t, []string{KindRemote}, kinds(p))
	require.Equal(t, now.Add(-60*step), p.Findings[0].Since)
	require.True(t, p.Findings[0].SinceAtLeast)
}

func TestEmptyHistoryIsReported(t *testing.T) {
	p := page(trendbook.History{ID: "x"})
	require.Contains(t, p.Verdict(), "unknown: the agent has no current measurements")
	require.Contains(t, p.NotMeasured[0], "no data")
	p = page(trendbook.History{ID: "x", Points: []trend.Summary{{Start: now.Add(-2 * time.Minute), Length: step}}})
	require.Empty(t, p.Findings)
	require.Len(t, p.NotMeasured, 13)
}

func TestEachThresholdHasAReason(t *testing.T) {
	for i, l := range Limits() {
		require.NotEmpty(t, l.What, "%d", i)
		require.NotEmpty(t, l.Why, l.What)
		require.Positive(t, l.Value, l.What)
		require.Contains(t, []string{"", "s", "x", "%"}, l.Unit)
	}
}

// anyHistory is what no instance does: any figures, overlaps, zero lengths.
func anyHistory() *rapid.Generator[trendbook.History] {
	return rapid.Custom(func(t *rapid.T) trendbook.History {
		h := trendbook.History{ID: "x", Engine: rapid.SampledFrom([]string{"", "redis", "mysql", "mariadb"}).Draw(t, "engine")}
		for range rapid.IntRange(0, 40).Draw(t, "points") {
			p := trend.Summary{Start: now.Add(time.Duration(rapid.Int64Range(-int64(10*time.Minute), int64(time.Minute)).Draw(t, "start")))}
			p.Length = time.Duration(rapid.SampledFrom([]int64{0, 1, int64(step), int64(step), int64(step), -5, 1 << 62}).Draw(t, "length"))
			figure := func(name string) time.Duration {
				return time.Duration(rapid.SampledFrom([]int64{0, 1, int64(time.Millisecond), int64(step), 1 << 62, -1}).Draw(t, name))
			}
			known := rapid.Bool()
			p.Statements = known.Draw(t, "statements")
			count := rapid.SampledFrom([]uint64{0, 1, 1000, 1 << 63, 1<<64 - 1})
			p.Total = trend.Counts{
				Calls:  count.Draw(t, "calls"),
				Errors: count.Draw(t, "errors"),
				Rows:   count.Draw(t, "rows"),
				Busy:   figure("busy"),
			}
			for w := range p.Waits {
				p.Waits[w] = trend.Meter{Known: known.Draw(t, "known"), Total: figure("wait")}
			}

			p.CPU = trend.Meter{Known: known.Draw(t, "cpu known"), Total: figure("cpu")}
			p.Fsync = trend.Quick{
				Known: known.Draw(t, "fsync known"),
				Count: count.Draw(t, "fsyncs"),
				Sum:   figure("fsync"),
				P99:   figure("fsync p99"),
			}
			p.Gauges = trend.Gauges{
				InFlight:          rapid.Int().Draw(t, "flight"),
				OldestInFlight:    figure("oldest"),
				OldestTransaction: figure("oldest tx"),
			}
			p.Limits = trend.Limits{
				Known:         true,
				MemoryBytes:   rapid.Int64().Draw(t, "limit"),
				MemoryInUse:   rapid.Int64().Draw(t, "use"),
				CPUMillicores: rapid.Int64().Draw(t, "milli"),
				LocalKnown:    true,
				LocalShare:    rapid.Float64().Draw(t, "local"),
			}
			p.SeenBytes = count.Draw(t, "seen")
			p.SocketBytes = count.Draw(t, "socket")
			p.Lost = trend.Losses{Known: true, Uncounted: count.Draw(t, "uncounted"), Partial: count.Draw(t, "partial")}
			h.Owner = trendbook.Owner{
				Namespace: "n",
				Pod:       rapid.SampledFrom([]string{"", "p"}).Draw(t, "pod"),
				Policy:    rapid.SampledFrom([]string{"", "n/p", "/"}).Draw(t, "policy"),
				Kubelet:   known.Draw(t, "kubelet"),
			}
			p.OOMKills = rapid.Int64Range(-1, 2).Draw(t, "oom")
			p.Restarts = rapid.IntRange(0, 1).Draw(t, "restarts")
			p.Replication = trend.Replication{
				Known:   known.Draw(t, "repl"),
				Delay:   figure("delay"),
				Bytes:   count.Draw(t, "bytes"),
				Stopped: known.Draw(t, "stopped"),
			}
			for _, id := range []string{"a", "b", "tls", "other", "unsampled"} {
				if known.Draw(t, id) {
					p.Digests = append(p.Digests, trend.DigestSummary{
						ID:          id,
						Counts:      trend.Counts{Calls: count.Draw(t, "n"), Rows: count.Draw(t, "r"), Busy: figure("b")},
						BeforeCalls: count.Draw(t, "before"),
						BeforeBusy:  figure("before busy"),
					})
				}
			}
			h.Points = append(h.Points, p)
		}
		return h
	})
}

func TestExplainIsDeterministic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := anyHistory().Draw(t, "history")
		o := Options{Now: now, Since: time.Duration(rapid.Int64Range(-1, int64(time.Hour)).Draw(t, "since"))}
		p := Explain(h, o)
		require.Equal(t, fmt.Sprint(p), fmt.Sprint(Explain(h, o)))
		for i, f := range p.Findings {
			require.NotContains(t, fmt.Sprint(f), "NaN")
			require.NotContains(t, fmt.Sprint(f.Title, f.Evidence, f.Next), "%!")
			require.NotEmpty(t, f.Evidence, f.Title)
			require.NotEmpty(t, f.Kind)
			if i > 0 {
				require.GreaterOrEqual(t, p.Findings[i-1].Severity, f.Severity)
			}
		}
		require.NotContains(t, fmt.Sprint(p.Checked, p.NotMeasured), "NaN")
	})
}
