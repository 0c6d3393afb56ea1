package digest

import (
	"slices"
	"strconv"
	"time"
)

// resendEvery limits how often the text of one digest is requested again.
const resendEvery = 20 * time.Second

// resendState is what a digest needs to have the kernel report its text again.
type resendState struct {
	requested time.Time
	// prepared is the hash of a text that may run again without arriving again, or 0. several is true if there are more.
	prepared uint64
	several  bool
}

func (r *resendState) notePrepared(hash uint64) {
	r.several = r.several || r.prepared != 0 && r.prepared != hash
	r.prepared = hash
}

// SampleLost tells the table that the caller no longer has a text of a digest. The kernel reports one again while the
// digest is in the top list and runs.
func (t *Table) SampleLost(id, digest string) {
	key, err := strconv.ParseUint(digest, 16, 64)
	if err != nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.instances[id]
	if in == nil || in.byKey[key] == nil {
		return
	}

	if in.lostSamples == nil {
		in.lostSamples = map[uint64]bool{}
	}
	in.lostSamples[key] = true
}

// requestTexts has the kernel report the texts whose samples are lost. A script provides those of its statements.
func (t *Table) requestTexts(in *instance, now time.Time) {
	if len(in.lostSamples) == 0 || !in.Samples {
		return
	}

	isWanted := func(key uint64) bool { return in.lostSamples[key] && in.byKey[key].shown }
	for _, e := range in.byKey {
		wanted := isWanted(e.key) || slices.ContainsFunc(e.parts, func(p part) bool { return isWanted(p.Key) })
		runs := e.hash != 0 && e.calls >= recurringCalls && now.Sub(e.active) < stoppedAfter
		if wanted && runs && !e.resend.several && now.Sub(e.resend.requested) >= resendEvery {
			t.requestText(in, e, now)
		}
	}
}

// requestText removes the kernel's counter of a digest, so that the kernel treats its next call as a new text. The
// digest keeps its number and its counts, and mapping that text creates the counter again.
func (t *Table) requestText(in *instance, e *entry, now time.Time) {
	e.resend.requested = now
	last, err := t.kernel.DropDigest(in.ID, e.number)
	if err != nil {
		t.countKernelError(err)
		return
	}

	e.pending.add(last.counts().since(&e.kernel))
	e.kernel = counts{}

	// Calls that are under way, and those of a prepared statement, now arrive as records with only a hash.
	for _, hash := range []uint64{e.hash, e.resend.prepared} {
		if hash != 0 {
			t.evicted.put(in.serial, hash, e.kept(), len(t.evicted.young) >= maxEvicted)
		}
	}

	delete(in.lostSamples, e.key)
	for _, p := range e.parts {
		delete(in.lostSamples, p.Key)
	}
}
