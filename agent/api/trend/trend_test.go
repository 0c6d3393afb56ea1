package trend

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var begin = time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)

func TestQuantileIsWithinItsBucket(t *testing.T) {
	require.Zero(t, Histogram{}.Quantile(0.99))
	// Schema 1, key -18: (2^-9.5, 2^-9] seconds; key 0: (0.707, 1].
	h := Histogram{1, map[int]uint64{-18: 99, 0: 1}}
	require.InDelta(t, 1.0/512, h.Quantile(0.99).Seconds(), 1e-6)
	require.Greater(t, h.Quantile(0.995), 700*time.Millisecond)
	require.Equal(t, time.Second, h.Quantile(1))
	require.EqualValues(t, math.MaxInt64, Histogram{1, map[int]uint64{math.MaxInt32: 1}}.Quantile(0.5))
	require.Zero(t, Histogram{9, map[int]uint64{0: 1}}.Quantile(0.5))
}

func TestQuantileAcceptsAnyInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := Histogram{rapid.IntRange(-9, 9).Draw(t, "schema"), rapid.MapOf(rapid.Int(), rapid.Uint64()).Draw(t, "buckets")}
		q := rapid.Float64().Draw(t, "q")
		require.GreaterOrEqual(t, h.Quantile(q), time.Duration(0))
		require.LessOrEqual(t, h.Quantile(0.5), h.Quantile(0.99))
	})
}

func sample(at time.Duration, calls uint64) Sample {
	return Sample{
		Time:       begin.Add(at),
		ID:         "i",
		Statements: true,
		Total:      Counts{Calls: calls, Rows: 2 * calls, Busy: time.Duration(calls) * time.Millisecond},
		CPU:        Meter{true, time.Duration(calls) * time.Millisecond},
		Cgroup:     7,
		MainPID:    9,
		Digests: []Digest{
			{
				ID:        "a",
				Counts:    Counts{Calls: calls, Busy: time.Duration(calls) * time.Millisecond},
				Histogram: Histogram{1, map[int]uint64{-19: calls}},
			},
		},
		Codes: map[string]uint64{"23505": calls / 10, "MOVED": calls},
		Fsync: Latency{Known: true, Count: calls, Sum: time.Duration(calls) * time.Microsecond},
	}
}

func TestStepIsTheCounterDifference(t *testing.T) {
	old := sample(0, 1000)
	now := sample(2*time.Second, 1500)
	s := Between(&old, &now, 5)
	require.InDelta(t, 250, s.Rate(s.Total.Calls), 1e-9)
	require.InDelta(t, 0.25, s.Load(s.Total.Busy), 1e-9)
	require.Equal(t, time.Millisecond, s.Total.Mean())
	require.Equal(t, []Code{{"23505", 50}}, s.Codes)
	require.Equal(t, uint64(500), s.Digests[0].Calls)
	require.Equal(t, uint64(1000), s.Digests[0].BeforeCalls)
	require.Equal(t, Meter{true, 500 * time.Microsecond}, s.Waits[Fsync])
	require.Positive(t, s.Digests[0].P99)
	require.False(t, s.Waits[IO].Known)
}

func TestCounterReset(t *testing.T) {
	old := sample(0, 1000)
	now := sample(time.Second, 40)
	now.MainPID = 10
	s := Between(&old, &now, 5)
	require.Equal(t, uint64(40), s.Total.Calls)
	require.Equal(t, 40*time.Millisecond, s.Total.Busy)
	require.Equal(t, uint64(40), s.Digests[0].Calls)
	require.Zero(t, s.Digests[0].BeforeCalls)
	require.Equal(t, 40*time.Millisecond, s.CPU.Total)
	require.Equal(t, 1, s.Restarts)
	// A cgroup made again has counted from zero even where it has come further.
	now = sample(time.Second, 1200)
	now.Cgroup = 8
	require.Equal(t, 1200*time.Millisecond, Between(&old, &now, 5).CPU.Total)
	require.Equal(t, uint64(200), Between(&old, &now, 5).Total.Calls)
}

func TestAClockThatStoodOrWentBackGivesNoRates(t *testing.T) {
	old := sample(0, 1000)
	now := sample(-time.Hour, 1500)
	s := Between(&old, &now, 5)
	require.Zero(t, s.Length)
	require.Zero(t, s.Rate(s.Total.Calls))
	require.Zero(t, s.Load(s.Total.Busy))
}

func TestMergingIsAddingUp(t *testing.T) {
	a := sample(0, 100)
	b := sample(10*time.Second, 300)
	c := sample(20*time.Second, 900)
	whole := Between(&a, &c, 5)
	one := Between(&a, &b, 5)
	two := Between(&b, &c, 5)
	parts := Merge([]Summary{one, two}, 5)
	require.Equal(t, whole.Total, parts.Total)
	require.Equal(t, whole.Length, parts.Length)
	require.Equal(t, whole.CPU, parts.CPU)
	require.Equal(t, whole.Codes, parts.Codes)
	require.Equal(t, whole.Digests[0].Counts, parts.Digests[0].Counts)
	require.Equal(t, uint64(200), one.Digests[0].Calls, "the parts are left alone")
	require.Equal(t, Summary{}, Merge(nil, 5))
}

func TestASampleIsTakenFromASnapshot(t *testing.T) {
	in := state.InstanceStatus{
		Instance: state.Instance{ID: "i", Name: "n", Engine: state.MySQL, MainPID: 4, Cgroup: state.Cgroup{ID: 5}},
		Resources: state.Resources{
			CPUMillicores:    1500,
			CPUUsage:         time.Second,
			CPUThrottled:     2 * time.Second,
			MemoryLimitBytes: 10,
			MemoryInUseBytes: 9,
			OOMKills:         1,
			NodeBytes:        map[int]int64{0: 1, 1: 3},
		},
		Placement: &state.Placement{Node: 1},
		Operations: []state.Operation{
			{Name: "auth", Count: 50, Sum: time.Hour},
			{Name: "select", Count: 10, Sum: time.Second, Rows: 7, Native: map[int]uint64{-8: 10}},
			{Name: "select", Error: true, Count: 2, Sum: time.Second, Native: map[int]uint64{-8: 1, 0: 1}},
		},
		Statements: &state.Statements{
			Traffic:           state.Traffic{Blocked: time.Minute, SeenBytes: 3, SocketBytes: 4},
			InFlight:          3,
			OpenTransactions:  2,
			OldestTransaction: time.Hour,
			Errors:            []state.ErrorCount{{Code: "1062", Count: 2}},
			Digests: []state.Digest{
				{
					ID:       "d",
					Text:     "SELECT ?",
					Errors:   2,
					Rows:     7,
					Duration: state.Distribution{Count: 12, Sum: 2 * time.Second, Native: map[int]uint64{-2: 12}},
				},
			},
		},
	}
	snap := &state.Snapshot{
		Time: begin,
		Probe: state.Probe{
			Mode: "fentry",
			Lost: map[string]uint64{"unreadable": 1, "pids_full": 2, "budget": 40, "newer": 2, "aborted": 700, "audit": 40},
		},
	}
	s := SampleOf(snap, &in)
	require.Equal(t, Counts{Calls: 12, Errors: 2, Rows: 7, Busy: 2 * time.Second}, s.Total)
	require.Equal(t, map[int]uint64{-8: 11, 0: 1}, s.Histogram.Buckets)
	require.Equal(t, Meter{true, time.Minute}, s.Waits[Client])
	require.Equal(t, Meter{true, 2 * time.Second}, s.Waits[Throttled])
	require.InDelta(t, 0.75, s.Limits.LocalShare, 1e-9)
	require.Equal(t, Losses{Known: true, Uncounted: 3, Partial: 42}, s.Lost)
	require.Equal(t, "SELECT ?", s.Digests[0].Text)
	require.Equal(t, uint64(2), s.Codes["1062"])
	in.Cgroup.Shared = "it is the root"
	in.Statements = nil
	snap.Probe.Mode = "off"
	s = SampleOf(snap, &in)
	require.False(t, s.Limits.Known || s.CPU.Known || s.Waits[Throttled].Known || s.Waits[Client].Known || s.Statements)
}

func TestMissingSampleIsNotZero(t *testing.T) {
	known := sample(0, 1000)
	unknown := Sample{Time: begin.Add(Step), ID: "i", Cgroup: 7, MainPID: 9}
	known.Limits.Known = true
	known.OOMKills = 5
	known.Lost = Losses{true, 6, 7}
	known.SeenBytes = 8
	known.SocketBytes = 9
	again := known
	again.Time = begin.Add(2 * Step)
	for _, ends := range [][2]*Sample{{&known, &unknown}, {&unknown, &again}} {
		s := Between(ends[0], ends[1], 5)
		require.Equal(t, Step, s.Length)
		require.False(t, s.Statements || s.CPU.Known || s.Lost.Known)
		require.Zero(t, s.Total)
		require.Zero(t, s.P99)
		require.Empty(t, s.Digests)
		require.Empty(t, s.Codes)
		require.Zero(t, s.OOMKills)
		require.Zero(t, s.SeenBytes+s.SocketBytes)
		require.Zero(t, s.Lost)
	}
	require.True(t, Between(&known, &again, 5).Statements)
}

func TestSlowCountersAreSpreadOverSteps(t *testing.T) {
	// Two threads wait all the time, and ten fsyncs a second take a millisecond each.
	usage := func(at time.Duration) *state.Usage {
		n := uint64(at / (100 * time.Millisecond))
		return &state.Usage{
			Time: begin.Add(at), Tasks: state.TaskUsage{Threads: 3, RunDelay: 2 * at},
			IO: []state.Operation{{Name: "fsync", Count: n, Sum: time.Duration(n) * time.Millisecond}},
		}
	}
	look := func(at, read time.Duration) *Sample {
		s := snapshot(at, 1, 1)
		s.Instances[0].Usage = usage(read)
		s.Instances[0].UsageBefore = usage(read - 6*time.Second)
		return new(SampleOf(s, &s.Instances[0]))
	}
	s := Between(look(20*time.Second, 18*time.Second), look(29*time.Second, 24*time.Second), 0)
	require.InDelta(t, 2, s.Load(s.Waits[RunQueue].Total), 1e-6)
	require.EqualValues(t, 90, s.Fsync.Count)
	require.Equal(t, time.Millisecond, s.Fsync.Mean())
	now := look(21*time.Second, 18*time.Second)
	s = Between(look(17*time.Second, 12*time.Second), now, 0)
	require.Equal(t, 12*time.Second, s.Waits[RunQueue].Total, "of steps that are shorter than readings, some have nothing")
	require.Equal(t, 6*time.Second, now.Lately.Length)
	require.Equal(t, Meter{true, 12 * time.Second}, now.Lately.Waits[RunQueue])
}

func TestAReplicaTellsWhatItKnows(t *testing.T) {
	require.Equal(t, Replication{Role: state.RoleReplica, Bytes: 9},
		replicationOf(&state.Active{Role: state.RoleReplica, LagBytes: new(int64(9))}))
	require.Equal(t, Replication{Known: true, Silence: 40 * time.Second},
		replicationOf(&state.Active{Lag: new(time.Duration(0)), HeartbeatAge: new(time.Minute), HeartbeatPeriod: 10 * time.Second}))
}

// snapshot makes a node of n instances with so many digests each.
func snapshot(at time.Duration, n, digests int) *state.Snapshot {
	s := &state.Snapshot{Time: begin.Add(at), Probe: state.Probe{Mode: "fentry"}}
	calls := uint64(at/time.Second) + 1
	for i := range n {
		in := state.InstanceStatus{
			Instance:   state.Instance{ID: fmt.Sprint("i", i)},
			Statements: &state.Statements{InFlight: int(at/time.Second) % 10},
		}
		in.Operations = []state.Operation{
			{Name: "select", Count: 100 * calls, Sum: time.Duration(calls) * time.Millisecond, Native: map[int]uint64{-70: 100 * calls}},
		}
		for d := range digests {
			in.Statements.Digests = append(in.Statements.Digests, state.Digest{
				ID:   fmt.Sprintf("%016x", d),
				Text: "SELECT ?",
				Duration: state.Distribution{
					Count:  calls,
					Sum:    time.Duration(calls) * time.Duration(d),
					Native: map[int]uint64{-20: calls},
				},
			})
		}

		for c := range 6 {
			in.Statements.Errors = append(in.Statements.Errors, state.ErrorCount{Code: fmt.Sprint("4000", c), Count: calls})
		}
		s.Instances = append(s.Instances, in)
	}
	return s
}

func TestTheMeanLeavesOutBatchedCalls(t *testing.T) {
	require.Equal(t, time.Second, Counts{Calls: 10, Batched: 8, Busy: 2 * time.Second}.Mean())
	require.Zero(t, Counts{Calls: 8, Batched: 8}.Timed())
}
