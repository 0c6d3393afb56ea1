package sizing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const mi = 1 << 20

// instance replays samples of one second.
type instance struct {
	Config
	history History
	Sample
}

func newInstance() *instance {
	in := &instance{Sample: Sample{
		Length: time.Second, CPULimit: 2000, CPUUsed: 1500, MemoryLimit: 1024 * mi, MemoryUsed: 1000 * mi,
		Memory: Memory{Unreclaimable: 700 * mi},
	}}
	in.ShrinkAfter = 15 * time.Minute
	in.run(time.Second)
	return in
}

// working returns an instance that has answered statements for a few minutes.
func working() *instance {
	in := newInstance()
	in.StatementsKnown = true
	in.Statements = 100
	in.Waits = Waits{OnCPU: 1.4}
	in.run(3 * time.Minute)
	return in
}

func (in *instance) run(length time.Duration) (d Decision) {
	for range length / time.Second {
		d, in.history = Decide(in.Config, in.history, in.Sample)
	}
	return d
}

func requireDemand(t *testing.T, d state.Demand, reason state.DemandReason, wanted int64) {
	t.Helper()
	require.Equal(t, state.Demand{Wanted: wanted, Reason: reason, Evidence: d.Evidence, Need: d.Need}, d)
	require.NotEmpty(t, d.Evidence)
}

func TestThrottlingCausesOneLargeStep(t *testing.T) {
	for _, tt := range []struct{ used, throttled, want int64 }{{2000, 300, 4000}, {2000, 30000, 8000}} {
		in := newInstance()
		in.CPUUsed = tt.used
		in.CPUThrottled = tt.throttled
		requireDemand(t, in.run(time.Second).CPU, state.DemandSteady, 0)
		requireDemand(t, in.run(time.Second).CPU, state.DemandThrottled, tt.want)
		in.CPULimit = tt.want
		requireDemand(t, in.run(2*time.Second).CPU, state.DemandSteady, 0)
	}
}

func TestSessionsBehindAThrottledLockHolderDoNotPreventGrowth(t *testing.T) {
	in := newInstance()
	in.CPUUsed = 2000
	in.CPUThrottled = 500
	in.Waits = Waits{OnCPU: 2, ForCPU: 2, Asleep: 60}
	requireDemand(t, in.run(2*time.Second).CPU, state.DemandThrottled, 4000)
}

func TestWrongEvidenceChangesNothing(t *testing.T) {
	for reason, change := range map[state.DemandReason]func(*Sample){
		state.DemandLockWaits:    func(s *Sample) { s.Waits = Waits{OnCPU: 1, Asleep: 9} },
		state.DemandSlowClients:  func(s *Sample) { s.Waits = Waits{OnCPU: 1, Client: 9} },
		state.DemandIsolationCap: func(s *Sample) { s.Isolation.Capped = true },
		state.DemandIOLimit:      func(s *Sample) { s.Isolation.AtIOLimit = true },
		state.DemandExperiment:   func(s *Sample) { s.Fault = true },
		state.DemandResizing:     func(s *Sample) { s.Resizing = true },
		state.DemandNotMeasured:  func(s *Sample) { s.Length = 0 },
		state.DemandNoLimit:      func(s *Sample) { s.CPULimit = 0 },
	} {
		for _, load := range []int64{0, 2000} {
			in := working()
			in.CPUUsed = load
			in.CPUThrottled = load
			in.Statements = 10
			change(&in.Sample)
			requireDemand(t, in.run(time.Hour).CPU, reason, 0)
		}
	}
}

func TestAnIOLimitOutlastsItsSample(t *testing.T) {
	in := newInstance()
	in.CPUUsed = 2000
	in.CPUThrottled = 500
	in.Isolation.AtIOLimit = true
	in.run(time.Second)
	in.Isolation.AtIOLimit = false
	requireDemand(t, in.run(5*time.Second).CPU, state.DemandIOLimit, 0)
	requireDemand(t, in.run(reportFor).CPU, state.DemandThrottled, 4000)
}

func TestCPUWaitsWithoutThrottlingChangeNothing(t *testing.T) {
	in := working()
	in.CPUUsed = 500
	in.Statements = 30
	in.Waits = Waits{OnCPU: 0.5, ForCPU: 4}
	requireDemand(t, in.run(time.Hour).CPU, notThrottled, 0)
}

func TestABusyNodeDoesNotCountAsLowUsage(t *testing.T) {
	for name, tt := range map[string]struct {
		waits  Waits
		every  int
		shrink bool
	}{
		"constant waits":                 {Waits{OnCPU: 0.2, ForCPU: 4}, 1, false},
		"bursts":                         {Waits{OnCPU: 0.2, ForCPU: 7}, 5, false},
		"sleep behind a delayed session": {Waits{OnCPU: 0.2, ForCPU: 2, Asleep: 5}, 1, false},
		"waits that a lower limit holds": {Waits{OnCPU: 0.2, ForCPU: 0.6}, 1, true},
		"slight waits":                   {Waits{OnCPU: 0.2, ForCPU: 0.1}, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			in := working()
			calm := Waits{OnCPU: 0.2}
			in.CPUUsed = 200
			shrink := false
			for second := range 3600 {
				in.Waits = calm
				if second%tt.every == 0 {
					in.Waits = tt.waits
				}

				shrink = in.run(time.Second).CPU.Wanted > 0 || shrink
			}
			require.Equal(t, tt.shrink, shrink)
			in.Waits = calm
			requireDemand(t, in.run(16*time.Minute).CPU, state.DemandLowUsage, 600)
		})
	}
}

func TestATableLockDoesNotCountAsLowUsage(t *testing.T) {
	in := working()
	in.CPUUsed = 0
	in.Statements = 0
	in.Waits = Waits{Asleep: 8}
	requireDemand(t, in.run(5*time.Hour).CPU, state.DemandLockWaits, 0)
	in.CPUUsed = 1000
	in.Statements = 70
	in.Waits = Waits{OnCPU: 1}
	requireDemand(t, in.run(14*time.Minute).CPU, state.DemandSteady, 0)
	require.Equal(t, state.DemandLowUsage, in.run(2*time.Minute).CPU.Reason)
}

func TestPermanentWaitsDoNotPreventADecrease(t *testing.T) {
	for name, tt := range map[string]struct {
		in         *instance
		statements uint64
		waiting    float64
	}{
		"a synchronous replica":            {working(), 100, 3},
		"a leader election after the load": {working(), 0, 1},
		"workers of an empty queue":        {newInstance(), 0, 20},
	} {
		t.Run(name, func(t *testing.T) {
			in := tt.in
			in.CPUUsed = 200
			in.Statements = tt.statements
			in.Waits = Waits{Asleep: tt.waiting}
			requireDemand(t, in.run(16*time.Minute).CPU, state.DemandLowUsage, 600)
			in.Bursty = true
			requireDemand(t, in.run(time.Second).CPU, state.DemandLowUsage, 800)
		})
	}
}

func TestANeighborPreventsOnlyDecreases(t *testing.T) {
	in := working()
	in.CPUUsed = 100
	in.Isolation.CPUNeighbor = true
	requireDemand(t, in.run(time.Hour).CPU, state.DemandNoisyNeighbor, 0)
	in.CPUUsed = 2000
	in.CPUThrottled = 500
	in.Waits = Waits{OnCPU: 2, ForCPU: 2}
	requireDemand(t, in.run(2*time.Second).CPU, state.DemandThrottled, 4000)
}

func TestASideProcessCausesGrowthOnlyIfTheDatabaseSuffers(t *testing.T) {
	for _, tt := range []struct {
		change func(*Sample)
		reason state.DemandReason
		wanted int64
	}{
		{func(*Sample) {}, backgroundWork, 0},
		{func(s *Sample) {
			s.CPUThrottled = 0
			s.Statements = 100
			s.Waits.OnCPU = 0.02
		}, backgroundWork, 0},
		{func(s *Sample) {
			s.Statements = 5
			s.Waits.ForCPU = 0.2
		}, state.DemandThrottled, 4000},
		{func(s *Sample) {
			s.CPUThrottled = 0
			s.Waits.OnCPU = 1.9
		}, state.DemandNearLimit, 3000},
		{func(s *Sample) { s.FallsBehind = true }, state.DemandReplicaLag, 4000},
	} {
		in := newInstance()
		in.StatementsKnown = true
		in.CPUUsed = 2000
		in.CPUThrottled = 500
		tt.change(&in.Sample)
		requireDemand(t, in.run(time.Minute).CPU, tt.reason, tt.wanted)
	}
}

func TestALimitThatThrottledBurstsIsAvoidedUntilTheLoadFalls(t *testing.T) {
	in := newInstance()
	in.CPUUsed = 200
	in.CPUThrottled = 100
	requireDemand(t, in.run(4*time.Second).CPU, state.DemandThrottled, 4000)
	in.CPULimit = 4000
	in.CPUThrottled = 0
	requireDemand(t, in.run(20*time.Minute).CPU, state.DemandLowUsage, 3200)
	in.CPULimit = 3200
	requireDemand(t, in.run(12*time.Hour).CPU, state.DemandSteady, 0)
	in.CPUUsed = 100
	requireDemand(t, in.run(20*time.Minute).CPU, state.DemandLowUsage, 300)
}

func TestPeriodicBurstsKeepTheLimit(t *testing.T) {
	in := newInstance()
	for second := range 3600 {
		in.CPUUsed = 0
		in.CPUThrottled = 0
		if second%5 < 2 {
			in.CPUUsed = 300
			in.CPUThrottled = 600
		}

		requireDemand(t, in.run(time.Second).CPU, state.DemandSteady, 0)
	}
}

func TestAQuietPeriodBetweenBurstsKeepsTheLimit(t *testing.T) {
	in := newInstance()
	in.CPUUsed = 400
	for _, quiet := range []time.Duration{10 * time.Minute, 10 * time.Minute, 40 * time.Minute} {
		requireDemand(t, in.run(quiet).CPU, state.DemandSteady, 0)
		in.CPUUsed = 500
		in.CPUThrottled = 100
		in.run(time.Second)
		in.CPUUsed = 400
		in.CPUThrottled = 0
	}
	requireDemand(t, in.run(25*time.Hour).CPU, state.DemandLowUsage, 1200)
}

func TestTheEndOfALargeJobDoesNotKeepTheLimit(t *testing.T) {
	in := newInstance()
	in.CPUThrottled = 200
	for _, in.CPUUsed = range []int64{2000, 100} {
		in.run(time.Second)
	}
	in.CPUThrottled = 0
	requireDemand(t, in.run(20*time.Minute).CPU, state.DemandLowUsage, 300)
}

func TestAReversedDecreaseDelaysTheNext(t *testing.T) {
	in := newInstance()
	for _, in.CPULimit = range []int64{1600, 2000} {
		in.run(2 * time.Second)
	}
	in.CPUUsed = 100
	requireDemand(t, in.run(25*time.Minute).CPU, state.DemandSteady, 0)
	requireDemand(t, in.run(time.Hour).CPU, state.DemandLowUsage, 300)
}

func TestAnOOMKillCausesGrowthAndPreventsDecreases(t *testing.T) {
	for fault, wanted := range map[bool]int64{false: 2048 * mi, true: 0} {
		in := newInstance()
		in.Unreclaimable = 100 * mi
		in.Fault = fault
		in.run(time.Second)
		in.KilledAt = 1024 * mi
		in.Fault = false
		in.run(time.Second)
		in.KilledAt = 0
		require.Equal(t, wanted, in.run(time.Hour).Memory.Wanted)
		in.MemoryLimit = 2048 * mi
		in.Length = 24 * time.Hour
		require.Equal(t, fault, in.run(31*time.Second).Memory.Wanted > 0, "after a month")
		require.Equal(t, state.DemandLowUsage, in.run(7*time.Second).Memory.Reason)
	}
}

func TestRedisGrowsBeforeItRejectsWrites(t *testing.T) {
	in := newInstance()
	in.CacheFollows = true
	in.Cache = 850 * mi
	in.Unreclaimable = 900 * mi
	in.Server = state.ServerCache{Bytes: 850 * mi, UsedBytes: 850 * mi}
	requireDemand(t, in.run(time.Hour).Memory, state.DemandSteady, 0)
	in.Server.RejectsWrites = true
	in.CacheFollows = false
	requireDemand(t, in.run(time.Second).Memory, state.DemandCacheFull, 0)
	in.CacheFollows = true
	requireDemand(t, in.run(time.Second).Memory, state.DemandCacheFull, 2000*mi)
	in.MemoryLimit = 2000 * mi // maxmemory has not been read again
	requireDemand(t, in.run(30*time.Second).Memory, state.DemandSteady, 0)
	in.Server.Bytes = 1660 * mi
	requireDemand(t, in.run(time.Hour).Memory, state.DemandSteady, 0)
	in.Server.UsedBytes = 1160 * mi
	in.Server.ForkBytes = 800 * mi
	requireDemand(t, in.run(2*time.Second).Memory, state.DemandNearLimit, 2800*mi)
}

func TestAFullBufferPoolIsNoShortage(t *testing.T) {
	for _, pool := range []int64{768 * mi, unknownCache} {
		in := newInstance()
		in.Cache = pool
		in.Unreclaimable = 920 * mi
		requireDemand(t, in.run(time.Hour).Memory, state.DemandSteady, 0)
		in.Unreclaimable = 980 * mi
		requireDemand(t, in.run(2*time.Second).Memory, state.DemandNearLimit, 1408*mi)
	}
}

func TestADecreaseRespectsTheWorkingSetAndAnEmptyCache(t *testing.T) {
	for _, m := range []Memory{{Unreclaimable: 288 * mi, WorkingSet: 960 * mi}, {Unreclaimable: 288 * mi, Cache: 768 * mi}} {
		in := newInstance()
		in.Memory = m
		requireDemand(t, in.run(50*time.Hour).Memory, state.DemandSteady, 0)
	}
}

func TestOneLargeScanCausesNoGrowth(t *testing.T) {
	in := working()
	for second := range 180 {
		in.Finished = (state.TimeSplit{CPU: time.Second, DiskReadBytes: 8192})
		if second == 90 {
			in.Finished.Disk = 80 * time.Second
			in.Finished.DiskReadBytes = 4096 * mi
		}

		require.Zero(t, in.run(time.Second).Memory.Wanted)
	}
}

func TestMemoryTracksUnreclaimableUsage(t *testing.T) {
	in := newInstance()
	requireDemand(t, in.run(25*time.Hour).Memory, state.DemandSteady, 0)
	in.Unreclaimable = 896 * mi
	requireDemand(t, in.run(2*time.Second).Memory, state.DemandNearLimit, 1280*mi)
	in.MemoryLimit = 1280 * mi
	in.Unreclaimable = 100 * mi
	requireDemand(t, in.run(23*time.Hour).Memory, state.DemandSteady, 0)
	requireDemand(t, in.run(2*time.Hour).Memory, state.DemandLowUsage, 1024*mi)
	in.MemoryLimit = 1024 * mi
	requireDemand(t, in.run(23*time.Hour).Memory, state.DemandSteady, 0)
}

func diskBound() *instance {
	in := newInstance()
	in.Statements = 1000
	in.Finished = state.TimeSplit{CPU: time.Second, Disk: 3 * time.Second, DiskReadBytes: mi}
	return in
}

func TestCacheGrowthIsJudgedByReadsPerStatement(t *testing.T) {
	for statements, want := range map[uint64]state.DemandReason{
		1050: state.DemandCacheIneffective, 2000: state.DemandCacheTooSmall, 0: state.DemandSteady,
	} {
		in := diskBound()
		requireDemand(t, in.run(time.Minute).Memory, state.DemandCacheTooSmall, 1536*mi)
		in.MemoryLimit = 1536 * mi
		in.MemoryUsed = 1500 * mi
		in.Statements = statements
		require.Equal(t, want, in.run(5*time.Minute).Memory.Reason)
	}
}

func TestACPUNeighborDoesNotDelayCacheGrowth(t *testing.T) {
	in := diskBound()
	in.Isolation.CPUNeighbor = true
	requireDemand(t, in.run(time.Minute).Memory, state.DemandCacheTooSmall, 1536*mi)
}

func TestOneGoodMinuteDoesNotProveThatACacheHelps(t *testing.T) {
	in := diskBound()
	in.run(time.Minute)
	in.MemoryLimit = 1536 * mi
	in.Statements = 1200
	in.run(time.Minute)
	in.Statements = 1000
	requireDemand(t, in.run(2*time.Minute).Memory, state.DemandCacheIneffective, 0)
	in.Length = trialLasts
	requireDemand(t, in.run(time.Second).Memory, state.DemandLowUsage, 1232*mi)
}

func TestDiskWaitsThatMemoryCannotShorten(t *testing.T) {
	for name, change := range map[string]func(*Sample){
		"fsync":                         func(s *Sample) { s.Finished.DiskReadBytes = 0 },
		"direct I/O with a fixed cache": func(s *Sample) { s.MemoryUsed = s.Unreclaimable },
		"cold cache":                    func(s *Sample) { s.Unreclaimable += mi },
		"neighbor":                      func(s *Sample) { s.Isolation.NoisyNeighbor = true },
		"I/O limit":                     func(s *Sample) { s.Isolation.AtIOLimit = true },
	} {
		in := diskBound()
		for range 130 {
			change(&in.Sample)
			require.Zero(t, in.run(time.Second).Memory.Wanted, name)
		}
	}
}

func TestForecastMatchesTheAlert(t *testing.T) {
	const gi = 1 << 30
	start := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	var f Forecast
	add := func(minute, size int64) (state.Demand, time.Time) {
		used := 70*gi + minute*gi/60
		return f.Add(start.Add(time.Duration(minute)*time.Minute),
			state.Directory{SizeBytes: size, UsedBytes: used, AvailableBytes: size - used})
	}
	// Less than a day is left after 6 hours, and the alert fires 30 minutes later.
	for minute := range int64(390) {
		d, full := add(minute, 100*gi)
		requireDemand(t, d, state.DemandSteady, 0)
		require.Equal(t, minute < 5, full.IsZero())
	}

	d, full := add(391, 100*gi)
	requireDemand(t, d, state.DemandFillingUp, 150*gi)
	require.WithinDuration(t, start.Add(30*time.Hour), full, time.Minute)
	d, full = add(392, 150*gi)
	requireDemand(t, d, state.DemandSteady, 0)
	require.WithinDuration(t, start.Add(80*time.Hour), full, time.Minute)
}
