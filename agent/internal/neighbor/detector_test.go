package neighbor

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/numa"
)

var (
	reads  = Meter{"253:1", state.ReadIOPS}
	writes = Meter{"253:1", state.WriteIOPS}
)

// simulation is the database "db" and the pods "a", "b" and "c", which share 1,000 units of one resource.
type simulation struct {
	*Detector
	resource state.SharedResource
	meter    Meter
	rules    state.IsolationRules
	all      map[string]*Pod
	demand   map[string]float64
	// extra is time per request that no pod causes.
	extra        state.TimeSplit
	throttled    time.Duration
	sharedWrites bool
	// pooled leaves the statements without wait classes.
	pooled bool

	random   *rand.Rand
	clock    time.Time
	used     map[string]float64
	active   map[Key]Cap
	history  []int64
	waiting  bool
	readings int
}

func simulate(r state.SharedResource, seed uint64, setUp ...func(*simulation)) *simulation {
	s := &simulation{
		resource: r, random: rand.New(rand.NewPCG(seed, 1)), clock: time.Unix(1e9, 0), used: map[string]float64{},
		rules:  state.IsolationRules{Throttle: true, ThrottleNamespaces: []string{"batch"}},
		demand: map[string]float64{"db": 100, "a": 30, "b": 30, "c": 30, WholeNode: 0},
		all: map[string]*Pod{"db": {
			UID: "db", Namespace: "bank", Name: "db", Database: true, Declared: true, Grade: state.GradeImportant,
			Cluster: "orders", DataDevice: "253:0", CPUs: numa.NewCPUSet(0),
		}},
	}
	for _, name := range []string{"a", "b", "c"} {
		s.all[name] = &Pod{UID: name, Namespace: "batch", Name: name, Grade: state.GradeNormal}
	}
	if s.Detector = NewDetector(s); r == state.SharedDisk {
		s.meter = reads
	}
	for _, f := range setUp {
		f(s)
	}
	s.run(30)
	return s
}

func (s *simulation) Usage(r state.SharedResource) map[string]Usage {
	s.readings++
	all := map[string]Usage{}
	for uid := range s.demand {
		switch all[uid] = (Usage{}); {
		case r != s.resource:
		case r == state.SharedPageCache:
			all[uid][s.meter] = s.demand[uid] * (1 << 20)
		case r == state.SharedNetwork:
			all[uid][s.meter] = s.used[uid] * (1 << 20)
		case r == state.SharedDisk && uid == "db":
			all[uid][Meter{"253:0", state.ReadIOPS}] = s.used[uid]
		case r == state.SharedDisk:
			for _, device := range s.Stack(s.meter.Device) {
				all[uid][Meter{device, s.meter.Limit}] = s.used[uid]
			}
		default:
			all[uid][s.meter] = s.used[uid]
		}
	}
	return all
}

func (s *simulation) Stack(device string) []string {
	return map[string][]string{"253:0": {"253:0", "8:0"}, "253:1": {"253:1", "8:0"}, "8:0": {"8:0"}, "8:16": {"8:16"}}[device]
}

func (s *simulation) SharesFileSystem(string, string) bool { return s.sharedWrites }

func (s *simulation) CPUs(uid string) numa.CPUSet { return s.all[uid].CPUs }

func (s *simulation) LinkRate() float64 { return 1000 << 20 }

func (s *simulation) run(seconds int) {
	for range seconds {
		total := 0.0
		for _, uid := range slices.Sorted(maps.Keys(s.demand)) {
			rate := s.demand[uid] * (0.97 + 0.06*s.random.Float64())
			if c, ok := s.active[Key{uid, s.resource}]; ok {
				rate, s.history = min(rate, float64(c.Rate)), append(s.history, c.Rate)
			}
			s.used[uid] += rate
			total += rate
		}
		wait := time.Duration((1 + s.random.ExpFloat64()) * float64(time.Millisecond))
		if s.waiting = total > 1000; s.waiting {
			wait += 200 * time.Millisecond
		}
		db, spent := s.all["db"], s.extra
		switch s.resource {
		case state.SharedCPU:
			spent.RunQueue += wait
		case state.SharedNetwork:
			db.RoundTrip = wait
		default:
			spent.Disk += wait
		}
		db.Interval = state.Interval{Length: time.Second, Calls: 20, Time: spent.Scaled(20 * spent.Total()), ThrottledTime: s.throttled}
		if v := &db.Interval; s.pooled {
			v.RunDelay, v.IOTime, v.Time = v.Time.RunQueue, v.Time.Disk, state.TimeSplit{Unattributed: v.Time.Total()}
		}
		s.clock = s.clock.Add(time.Second)
		s.active = s.Step(s.clock, &s.rules, s.all)
	}
}

func (s *simulation) finding(t *testing.T) state.NoisyNeighbor {
	t.Helper()
	all := s.Findings("db")
	require.Len(t, all, 1)
	return all[0]
}

func TestTheLoopCapsOnlyTheCulpritAndReleasesIt(t *testing.T) {
	for _, r := range []state.SharedResource{state.SharedDisk, state.SharedCPU} {
		for seed := range uint64(20) {
			s, culprit := simulate(r, seed), string(rune('a'+seed%3))
			s.run(int(seed))
			s.demand[culprit] = 900
			s.run(10)
			require.False(t, s.waiting)
			require.Equal(t, "batch/"+culprit, s.finding(t).Pod)
			before, slow := s.used[culprit], 0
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
			require.NotZero(t, s.finding(t).Until)
		}
	}
}

func TestAnHourOfSteadyLoadHasNoFinding(t *testing.T) {
	for _, r := range resources {
		s := simulate(r, 1, func(s *simulation) { s.demand["a"] = 700 })
		s.run(3600)
		require.Empty(t, s.Findings("db"))
		require.Less(t, s.readings, 3600/2, "readings of all pods")
	}
}

func TestPageCacheAndNetworkAreOnlyNamed(t *testing.T) {
	for _, r := range []state.SharedResource{state.SharedPageCache, state.SharedNetwork} {
		s := simulate(r, 1)
		s.demand["b"], s.demand["db"], s.demand[WholeNode] = 1000, 20, 80
		s.run(10)
		f := s.finding(t)
		require.Equal(t, []any{r, "batch/b"}, []any{f.Resource, f.Pod})
		require.NotContains(t, f.Evidence+f.Action, "batch")
		require.Empty(t, s.history)
	}
}

func TestOtherCausesBlameNoNeighbor(t *testing.T) {
	for name, c := range map[string]struct {
		resource state.SharedResource
		change   func(*simulation)
	}{
		"lock waits":         {state.SharedDisk, func(s *simulation) { s.demand["a"], s.extra.Asleep = 600, time.Second }},
		"a slower disk":      {state.SharedDisk, func(s *simulation) { s.demand["a"], s.extra.Disk = 30, time.Second }},
		"its own load":       {state.SharedDisk, func(s *simulation) { s.demand["db"] = 2000 }},
		"its own disk limit": {state.SharedDisk, func(s *simulation) { s.all["db"].Limits.ReadIOPS = 100 }},
		"its own CPU limit":  {state.SharedCPU, func(s *simulation) { s.throttled = time.Second / 2 }},
		"its memory limit": {state.SharedPageCache, func(s *simulation) {
			s.demand["db"], s.demand[WholeNode], s.all["db"].AtMemoryLimit = 20, 80, true
		}},
		"a deleted table":       {state.SharedPageCache, func(s *simulation) { s.demand["db"] = 20 }},
		"an intact cache":       {state.SharedPageCache, func(*simulation) {}},
		"its egress limit":      {state.SharedNetwork, func(s *simulation) { s.all["db"].Limits.Egress = 100 << 20 }},
		"its fault":             {state.SharedDisk, func(s *simulation) { s.all["db"].Disturbed = true }},
		"a neighbor's fault":    {state.SharedCPU, func(s *simulation) { s.all["a"].Disturbed, s.demand["b"] = true, 700 }},
		"a process of the host": {state.SharedDisk, func(s *simulation) { s.demand["a"], s.demand[WholeNode] = 200, 5000 }},
		"a distant bottleneck":  {state.SharedNetwork, func(s *simulation) { s.demand["a"], s.demand[WholeNode] = 150, 5000 }},
		"another disk":          {state.SharedDisk, func(s *simulation) { s.meter.Device = "8:16" }},
		"other CPUs":            {state.SharedCPU, func(s *simulation) { s.all["a"].CPUs = numa.NewCPUSet(1) }},
	} {
		s := simulate(c.resource, 1)
		s.demand["a"] = 1000
		c.change(s)
		s.run(30)
		require.Empty(t, s.Findings("db"), name)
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
		{"system pod", func(s *simulation) { s.all["a"].System = true }},
		{"stall the journal", func(s *simulation) { s.meter, s.sharedWrites = writes, true }},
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

func TestACapThatDoesNotHelpStopsAtAQuarterAndIsReleased(t *testing.T) {
	s := simulate(state.SharedDisk, 1)
	s.demand["a"], s.extra.Disk = 800, time.Second
	s.run(30)
	require.Empty(t, s.active)
	require.InDelta(t, 200, slices.Min(s.history), 7)
	require.Contains(t, s.finding(t).Action, "did not help")
	s.history = nil
	s.run(300)
	require.Empty(t, s.history)
}

func TestACapDoesNotStayAtItsFloor(t *testing.T) {
	s := simulate(state.SharedDisk, 1, func(s *simulation) { s.demand["a"] = 300 })
	s.demand["a"] = 900
	s.run(10)
	require.Len(t, s.active, 1)
	s.demand["a"], s.extra.Disk = 300, 10*time.Millisecond
	s.run(400)
	require.Empty(t, s.active)
}

func TestAWriterIsNamedBetweenItsBursts(t *testing.T) {
	s := simulate(state.SharedDisk, 1, func(s *simulation) { s.meter = writes })
	s.extra.Disk = time.Second
	for _, s.demand["a"] = range []float64{5000, 0, 0} {
		s.run(1)
	}
	require.Equal(t, "batch/a", s.finding(t).Pod)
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
	for _, r := range []state.SharedResource{state.SharedDisk, state.SharedCPU} {
		s := simulate(r, 1, func(s *simulation) { s.pooled = true })
		s.demand["a"], s.extra.Asleep = 500, time.Second
		s.run(120)
		require.Empty(t, s.Findings("db"), "a lock wait")

		s = simulate(r, 1, func(s *simulation) { s.pooled = true })
		s.demand["b"] = 900
		s.run(10)
		require.Equal(t, "batch/b", s.finding(t).Pod)
		require.Contains(t, s.finding(t).Evidence, state.EstimatedNote)
		require.Len(t, s.active, 1)
	}
}
