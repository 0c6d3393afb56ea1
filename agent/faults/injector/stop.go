package injector

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Stop ends a fault. It does nothing to a fault that has already ended.
func (ma *Manager) Stop(uid string) (*state.Fault, error) {
	ma.mu.Lock()
	f, ok := ma.faults[uid]
	if !ok && !slices.Contains(ma.withdrawn, uid) {
		// The start request might still be in flight. Remember the UID to reject it.
		ma.withdrawn = append(ma.withdrawn, uid)
		ma.withdrawn = ma.withdrawn[max(0, len(ma.withdrawn)-keepWithdrawn):]
	}

	ma.mu.Unlock()
	if !ok {
		return nil, reject.Invalid(fmt.Errorf("unknown fault %q; run `mooringctl fault list` to see all faults", uid))
	}

	ma.end(uid, "stopped")
	ma.mu.Lock()
	defer ma.mu.Unlock()
	out := f.Fault
	if f.op == nil && out.Phase != state.FaultEnded {
		return &out, fmt.Errorf("fault %q cannot be stopped by this version of the agent: %s", uid, out.Err)
	}
	if out.Phase != state.FaultEnded {
		return &out, fmt.Errorf("fault %q could not be rolled back; the agent retries every %v: %s", uid, retryUndo, out.Err)
	}
	return &out, nil
}

// end rolls back a fault and verifies the result. A failed rollback is retried until it succeeds. Rules
// with a kernel deadline expire regardless.
func (ma *Manager) end(uid, reason string) {
	ma.Deactivate(uid)()
	ma.mu.Lock()
	defer ma.mu.Unlock()
	if f, ok := ma.faults[uid]; ok {
		ma.finish(f, reason)
	}
}

// finish rolls back and verifies a fault, like end. The caller holds mu.
func (ma *Manager) finish(f *activeFault, reason string) {
	if f.Phase == state.FaultEnded || f.op == nil {
		return
	}
	if f.timer != nil {
		f.timer.Stop()
	}

	ma.count(f)
	uid := f.UID
	early := ma.handlers.endedEarly(f)
	failed := ma.handlers.failed(f)
	if err := ma.executor.Undo(f.op); err != nil {
		f.Phase = state.FaultStuck
		f.Err = err.Error()
		f.timer = time.AfterFunc(retryUndo, func() { ma.end(uid, reason) })
		ma.log.Error("fault rollback failed", "component", "chaos", "uid", uid, "kind", f.Kind, "instance", f.Instance, "err", err)
		return
	}

	ma.markEnded(f, reason)
	f.Err = ""
	f.timer = nil
	if err := keeper.Disarm(keeperDir(ma.host), uid); err != nil {
		ma.log.Warn("cannot disarm the watchdog", "component", "chaos", "uid", uid, "err", err)
	}

	ma.verify(f)
	if reason == reasonEndedEarly && f.Err == "" {
		f.Err = early
	}
	if f.Err == "" {
		f.Err = failed
	}

	ma.log.Info("fault ended", "component", "chaos", "uid", uid, "kind", f.Kind, "instance", f.Instance, "reason", reason, "hits", f.Hits,
		"verified", f.Verified, "residue", f.Residue)
	ma.saveHistory()
	if ma.prober != nil {
		ma.prober.Soon(f.Instance)
	}
}

// endAll ends every active fault.
func (ma *Manager) endAll(reason string) {
	all := ma.Unfinished()
	for _, f := range all {
		ma.Deactivate(f.UID)
	}

	for _, f := range all {
		ma.end(f.UID, reason)
	}

	ma.mu.Lock()
	defer ma.mu.Unlock()
	for _, f := range ma.faults {
		if f.timer != nil {
			f.timer.Stop()
		}
	}
}

// Deactivate stops a fault from affecting packets, files and clocks, ahead of its rollback. The returned function
// waits, without the lock, for delayed packets and for programs to detach.
func (ma *Manager) Deactivate(uid string) (drain func()) {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	f := ma.faults[uid]
	if f == nil || f.op == nil || f.Phase == state.FaultEnded {
		return func() {}
	}

	ma.count(f) // removing an I/O rule also removes its counter
	var drains []func() error
	for _, c := range f.op.Changes {
		h, ok := ma.handlers.Of(c.Class).(deactivator)
		if !ok {
			continue
		}
		if drain, err := h.deactivate(c); err != nil {
			ma.log.Warn("cannot deactivate the fault before its rollback", "component", "chaos", "uid", uid, "class", c.Class, "err", err)
		} else if drain != nil {
			drains = append(drains, drain)
		}
	}

	return func() {
		for _, drain := range drains {
			if err := drain(); err != nil {
				ma.log.Warn("cannot drain the fault before its rollback", "component", "chaos", "uid", uid, "err", err)
			}
		}
	}
}

// count updates the hit count of f, if it can be read. The caller holds mu.
func (ma *Manager) count(f *activeFault) {
	if hits, err := ma.handlers.hits(f); err == nil {
		f.Hits = max(f.Hits, hits)
	}
}

// hits returns how often a fault has taken effect.
func (ha *Handlers) hits(f *activeFault) (uint64, error) {
	sum, err := f.limitHits()
	if err != nil {
		return 0, err
	}

	for _, c := range f.op.Changes {
		h, ok := ha.Of(c.Class).(hitCounter)
		if !ok {
			continue
		}
		n, err := h.Hits(c)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// counters reads how often the instance has hit each cgroup limit that the changes set.
func counters(changes []change.Change) (map[string]uint64, error) {
	all := map[string]uint64{}
	for _, c := range changes {
		if c.Class != change.File {
			continue
		}
		held, err := cgroup.Held(*c.File)
		if err != nil {
			return nil, fmt.Errorf("read the counter of %s: %w", filepath.Base(c.File.Path), err)
		}
		maps.Copy(all, held)
	}
	return all, nil
}

// limitHits returns how often the instance has hit the limits of f. It returns 0 if a previous agent
// started the fault or the cgroup was removed.
func (f *activeFault) limitHits() (uint64, error) {
	if f.initialCounters == nil {
		return 0, nil
	}

	now, err := counters(f.op.Changes)
	if errors.Is(err, cgroup.ErrGone) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}

	var sum uint64
	for name, n := range now {
		sum += n - min(n, f.initialCounters[name])
	}
	return sum, nil
}
