package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// throttledFor returns three days in which a lookup takes 0.2 ms, until a CPU limit adds a wait to it.
func throttledFor(age, wait time.Duration) trendbook.History {
	h := trendbook.History{ID: "db", Engine: "postgresql"}
	for ago := 72 * time.Hour; ago > 0; {
		p := trend.Summary{Start: now.Add(-ago), Length: 5 * time.Minute, Statements: true}
		if ago <= 10*time.Minute {
			p.Length = trend.Step
		}
		p.Limits = trend.Limits{Known: true, CPUMillicores: 200}
		p.Total.Calls = uint64(1000 * p.Length.Seconds())
		p.Total.Time.CPU = p.Length / 5
		if ago <= age {
			p.Total.Time.RunQueue = time.Duration(p.Total.Calls) * wait
			p.Waits[trend.Throttled] = trend.Meter{Known: true, Total: p.Length * 4 / 5}
		}
		p.Total.Busy = p.Total.Time.Total()
		p.CPU = trend.Meter{Known: true, Total: p.Total.Time.CPU}
		p.Digests = []trend.DigestSummary{{ID: orders, Counts: p.Total}}

		if n := len(h.Days); n == 0 || h.Days[n-1].From.Day() != p.Start.Day() {
			h.Days = append(h.Days, trendbook.Day{})
		}
		h.Days[len(h.Days)-1].Add(&p)
		if ago <= trendbook.MemorySpan {
			h.Points = append(h.Points, p)
		}
		ago -= p.Length
	}
	return h
}

func TestTheDailyProfileShowsAWaitThatIsOlderThanTheSteps(t *testing.T) {
	for _, age := range []time.Duration{time.Hour, 4 * time.Hour, 6 * time.Hour, 40 * time.Hour} {
		all := warnings(throttledFor(age, 4*time.Millisecond))
		require.Len(t, all, 1, age)
		require.Equal(t, KindThrottled, all[0].Kind)
		require.Empty(t, warnings(throttledFor(age, 100*time.Microsecond)), age)
	}
}

func TestAnOpenIncidentWithoutEarlierLoadDoesNotGrowOld(t *testing.T) {
	h := throttledFor(72*time.Hour, 4*time.Millisecond)
	require.Empty(t, warnings(h))

	h.Baseline = trend.NewBaseline(nil, now.Add(-72*time.Hour))
	require.Len(t, warnings(h), 1)
	require.True(t, page(h).Departure.FromKept)
}

func TestAnAccessAfterTheEndOfAFindingIsCountedApart(t *testing.T) {
	h := history(0, nil)
	match := func(s *trend.Summary, count uint64) {
		s.Sessions.Access = []state.AccessEvent{{Kind: state.AccessRule, Rule: "cards", First: s.Start, Last: s.Start, Count: count}}
	}
	latest := &h.Points[len(h.Points)-1]
	match(&h.Points[len(h.Points)-60], 220)
	match(latest, 1)

	found := Explain(h, Options{Now: now, Since: time.Hour}).Findings
	require.Len(t, found, 1)
	require.Contains(t, found[0].Title, "seen once")
	require.Equal(t, latest.Start, found[0].Since)
}

func TestAGatewayIsSlowOnlyUntilItsStatementsAreFastAgain(t *testing.T) {
	for fastSteps, want := range map[int]time.Time{1: {}, 5: now.Add(step)} {
		h := &agentpb.HistoryReply{
			Workload: &agentpb.Workload{Total: &agentpb.CountedCalls{Calls: 100, Busy: durationpb.New(10 * time.Second)}},
		}
		for i := range 1 + fastSteps {
			took := 10 * time.Millisecond
			if i == 0 {
				took = 10 * time.Second
			}
			h.Steps = append(h.Steps, &agentpb.HistoryStep{
				Start:     timestamppb.New(now.Add(time.Duration(i) * step)),
				Calls:     20,
				TimeSplit: &agentpb.TimeSplit{Cpu: durationpb.New(took)},
			})
		}
		require.Equal(t, want, (&linked{Member: Member{History: h}}).recoveredAt())
	}
}
