package profile

import "time"

// Hours is the number of hours in a week.
const Hours = 7 * 24

// Resource is a quantity that a profile tracks.
type Resource int

// The resources, in the order in which they are shown.
const (
	// CPU is the one-minute average usage, in millicores.
	CPU Resource = iota
	// Memory is unreclaimable memory, in bytes.
	Memory
	// WorkingSet is Memory plus recently used file pages, in bytes.
	WorkingSet
	// IO is block device reads and writes, in bytes per second.
	IO
	// Statements is finished statements per second.
	Statements
	// ResourceCount is the number of resources.
	ResourceCount
)

// resources defines each resource's API name and sketch unit. A sketch stores values up to 2^32 units.
var resources = [ResourceCount]struct {
	name string
	one  float64
}{{"cpu", 1}, {"memory", 16 << 10}, {"working-set", 16 << 10}, {"io", 1 << 10}, {"statements", 0.01}}

// String returns the name used on the wire.
func (r Resource) String() string {
	if r < 0 || r >= ResourceCount {
		return "unknown"
	}
	return resources[r].name
}

// maxDecayWeeks limits the weeks of decay that one sample applies, so that a clock jump does not erase the
// history.
const maxDecayWeeks = 4

// hourOf returns the hour of the week, from Monday 00:00 UTC, and the number of the
// week.
func hourOf(t time.Time) (hour int, week uint16) {
	// The epoch was a Thursday.
	h := max(0, t.Unix()/3600+3*24)
	return int(h % Hours), uint16(min(h/Hours, 1<<16-1))
}

// week contains all sketches of one instance. Its layout is the file format that Encode writes.
type week struct {
	// Last is the number of the week in which each hour was last sampled, or 0 if never.
	Last     [Hours]uint16
	Sketches [ResourceCount][Hours]sketch
}

// add records the minute that ended at t. Negative values mean unknown and are skipped.
func (w *week) add(t time.Time, values *[ResourceCount]float64) {
	hour, now := hourOf(t)
	if passed := int(now) - int(w.Last[hour]); passed > 0 && w.Last[hour] > 0 {
		for r := range w.Sketches {
			w.Sketches[r][hour].decay(min(passed, maxDecayWeeks))
		}
	}

	w.Last[hour] = now
	for r, v := range values {
		if v >= 0 {
			w.Sketches[r][hour].add(binOf(v / resources[r].one))
		}
	}
}

// minMinutes is the minimum number of sampled minutes for an hour to be used.
const minMinutes = 10

// Hour summarizes one resource in one hour of the week, in the resource's unit. Values are within 4.5%
// of the measurements.
type Hour struct {
	// Minutes is the number of samples, with older weeks weighted less. It is about 200 for an instance
	// that always runs. An hour needs at least 10 to be used.
	Minutes       float64
	P50, P95, Max float64
}

// Known reports whether the hour has enough samples.
func (h Hour) Known() bool { return h.Minutes >= minMinutes }

func (w *week) hour(r Resource, hour int) Hour {
	s := &w.Sketches[r][hour]
	one := resources[r].one
	return Hour{
		Minutes: s.minutes(),
		P50:     one * valueOf(s.quantile(0.5)),
		P95:     one * valueOf(s.quantile(0.95)),
		Max:     one * valueOf(s.quantile(1)),
	}
}

// known returns how many hours have enough samples of a resource.
func (w *week) known(r Resource) int {
	n := 0
	for h := range Hours {
		if w.Sketches[r][h].minutes() >= minMinutes {
			n++
		}
	}
	return n
}

// peak is an instance's usage in its busiest hour.
type peak struct {
	hour     int
	p95, max float64
	known    int
}

// peak returns the hour with the highest p95, and the maximum of the whole week.
func (w *week) peak(r Resource) peak {
	p := peak{}
	var high, top uint8
	for h := range Hours {
		s := &w.Sketches[r][h]
		if s.minutes() < minMinutes {
			continue
		}
		p.known++
		if q := s.quantile(0.95); q > high || p.known == 1 {
			high = q
			p.hour = h
		}
		top = max(top, s.quantile(1))
	}

	p.p95 = resources[r].one * valueOf(high)
	p.max = resources[r].one * valueOf(top)
	return p
}
