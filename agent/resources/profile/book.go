package profile

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

const (
	// sampleInterval is the sampling interval. If the time between two samples is outside the range below, that
	// interval is not recorded.
	sampleInterval = time.Minute
	minSampleGap   = sampleInterval * 3 / 4
	maxSampleGap   = 3 * sampleInterval
	// maxInstances limits the number of profiles in a Book.
	maxInstances = 256
)

// ErrUnknown is returned for an instance that has no profile yet.
var ErrUnknown = errors.New("no profile yet")

// counterSample is a reading of an instance's counters.
type counterSample struct {
	at      time.Time
	cgroup  uint64
	mainPID int
	// Cumulative counters. A negative value means unknown.
	cpu, io, statements float64
	work                Work
}

// entry is the profile and sampling state of one instance.
type entry struct {
	week
	// cpu is recomputed whenever week changes. It is cached because the partner search reads the curves
	// of all instances.
	cpu  curve
	seen time.Time
	// followed is the last time that the instance was a replica.
	followed time.Time
	last     counterSample
	// lastMinuteQuiet is true if the last minute was measured and had low CPU usage. See quiet.go.
	lastMinuteQuiet bool
	// cache is the latest sizing.CacheSize.
	cache int64
	// days is sorted by date. See days.go.
	days   []Day
	hourly hourlyMean
	// faulted is the last time that a fault was active.
	faulted time.Time
}

// recentlyReplica reports whether the instance was a replica at any time in the last week. A replica must be
// able to take over its primary's load, so its own usage does not justify a lower limit or a partner.
func (e *entry) recentlyReplica() bool {
	return !e.followed.IsZero() && e.seen.Sub(e.followed) < Hours*time.Hour
}

// isReplica takes any source's word, because only some pods have a label for their role.
func isReplica(in *state.InstanceStatus) bool {
	return in.Declared != nil && in.Declared.Role == state.RoleReplica ||
		in.Active != nil && in.Active.Role == state.RoleReplica ||
		in.Configured != nil && in.Configured.Role == state.RoleReplica
}

// Book keeps the profiles of a node's instances. Its methods are safe for concurrent
// use.
type Book struct {
	mu      sync.Mutex
	entries map[string]*entry
}

// NewBook returns an empty book.
func NewBook() *Book { return &Book{entries: map[string]*entry{}} }

// Add samples each instance of a snapshot, at most once a minute. Most calls only compare timestamps.
func (b *Book) Add(s *state.Snapshot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range s.Instances {
		if e := b.entries[s.Instances[i].ID]; e != nil {
			e.seen = s.Time
		}
	}

	for i := range s.Instances {
		in := &s.Instances[i]
		e := b.entries[in.ID]
		if e == nil {
			if !b.freeSlot(s.Time) {
				continue
			}
			e = &entry{seen: s.Time}
			b.entries[in.ID] = e
		}

		if hasActiveFault(s, in.ID) {
			e.faulted = s.Time
		}
		if isReplica(in) {
			e.followed = s.Time
		}
		if since := s.Time.Sub(e.last.at); since >= sampleInterval || since < 0 {
			e.sample(s, in)
		}
	}
}

// freeSlot frees a slot for a new instance, if needed, by evicting the least recently seen one. It returns
// false if the Book is full and all its instances are still present.
func (b *Book) freeSlot(now time.Time) bool {
	if len(b.entries) < maxInstances {
		return true
	}

	var oldest string
	for id, e := range b.entries {
		if e.seen.Equal(now) {
			continue
		}
		if o := b.entries[oldest]; o == nil || e.seen.Before(o.seen) || e.seen.Equal(o.seen) && id < oldest {
			oldest = id
		}
	}

	delete(b.entries, oldest)
	return oldest != ""
}

// sample records the usage since the previous sample. It skips an interval with a restart, a fault or an
// unusual length.
func (e *entry) sample(s *state.Snapshot, in *state.InstanceStatus) {
	old := e.last
	e.last = readCounters(s.Time, in)
	e.lastMinuteQuiet = false
	e.cache = sizing.CacheSize(in)
	since := s.Time.Sub(old.at)
	if old.at.IsZero() || since < minSampleGap || since > maxSampleGap || old.cgroup != in.Cgroup.ID || old.mainPID != in.MainPID ||
		hasActiveFault(s, in.ID) {
		return
	}
	values := [ResourceCount]float64{
		CPU:        rate(old.cpu, e.last.cpu, since) * 1000,
		IO:         rate(old.io, e.last.io, since),
		Statements: rate(old.statements, e.last.statements, since),
		Memory:     -1, WorkingSet: -1,
	}
	if in.Err == "" && in.Cgroup.Shared == "" {
		values[Memory] = float64(in.Resources.MemoryInUseBytes)
		if in.Usage != nil && in.Usage.Group != nil {
			values[WorkingSet] = float64(in.Usage.Group.WorkingSetBytes)
		}
	}
	e.add(s.Time, &values)
	e.cpu = e.curve()
	e.lastMinuteQuiet = values[CPU] >= 0 && e.quiet(values[CPU])

	var work Work
	if values[Statements] >= 0 {
		work = e.last.work.since(old.work, since)
	}

	e.addToDay(s, in, &values, work)
}

// readCounters reads the counters of an instance.
func readCounters(at time.Time, in *state.InstanceStatus) counterSample {
	l := counterSample{at: at, cgroup: in.Cgroup.ID, mainPID: in.MainPID, cpu: -1, io: -1, statements: -1}
	if in.Err == "" && in.Cgroup.Shared == "" {
		l.cpu = in.Resources.CPUUsage.Seconds()
		if in.Usage != nil && in.Usage.Group != nil && len(in.Usage.Group.Disks) > 0 {
			l.io = 0
			for _, d := range in.Usage.Group.Disks {
				l.io += float64(d.ReadBytes + d.WriteBytes)
			}
		}
	}

	if in.Statements != nil {
		l.work = workOf(in)
		l.statements = 0
		for _, o := range in.Operations {
			if o.Name != "auth" {
				l.statements += float64(o.Count)
			}
		}
	}
	return l
}

// rate returns a counter's increase per second, or -1 if the counter is unknown or was reset.
func rate(old, now float64, since time.Duration) float64 {
	if old < 0 || now < old {
		return -1
	}
	return (now - old) / since.Seconds()
}

// hasActiveFault reports whether a fault is active on the instance. Usage during a fault is not representative.
func hasActiveFault(s *state.Snapshot, id string) bool {
	for i := range s.Faults {
		if f := &s.Faults[i]; f.Instance == id && f.Phase != state.FaultEnded {
			return true
		}
	}
	return false
}

// Profile is the weekly usage pattern of one instance.
type Profile struct {
	// Resources has one value per resource and hour, starting on Monday at 00:00 UTC.
	Resources [ResourceCount][Hours]Hour
}

// Known returns how many hours of the week have enough data for a resource.
func (p *Profile) Known(r Resource) int {
	n := 0
	for _, h := range p.Resources[r] {
		if h.Known() {
			n++
		}
	}
	return n
}

// Profile returns the weekly profile of an instance.
func (b *Book) Profile(id string) (*Profile, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries[id]
	if e == nil || e.known(CPU) == 0 && e.known(Memory) == 0 && e.known(Statements) == 0 {
		return nil, fmt.Errorf("%w of %q: an hour of the week needs at least %d minutes of measurements", ErrUnknown, id, minMinutes)
	}

	p := new(Profile)
	for r := range ResourceCount {
		for h := range Hours {
			p.Resources[r][h] = e.hour(r, h)
		}
	}
	return p, nil
}

// Known returns how many hours of the week have enough CPU data for an instance.
func (b *Book) Known(id string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries[id]; e != nil {
		return e.cpu.known
	}
	return 0
}

// CPUPeak returns an instance's p95 CPU usage in its busiest hour, in millicores, or 0 without data.
func (b *Book) CPUPeak(id string) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries[id]; e != nil {
		return int64(e.cpu.p95)
	}
	return 0
}
