package digest

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// A digest dominates a tick if it has dominantShare of the instance's statement time, and at least
	// dominantTime. Without that minimum, any statement would dominate an idle instance.
	dominantShare = 0.35
	dominantTime  = 50 * time.Millisecond
	// promotedShare is the share of all candidates' time that one candidate needs to replace a digest.
	promotedShare = 0.1
	// maxCandidates limits the candidates of an instance per tick. The limit is doubled for long
	// statements.
	maxCandidates = 256
	// maxOverflowed bounds each generation of Table.overflowed.
	maxOverflowed = 1024
	// While "other" dominates, the kernel reports sampleSize of its statements individually in each
	// sampleEvery interval.
	sampleSize  = 1000
	sampleEvery = 2 * time.Second
)

// candidateSet finds the heavy statements among those that have no digest because the table is full.
type candidateSet struct {
	// candidates accumulates counts by digest key until the next tick.
	candidates map[uint64]*candidate
	// otherTime and fixedTime are the time of "other" and of all fixed digests at the last tick.
	otherTime, fixedTime time.Duration
	// sampled is the start of the last sample. remaining is how many statements that sample still needs.
	sampled   time.Time
	remaining int
}

type candidate struct {
	Kept
	hash   uint64
	counts counts
}

func dominates(part, total time.Duration) bool {
	return part >= dominantTime && float64(part) >= dominantShare*float64(total)
}

// enter adds a statement to its candidate. It returns false if there are too many candidates.
func (c *candidateSet) enter(k Kept, hash uint64, one *counts) bool {
	found := c.candidates[k.Key]
	if found == nil {
		if n := len(c.candidates); n >= 2*maxCandidates || n >= maxCandidates && one.sum < dominantTime {
			return false
		}
		if c.candidates == nil {
			c.candidates = map[uint64]*candidate{}
		}
		found = &candidate{Kept: k, hash: hash}
		c.candidates[k.Key] = found
	}

	found.cover = found.cover.with(k.cover.evidence)
	found.counts.add(one)
	return true
}

// countAsOther makes the kernel count a text as "other". It does nothing while a sample is in progress,
// because the kernel would stop reporting all texts that count as "other".
func (t *Table) countAsOther(in *instance, hash uint64, s textInfo) {
	if in.promotion.remaining > 0 {
		in.promotion.remaining--
		return
	}
	t.countKernelError(t.kernel.MapText(in.ID, hash, NumberOther, s.holds))
}

// promote processes the candidates at the end of a tick. If statements without a digest dominate, the
// heaviest replace existing digests. The rest count as "other".
func (t *Table) promote(in *instance, now time.Time) (err error) {
	c := &in.promotion
	candidates := slices.SortedFunc(maps.Values(c.candidates), func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(b.counts.sum, a.counts.sum), cmp.Compare(a.Key, b.Key))
	})
	c.candidates = nil
	var entered time.Duration
	for _, k := range candidates {
		entered += k.counts.sum
	}

	crowded := !in.Off && in.Top > 0 && dominates(in.other.sum-c.otherTime+entered, in.tickTime()+entered)
	for _, k := range candidates {
		e := in.byKey[k.Key]
		if e == nil && crowded && err == nil && float64(k.counts.sum) >= promotedShare*float64(entered) {
			e, err = t.displace(in, k)
		}
		if e != nil {
			e.pending.add(&k.counts)
		} else {
			in.other.add(&k.counts)
		}
	}

	if err != nil || !crowded || in.seen[NumberOther] == nil || now.Sub(c.sampled) < sampleEvery {
		return err
	}

	c.sampled = now
	c.remaining = sampleSize
	return t.dropStray(in, NumberOther)
}

// displace creates a digest for a candidate. If the table is full, it evicts another digest first.
func (t *Table) displace(in *instance, k *candidate) (*entry, error) {
	if t.full(in) {
		if err := t.evict(t.evictionSource(in), 1); err != nil {
			return nil, err
		}
	}

	e, ok := t.revive(in, k.Kept)
	if !ok {
		return nil, nil
	}

	e.hash = k.hash
	t.mapText(in, k.hash, e, k.textInfo())
	return e, nil
}

// tickTime is the statement time since the last tick.
func (in *instance) tickTime() time.Duration {
	total := in.fixedTime() - in.promotion.fixedTime
	for _, e := range in.byKey {
		total += e.pending.sum
	}
	return total
}

func (in *instance) fixedTime() (total time.Duration) {
	for _, f := range in.fixed() {
		total += f.sum
	}
	return total
}
