package resize

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// retryUndo is the delay before a failed rollback is retried.
	retryUndo = 5 * time.Second
	// missingTimeout is how long an instance can be missing before its resize ends.
	missingTimeout = 10 * time.Minute
)

// preparer is the part of fitter that stepper uses.
type preparer interface {
	Fit(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error)
	step(cgroupID uint64) string
	drop(cgroupID uint64)
}

// stepper drives stepwise resizes: apply a step, monitor it, then continue or roll back.
type stepper struct {
	host       *host.Host
	snapshots  *snapshot.Store
	kubelet    *kubelet.Monitor
	capacity   *admission.Ledger
	profiles   *admission.Profiles
	faults     Faults
	resizer    *resizer
	fitter     preparer
	caches     *cacheKeeper
	sizes      *sizeStore
	operations *operationStore
	log        *slog.Logger
	history    History
}

// Advance takes the resize of an instance as far as currently possible, unless another goroutine is doing so.
func (sp *stepper) Advance(ctx context.Context, id string) {
	unlock := sp.operations.steps.TryLock(id)
	if unlock == nil {
		return
	}
	defer unlock()
	ctx, end := sp.operations.interruptible(ctx, id)
	defer end()
	snap := sp.snapshots.Latest()
	for more := snap != nil; more && ctx.Err() == nil; {
		r := sp.operations.of(id)
		if !r.open() {
			return
		}
		r = r.copy()
		more = sp.advanceOnce(ctx, snap, r)
		sp.operations.put(r)
	}
}

const (
	// cacheResizeEstimate is about how long it takes to resize a server's cache.
	cacheResizeEstimate = 15 * time.Second
	// rollbackReservation is the duration of the capacity reservation for a rollback. Each check renews it.
	rollbackReservation = 10 * time.Minute
	// defaultTimeout is the default timeout of a resize, excluding its soak.
	defaultTimeout = 30 * time.Minute
	// rollbackTimeout is how long a failed rollback is retried.
	rollbackTimeout = 15 * time.Minute
)

// advanceOnce checks a resize and takes its next action. It reports whether another action can follow
// immediately.
func (sp *stepper) advanceOnce(ctx context.Context, snap *state.Snapshot, r *Operation) (more bool) {
	now := sp.operations.now()
	forward := r.State != crdtypes.TargetRollingBack
	within := r.timeout()
	in, err := snap.Find(r.Instance)
	switch {
	case err != nil && now.Sub(r.seen) > missingTimeout:
		return sp.endAfterRestart(r, "the instance has been missing since "+r.seen.UTC().Format("15:04 UTC"))
	case forward && now.Sub(r.trackedSince) > within+r.soak():
		sp.startRollback(r, fmt.Sprintf("the resize did not finish within %v (%s)", within, r.Step))
		return true
	case err == nil && in.Err != "" && !forward && now.Sub(ordering.Latest(r.Since, r.trackedSince)) > rollbackTimeout:
		sp.finish(r, crdtypes.TargetFailed,
			fmt.Sprintf("%s; the rollback to %s failed: %s", r.Why, host.DescribeSize(r.Original()), in.Err))
		return false
	case err != nil || in.Err != "":
		r.Step = "waiting for the instance to reappear"
		return false
	case r.BootID != sp.host.BootID() || in.Cgroup.ID != r.CgroupID:
		return sp.endAfterRestart(r, "the instance restarted")
	}

	r.seen = now
	sp.reserveForRollback(r) // also while waiting for a fault, which can last an hour
	fault, faulted := sp.faults.ActiveOn(in.ID)
	has, err := sp.host.Stat(&in.Instance)
	if err != nil {
		return false // the instance has exited; the next snapshot will show that
	}

	size, err := effectiveSize(snap.Nodes, &has, r.Asked.Size)
	if err != nil {
		r.Step = units.OneLine(err)
		return false
	}

	limits := limitsIn(&has, r.Asked.Size)
	known := r.expectsSize(size, limits)
	if !known && !faulted {
		fault, faulted = sp.faults.ActiveOn(in.ID) // a fault may have started meanwhile
	}

	switch {
	case faulted && (forward || !known): // a fault distorts the measurements and may have lowered a limit
		r.Since = now
		r.Step = fmt.Sprintf("waiting for fault %q to end", fault)
		return false
	case forward && sp.kubelet.InPod(&in.Instance) && !r.Options.Raw && sp.kubelet.LimitsWriter() == "":
		r.Since = now
		r.Step = "waiting for the API server to report whether the kubelet manages pod limits"
		return false
	case !known:
		if err := sp.sizes.correct(r, limits); err != nil {
			sp.log.Warn("cannot delete the saved size; the agent might overwrite limits that another process set", "component", "agent",
				"instance", r.Instance, "err", err)
		}
		sp.finish(r, crdtypes.TargetFailed, fmt.Sprintf("another process changed the limits of %s from %s to %s, so the resize was stopped",
			r.Instance, host.DescribeSize(r.Has), host.DescribeSize(size)))
		return false
	}

	r.updateReclaimProgress(has.MemoryUsageBytes)
	r.Percent = r.percent(now)
	switch r.State {
	case crdtypes.TargetResizing:
		return sp.applyNext(ctx, r, limits)
	case crdtypes.TargetSoaking:
		return sp.soakStep(r, now)
	}

	sp.rollBack(ctx, r, limits, now)
	return false
}

// reserveForRollback reserves the capacity that a rollback would need.
func (sp *stepper) reserveForRollback(r *Operation) {
	room := r.Was
	if r.NoCPU { // without a limit, its peak CPU usage counted; see admission.Ledger.Member
		room.CPUMillicores = new(max(10, sp.profiles.Book().CPUPeak(r.Instance)))
	}
	if r.NoMemory { // without a limit, its memory in use counted, which any new limit covers
		room.MemoryBytes = nil
	}
	if less(r.Asked.Size.CPUMillicores, room.CPUMillicores) || less(r.Asked.Size.MemoryBytes, room.MemoryBytes) {
		_, _ = sp.capacity.Reserve(r.Instance, room, rollbackReservation, admission.ReserveOptions{}) // the instance already had this size on this node
	}
}

func less(want, had *int64) bool { return want != nil && *want < value(had) }

// applyNext applies r.Next, which has already been saved.
func (sp *stepper) applyNext(ctx context.Context, r *Operation, has cgroup.Size) (more bool) {
	cache := int64(0)
	if r.CacheWas > 0 && value(r.Has.MemoryBytes) != value(r.Next.MemoryBytes) {
		cache = r.cacheFor(value(r.Next.MemoryBytes))
	}

	done, err := sp.applySize(ctx, r, has, r.Next, cache, r.Options)
	_, faulted := sp.faults.ActiveOn(r.Instance) // also wait for a fault that has started meanwhile
	switch {
	case ctx.Err() != nil || errors.Is(err, reject.ErrClosing):
		return false // the next agent resumes the resize
	case errors.Is(err, reject.ErrLater), err != nil && faulted:
		r.Step = "waiting: " + units.OneLine(err)
		return false
	case err != nil:
		sp.startRollback(r, units.OneLine(err))
		return true
	case !done:
		return false
	}

	r.Has = r.Next
	r.Since = sp.operations.now()
	if !r.plan().Monitored() {
		sp.succeed(r)
		return false
	}

	r.State = crdtypes.TargetSoaking
	r.Step = "soaking at " + host.DescribeSize(r.Has)
	sp.operations.trySave(r)
	return false
}

// applySize moves an instance toward a size, and reports whether it has reached it. The server's cache
// shrinks before the limit and grows after it; a cache size of 0 leaves it unchanged. Page cache is also
// reclaimed first. Otherwise the limit write would reclaim everything in one step, and block all other
// resizes on the node.
func (sp *stepper) applySize(ctx context.Context, r *Operation, has, to cgroup.Size, cache int64, o Options) (done bool, err error) {
	before := shrinks(value(to.MemoryBytes), value(has.MemoryBytes))
	if before && (cache > 0 || !r.Asked.AtOnce && !o.Force) {
		done, err := sp.fitStep(ctx, r, *to.MemoryBytes, cache)
		// A rollback continues even if page cache reclaim fails.
		if (!done || err != nil) && (err == nil || cache > 0 || !o.GivesBack) {
			return false, err
		}
	}
	if !hasSize(has, to) {
		o.step = true
		o.withCache = r.Asked.Cache
		o.PodUID = r.PodUID
		out, err := sp.resizer.Resize(ctx, r.Instance, to, o)
		if err != nil {
			return false, err
		}
		for _, c := range out.Changes {
			r.Done = append(r.Done, "changed: "+c)
		}
		r.Done = append(r.Done, out.Reasons...)
	}

	if cache > 0 && !before {
		return sp.fitStep(ctx, r, *to.MemoryBytes, cache)
	}
	return true, nil
}

func (sp *stepper) fitStep(ctx context.Context, r *Operation, memory, cache int64) (done bool, err error) {
	f, err := sp.fitter.Fit(ctx, r.Instance, Fit{MemoryBytes: memory, CacheBytes: cache, Sized: cache > 0},
		FitOptions{PodUID: r.PodUID, step: true})
	if err != nil {
		return false, err
	}
	r.Step = f.Step
	if f.Done && cache > 0 {
		r.Done = append(r.Done, "the server's cache is "+units.Memory(cache))
	}
	return f.Done, nil
}

// soakStep checks the guards at the current size. If the soak has passed, it saves the next step.
func (sp *stepper) soakStep(r *Operation, now time.Time) (more bool) {
	o := &guard.Observation{
		Plan: r.plan(), Guards: r.Limits, Since: r.Since, HistoryStart: r.trackedSince, FaultEnded: sp.faults.LastEnded(r.Instance),
		Final: equalSize(r.Has, r.Asked.Size),
	}
	o.Steps = sp.history.Measured(r.Instance, o.From(now).Add(-guard.Baseline), now)
	d, err := guard.Decide(o, now)
	switch {
	case err != nil:
		sp.startRollback(r, units.OneLine(err))
		return true
	case d.Violation != "":
		sp.startRollback(r, fmt.Sprintf("%s violated a guard at %s: %s", r.Instance, host.DescribeSize(r.Has), d.Violation))
		return true
	case d.Action == guard.RollBack:
		sp.startRollback(r, fmt.Sprintf("no measurements of %s for %v", r.Instance, d.Gap.Round(time.Second)))
		return true
	case d.Action == guard.Wait:
		return false
	}

	next := r.copy()
	next.Done = append(next.Done, host.DescribeSize(r.Has)+" passed the soak"+r.worst())
	if d.Action == guard.Verified {
		*r = *next
		sp.succeed(r)
		return false
	}

	next.State = crdtypes.TargetResizing
	next.Since = now
	next.Next = r.nextSize(r.Has)
	next.Step = "applying " + host.DescribeSize(next.Next)
	if err := sp.operations.save(next); err != nil { // never apply a step that is not saved
		r.Step = "waiting: " + units.OneLine(err)
		return false
	}

	*r = *next
	return true
}

// startRollback starts to restore the original size. It continues even if the new state cannot be saved,
// because the existing record has that size.
func (sp *stepper) startRollback(r *Operation, why string) {
	sp.fitter.drop(r.CgroupID) // stop the background reclaim, which is no longer needed
	r.State = crdtypes.TargetRollingBack
	r.Since = sp.operations.now()
	r.Why = why
	r.retryAt = time.Time{}
	r.Step = "rolling back to " + host.DescribeSize(r.Original()) + ": " + why
	sp.log.Warn("rolling back resize", "component", "agent", "uid", r.UID, "instance", r.Instance, "reason", why)
	sp.operations.trySave(r)
}

// rollBack restores the original size. CPU comes first, because added memory may already be in use.
func (sp *stepper) rollBack(ctx context.Context, r *Operation, has cgroup.Size, now time.Time) {
	if now.Before(r.retryAt) {
		return
	}

	o := r.Options
	o.AboveRed = true
	o.GivesBack = true
	o.saved = true
	was := r.Original()
	done, err := sp.applySize(ctx, r, has, cgroup.Size{CPUMillicores: was.CPUMillicores}, 0, o)
	if err == nil && was.MemoryBytes != nil {
		done, err = sp.applySize(ctx, r, has, cgroup.Size{MemoryBytes: was.MemoryBytes}, r.CacheWas, o)
	}

	switch {
	case ctx.Err() != nil || errors.Is(err, reject.ErrClosing): // the next agent resumes the rollback
	case done && err == nil:
		sp.finish(r, crdtypes.TargetRolledBack, fmt.Sprintf("%s; rolled back to %s", r.Why, host.DescribeSize(was)))
	case err != nil && now.Sub(r.Since) > rollbackTimeout:
		sp.finish(r, crdtypes.TargetFailed,
			fmt.Sprintf("%s; the rollback to %s failed: %s", r.Why, host.DescribeSize(was), units.OneLine(err)))
	case err != nil:
		r.retryAt = now.Add(retryUndo)
		r.Step = fmt.Sprintf("retrying the rollback to %s: %s", host.DescribeSize(was), units.OneLine(err))
	}
}

// endAfterRestart ends the resize of an instance that has restarted or disappeared. It resets the saved
// size, so that the enforcer applies the original size to the new container.
func (sp *stepper) endAfterRestart(r *Operation, why string) (more bool) {
	if err := sp.sizes.correct(r, r.Original()); err != nil {
		r.Step = "waiting: " + units.OneLine(err)
		return false
	}
	sp.finish(r, crdtypes.TargetRolledBack,
		fmt.Sprintf("%s during the resize to %s: a restart restores its previous size", why, host.DescribeSize(r.Asked.Size)))
	return false
}

func (sp *stepper) succeed(r *Operation) {
	if r.CacheWas > 0 {
		message := "after a restart, the agent restores this cache size once the server is ready: update the server configuration as well"
		if _, err := sp.caches.KeepCache(r.Instance, r.CacheWas, r.cacheFor(value(r.Asked.Size.MemoryBytes)),
			FitOptions{PodUID: r.PodUID}); err != nil {
			message = "after a restart, the server uses its configured cache size: update the server configuration as well (" +
				units.OneLine(err) + ")"
		}
		r.Done = append(r.Done, message)
	}
	sp.finish(r, crdtypes.TargetVerified, "has "+host.DescribeSize(r.Asked.Size))
}

func (sp *stepper) finish(r *Operation, how crdtypes.ResizeState, message string) {
	sp.fitter.drop(r.CgroupID)
	r.State = how
	r.Step = message
	r.Ended = sp.operations.now()
	r.Percent = r.percent(r.Ended)
	sp.operations.count(state.ResizeEnd{Phase: string(how)}, r.Ended.Sub(r.Began))
	sp.operations.trySave(r)
	_, _ = sp.capacity.Reserve(r.Instance, cgroup.Size{}, 0, admission.ReserveOptions{}) // if the instance is gone, the reservation expires
	sp.log.Info("resize finished", "component", "agent", "uid", r.UID, "instance", r.Instance, "phase", string(how), "reason", message)
}
