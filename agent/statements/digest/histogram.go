package digest

import (
	"math"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// The bucket range, which matches the kernel's. The first bucket covers durations up to 2^-20 s, and the
// last covers those above 128 s.
const (
	lowestBucket  = -40
	highestBucket = 15
)

// bucketBounds returns the upper bounds of all buckets except the last, in nanoseconds. Durations are
// whole nanoseconds, so rounding the bounds down does not change any comparison.
func bucketBounds() [highestBucket - lowestBucket]int64 {
	var out [highestBucket - lowestBucket]int64
	for i := range out {
		out[i] = int64(math.Exp2(float64(lowestBucket+i)/2) * 1e9)
	}
	return out
}

var bounds = bucketBounds()

// bucketOf returns the bucket index of d in a Prometheus native histogram with schema 1.
func bucketOf(d time.Duration) int {
	low := 0
	high := len(bounds)
	for low < high {
		if m := (low + high) / 2; bounds[m] < int64(d) {
			low = m + 1
		} else {
			high = m
		}
	}
	return lowestBucket + low
}

// histogram stores the counts of consecutive buckets, starting at index low. Statements of one digest
// have similar durations, so most histograms need only a few buckets.
type histogram struct {
	low int
	n   []uint64
}

// add adds n to bucket i.
func (h *histogram) add(i int, n uint64) {
	switch {
	case n == 0:
		return
	case len(h.n) == 0:
		h.low = i
		h.n = append(h.n[:0], 0)
	case i < h.low:
		grown := make([]uint64, h.low-i+len(h.n))
		copy(grown[h.low-i:], h.n)
		h.low = i
		h.n = grown
	case i >= h.low+len(h.n):
		grown := make([]uint64, i-h.low+1)
		copy(grown, h.n)
		h.n = grown
	}
	h.n[i-h.low] += n
}

func (h *histogram) at(i int) uint64 {
	if i < h.low || i >= h.low+len(h.n) {
		return 0
	}
	return h.n[i-h.low]
}

// counts contains the counters of a digest.
type counts struct {
	errors, rows uint64
	sum, idle    time.Duration
	buckets      histogram
	// batched calls are untimed, so they are not in the histogram.
	batched, abandoned uint64
	split              state.TimeSplit
}

func (c *counts) add(d *counts) {
	c.errors += d.errors
	c.rows += d.rows
	c.sum += d.sum
	c.idle += d.idle
	c.batched += d.batched
	c.abandoned += d.abandoned
	c.split = c.split.Plus(d.split)
	for i, n := range d.buckets.n {
		c.buckets.add(d.buckets.low+i, n)
	}
}

func (c *counts) total() uint64 {
	var t uint64
	for _, n := range c.buckets.n {
		t += n
	}
	return t
}

// highest returns the highest non-empty bucket, or false if all are empty.
func (c *counts) highest() (int, bool) {
	for i := len(c.buckets.n) - 1; i >= 0; i-- {
		if c.buckets.n[i] > 0 {
			return c.buckets.low + i, true
		}
	}
	return 0, false
}

// since returns the increase from an earlier reading of the same counters. If any counter decreased, the
// counters were reset, and the increase is all of c.
func (c *counts) since(before *counts) *counts {
	// With thousands of sessions, sum overflows within months. The difference is still correct.
	fell := c.errors < before.errors || c.rows < before.rows || c.sum-before.sum < 0 ||
		c.batched < before.batched || c.abandoned < before.abandoned
	for i, n := range before.buckets.n {
		fell = fell || c.buckets.at(before.buckets.low+i) < n
	}
	if fell {
		before = new(counts)
	}

	d := &counts{
		errors: c.errors - before.errors, rows: c.rows - before.rows, sum: c.sum - before.sum, idle: c.idle - before.idle,
		batched: c.batched - before.batched, abandoned: c.abandoned - before.abandoned, split: c.split.Since(before.split),
	}
	for i, n := range c.buckets.n {
		at := c.buckets.low + i
		d.buckets.add(at, n-before.buckets.at(at))
	}
	return d
}

func (c *counts) isZero() bool {
	return c.errors == 0 && c.rows == 0 && c.sum == 0 && c.total() == 0 && c.batched == 0 && c.abandoned == 0 &&
		c.idle == 0 && c.split == state.TimeSplit{}
}

// digest copies the counts for a snapshot.
func (c *counts) digest(id string, native map[int]uint64) state.Digest {
	return state.Digest{
		ID: id, Errors: c.errors, Rows: c.rows, Duration: state.Distribution{Count: c.total(), Sum: c.sum, Native: native},
		Batched: c.batched, Abandoned: c.abandoned, Time: c.split, Idle: c.idle,
	}
}

// native copies the histogram for a snapshot.
func (c *counts) native() map[int]uint64 {
	native := map[int]uint64{}
	for i, n := range c.buckets.n {
		if n > 0 {
			native[c.buckets.low+i] = n
		}
	}
	return native
}
