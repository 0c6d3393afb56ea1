package neighbor

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTheLoopCapsOnlyTheCulpritAndReleasesIt(t *testing.T) {
	for _, r := range cappable {
		for seed := range uint64(20) {
			s := simulate(r, seed)
			culprit := string(rune('a' + seed%3))
			s.run(int(seed))
			s.demand[culprit] = 900
			s.run(10)
			require.False(t, s.waiting)
			require.Equal(t, "batch/"+culprit, s.finding(t).Pod)
			before := s.used[culprit]
			slow := 0
			for range 600 {
				s.run(1)
				require.Len(t, s.active, 1)
				require.Equal(t, s.meter, s.active[Key{culprit, r}].Meter)
				if s.waiting {
					slow++
				}
			}
			require.Less(t, slow, 60, "seconds in which the victim waits")
			require.Greater(t, (s.used[culprit]-before)/600, 0.7*900)

			s.demand[culprit] = 30
			s.run(15)
			require.Empty(t, s.active)
			s.run(10)
			require.NotZero(t, s.finding(t).Until)
		}
	}
}

func TestAnHourOfSteadyLoadHasNoFinding(t *testing.T) {
	for _, r := range resources {
		s := simulate(r, 1, func(s *simulation) { s.demand["a"] = 700 })
		s.run(3600)
		require.Empty(t, s.reported())
		require.Zero(t, s.reads, "readings of all pods")
		require.False(t, s.sampling)
	}
}

func TestPageCacheAndNetworkAreOnlySuspected(t *testing.T) {
	for _, r := range []state.SharedResource{state.SharedPageCache, state.SharedNetwork} {
		s := simulate(r, 1)
		s.demand["b"] = 1000
		s.demand["db"] = 20
		s.demand[Host] = 80
		s.run(20)
		f := s.finding(t)
		require.Equal(t, []any{r, "batch/b", true}, []any{f.Resource, f.Pod, f.Suspected})
		require.NotContains(t, f.Evidence+f.Action, "batch")
		require.Empty(t, s.history)
	}
}

func TestNextAgentFindsTheSameNeighbor(t *testing.T) {
	for _, r := range resources {
		s := simulate(r, 1, func(s *simulation) {
			s.rules.Throttle = false
			if r == state.SharedDisk { // even its queue is faster than slowRequest
				s.service = 100 * time.Microsecond
				s.overload = time.Millisecond
				s.pages = 5
			}
		})
		require.Empty(t, s.Baselines())
		s.demand["b"] = 3000
		s.demand["db"] = 20
		s.demand[Host] = 80
		s.run(20)
		stored := s.Baselines()
		s.run(20)
		require.Equal(t, stored, s.Baselines(), "each change is written to disk")
		for range 2 {
			s.Detector = NewDetector(s, s.Baselines())
			s.run(20)
			require.Equal(t, []string{"batch/b"}, s.reported(), r)
		}
	}
}

func TestOtherCausesBlameNoNeighbor(t *testing.T) {
	for name, c := range map[string]struct {
		resource state.SharedResource
		change   func(*simulation)
	}{
		"lock waits": {state.SharedDisk, func(s *simulation) {
			s.demand["a"] = 600
			s.extra.Asleep = time.Second
		}},
		"a slower disk": {state.SharedDisk, func(s *simulation) {
			s.demand["a"] = 30
			s.extra.Disk = time.Second
		}},
		"its own load":       {state.SharedDisk, func(s *simulation) { s.demand["db"] = 2000 }},
		"its own disk limit": {state.SharedDisk, func(s *simulation) { s.all["db"].Limits.ReadIOPS = 100 }},
		"its own CPU limit":  {state.SharedCPU, func(s *simulation) { s.throttled = time.Second / 2 }},
		"its memory limit": {state.SharedPageCache, func(s *simulation) {
			s.demand["db"] = 20
			s.demand[Host] = 80
			s.all["db"].AtMemoryLimit = true
		}},
		"reclaim in another pod": {state.SharedPageCache, func(s *simulation) {
			s.demand["db"] = 20
			s.demand[Host] = 80
			s.noRefaults = true
		}},
		"a larger loss than the growth explains": {state.SharedPageCache, func(s *simulation) {
			s.demand["db"] = 20
			s.demand[Host] = 1000
			s.demand["a"] = 80
			s.demand["b"] = 0
			s.demand["c"] = 0
		}},
		"a deleted table":  {state.SharedPageCache, func(s *simulation) { s.demand["db"] = 20 }},
		"an intact cache":  {state.SharedPageCache, func(*simulation) {}},
		"its egress limit": {state.SharedNetwork, func(s *simulation) { s.all["db"].Limits.Egress = 100 << 20 }},
		"its fault":        {state.SharedDisk, func(s *simulation) { s.all["db"].Disturbed = true }},
		"a neighbor's fault": {state.SharedCPU, func(s *simulation) {
			s.all["a"].Disturbed = true
			s.demand["b"] = 700
		}},
		"a process of the host": {state.SharedDisk, func(s *simulation) {
			s.demand["a"] = 200
			s.demand[Host] = 5000
		}},
		"a distant bottleneck": {state.SharedNetwork, func(s *simulation) {
			s.demand["a"] = 150
			s.demand[Host] = 5000
		}},
		"another disk": {state.SharedDisk, func(s *simulation) { s.meter.Device = "8:16" }},
		"other CPUs": {state.SharedCPU, func(s *simulation) {
			s.elsewhere = "a"
			s.demand["db"] = 1000
		}},
	} {
		s := simulate(c.resource, 1)
		s.demand["a"] = 1000
		c.change(s)
		s.run(30)
		findings, _ := s.Findings("db")
		require.Empty(t, findings, name)
	}
}

func TestWhichNeighborsAreCapped(t *testing.T) {
	database := func(namespace, cluster string, grade state.Grade) func(*simulation) {
		return func(s *simulation) {
			s.all["a"] = &Pod{UID: "a", Namespace: namespace, Database: true, Declared: true, Cluster: cluster, Grade: grade}
		}
	}
	for _, c := range []struct {
		action string
		change func(*simulation)
	}{
		{"throttling is off", func(s *simulation) { s.rules.Throttle = false }},
		{"throttleNamespaces", func(s *simulation) { s.rules.ThrottleNamespaces = nil }},
		{"client of the database", func(s *simulation) { s.client = "a" }},
		{"system pod", func(s *simulation) { s.all["a"].System = true }},
		{"stall the journal", func(s *simulation) {
			s.meter = writes
			s.sharedWrites = true
		}},
		{"same database cluster", database("bank", "orders", state.GradeLongTail)},
		{"same database cluster", database("bank", "", state.GradeLongTail)},
		{"grade is not lower", database("batch", "x", state.GradeImportant)},
		{"was capped", database("other", "orders", state.GradeNormal)},
		{"was capped", func(s *simulation) { s.meter = writes }},
		{"was capped", func(s *simulation) { s.sharedWrites = true }},
	} {
		s := simulate(state.SharedDisk, 1, c.change)
		s.demand["a"] = 900
		s.run(20)
		require.Contains(t, s.finding(t).Action, c.action)
		require.Equal(t, c.action == "was capped", len(s.history) > 0, c.action)
	}
}

func TestUselessCapEndsAfterOneTrial(t *testing.T) {
	for name, effect := range map[string]func(*simulation){
		"none":                   func(s *simulation) { s.service = 200 * time.Millisecond },
		"longer lock waits":      func(s *simulation) { s.extra.Asleep = time.Second },
		"fewer, faster requests": func(s *simulation) { s.calls /= 2 },
	} {
		for _, r := range cappable {
			s := simulate(r, 1)
			for s.demand["a"] = 900; len(s.active) == 0; {
				s.run(1)
			}
			effect(s)
			s.run(500)
			require.Less(t, len(s.history), 10, name)
			require.Greater(t, slices.Min(s.history), int64(215), name)
			f := s.finding(t)
			require.Contains(t, f.Action, "not confirmed", name)
			require.Equal(t, r == state.SharedDisk, f.Suspected, name)
		}
	}
}

// A neighbor that grows slowly is first tried while it does little harm, so the effect of its cap is small.
func TestTrialWithASmallEffectIsRepeatedOnce(t *testing.T) {
	for want, secondEffect := range map[string]float64{"became faster": 0.5, "not confirmed": 0.82} {
		for _, r := range cappable {
			s := simulate(r, 1)
			s.demand["a"] = 900

			for trial, effect := range []float64{0.82, secondEffect} {
				for waited := 0; len(s.active) == 0; waited++ {
					require.Less(t, waited, 15, "trial %d for the %s has not started", trial, r)
					s.run(1)
				}

				s.service = time.Duration(effect * float64(s.service+s.overload))
				s.run(int(trialFor.Seconds()))
			}

			require.Contains(t, s.finding(t).Action, want, r)
		}
	}
}

func TestCapIsReleasedWhenItStopsHelping(t *testing.T) {
	s := simulate(state.SharedCPU, 1)
	s.demand["a"] = 900
	s.run(30)
	require.Len(t, s.active, 1)
	s.extra.Asleep = time.Second
	s.run(9)
	require.Empty(t, s.active)
}

func TestCapDoesNotStayAtItsFloor(t *testing.T) {
	s := simulate(state.SharedDisk, 1)
	s.demand["a"] = 900
	s.run(20)
	require.Len(t, s.active, 1)
	s.demand["a"] = 300
	s.service = 20 * time.Millisecond
	s.run(400)
	require.Empty(t, s.active)
}

func TestHardNeighborsAreFoundAndConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		culprits string
		second   func(s *simulation, i int) float64
	}{
		"two":       {"ab", func(*simulation, int) float64 { return 500 }},
		"six":       {"abcdef", func(*simulation, int) float64 { return 200 }},
		"periodic":  {"a", func(_ *simulation, i int) float64 { return []float64{1000, 0, 0}[i%3] }},
		"slow ramp": {"a", func(s *simulation, i int) float64 { return float64(3 * i) }},
		"victim throttled now and then": {"a", func(s *simulation, i int) float64 {
			s.throttled = []time.Duration{50 * time.Millisecond, 0, 0}[i%3]
			return 900
		}},
		"before the agent": {"a", func(s *simulation, i int) float64 {
			if i == 100 {
				s.Detector = NewDetector(s, nil)
				s.active = nil
			}
			return 900
		}},
	} {
		for _, r := range cappable {
			s := simulate(r, 1)
			for i := range 320 {
				for _, pod := range c.culprits {
					s.demand[string(pod)] = c.second(s, i)
				}
				s.run(1)
			}

			findings, _ := s.Findings("db")
			require.Len(t, findings, len(c.culprits), "%s %s", name, r)
			for _, f := range findings {
				require.Regexp(t, "batch/["+c.culprits+"]", f.Pod, name)
				require.False(t, f.Suspected, name)
			}
		}
	}
}

func TestPodsOfOneWorkloadCountTogether(t *testing.T) {
	s := simulate(state.SharedCPU, 1)
	s.demand["a"] = 600
	for _, pod := range []string{"c", "d", "e", "f"} {
		s.all[pod].Workload = "job"
		s.demand[pod] = 120
	}
	s.run(10)
	require.ElementsMatch(t, []string{"batch/a", "batch/c", "batch/d", "batch/e", "batch/f"}, s.reported())
}

// The steady pod may not be capped, so the database recovers only if the smaller one is named too.
func TestPodThatTakesTheLastCPUsIsNamed(t *testing.T) {
	const perCPU = 1000.0 / 64
	for _, cpus := range []float64{16, 12} {
		s := simulate(state.SharedCPU, 1, func(s *simulation) {
			s.all["b"].Namespace = "shop"
			s.demand = shares{"db": perCPU, "b": (64 - cpus) * perCPU, "c": 4 * perCPU}
		})
		require.Empty(t, s.reported())
		s.demand["a"] = cpus * perCPU
		s.run(15)
		require.ElementsMatch(t, []string{"batch/a", "shop/b"}, s.reported(), "%v CPUs", cpus)
		require.Contains(t, s.active, Key{"a", state.SharedCPU})
	}
}

func TestLightPodsOfAPackedNodeAreNotNamed(t *testing.T) {
	s := simulate(state.SharedCPU, 1)
	s.service = 5 * time.Millisecond
	for _, s.demand = range []shares{
		{"db": 40, Host: 50, "a": 220, "b": 180, "c": 150},
		{"db": 40, Host: 400, "a": 300, "b": 280, "c": 250, "d": 70, "e": 70, "f": 70},
	} {
		s.Detector = NewDetector(s, nil)
		s.run(60)
		require.Empty(t, s.reported())
	}

	s.demand = shares{"db": 40, "a": 400}
	s.run(30)
	require.Equal(t, []string{"batch/a"}, s.reported(), "one pod needs no minimum usage")
}

// A pod with a low CPU limit runs in bursts, which can coincide with the requests of the database.
func TestLightPodBesideAHeavyOneIsNotNamed(t *testing.T) {
	for millicores, want := range map[float64][]string{50: {"batch/a"}, 200: {"batch/a", "batch/b"}} {
		for _, throttle := range []bool{false, true} {
			s := simulate(state.SharedCPU, 1)
			s.rules.Throttle = throttle
			s.demand = shares{"db": 100, "a": 900, "b": millicores}
			s.oversampled = shares{"b": 250 / millicores}

			s.run(30)
			require.ElementsMatch(t, want, s.reported(), "%vm, throttle %t", millicores, throttle)
		}
	}
}

func TestCausesOtherThanPods(t *testing.T) {
	for _, c := range []struct {
		want     state.WaitCauseKind
		resource state.SharedResource
		change   func(*simulation)
	}{
		{state.CauseHost, state.SharedCPU, func(s *simulation) { s.demand[Host] = 900 }},
		{state.CauseHost, state.SharedDisk, func(s *simulation) {
			s.demand[Host] = 900
			s.demand["a"] = 350
		}},
		{state.CauseOwnLoad, state.SharedCPU, func(s *simulation) { s.demand["db"] = 1000 }},
		{state.CauseOwnLoad, state.SharedDisk, func(s *simulation) { s.demand["db"] = 1000 }},
		{state.CauseSlowerStorage, state.SharedDisk, func(s *simulation) {
			s.service = 4 * s.service
			s.demand["a"] = 400
		}},
		{state.CauseMoreReads, state.SharedDisk, func(s *simulation) {
			s.pages = 5
			s.demand["a"] = 400
		}},
		{state.CauseUnknown, state.SharedCPU, func(s *simulation) {
			s.samplerErr = errors.New("no BTF")
			s.demand["a"] = 900
		}},
	} {
		s := simulate(c.resource, 1)
		c.change(s)
		s.run(30)
		require.Equal(t, []string{string(c.want)}, s.reported())
	}
}

func TestBufferedWritesAreNotBlamedOnTheHostOnCgroupV1(t *testing.T) {
	for _, c := range []struct {
		writes, v1 bool
		want       state.WaitCauseKind
	}{
		{writes: true, v1: true, want: state.CauseUnknown},
		{writes: true, want: state.CauseHost},
		{v1: true, want: state.CauseHost},
	} {
		s := simulate(state.SharedDisk, 1, func(s *simulation) {
			s.diskWrites = c.writes
			s.disk.AnonymousWriteback = c.v1
		})
		s.demand[Host] = 1200
		s.run(30)
		require.Equal(t, []string{string(c.want)}, s.reported(), "%+v", c)
	}
}

func TestHostAndOwnLoadAreReportedTogether(t *testing.T) {
	s := simulate(state.SharedCPU, 1)
	s.demand["db"] = 600
	s.demand[Host] = 700
	s.run(10)
	require.ElementsMatch(t, []string{string(state.CauseHost), string(state.CauseOwnLoad)}, s.reported())
}

func TestWriterIsSuspectedBetweenItsBursts(t *testing.T) {
	s := simulate(state.SharedDisk, 1, func(s *simulation) { s.meter = writes })
	s.service = time.Second
	for _, s.demand["a"] = range []float64{0, 5000, 0, 0} {
		s.run(1)
	}
	require.Equal(t, "batch/a", s.finding(t).Pod)
}

func TestQuieterClientIsNoNetworkNeighbor(t *testing.T) {
	s := simulate(state.SharedNetwork, 1)
	s.calls = 20
	s.run(15)
	s.service = 30 * time.Millisecond
	s.demand["a"] = 500
	s.run(60)
	require.Empty(t, s.reported())
}

func TestTheLinkIsReadOnlyIfANeighborSends(t *testing.T) {
	s := simulate(state.SharedNetwork, 1, func(s *simulation) { s.demand = map[string]float64{"db": 100} })
	s.service = 100 * time.Millisecond
	s.run(10)
	require.GreaterOrEqual(t, s.victims[Key{"db", state.SharedNetwork}].slowTrips, 2)
	require.Zero(t, s.linkReads)

	s.demand["a"] = 1000
	s.run(10)
	require.Equal(t, []string{"batch/a"}, s.reported())
}

func TestFullLinkThatSlowsItsClientIsSuspected(t *testing.T) {
	s := simulate(state.SharedNetwork, 1, func(s *simulation) {
		s.service = 13 * time.Millisecond
		s.overload = 52 * time.Millisecond
	})
	s.calls = 15
	s.run(15)
	s.demand["a"] = 1000
	s.run(10)
	require.Equal(t, []string{"batch/a"}, s.reported())
}

func TestWhatReleasesACapImmediately(t *testing.T) {
	for name, change := range map[string]func(*simulation){
		"the kill switch":          func(s *simulation) { s.rules.Throttle = false },
		"a fault on the victim":    func(s *simulation) { s.all["db"].Disturbed = true },
		"a resize of the neighbor": func(s *simulation) { s.all["a"].Disturbed = true },
		"a deleted neighbor":       func(s *simulation) { delete(s.all, "a") },
		"another writer":           func(s *simulation) { s.Failed(Key{"a", state.SharedCPU}) },
	} {
		s := simulate(state.SharedCPU, 1)
		s.demand["a"] = 900
		s.run(10)
		require.Len(t, s.active, 1)
		change(s)
		s.run(1)
		require.Empty(t, s.active, name)
		require.False(t, s.finding(t).Capped, name)
	}
}

func TestStatementsWithoutWaitClassesUseTheCounters(t *testing.T) {
	for _, r := range cappable {
		s := simulate(r, 1, func(s *simulation) { s.pooled = true })
		s.demand["a"] = 500
		s.extra.Asleep = time.Second
		s.run(120)
		require.Empty(t, s.reported(), "a lock wait")

		s = simulate(r, 1, func(s *simulation) { s.pooled = true })
		s.demand["b"] = 900
		s.run(10)
		require.Equal(t, "batch/b", s.finding(t).Pod)
		require.Len(t, s.active, 1)
	}
}

func TestWaitsBeforeShortStatements(t *testing.T) {
	for wait, named := range map[time.Duration]bool{500 * time.Microsecond: true, 50 * time.Microsecond: false} {
		s := simulate(state.SharedCPU, 1, func(s *simulation) {
			s.beforeRead = true
			s.calls = 1000
			s.overload = wait
			s.service = 10 * time.Microsecond
			s.extra.CPU = 50 * time.Microsecond
		})
		s.demand["a"] = 900

		s.run(15)
		if named {
			require.Contains(t, s.finding(t).Action, "became faster")
		} else {
			require.Empty(t, s.reported())
		}
	}
}

// The statements show a small part of the wait. It is large relative to their time, but too short to sample.
func TestPartlyVisibleWaitsBeforeShortStatements(t *testing.T) {
	const delay = 0.11
	s := cpuSample(state.Interval{
		Length: time.Second, HasCgroup: true, CPU: 30 * time.Millisecond, HasStatements: true, Calls: 280,
		Time: state.TimeSplit{CPU: 8 * time.Millisecond, Queued: 10 * time.Millisecond},
	}, delay)
	require.InDelta(t, delay, s.wait, 1e-6)
	require.True(t, s.material(s.wait))
}

// A rarely used disk has few samples, and those from the start of its pod can be slow.
func TestSlowStartDoesNotHideACongestedDisk(t *testing.T) {
	var k disk
	second := func(requests, latency float64) {
		now := k.counters
		now.Reads.Requests += requests
		now.Reads.Seconds += requests * latency
		k.update(now, time.Second)
	}
	second(6, 0.2)
	for range 5 {
		second(30, 0.004)
	}

	require.False(t, k.congested)
	second(300, 0.055)
	require.True(t, k.congested, k.String())
}
