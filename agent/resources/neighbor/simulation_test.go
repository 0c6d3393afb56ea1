package neighbor

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

var (
	reads    = Meter{"253:1", state.ReadIOPS}
	writes   = Meter{"253:1", state.WriteIOPS}
	cappable = []state.SharedResource{state.SharedDisk, state.SharedCPU}
)

// simulation is the database "db", the pods "a" to "f" and the host, which share 1,000 units of one resource.
type simulation struct {
	*Detector
	resource state.SharedResource
	meter    Meter
	rules    state.IsolationRules
	all      map[string]*Pod
	demand   map[string]float64
	// A request uses the resource for service, pages times. extra is time per request that no pod causes.
	calls, pages       uint64
	service, throttled time.Duration
	// overload is added to service while the demand exceeds the capacity.
	overload time.Duration
	extra    state.TimeSplit
	// elsewhere runs on other CPUs.
	elsewhere, client string
	samplerErr        error
	sharedWrites      bool
	noRefaults        bool
	// diskWrites makes the disk count its requests as writes.
	diskWrites bool
	// pooled leaves the statements without wait classes.
	pooled bool
	// beforeRead makes the wait for a CPU invisible in the statements.
	beforeRead bool
	// oversampled multiplies the shares of pods in the wait for a CPU.
	oversampled shares

	random   *rand.Rand
	clock    time.Time
	used     shares
	behind   shares
	disk     DiskCounters
	active   map[Key]Cap
	history  []int64
	waiting  bool
	sampling bool
	reads    int

	linkReads int
}

func simulate(r state.SharedResource, seed uint64, setUp ...func(*simulation)) *simulation {
	s := &simulation{
		resource: r, random: rand.New(rand.NewPCG(seed, 1)), clock: time.Unix(1e9, 0), used: shares{},
		rules:  state.IsolationRules{Throttle: true, ThrottleNamespaces: []string{"batch"}},
		demand: map[string]float64{"db": 100, "a": 30, "b": 30, "c": 30}, elsewhere: "none", overload: 200 * time.Millisecond,
		calls: 100, pages: 1, service: 500 * time.Microsecond, extra: state.TimeSplit{CPU: 3 * time.Millisecond},
		all: map[string]*Pod{"db": {
			UID: "db", Namespace: "bank", Name: "db", Database: true, Declared: true, Grade: state.GradeImportant,
			Cluster: "orders", Devices: []string{"253:0"},
		}},
	}
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		s.all[name] = &Pod{UID: name, Namespace: "batch", Name: name, Grade: state.GradeNormal}
	}

	s.Detector = NewDetector(s, nil)
	if r == state.SharedDisk {
		s.meter = reads
	}

	for _, f := range setUp {
		f(s)
	}
	s.run(30)
	return s
}

func (s *simulation) Usage(r state.SharedResource) map[string]Usage {
	s.reads++
	all := map[string]Usage{}
	for uid := range s.all {
		all[uid] = (Usage{})
		switch {
		case r != s.resource:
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

// Memory gives only the database a page cache. The host's demand is what has been reclaimed.
func (s *simulation) Memory() Memory {
	if s.resource != state.SharedPageCache {
		return Memory{}
	}
	m := Memory{Used: shares{}, Cached: shares{"db": s.demand["db"] * (1 << 20)}, HasReclaimed: true, Reclaimed: s.demand[Host] * (1 << 20)}

	m.Refaulted = (shares{"db": m.Reclaimed})
	if s.noRefaults {
		m.Refaulted["db"] = 0
	}

	for uid := range s.all {
		m.Used[uid] = s.demand[uid] * (1 << 20)
	}
	return m
}

func (s *simulation) CPUWaits(waiting []string) (waits map[string]map[string]float64, err error) {
	if s.sampling && s.samplerErr == nil {
		waits = map[string]map[string]float64{"db": s.behind}
	}
	s.sampling = len(waiting) > 0
	return waits, s.samplerErr
}

func (s *simulation) Stack(device string) []string {
	return map[string][]string{"253:0": {"253:0", "8:0"}, "253:1": {"253:1", "8:0"}, "8:0": {"8:0"}, "8:16": {"8:16"}}[device]
}

func (s *simulation) Disks() map[string]DiskCounters       { return map[string]DiskCounters{"8:0": s.disk} }
func (s *simulation) SharesFileSystem(string, string) bool { return s.sharedWrites }
func (s *simulation) IsClient(uid, _ string) bool          { return uid == s.client }

func (s *simulation) LinkRate() float64 {
	s.linkReads++
	return 1000 << 20
}

func (s *simulation) run(seconds int) {
	for range seconds {
		rates := shares{}
		for _, uid := range slices.Sorted(maps.Keys(s.demand)) {
			rates[uid] = s.demand[uid] * (0.97 + 0.06*s.random.Float64())
			if c, ok := s.active[Key{uid, s.resource}]; ok {
				rates[uid] = min(rates[uid], float64(c.Rate))
				s.history = append(s.history, c.Rate)
			}
			s.used[uid] += rates[uid]
		}

		delete(rates, s.elsewhere)
		s.serve(rates)
		s.clock = s.clock.Add(time.Second)
		s.active = s.Step(s.clock, &s.rules, s.all)
	}
}

func (s *simulation) serve(rates shares) {
	wait := time.Duration((0.9 + 0.2*s.random.Float64()) * float64(s.service))

	s.waiting = rates.total() > 1000
	if s.waiting {
		wait += s.overload
	}

	db := s.all["db"]
	spent := s.extra
	switch s.resource {
	case state.SharedCPU:
		spent.RunQueue += wait
		for uid, factor := range s.oversampled {
			rates[uid] *= factor
		}

		s.behind = rates.scaled(float64(s.calls) * wait.Seconds())
	case state.SharedNetwork:
		db.RoundTrip = wait
	case state.SharedDisk:
		transfers := &s.disk.Reads
		if s.diskWrites {
			transfers = &s.disk.Writes
		}
		transfers.Requests += rates.total()
		transfers.Seconds += rates.total() * wait.Seconds()
		fallthrough
	default:
		spent.Disk += time.Duration(s.pages) * wait
	}
	spent = spent.Scaled(time.Duration(s.calls) * spent.Total())
	spent.DiskReadBytes = s.calls * s.pages << 13
	db.Interval = state.Interval{
		Length: time.Second, HasCgroup: true, CPU: spent.CPU, ThrottledTime: s.throttled, RunDelay: spent.RunQueue,
		IOTime: spent.Disk, HasStatements: true, Calls: s.calls, Time: spent,
	}
	if s.beforeRead {
		db.Interval.Time.RunQueue = 0
	}
	if s.pooled {
		db.Interval.Time = state.TimeSplit{Unattributed: spent.Total()}
	}
}

func (s *simulation) finding(t *testing.T) state.NoisyNeighbor {
	t.Helper()
	all, _ := s.Findings("db")
	require.Len(t, all, 1)
	return all[0]
}

// reported returns the pods of all findings, and the kinds of the other causes.
func (s *simulation) reported() (names []string) {
	all, causes := s.Findings("db")
	for _, f := range all {
		names = append(names, f.Pod)
	}
	for _, c := range causes {
		names = append(names, string(c.Kind))
	}
	return names
}
