package trend

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Histogram counts durations in the buckets of a Prometheus native histogram. With schema s, bucket i
// covers (2^((i-1)/2^s), 2^(i/2^s)] seconds.
type Histogram struct {
	Schema  int
	Buckets map[int]uint64
}

// maxSchema is the highest resolution that Prometheus supports. The lowest is -maxSchema/2.
const maxSchema = 8

// add adds buckets that have the same schema as h.
func (h *Histogram) add(other map[int]uint64) {
	if h.Buckets == nil {
		h.Buckets = make(map[int]uint64, len(other))
	}
	for i, n := range other {
		h.Buckets[i] += n
	}
}

// minus returns the increase since old. A bucket that decreased is treated as reset.
func (h Histogram) minus(old Histogram) Histogram {
	out := Histogram{Schema: h.Schema}
	for i, n := range h.Buckets {
		if h.Schema == old.Schema {
			n = Increase(n, old.Buckets[i])
		}
		if n > 0 {
			if out.Buckets == nil {
				out.Buckets = map[int]uint64{}
			}
			out.Buckets[i] = n
		}
	}
	return out
}

// remove subtracts a part of h that has the same or a coarser schema.
func (h Histogram) remove(part Histogram) {
	width := 1 << max(0, h.Schema-part.Schema)
	for key, n := range part.Buckets {
		for i := key * width; i > (key-1)*width; i-- {
			if taken := min(n, h.Buckets[i]); taken > 0 {
				h.Buckets[i] -= taken
				n -= taken
			}
		}
	}
}

// Quantile returns the quantile q (0 to 1), interpolated within its bucket, or 0 for an empty histogram.
func (h Histogram) Quantile(q float64) time.Duration {
	var count float64
	for _, n := range h.Buckets {
		count += float64(n)
	}
	if count == 0 || h.Schema > maxSchema || h.Schema < -maxSchema/2 {
		return 0
	}

	rank := min(max(q, 0), 1) * count
	width := math.Exp2(-float64(h.Schema))
	var below, last float64
	for _, i := range slices.Sorted(maps.Keys(h.Buckets)) {
		n := float64(h.Buckets[i])
		if n == 0 {
			continue
		}
		// Bucket bounds grow exponentially, so interpolate on a logarithmic scale, as Prometheus does.
		last = math.Exp2((float64(i) - 1 + (rank-below)/n) * width)
		if below+n >= rank {
			break
		}
		below += n
	}
	return Seconds(last)
}

// Seconds converts seconds to a duration without overflow.
func Seconds(s float64) time.Duration {
	ns := s * float64(time.Second)
	switch {
	case !(ns > 0):
		return 0
	case ns >= math.MaxInt64:
		return math.MaxInt64
	}
	return time.Duration(ns)
}

// Increase returns the increase of a counter. A decrease means that the counter was reset, so the increase
// is its current value.
func Increase[T uint64 | int64 | time.Duration](now, old T) T {
	if now < old {
		return max(now, 0)
	}
	return now - old
}
