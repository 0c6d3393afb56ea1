package supply

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// changeFactor is the rise of a ratio that a different mix of statements does not explain.
	changeFactor = 3
	// missRate is the misses per second that any disk serves unnoticed.
	missRate = 10
	// warm is the share of its limit below which a cache is still being filled.
	warm = 0.5
)

// lookups adds up the requests to a cache, and the calls that made them.
type lookups struct{ requests, misses, calls float64 }

func (l lookups) plus(p *trend.Summary) lookups {
	hits := float64(p.Activity.CacheHits)
	misses := float64(p.Activity.CacheMisses)
	return lookups{l.requests + hits + misses, l.misses + misses, l.calls + float64(p.Total.Calls)}
}

func (l lookups) missShare() float64 { return l.misses / max(1, l.requests) }
func (l lookups) perCall() float64   { return l.requests / max(1, l.calls) }

// outgrown finds a full cache that the same work misses more than it did. If statements ask for more, as a new scan
// does, they are the cause.
func (s series) outgrown() (Shortage, bool) {
	usual := s.usualMisses()
	misses := func(i int) bool {
		return lookups{}.plus(&s.points[i]).missShare() >= max(changeFactor*usual, usual+s.misses)
	}
	r, ok := s.latest(func(i int) bool { return misses(i) && s.displaces(i) }, readingGap)
	if !ok {
		return Shortage{}, false
	}

	var before, during lookups
	for i := range s.points[:r.to+1] {
		switch p := &s.points[i]; {
		case p.Restarts > 0:
			before = lookups{} // the cache is cold
		case i < r.from && p.Activity.HasEngine && !misses(i):
			before = before.plus(p)
		case i > r.from || i == r.to: // the first reading also covers earlier calls
			during = during.plus(p)
		}
	}

	found := s.atLimit(r)
	found.Misses = during.missShare()
	found.UsualMisses = before.missShare()
	return found, during.perCall() <= changeFactor*before.perCall()
}

// usualMisses is the lower quartile of the readings.
func (s series) usualMisses() float64 {
	var shares []float64
	for i := range s.points {
		if l := (lookups{}).plus(&s.points[i]); l.requests > 0 {
			shares = append(shares, l.missShare())
		}
	}
	if shares == nil {
		return 0
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/4]
}

// displaces reports whether the misses at a point are due to the cache's size, and cost something.
func (s series) displaces(i int) bool {
	p := &s.points[i]
	now, measured := s.at(i)
	if !measured || p.Rate(p.Activity.CacheMisses) < missRate {
		return false
	}
	if s.kind == state.SupplyKeyCache {
		before, _ := s.at(max(0, i-1)) // another query reads the evictions, not always in the same step
		return now.Overflows > 0 || before.Overflows > 0
	}
	readsDisk := p.Activity.ReadBytes > 0 || p.Total.Time.DiskReadBytes > 0
	return readsDisk && (now.Used == 0 || reaches(now, warm, 0))
}
