package sample

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/ordering"
)

const (
	// A full store shrinks to trimmedBytes, because sorting it is expensive. The samples that are in use or prepared can
	// keep favoredBytes, so that a new one always has some time to come into use.
	trimmedBytes = maxBytes / 8 * 7
	favoredBytes = maxBytes / 4 * 3
	// inUseFor is how long a sample is in use after it was read. The statements of the top list are read at each step.
	inUseFor = time.Minute
)

// trim evicts samples from a full store, and returns the digests of those that had a text or marked the agent's own.
func (all *samples) trim(now time.Time) (evicted []string) {
	if all.bytes <= maxBytes {
		return nil
	}

	inUse := func(x Sample) bool { return x.Own || now.Sub(x.read) < inUseFor }
	newest := slices.SortedFunc(maps.Keys(all.byDigest), func(a, b string) int {
		return cmp.Or(all.byDigest[b].Time.Compare(all.byDigest[a].Time), cmp.Compare(a, b))
	})
	favored := slices.DeleteFunc(slices.Clone(newest), func(digest string) bool {
		x := all.byDigest[digest]
		return !inUse(x) && !x.Prepared
	})
	slices.SortStableFunc(favored, func(a, b string) int { return ordering.TrueFirst(inUse(all.byDigest[a]), inUse(all.byDigest[b])) })

	kept := &samples{byDigest: map[string]Sample{}}
	kept.fill(all, favored, favoredBytes)
	kept.fill(all, newest, trimmedBytes)

	for digest, x := range all.byDigest {
		_, stays := kept.byDigest[digest]
		if !stays && (x.Text != "" || x.Own) {
			evicted = append(evicted, digest)
		}
	}
	*all = *kept
	return evicted
}

// fill copies samples in the given order, until the next would exceed a size.
func (all *samples) fill(from *samples, digests []string, limit int) {
	for _, digest := range digests {
		x := from.byDigest[digest]
		_, known := all.byDigest[digest]
		if !known && all.bytes+x.size() > limit {
			return
		}
		all.put(digest, x)
	}
}
