package resize

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// The delay between attempts to restore a size or a cache doubles from firstBackoff to lastBackoff.
const (
	firstBackoff = 10 * time.Second
	lastBackoff  = 5 * time.Minute
)

// enforcer reapplies saved sizes and bursts.
type enforcer struct {
	host       *host.Host
	kubelet    *kubelet.Monitor
	writer     *writer.Writer
	watcher    *writer.Watcher
	faults     Faults
	resizer    *resizer
	caches     *cacheKeeper
	sizes      *sizeStore
	operations *operationStore
	log        *slog.Logger

	// suspended describes the sizes whose enforcement is suspended.
	suspended atomic.Pointer[[]string]
}

// Notes describes the sizes that are not enforced because another process keeps overwriting them.
func (en *enforcer) Notes() []string {
	if notes := en.suspended.Load(); notes != nil {
		return *notes
	}
	return nil
}

// EnforceSizes reapplies the saved size of instances that have restarted or whose previous limits were restored. It
// must run on the goroutine that owns the writer.Watcher.
func (en *enforcer) EnforceSizes(ctx context.Context, snap *state.Snapshot) {
	for _, s := range en.sizesDue(snap, time.Now()) {
		in := s.find(snap)
		reason := "the instance restarted"
		if s.lost {
			reason = "its previous limits were restored by " + en.limitsWrittenBy(&s)
		}

		_, err := en.resizer.Restore(ctx, in.ID, cgroup.Size{CPUMillicores: s.CPUMillicores, MemoryBytes: s.MemoryBytes},
			Options{PodUID: s.PodUID, AboveRed: s.AboveRed})
		if err != nil {
			en.log.Warn("cannot reapply the instance's size", "component", "agent", "instance", in.ID, "reason", reason, "err", err)
			continue
		}
		en.log.Info("instance size reapplied", "component", "agent", "instance", in.ID, "reason", reason)
	}
}

// sizesDue returns the saved sizes that must be reapplied now, and deletes obsolete ones.
func (en *enforcer) sizesDue(snap *state.Snapshot, now time.Time) (due []savedSize) {
	tx := en.writer.Lock()
	defer tx.Unlock()
	before := len(en.sizes.all)
	changed := en.sizes.followSpecs()
	en.sizes.all = slices.DeleteFunc(en.sizes.all, func(s savedSize) bool {
		over := en.obsolete(&s, s.find(snap), now)
		if over {
			en.unwatchLimits(&s)
		}
		return over
	})
	for i := range en.sizes.all {
		s := &en.sizes.all[i]
		in := s.find(snap)
		if in == nil {
			s.why = ""
			en.unwatchLimits(s)
			continue
		}

		s.Seen = now
		if en.operations.of(in.ID).open() {
			continue // the final size is not known yet
		}
		if !en.sizes.enforces(s) {
			continue // the kubelet might manage the limits now
		}

		var again savedSize
		switch {
		case in.Cgroup.ID != s.CgroupID:
			s.lost = false
			again = *s
		case s.MemoryOwed:
			again = *s
			again.CPUMillicores = nil
		default:
			again = en.reverted(s, in, now)
		}

		if _, owed := en.caches.pending(&in.Instance); owed && shrinks(value(again.MemoryBytes), in.Resources.MemoryLimitBytes) {
			again.MemoryBytes = nil
			s.MemoryOwed = true // the cache must shrink first
		}
		if (again.CPUMillicores != nil || again.MemoryBytes != nil) && now.After(s.next) {
			s.wait = min(max(2*s.wait, firstBackoff), lastBackoff)
			s.next = now.Add(s.wait)
			due = append(due, again)
		}
	}

	en.publishNotes()
	if changed || len(en.sizes.all) != before {
		if err := en.sizes.save(); err != nil {
			en.log.Warn("cannot update the saved sizes", "component", "agent", "err", err)
		}
	}
	return due
}

// obsolete reports whether a saved size can be deleted. in is nil if the instance is absent.
func (en *enforcer) obsolete(s *savedSize, in *state.InstanceStatus, now time.Time) bool {
	if s.Service == "" {
		return now.Sub(s.Seen) > podRetention && !en.sizes.podExists(s.PodUID) || s.bypassEnded(in)
	}
	return now.Sub(s.Seen) > serviceRetention ||
		in != nil && in.Cgroup.ID != s.CgroupID && in.Err == "" && s.changed(&in.Resources, en.host.BootID())
}

// reverted returns a copy of s with only the limits that were reset to their original values, for
// example by `systemctl daemon-reload`. It treats these as intentional and ignores them: other values,
// writes by a process other than systemd, and values found at agent startup. The caller holds the node
// lock.
func (en *enforcer) reverted(s *savedSize, in *state.InstanceStatus, now time.Time) savedSize {
	none := savedSize{}
	en.watchLimits(s, in)
	if in.Err != "" {
		return none
	}

	has := in.Resources
	if _, ok := s.revertedLimits(&has, en.host.BootID()); ok {
		// The snapshot may be older than the last resize.
		var err error
		has, err = en.host.Stat(&in.Instance)
		if _, faulted := en.faults.ActiveOn(in.ID); err != nil || faulted { // a fault lowers limits, too
			return none
		}
	}

	lost, ok := s.revertedLimits(&has, en.host.BootID())
	// A bypassed kubelet has the runtime write the spec's limits again when only a request changes.
	ok = ok && (s.Spec != nil || !en.watcher.ByOthers(s.key()))
	switch {
	case !ok:
		s.applied = s.matches(has.CPUMillicores, has.MemoryLimitBytes)
		s.lost = false
	case s.applied:
		s.applied = false
		s.lost = true
		if s.conflict.Record(now) {
			s.why = fmt.Sprintf("%s keeps restoring the previous limits of %q (%d times in %v), so the agent stops enforcing them until %s: find the component responsible and change its configuration",
				en.limitsWrittenBy(s), in.ID, s.conflict.Count(), writer.ConflictWindow, units.Time(s.conflict.Until()))
			en.log.Error("size enforcement suspended", "component", "agent", "instance", in.ID, "err", s.why)
		}
	}

	if now.Before(s.conflict.Until()) {
		return none
	}

	s.why = ""
	if !s.lost {
		return none
	}

	lost.lost = true
	return lost
}

// publishNotes updates what Notes returns. The caller holds the node lock.
func (en *enforcer) publishNotes() {
	var notes []string
	for i := range en.sizes.all {
		if s := &en.sizes.all[i]; s.why != "" {
			notes = append(notes, s.why)
		}
	}
	en.suspended.Store(&notes)
}

// watchLimits starts to record which processes write the limits of an instance.
func (en *enforcer) watchLimits(s *savedSize, in *state.InstanceStatus) {
	if !en.watcher.Enabled() || s.watched == in.Cgroup.ID {
		return
	}
	s.watched = in.Cgroup.ID
	g, err := en.host.Open(&in.Instance)
	if err == nil {
		err = en.watcher.Watch(s.key(), g.LimitPaths()...)
	}
	if err != nil {
		en.log.Warn("cannot identify processes that overwrite these limits", "component", "agent", "instance", in.ID, "err", err)
	}
}

func (en *enforcer) unwatchLimits(s *savedSize) {
	if s.watched != 0 {
		en.watcher.Forget(s.key())
		s.watched = 0
	}
}

func (en *enforcer) limitsWrittenBy(s *savedSize) string {
	return cmp.Or(en.watcher.Last(s.key()), "an unknown process")
}
