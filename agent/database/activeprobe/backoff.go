package activeprobe

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// timedOut records a timeout. The request stays in flight until afterTimeout closes the connection.
func (w *worker) timedOut() time.Duration {
	kind := w.call.kind
	f := &Failure{Reason: ReasonTimeout, Detail: "no response within 2s"}
	w.failed(kind, timeout, f)
	// Before a greeting, no password was sent, so the login can be abandoned.
	if received := maxReply - w.conn.left.Load(); w.session == nil && received < minGreeting && w.triesAnotherPort(f) {
		return w.backoff()
	}
	if kind == state.ProbeRead {
		w.down()
		w.reportHung()
	}
	return w.afterTimeout(kind)
}

// afterTimeout closes the connection after too many timeouts.
func (w *worker) afterTimeout(kind string) time.Duration {
	w.timeouts++
	if w.timeouts < maxTimeouts || w.call != nil && kind == state.ProbeRead && time.Since(w.began) < w.readHangWait() {
		return w.target.Spec.Read
	}

	w.timeouts = 0
	if w.call != nil {
		if kind == state.ProbeWrite {
			w.hungWrites++
		} else {
			w.hungReads++
		}
	}

	w.disconnect()
	if kind == state.ProbeWrite {
		w.postponeWrite()
		return w.target.Spec.Read
	}
	return w.backoff()
}

// hangWait returns how long to wait for a hung read, or before the next heartbeat. hung is the number of
// connections that were closed with an unanswered request.
func hangWait(hung int) time.Duration {
	if hung < maxHung {
		return 0
	}
	return min(minHangWait<<min(hung-maxHung, 10), maxHangWait)
}

// readHangWait returns how long to wait for the login or read in flight. A login gets at least
// minHangWait. Otherwise a slow server could count a failed login that the probe never sees.
func (w *worker) readHangWait() time.Duration {
	p := hangWait(w.hungReads)
	if !w.loggedIn.Load() {
		p = max(p, minHangWait)
	}
	return p
}

// reportHung adds a note to the result when the worker keeps an unresponsive connection open.
func (w *worker) reportHung() {
	if w.hungReads < maxHung {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active.Note = fmt.Sprintf("%d connections were closed after timeouts: the next one waits for up to %v, so that sessions do not accumulate", w.hungReads, hangWait(w.hungReads))
}

// postponeWrite sets when the next heartbeat is tried after a failed one.
func (w *worker) postponeWrite() {
	p := w.target.Spec.WritePeriod
	w.writeAt = time.Now().Add(max(p, exponentialDelay(p, w.writeFails), hangWait(w.hungWrites)))
	w.writeFails++
}

// forgetWrite removes the last heartbeat result when heartbeats stop, so that an old failure is not
// reported forever. The failure counters remain. The caller must hold mu.
func (w *worker) forgetWrite() {
	w.active.Probes = slices.DeleteFunc(w.active.Probes, func(p state.ActiveProbe) bool { return p.Kind == state.ProbeWrite })
}

// backoff counts a consecutive failure and returns the delay before the next attempt.
func (w *worker) backoff() time.Duration {
	w.fails++
	return max(w.target.Spec.Read, exponentialDelay(w.target.Spec.Read, w.fails))
}

// exponentialDelay doubles a period n times, up to maxBackoff.
func exponentialDelay(p time.Duration, n int) time.Duration {
	for range min(n, 10) {
		p *= 2
	}
	return min(p, maxBackoff)
}
