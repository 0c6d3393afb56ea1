package resize

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
)

// Start starts a stepwise resize and returns once it is saved. A repeated request returns the resize in progress. If
// there is nothing to monitor, it calls Resize and returns no Operation.
func (sp *stepper) Start(ctx context.Context, uid, ref string, want Spec, o Options) (*writer.Outcome, *Operation, error) {
	ref = sp.snapshots.ResolveID(ref)
	defer sp.operations.steps.Lock(ref)()
	ctx, err := reject.IfCanceled(ctx)
	if err != nil {
		return nil, nil, err
	}

	snap, in, err := sp.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return nil, nil, err
	}
	if last := sp.operations.of(in.ID); last != nil && !o.DryRun &&
		(last.UID == uid || last.open() && reflect.DeepEqual(last.Asked, want)) {
		return &writer.Outcome{Instance: in.ID, Resources: in.Resources}, last, nil
	}
	if err := sp.operations.checkIdle(&in.Instance, o); err != nil {
		return nil, nil, err
	}

	if err := sp.host.AdmitChange(); err != nil && !o.GivesBack {
		return nil, nil, err
	}

	now := sp.operations.now()
	r := &Operation{
		UID:          uid,
		Asked:        want,
		Options:      o,
		Instance:     in.ID,
		PodUID:       in.PodUID,
		Container:    in.Container,
		CgroupID:     in.Cgroup.ID,
		BootID:       sp.host.BootID(),
		State:        crdtypes.TargetResizing,
		Since:        now,
		Began:        now,
		trackedSince: now,
		seen:         now,
		NoUpstream:   in.Active != nil && in.Active.Role == state.RolePrimary && !in.Active.MultiPrimary,
	}
	has, err := sp.host.Stat(&in.Instance)
	if err == nil {
		r.Was, err = effectiveSize(snap.Nodes, &has, want.Size)
		r.NoCPU = want.Size.CPUMillicores != nil && has.CPUMillicores == 0
		r.NoMemory = want.Size.MemoryBytes != nil && has.MemoryLimitBytes == 0
	}

	if err != nil {
		return nil, nil, reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
	}
	if !r.plan().Monitored() && !want.Cache {
		out, err := sp.resizer.Resize(ctx, in.ID, want.Size, o)
		return out, nil, err
	}
	if r.lowersMemory() && !o.Force {
		r.MemoryStep = sp.resizer.servers.memoryStep(ctx, &in.Instance)
	}

	out, err := sp.dryRunSteps(ctx, r)
	if err != nil || o.DryRun {
		return out, nil, err
	}
	if r.plan().Monitored() {
		if err := sp.setGuards(r); err != nil {
			return nil, nil, reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
		}
	}

	if err := sp.operations.save(r); err != nil {
		return nil, nil, reject.Refused(fmt.Errorf("resize %q (nothing was changed): %w", in.ID, err))
	}

	sp.log.Info("resize started", "component", "agent", "uid", uid, "instance", in.ID, "old", host.DescribeSize(r.Original()), "new",
		host.DescribeSize(want.Size))
	return &writer.Outcome{Instance: in.ID, Resources: out.Resources}, r, nil
}

// dryRunSteps validates the whole resize and sets its first step in r.
func (sp *stepper) dryRunSteps(ctx context.Context, r *Operation) (*writer.Outcome, error) {
	o := r.Options
	o.DryRun = true
	o.withCache = r.Asked.Cache
	o.Force = o.Force || r.Asked.Cache // memory that the cache will release still counts as in use
	out, err := sp.resizer.Resize(ctx, r.Instance, r.Asked.Size, o)
	if err != nil {
		return nil, err
	}

	r.Next = r.nextSize(r.Was)
	r.Has = r.Was
	r.Step = "applying " + host.DescribeSize(r.Next)
	if r.MemoryStep > 0 && r.steps() > 1 {
		out.Reasons = append(out.Reasons, fmt.Sprintf("%d steps, because the server needs time to follow its memory limit", r.steps()))
	}
	if r.Asked.Cache {
		err = sp.dryRunCache(ctx, r, out)
	}
	return out, err
}

// dryRunCache records the server's current cache size in r, and adds the planned cache change to out.
func (sp *stepper) dryRunCache(ctx context.Context, r *Operation, out *writer.Outcome) error {
	want := r.Asked.Size.MemoryBytes
	if want == nil {
		return reject.Invalid(fmt.Errorf("resize %q: resizing the server's cache requires a new memory limit", r.Instance))
	}
	if out.Resources.MemoryLimitBytes == 0 {
		return reject.Refused(fmt.Errorf(
			"resize %q: the cache is resized in proportion to the memory limit, but the instance has no limit: set one first", r.Instance))
	}

	o := FitOptions{DryRun: true, PodUID: r.PodUID}
	now, err := sp.fitter.Fit(ctx, r.Instance, Fit{MemoryBytes: out.Resources.MemoryLimitBytes, Sized: true}, o)
	if err != nil {
		return err
	}
	if now.CacheBytes <= 0 {
		return reject.Refused(fmt.Errorf("resize %q: the server has no cache size to adjust", r.Instance))
	}

	r.CacheWas = now.CacheBytes
	then, err := sp.fitter.Fit(ctx, r.Instance, Fit{MemoryBytes: *want, CacheBytes: r.cacheFor(*want), Sized: true}, o)
	if err != nil {
		return err
	}

	out.Reasons = append(out.Reasons, then.Step)
	out.Changes = append([]string{
		fmt.Sprintf("resize the server's cache from %s to %s", units.Memory(r.CacheWas), units.Memory(r.cacheFor(*want))),
	}, out.Changes...)
	return nil
}

// setGuards computes the guard limits from the instance's measurements of the last minute.
func (sp *stepper) setGuards(r *Operation) error {
	now := sp.operations.now()
	guards, err := r.plan().Guards(sp.history.Measured(r.Instance, now.Add(-guard.Baseline), now), now)
	var violation *guard.BaselineViolation
	switch {
	case errors.Is(err, guard.ErrNoBaseline):
		return fmt.Errorf("%w: wait and retry, or pass --at-once", err)
	case errors.As(err, &violation):
		return fmt.Errorf("it already violates a guard at its current size: %w; to set other limits, pass --soak with --guard", err)
	case err != nil:
		return fmt.Errorf("cannot monitor the instance: %w", err)
	}

	r.Limits = guards
	return nil
}

// Abort starts the rollback of the resize in progress. It interrupts a step that waits for the server.
func (sp *stepper) Abort(ref string) (*writer.Outcome, *Operation, error) {
	id := sp.snapshots.ResolveID(ref)
	sp.operations.interrupt(id)
	defer sp.operations.steps.Lock(id)()
	r := sp.operations.of(id)
	if !r.open() {
		return nil, nil, reject.Refused(fmt.Errorf("no resize of %q is in progress", id))
	}
	if r.State != crdtypes.TargetRollingBack {
		r = r.copy()
		sp.startRollback(r, "the resize was aborted")
	}
	return &writer.Outcome{Instance: id}, r, nil
}

// Status returns the progress of an instance's last stepwise resize, or nil if there was none recently.
func (sp *stepper) Status(in *state.InstanceStatus) *Operation {
	r := sp.operations.of(in.ID)
	if r != nil && !r.open() && sp.operations.now().Sub(r.Ended) > Retention {
		return nil
	}
	if !r.open() {
		return r
	}

	r = r.copy()
	r.Percent = r.percent(sp.operations.now()) // the saved value is stale after a restart
	if step := sp.fitter.step(in.Cgroup.ID); step != "" && r.State != crdtypes.TargetSoaking {
		r.Step = step
	}
	return r
}
