package digest

import "time"

// The kernel reports the text and the result of each change, within a budget of some thousand events a second. An
// application that repeats a change thousands of times would spend that budget, and a rare DROP would be lost. The table
// therefore mutes such a text: the kernel counts it like any other, and its executions have no records.
const (
	// A text is muted at its floodOfText-th event in a second in which the instance's changes have had floodOfInstance.
	floodOfInstance = 1000
	floodOfText     = 20
	// A digest is reported again once it has had fewer than calmCalls within calmPeriod.
	calmCalls  = 20
	calmPeriod = 10 * time.Second
)

// floods follows the rate of an instance's changes.
type floods struct {
	// events and byHash count from second on.
	second time.Time
	events int
	byHash map[uint64]int
	// muted is by the digest's key.
	muted map[uint64]*mutedDigest
}

type mutedDigest struct {
	temporary bool
	// calls is entry.calls at the time checked.
	calls   uint64
	checked time.Time
}

// mutes counts an event of a change, and reports whether the kernel should stop reporting its text.
func (f *floods) mutes(hash uint64, e *entry, now time.Time) bool {
	if now.Sub(f.second).Abs() >= time.Second {
		f.second = now
		f.events = 0
		f.byHash = map[uint64]int{}
	}

	f.events++
	f.byHash[hash]++
	if f.events < floodOfInstance || f.byHash[hash] < floodOfText {
		return false
	}

	if f.muted == nil {
		f.muted = map[uint64]*mutedDigest{}
	}
	if f.muted[e.key] == nil {
		f.muted[e.key] = &mutedDigest{temporary: e.temporary, calls: e.calls, checked: now}
	}
	return true
}

// Muted says which changes of an instance have had no records since the last call of Table.CheckFloods.
type Muted struct {
	// Temporary is DDL for temporary tables, and Other any other change.
	Temporary, Other bool
}

// CheckFloods makes the kernel report the changes again whose flood has ended.
func (t *Table) CheckFloods(id string) (m Muted) {
	t.mu.Lock()
	defer t.mu.Unlock()

	in, ok := t.instances[id]
	if !ok {
		return m
	}

	now := t.now()
	for key, d := range in.floods.muted {
		m.Temporary = m.Temporary || d.temporary
		m.Other = m.Other || !d.temporary

		e := in.byKey[key]
		switch {
		case e == nil: // it was evicted
			delete(in.floods.muted, key)
		case now.Sub(d.checked).Abs() < calmPeriod:
		case e.calls-min(d.calls, e.calls) >= calmCalls:
			d.calls = e.calls
			d.checked = now
		case t.renumber(in, e):
			delete(in.floods.muted, key)
		}
	}
	return m
}
