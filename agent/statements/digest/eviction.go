package digest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/ordering"
)

// belowShare reports whether an instance has less than an equal share of the node's digests. Others can use that
// share until it needs it.
func (t *Table) belowShare(in *instance) bool {
	return len(in.byKey) < min(maxNumbers, t.capacity/len(t.instances))
}

// full reports whether a new digest for the instance requires an eviction.
func (t *Table) full(in *instance) bool {
	return len(in.byKey) >= maxNumbers || t.numbers >= t.capacity
}

// pollCapacity reports whether the table could admit a recurring key. It checks at most once per pollEvery,
// and returns false in between.
func (t *Table) pollCapacity(in *instance) bool {
	now := t.now()
	if in.Off || now.Sub(in.capacityPolled) < pollEvery {
		return false
	}
	in.capacityPolled = now
	return !t.full(in) || t.belowShare(in) || len(t.evictionSource(in).idle(now, true, 1)) > 0
}

// admit creates a digest, or returns false if the table stays full. A recurring key (again) can replace
// a digest that has stopped, or has been idle for replaceAfter.
func (t *Table) admit(in *instance, key uint64, again bool) (*entry, bool) {
	if t.full(in) && !t.freeCapacity(in, again) {
		return nil, false
	}
	now := t.now()
	e := &entry{key: key, number: t.next, created: now, active: now, decayedAt: now}
	t.next++
	t.numbers++
	in.grown = true
	in.byKey[key] = e
	in.byNumber[e.number] = e
	return e, true
}

// revive recreates an evicted digest. It returns false if the table stays full.
func (t *Table) revive(in *instance, k Kept) (*entry, bool) {
	e, ok := t.admit(in, k.Key, true)
	if ok {
		in.resume(e, k)
	}
	return e, ok
}

// evictionSource returns the instance that must evict a digest so that the given instance can add one. This is
// the instance itself if it has used its share, and otherwise the instance with the most digests.
func (t *Table) evictionSource(in *instance) *instance {
	if t.belowShare(in) {
		return t.largest()
	}
	return in
}

// freeCapacity evicts digests that are idle, as instance.idle defines it.
// An instance below its share also gets active ones. It reports whether it evicted any.
func (t *Table) freeCapacity(in *instance, again bool) bool {
	from := t.evictionSource(in)
	if from != in {
		return t.evict(from, min(maxReplaced, len(from.byKey)-t.capacity/len(t.instances))) == nil
	}
	if !from.noIdle {
		from.noIdle = t.evictIdle(from, false, maxNumbers/8) == 0
		if !from.noIdle {
			return true
		}
	}

	if !again || from.noStale {
		return false
	}

	from.noStale = t.evictIdle(from, true, maxReplaced) == 0
	return !from.noStale
}

// evictIdle evicts up to n idle digests, and returns how many it evicted.
func (t *Table) evictIdle(in *instance, forRecurring bool, n int) int {
	var dropped int
	for _, e := range in.idle(t.now(), forRecurring, n) {
		if t.drop(in, e) == nil {
			dropped++
			t.stats.Evicted++
		}
	}
	return dropped
}

// largest returns the instance with the most digests.
func (t *Table) largest() *instance {
	var most *instance
	for _, in := range t.instances {
		if most == nil || len(in.byKey) > len(most.byKey) {
			most = in
		}
	}
	return most
}

// idle returns up to n digests that were idle for idleAfter: hidden ones first, then by idle time. A recurring key
// can also replace those that were idle for replaceAfter, and hidden ones that have stopped. It skips digests that
// have been shown for less than Sticky.
func (in *instance) idle(now time.Time, forRecurring bool, n int) []*entry {
	after := idleAfter
	if forRecurring {
		after = replaceAfter
	}

	var out []*entry
	for _, e := range in.byKey {
		isIdle := now.Sub(e.active) >= after || forRecurring && !e.shown && e.hasStopped(now)
		if isIdle && (!e.shown || now.Sub(e.since) >= Sticky) {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(a, b *entry) int {
		return cmp.Or(ordering.TrueFirst(!a.shown, !b.shown), a.active.Compare(b.active), cmp.Compare(a.number, b.number))
	})
	return out[:min(n, len(out))]
}

// trim evicts the digests of an instance that has turned them off.
func (t *Table) trim(in *instance) error {
	if !in.Off {
		return nil
	}
	return t.evict(in, len(in.byKey))
}

// evict removes n digests: hidden ones first, then those that were idle the longest.
func (t *Table) evict(in *instance, n int) error {
	all := make([]*entry, 0, len(in.byKey))
	for _, e := range in.byKey {
		all = append(all, e)
	}

	slices.SortFunc(all, func(a, b *entry) int {
		return cmp.Or(ordering.TrueFirst(!a.shown, !b.shown), a.active.Compare(b.active), cmp.Compare(a.number, b.number))
	})
	for _, e := range all[:min(n, len(all))] {
		if err := t.drop(in, e); err != nil {
			return err
		}
		t.stats.Evicted++
	}
	return nil
}

// drop removes a digest. Its counts since the last tick move to "other", and its published counts are
// discarded. If the kernel call fails, the digest stays.
func (t *Table) drop(in *instance, e *entry) error {
	last, err := t.kernel.DropDigest(in.ID, e.number)
	if err != nil {
		t.countKernelError(err)
		return fmt.Errorf("drop digest %d of %q: %w", e.number, in.ID, err)
	}

	in.other.add(last.counts().since(&e.kernel))
	in.other.add(&e.pending)
	if e.shown {
		in.shown--
	}
	if e.hash != 0 { // a statement that occurs only in scripts has no hash
		t.evicted.put(in.serial, e.hash, e.kept(), len(t.evicted.young) >= maxEvicted)
	}

	t.numbers--
	in.grown = true
	in.changed = true
	delete(in.lostSamples, e.key)
	delete(in.byKey, e.key)
	delete(in.byNumber, e.number)
	return nil
}
