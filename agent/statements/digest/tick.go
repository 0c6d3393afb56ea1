package digest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Tick reads the kernel's counters and returns the digests by instance ID. Each list has the top
// digests, heaviest first, followed by "other", "unsampled", "tls", "none" and, if it has counts,
// "batch". If an instance's counters cannot be read, Tick returns its previous values and an error.
func (t *Table) Tick() (map[string][]state.Digest, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	var errs []error
	// Read all counters before any eviction, which takes the final counts of a digest.
	for _, in := range t.instances {
		errs = append(errs, t.read(in, now))
	}

	for _, in := range t.instances {
		errs = append(errs, t.trim(in), t.promote(in, now))
		t.requestTexts(in, now)
		t.expandScripts(in)
	}

	out := make(map[string][]state.Digest, len(t.instances))
	for id, in := range t.instances {
		out[id] = in.publish(now)
	}
	return out, errors.Join(errs...)
}

// TickOne is Tick for one instance. The others keep counting until their own tick.
func (t *Table) TickOne(id string) ([]state.Digest, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.instances[id]
	now := t.now()
	if in == nil {
		return nil, nil
	}
	err := errors.Join(t.read(in, now), t.trim(in), t.promote(in, now))
	t.requestTexts(in, now)
	t.expandScripts(in)
	return in.publish(now), err
}

// Changed reports whether events, evictions or settings have changed an instance's digests since its last tick. It does
// not read the kernel's counters.
func (t *Table) Changed(id string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.instances[id]
	return in != nil && in.changed
}

// publish ends an instance's tick.
func (in *instance) publish(now time.Time) []state.Digest {
	in.updateScores(now)
	in.choose(now)
	in.flushPending()
	in.changed = false
	return in.digests()
}

// Totals are the sums of all digests that an instance has had.
type Totals struct {
	Abandoned uint64
	Time      state.TimeSplit
	Idle      time.Duration
	// ExtraStatements counts the statements after the first of each text, which the kernel does not count.
	ExtraStatements uint64
}

func (t *Totals) add(c *counts) {
	t.Abandoned += c.abandoned
	t.Idle += c.idle
	t.Time = t.Time.Plus(c.split)
}

// Totals returns an instance's totals as of the last Tick. They never decrease.
func (t *Table) Totals(id string) Totals {
	t.mu.Lock()
	defer t.mu.Unlock()
	in, ok := t.instances[id]
	if !ok {
		return Totals{}
	}
	totals := in.listed
	for _, f := range in.fixed() {
		totals.add(f.counts)
	}
	return totals
}

// fixedDigest is a digest with a reserved ID, such as "other", that does not represent a single text.
type fixedDigest struct {
	id string
	*counts
}

func (in *instance) fixed() []fixedDigest {
	return []fixedDigest{
		{state.DigestOther, &in.other}, {state.DigestUnsampled, &in.unsampled},
		{state.DigestTLS, &in.tls}, {state.DigestNone, &in.none}, {state.DigestBatch, &in.batch},
	}
}

// read collects the kernel's counters for one instance.
func (t *Table) read(in *instance, now time.Time) error {
	t.ticks++
	in.noIdle = false
	in.noStale = false
	if k, ok := t.kernel.(incrementalKernel); ok {
		changed, err := k.ChangedDigestsOf(in.ID)
		t.merge(in, changed, now)
		return errors.Join(err, t.sweep(in))
	}

	all, err := t.kernel.Digests(in.ID)
	if err != nil {
		return fmt.Errorf("read digests of %q: %w", in.ID, err)
	}

	t.merge(in, all, now)
	in.forget(t.ticks)
	return t.sweep(in)
}

// merge adds the increase of the given counters since their last reading.
func (t *Table) merge(in *instance, all []Counts, now time.Time) {
	for i := range all {
		k := &all[i]
		c := all[i].counts()
		if e, ok := in.byNumber[k.Number]; ok {
			d := c.since(&e.kernel)
			e.kernel = *c
			e.read = t.ticks
			if succeeded(d, c) {
				in.learn(e, Accepted)
			}
			if !d.isZero() {
				e.active = now
				e.pending.add(d)
			}
			continue
		}

		before := in.seen[k.Number]
		if before == nil {
			before = new(stray)
		}

		in.fixedCounts(k.Number).add(c.since(&before.counts))
		in.seen[k.Number] = &stray{counts: *c, read: t.ticks}
	}
}

// forget resets the last reading of each counter that no longer exists in the kernel.
func (in *instance) forget(tick uint64) {
	for _, e := range in.byNumber {
		if e.read != tick {
			e.kernel = counts{}
		}
	}
	for number, s := range in.seen {
		if s.read != tick {
			delete(in.seen, number)
		}
	}
}

// fixedCounts returns the fixed digest for a number that has no table entry. A number of at least FirstNumber
// belongs to a digest that was evicted while one of its statements was running.
func (in *instance) fixedCounts(number uint32) *counts {
	switch number {
	case NumberNone:
		return &in.none
	case NumberTLS:
		return &in.tls
	case NumberUnsampled:
		return &in.unsampled
	case NumberBatch:
		return &in.batch
	}
	return &in.other
}

// sweep removes unused digest numbers from the kernel. If the table has capacity, it also removes
// NumberOther. The kernel then reports the statements of "other" individually to Count, so the most
// frequent ones get a digest first.
func (t *Table) sweep(in *instance) error {
	for number := range in.seen {
		if number < FirstNumber && (number != NumberOther || !t.pollCapacity(in)) {
			continue
		}
		if err := t.dropStray(in, number); err != nil {
			return err
		}
	}
	return nil
}

// dropStray removes a number from the kernel and from in.seen.
func (t *Table) dropStray(in *instance, number uint32) error {
	last, err := t.kernel.DropDigest(in.ID, number)
	if err != nil {
		t.countKernelError(err)
		return fmt.Errorf("drop digest %d of %q: %w", number, in.ID, err)
	}
	in.other.add(last.counts().since(&in.seen[number].counts))
	delete(in.seen, number)
	return nil
}

// flushPending adds each digest's pending counts to its published total, or to "other" if it is not shown.
func (in *instance) flushPending() {
	for _, e := range in.byKey {
		if e.pending.isZero() {
			continue
		}
		if e.shown {
			e.published = nil
			e.counted.add(&e.pending)
			in.listed.add(&e.pending)
		} else {
			in.other.add(&e.pending)
			in.unlisted.add(e)
		}
		e.pending = counts{}
	}

	in.promotion.fixedTime = in.fixedTime()
	in.promotion.otherTime = in.other.sum
}

// digests returns a copy of the top digests and the fixed digests.
func (in *instance) digests() []state.Digest {
	entries := make([]*entry, 0, in.shown)
	for _, e := range in.byKey {
		if e.shown {
			entries = append(entries, e)
		}
	}

	slices.SortFunc(entries, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(b.counted.sum, a.counted.sum), cmp.Compare(a.number, b.number))
	})
	out := make([]state.Digest, 0, len(entries)+5)
	for _, e := range entries {
		if e.published == nil {
			e.published = e.counted.native()
		}
		if e.id == "" {
			e.id = digestID(e.key)
		}
		d := e.counted.digest(e.id, e.published)
		d.Operation = e.operation
		d.Text = e.text
		d.Since = e.since
		out = append(out, d)
	}

	for _, f := range in.fixed() {
		if f.id != state.DigestBatch || !f.isZero() {
			out = append(out, f.digest(f.id, f.native()))
		}
	}
	return out
}
