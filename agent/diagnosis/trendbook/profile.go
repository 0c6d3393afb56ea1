package trendbook

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// ProfileDays covers today and the same day of last week.
	ProfileDays = 8
	dayLength   = 24 * time.Hour
	// A day has at most maxDayDigests. Those above maxLightDigests must be heavy.
	maxLightDigests = 1000
	maxDayDigests   = 1200
	// heavySessions is the load from which a digest counts as heavy in a step.
	heavySessions = 0.1
)

// Day is what each digest of an instance did on one day in UTC. It is stored by its field names.
type Day struct {
	// From and Until delimit its steps, and Observed is their total length.
	From, Until time.Time
	Observed    time.Duration
	// Hours has a bit for each hour with a step.
	Hours uint32
	// Unnamed is the part of Calls that Digests lacks.
	Calls, Unnamed uint64
	// Digests is sorted by Key.
	Digests []DayDigest
}

// DayDigest has narrow types, because a node keeps about 100,000 of them.
type DayDigest struct {
	// Key is a hash of the ID, and First the Unix time by which the digest had run.
	Key, First uint32
	// HeavyHours is the part of Day.Hours in which it was heavy.
	HeavyHours uint32

	Calls, TimedCalls, Rows, BusySeconds, CPUSeconds float32
}

func profileKey(id string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(id))
	return h.Sum32()
}

func hourBit(t time.Time) uint32 { return 1 << t.UTC().Hour() }

func dayDigestOf(id string, first time.Time, c *trend.Counts) DayDigest {
	return DayDigest{
		Key: profileKey(id), First: uint32(first.Unix()),
		Calls: float32(c.Calls), TimedCalls: float32(c.Timed()), Rows: float32(c.Rows),
		BusySeconds: float32(c.Busy.Seconds()), CPUSeconds: float32(c.Time.CPU.Seconds()),
	}
}

// addCounts adds a multiple of other counts. A factor of -1 subtracts them.
func (d *DayDigest) addCounts(o DayDigest, factor float32) {
	d.Calls += factor * o.Calls
	d.TimedCalls += factor * o.TimedCalls
	d.Rows += factor * o.Rows
	d.BusySeconds += factor * o.BusySeconds
	d.CPUSeconds += factor * o.CPUSeconds
}

func (d *Day) date() time.Time { return d.From.Truncate(dayLength) }

func (d *Day) search(key uint32) (int, bool) {
	return slices.BinarySearchFunc(d.Digests, key, func(x DayDigest, key uint32) int { return cmp.Compare(x.Key, key) })
}

func (d *Day) digest(id string) (DayDigest, bool) {
	if i, ok := d.search(profileKey(id)); ok {
		return d.Digests[i], true
	}
	return DayDigest{}, false
}

func (d *Day) addDigest(more DayDigest) {
	switch i, ok := d.search(more.Key); {
	case ok:
		sum := &d.Digests[i]
		sum.addCounts(more, 1)
		sum.First = min(sum.First, more.First)
		sum.HeavyHours |= more.HeavyHours
	case len(d.Digests) < maxLightDigests, len(d.Digests) < maxDayDigests && more.HeavyHours != 0:
		d.Digests = slices.Insert(d.Digests, i, more)
	default:
		d.Unnamed += uint64(more.Calls)
	}
}

// join adds another part of the same day.
func (d *Day) join(o Day) {
	if d.From.IsZero() || o.From.Before(d.From) {
		d.From = o.From
	}
	if o.Until.After(d.Until) {
		d.Until = o.Until
	}

	d.Observed += o.Observed
	d.Hours |= o.Hours
	d.Calls += o.Calls
	d.Unnamed += o.Unnamed
	for _, x := range o.Digests {
		d.addDigest(x)
	}
}

// Add counts a step that starts on this day, with the digests that it lists.
func (d *Day) Add(s *trend.Summary) { d.add(s, false) }

// add leaves the calls of the digest "other" to addUnlisted if hasUnlisted is true.
func (d *Day) add(s *trend.Summary, hasUnlisted bool) {
	if !s.Statements {
		return
	}

	hour := hourBit(s.Start)
	unnamed := s.Total.Calls
	for i := range s.Digests {
		x := &s.Digests[i]
		if !state.IsSpecialDigest(x.ID) {
			more := dayDigestOf(x.ID, s.End(), &x.Counts)
			if s.Load(x.Active()) >= heavySessions {
				more.HeavyHours = hour
			}
			d.addDigest(more)
		}
		if !state.IsSpecialDigest(x.ID) || x.ID == state.DigestNone || x.ID == state.DigestOther && hasUnlisted {
			unnamed = trend.Reduced(unnamed, x.Calls)
		}
	}
	d.join(Day{From: s.Start, Until: s.End(), Observed: s.Length, Hours: hour, Calls: s.Total.Calls, Unnamed: unnamed})
}

func (d *Day) addUnlisted(u *state.Unlisted) {
	d.Unnamed += u.Untracked
	for _, x := range u.Digests {
		c := trend.Counts{Calls: x.Calls, Batched: x.Batched, Rows: x.Rows, Busy: x.Busy, Time: state.TimeSplit{CPU: x.CPU}}
		d.addDigest(dayDigestOf(x.ID, x.First, &c))
	}
}

// profile has the days of an instance. The last one is open, and the digests of the others are shared and read-only.
type profile []Day

// open makes the day of t the last one, and returns it. It is an earlier one if the clock was set back.
func (p *profile) open(t time.Time) *Day {
	day := Day{From: t}
	i := slices.IndexFunc(*p, func(d Day) bool { return d.date().Equal(day.date()) })
	if i < 0 || i < len(*p)-1 {
		days := p.clone() // this also frees the spare capacity of the day that ends
		if i >= 0 {
			day.join(days[i])
			days = slices.Delete(days, i, i+1)
		}
		*p = appendWithin(days, day, ProfileDays)
	}
	return &(*p)[len(*p)-1]
}

func (p profile) clone() []Day {
	days := slices.Clone(p)
	if last := len(days) - 1; last >= 0 {
		days[last].Digests = slices.Clone(days[last].Digests)
	}
	return days
}
