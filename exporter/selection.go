package exporter

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// minDigests per instance are exported even if the scrape exceeds maxSamples.
	minDigests = 10
	// scoreHalfLife is short, so that the statement behind an incident gets its series while that lasts.
	scoreHalfLife = 5 * time.Minute
	// An exported digest stays for minExported, and then until another has incumbentFactor times its score. Each
	// replacement creates series in Prometheus.
	minExported     = 2 * time.Minute
	incumbentFactor = 2
)

// digestSelector chooses which of a snapshot's digests get series. It adds the increase of the rest to "other", so
// that no counter decreases and the rates add up to the instance's. It is safe for concurrent use.
type digestSelector struct {
	mu        sync.Mutex
	instances map[string]*selection
}

// selection is the state of one instance.
type selection struct {
	updated time.Time
	digests map[string]*candidate
	// folded is what digests counted while they were not exported.
	folded state.Digest
}

type candidate struct {
	last state.Digest
	// time and errors are scores.
	time, errors float64
	// series is nil unless the digest is exported.
	series   *state.Digest
	admitted time.Time
}

// snapshot returns a copy of the source's snapshot with at most limit digests per instance. It reads the source under
// the lock, so that concurrent scrapes process snapshots in order.
func (ds *digestSelector) snapshot(src Source, limit int) *state.Snapshot {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	latest := completeSnapshot(src)
	if latest == nil {
		return nil
	}
	snap := *latest
	snap.Instances = slices.Clone(snap.Instances)
	limit = min(limit, fairShare(snap.Instances, digestBudget(len(snap.Instances))))
	previous := ds.instances
	ds.instances = make(map[string]*selection, len(previous))
	for i := range snap.Instances {
		in := &snap.Instances[i]
		s := cmp.Or(previous[in.ID], &selection{})

		ds.instances[in.ID] = s
		if in.Statements != nil {
			in.Statements = new(*in.Statements)
			in.Statements.Digests = s.update(in.Statements.Digests, limit, snap.Time)
		}
	}
	return &snap
}

// digestBudget returns how many digests a node exports. The wait classes of a digest take the samples of two more.
func digestBudget(instances int) int {
	most := state.MostShown(instances)
	return max(most-2*minDetailed*instances, min(most, minDigests*instances))
}

// fairShare returns the highest limit per instance that keeps the node within its budget of digests.
func fairShare(instances []state.InstanceStatus, budget int) int {
	demand := make([]int, len(instances))
	for i := range instances {
		if s := instances[i].Statements; s != nil {
			for j := range s.Digests {
				if !state.IsSpecialDigest(s.Digests[j].ID) {
					demand[i]++
				}
			}
		}
	}

	slices.Sort(demand)
	for i, n := range demand {
		if share := budget / (len(demand) - i); n > share {
			return share
		}
		budget -= n
	}
	return math.MaxInt
}

// update returns the digests to export, in the order of all.
func (s *selection) update(all []state.Digest, limit int, now time.Time) []state.Digest {
	previous := s.digests
	decay := math.Exp2(-max(0, now.Sub(s.updated).Seconds()) / scoreHalfLife.Seconds())
	s.digests = make(map[string]*candidate, len(all))
	s.updated = now
	candidates := make([]*candidate, 0, len(all))
	increases := make([]state.Digest, 0, len(all))
	var special []state.Digest
	for _, d := range all {
		if state.IsSpecialDigest(d.ID) {
			special = append(special, d)
			continue
		}

		c := previous[d.ID]
		if c == nil || !c.last.Since.Equal(d.Since) || d.Duration.Count < c.last.Duration.Count {
			c = &candidate{}
		}

		increase := digestIncrease(d, &c.last)
		c.last = d
		increases = append(increases, increase)
		c.time = c.time*decay + float64(max(increase.Duration.Sum, increase.Load.Total()))
		c.errors = c.errors*decay + float64(increase.Errors)
		s.digests[d.ID] = c
		candidates = append(candidates, c)
	}

	chosen := choose(slices.Clone(candidates), limit, now)
	out := make([]state.Digest, 0, len(chosen)+len(special))
	for i, c := range candidates {
		if !chosen[c] {
			c.series = nil
			s.folded = addDigests(s.folded, &increases[i])
			continue
		}
		if c.series == nil {
			c.series = &state.Digest{ID: c.last.ID, Since: c.last.Since}
			c.admitted = now
			if previous[c.last.ID] == c {
				c.series.Since = now // starts initialZeroPeriod
			}
		}

		*c.series = addDigests(*c.series, &increases[i])
		c.series.Operation = c.last.Operation
		c.series.Text = c.last.Text
		out = append(out, *c.series)
	}

	for _, d := range special {
		if d.ID == state.DigestOther {
			d = addDigests(d, &s.folded)
		}
		out = append(out, d)
	}
	return out
}

// choose gives about a fifth of the slots to the digests with the most errors, and the rest to those with the most time.
func choose(all []*candidate, limit int, now time.Time) map[*candidate]bool {
	chosen := map[*candidate]bool{}
	take := func(slots int, score func(*candidate) float64, eligible func(*candidate) bool) {
		weight := func(c *candidate) float64 {
			if c.series != nil {
				return incumbentFactor * score(c)
			}
			return score(c)
		}
		slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(weight(b), weight(a)) })
		for _, c := range all {
			if slots > 0 && len(chosen) < limit && eligible(c) {
				chosen[c] = true
				slots--
			}
		}
	}
	byTime := func(c *candidate) float64 { return c.time }
	byErrors := func(c *candidate) float64 { return c.errors }
	take(limit, byTime, func(c *candidate) bool { return c.series != nil && now.Sub(c.admitted) < minExported })
	take(max(1, limit/5), byErrors, func(c *candidate) bool { return c.errors >= 1 })
	take(limit, byTime, func(*candidate) bool { return true })
	return chosen
}

// digestIncrease subtracts the counters of old from d.
func digestIncrease(d state.Digest, old *state.Digest) state.Digest {
	d.Errors = d.Errors - old.Errors
	d.Rows = d.Rows - old.Rows
	d.Batched = d.Batched - old.Batched
	d.Abandoned = d.Abandoned - old.Abandoned
	d.Time = d.Time.Since(old.Time)
	d.Load = d.Load.Since(old.Load)
	buckets := d.Duration.Native
	d.Duration = state.Distribution{Count: d.Duration.Count - old.Duration.Count, Sum: d.Duration.Sum - old.Duration.Sum}
	if d.Duration.Count > 0 {
		d.Duration.Native = map[int]uint64{}
		for i, n := range buckets {
			if was := old.Duration.Native[i]; n > was {
				d.Duration.Native[i] = n - was
			}
		}
	}
	return d
}

// addDigests adds the counters of more to d.
func addDigests(d state.Digest, more *state.Digest) state.Digest {
	d.Errors = d.Errors + more.Errors
	d.Rows = d.Rows + more.Rows
	d.Batched = d.Batched + more.Batched
	d.Abandoned = d.Abandoned + more.Abandoned
	d.Time = d.Time.Plus(more.Time)
	d.Load = d.Load.Plus(more.Load)
	d.Duration = addDistributions(d.Duration, more.Duration)
	return d
}
