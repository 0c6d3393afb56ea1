package digest

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// unlistedPeriod is shorter than the time that a diagnosis needs to name a statement.
const unlistedPeriod = 20 * time.Second

// unlistedCounts collects what the digests outside the top list add to "other".
type unlistedCounts struct {
	byKey  map[uint64]*state.UnlistedDigest
	latest *state.Unlisted
	// otherCalls is the count of "other" at latest.Until.
	otherCalls uint64
}

// add takes the pending counts of a digest.
func (u *unlistedCounts) add(e *entry) {
	if u.byKey == nil {
		u.byKey = map[uint64]*state.UnlistedDigest{}
	}

	d := u.byKey[e.key]
	if d == nil {
		if len(u.byKey) >= maxNumbers {
			return
		}
		d = &state.UnlistedDigest{ID: digestID(e.key), First: e.active}
		u.byKey[e.key] = d
	}

	c := &e.pending
	d.Calls += c.total() + c.batched
	d.Batched += c.batched
	d.Rows += c.rows
	d.Busy += c.sum
	d.CPU += c.split.CPU
}

// Unlisted returns the latest period of an instance's digests outside the top list. The result is read-only.
func (t *Table) Unlisted(id string) *state.Unlisted {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.instances[id]
	now := t.now()
	if in == nil {
		return nil
	}

	u := &in.unlisted
	calls := in.other.total() + in.other.batched
	if u.latest != nil && (calls == u.otherCalls || now.Sub(u.latest.Until) < unlistedPeriod) {
		return u.latest
	}

	next := &state.Unlisted{Until: now, Untracked: calls - u.otherCalls}
	next.Digests = make([]state.UnlistedDigest, 0, len(u.byKey))
	for _, d := range u.byKey {
		next.Digests = append(next.Digests, *d)
		next.Untracked -= min(next.Untracked, d.Calls)
	}

	slices.SortFunc(next.Digests, func(a, b state.UnlistedDigest) int { return cmp.Compare(a.ID, b.ID) })
	*u = unlistedCounts{latest: next, otherCalls: calls}
	return next
}
