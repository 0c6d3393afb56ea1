package monitor

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// loadRig feeds a meter one tick per second. Times are in seconds.
type loadRig struct {
	meter     loadMeter
	now       float64
	operation state.Operation
	s         state.Statements
}

func newLoadRig() *loadRig {
	return &loadRig{
		operation: state.Operation{Native: map[int]uint64{}},
		s: state.Statements{
			Digests: []state.Digest{{ID: "a", Since: instant(0)}, {ID: "b", Since: instant(0)}, {ID: state.DigestOther}},
		},
	}
}

func instant(seconds float64) time.Time { return time.Unix(1, int64(seconds*1e9)) }

func (r *loadRig) finish(digest int, seconds float64) {
	d := time.Duration(seconds * 1e9)
	r.operation.Native[int(math.Ceil(8*math.Log2(seconds)))]++
	r.operation.Sum += d
	r.s.Time.Asleep += d
	r.s.Digests[digest].Duration.Sum += d
}

// tick returns the load of the next second.
func (r *loadRig) tick(running ...request) float64 {
	before := r.s.Load
	r.now++
	r.meter.update(instant(r.now), []state.Operation{r.operation}, &r.s, running)
	return (r.s.Load.Total() - before.Total()).Seconds()
}

func TestLoadCountsWaitingStatementsOnce(t *testing.T) {
	r := newLoadRig()
	waiter := request{start: instant(0), digest: "a"}
	for range 55 {
		require.InDelta(t, 3, r.tick(waiter, waiter, request{start: instant(0), digest: "a", waits: state.TimeSplit{Client: 1}}), 1e-6)
	}
	r.finish(0, 55.5)
	r.finish(0, 55.5)
	r.finish(2, 55.5)
	require.InDelta(t, 1.5, r.tick(), 1e-6)
	require.Equal(t, state.TimeSplit{Unattributed: 110 * time.Second, Client: 55 * time.Second, Asleep: 1500 * time.Millisecond}, r.s.Load)
	require.Equal(t, r.s.Load.Total(), r.s.Digests[0].Load.Total()+r.s.Digests[2].Load.Total())
}

func TestLoadOfARunningStatementHasItsWaitClasses(t *testing.T) {
	const s = time.Second
	r := newLoadRig()
	for _, waits := range []state.TimeSplit{{Asleep: 1}, {Disk: 1}, {CPU: 3, RunQueue: 1}} {
		r.tick(request{start: instant(-2), digest: "a", queued: 2 * s, waits: waits})
	}
	require.Equal(t, state.TimeSplit{Queued: 2 * s, Asleep: s, Disk: s, CPU: 3 * s / 4, RunQueue: s / 4}, r.s.Load)
	require.Equal(t, r.s.Load, r.s.Digests[0].Load)
}

func TestALongStatementDoesNotLendItsClassToOthersWhenItEnds(t *testing.T) {
	r := newLoadRig()
	r.tick(request{start: instant(-8), digest: "a", waits: state.TimeSplit{Asleep: 1}})
	r.finish(0, 9)
	r.operation.Sum += time.Second
	r.s.Time.Queued += time.Second
	r.tick()
	require.Equal(t, state.TimeSplit{Asleep: 9 * time.Second, Queued: time.Second}, r.s.Load)
}

func TestLoadOfShortStatementsIsKeptWhenALongOneVanishes(t *testing.T) {
	r := newLoadRig()
	r.tick(request{start: instant(-1), digest: "a"})
	for range 10 {
		r.finish(0, 0.5)
	}
	require.InDelta(t, 5, r.tick(), 1e-6)
}

func TestLoadOfAPipelineLeavesOutItsWaits(t *testing.T) {
	r := newLoadRig()
	r.tick(request{start: instant(-1), digest: "a"})
	for i := range uint64(10) {
		require.InDelta(t, 0.5, r.tick(request{start: instant(r.now/2 - 1), hash: i, digest: "a"}), 1e-6)
	}
	r.finish(0, 7)
	require.InDelta(t, 0, r.tick(), 1e-6)
}

func TestLoadAddsUpToTheFinishedTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type call struct {
			digest     int
			start, end float64
		}
		calls := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) call {
			span := func() float64 { return float64(rapid.IntRange(1, 160).Draw(t, "eighths")) / 8 }
			c := call{digest: rapid.IntRange(0, 1).Draw(t, "digest"), start: span()}
			c.end = c.start + span()
			return c
		}), 1, 30).Draw(t, "calls")
		r := newLoadRig()
		for now := 1.0; now < 70; now++ {
			var running []request
			for _, c := range calls {
				if math.Ceil(c.end) == now {
					r.finish(c.digest, c.end-c.start)
				} else if c.start+1 <= now && now < c.end {
					running = append(running, request{start: instant(c.start), hash: uint64(c.digest), digest: r.s.Digests[c.digest].ID})
				}
			}
			require.GreaterOrEqual(t, r.tick(running...), 0.0)
		}

		require.Equal(t, r.operation.Sum, r.s.Load.Total())
		for _, d := range r.s.Digests {
			require.Equal(t, d.Duration.Sum, d.Load.Total(), d.ID)
		}
	})
}

func TestLoadCountsAStatementOnceThatIsInvisibleWhileItReplies(t *testing.T) {
	r := newLoadRig()
	for i := range 200 {
		if i < 100 || i == 150 {
			r.tick(request{start: instant(0), digest: "a"})
		} else {
			require.Zero(t, r.tick())
		}
	}

	r.finish(0, 200)
	r.tick()
	require.Equal(t, 200*time.Second, r.s.Load.Total())
	require.Equal(t, 200*time.Second, r.s.Digests[0].Load.Total())
}

func TestLoadIgnoresRequestsThatMayBeIdle(t *testing.T) {
	for _, e := range []state.Engine{state.PostgreSQL, state.MySQL, state.TiDB, state.Redis, state.MongoDB} {
		require.True(t, addsLoad(e, "update"))
		require.False(t, addsLoad(e, "auth"))
		require.Equal(t, e == state.MySQL, addsLoad(e, "tls"))
	}
}
