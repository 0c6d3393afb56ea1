package injector

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/serverconfig"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

// Start starts a fault and returns it with a description of its changes. If the UID is known, it returns that fault
// and renews its lease.
func (ma *Manager) Start(ctx context.Context, spec chaos.Spec, o Options) (*state.Fault, []string, error) {
	f, changes, err := ma.start(ctx, spec, o)
	if err == nil && !o.DryRun {
		err = ma.awaitLogin(f.UID)
	}
	if err != nil {
		return nil, nil, err
	}
	return f, changes, nil
}

// start is like Start, but does not wait for the fault's database sessions to log in.
func (ma *Manager) start(ctx context.Context, spec chaos.Spec, o Options) (*state.Fault, []string, error) {
	if err := errors.Join(validUID(spec.UID), validLease(o.Lease)); err != nil {
		return nil, nil, reject.Invalid(err)
	}

	ma.awaitCleanup(spec)
	o.pages = ma.checkChecksums(spec, o.PodUID)
	o.persistence = ma.checkPersistence(spec, o.PodUID)
	ma.mu.Lock()
	defer ma.mu.Unlock()
	if ma.closing {
		return nil, nil, reject.ErrClosing
	}

	ctx, err := reject.IfCanceled(ctx)
	if err != nil {
		return nil, nil, err
	}
	if slices.Contains(ma.withdrawn, spec.UID) {
		return nil, nil, reject.Refused(fmt.Errorf("fault %q was canceled before it started", spec.UID))
	}
	if f, ok := ma.faults[spec.UID]; ok {
		return ma.repeat(f, spec, o)
	}

	if err := chaos.Validate(spec); err != nil {
		return nil, nil, reject.Invalid(err)
	}
	if err := ma.host.AdmitChange(); err != nil {
		return nil, nil, err
	}

	f, err := ma.plan(spec, o)
	if err != nil {
		return nil, nil, err
	}
	if err := ma.launch(ctx, f, o.DryRun); err != nil {
		return nil, nil, err
	}

	out := f.Fault
	lines := f.planLines()
	// The controller has its own warnings.
	risk := chaos.RiskOn(spec, chaos.Target{Instance: f.target, Persistence: o.persistence})
	if risk.Reason != "" && !o.Controller {
		lines = append(lines, "warning: "+risk.Reason)
	}
	return &out, lines, nil
}

// checkPersistence checks that the target's data survives, if the fault ends its server. It can block on the instance's
// volume, so the caller must hold no lock.
func (ma *Manager) checkPersistence(spec chaos.Spec, podUID string) error {
	_, in, err := ma.snapshots.Target(spec.Instance, podUID)
	if err != nil {
		return err
	}
	if !chaos.NeedsSurvival(spec.Kind, spec.Params, in.Engine) {
		return nil
	}
	return serverconfig.Reader{Host: ma.host, Pods: ma.Pods}.CheckPersistence(&in.Instance)
}

// awaitCleanup does slow cleanup before start takes mu, so that it does not block other faults. It ends
// an expired fault with the same UID, and waits for I/O fault programs to detach.
func (ma *Manager) awaitCleanup(spec chaos.Spec) {
	reason := ""
	ma.mu.Lock()
	if f := ma.faults[spec.UID]; f != nil && f.Phase == state.FaultActive {
		reason = ma.expired(f)
	}

	ma.mu.Unlock()
	if reason != "" {
		ma.end(spec.UID, reason)
	}
	if k, _ := chaos.Find(spec.Kind); k.Family == chaos.IO || k.Family == chaos.Start {
		_ = ma.handlers.io.detach() // the rollback that started the detach logs any error
	}
}

// repeat handles a request with a known UID. An identical request renews the lease, and a different one
// is rejected. The caller holds mu.
func (ma *Manager) repeat(f *activeFault, spec chaos.Spec, o Options) (*state.Fault, []string, error) {
	same := f.Kind == spec.Kind && (f.Instance == spec.Instance || f.request.Instance == spec.Instance) && maps.Equal(f.Params, spec.Params)
	if !same || !f.request.sameEnd(spec.Duration, o.NotAfter) {
		return nil, nil, reject.Invalid(fmt.Errorf("uid %q is already used by %s on %q; choose another", f.UID, f.Kind, f.Instance))
	}
	if !o.DryRun {
		if err := ma.renew(f, o.Lease); err != nil {
			return nil, nil, err
		}
	}

	if f.Phase == state.FaultStuck || f.Reason == startFailed {
		return nil, nil, fmt.Errorf("fault %q is %s (%s): %s", f.UID, f.Phase, f.Reason, f.Err)
	}

	out := f.Fault
	if f.op == nil {
		return &out, nil, nil
	}
	return &out, f.planLines(), nil
}

// plan resolves the target and computes the fault's changes. The caller holds mu.
func (ma *Manager) plan(spec chaos.Spec, o Options) (*activeFault, error) {
	asked := requestKey{Instance: spec.Instance, Duration: spec.Duration, NotAfter: o.NotAfter, Lease: o.Lease}
	snap, in, err := ma.snapshots.Target(spec.Instance, o.PodUID)
	if err != nil {
		return nil, err
	}

	spec.Instance = in.ID
	now := time.Now()
	if !o.NotAfter.IsZero() {
		if left := o.NotAfter.Sub(now); left <= 0 {
			return nil, reject.Refused(fmt.Errorf("the deadline of fault %q has passed (%s)", spec.UID, o.NotAfter.Format(time.RFC3339)))
		} else if left < spec.Duration {
			spec.Duration = left
		}
	}

	kind, err := chaos.Find(spec.Kind)
	if err != nil {
		return nil, reject.Invalid(err)
	}
	if kind.WholeNode() && !o.Controller {
		return nil, reject.Refused(fmt.Errorf("%s affects every instance on this node, and only the controller can check the impact on their clusters: run it as a ChaosExperiment", kind.Name))
	}
	if _, err := ma.host.Open(&in.Instance); errors.Is(err, cgroup.ErrGone) {
		return nil, reject.Refused(fmt.Errorf("instance %q has just stopped or restarted; retry after the next discovery scan: %w",
			in.ID, err))
	}

	boot := ma.host.Uptime()
	target := ma.inspector.inspect(kind, snap, in)
	target.ProxyPorts = func(peers []netip.Prefix) ([]uint16, error) { return ma.inspector.proxyPorts(&in.Instance, peers) }
	if ma.unlimited(in.ID) {
		target.CPUMillicores = 0
	}
	if folder := chaos.OtherVolume(spec, in.Instance); folder != "" {
		if err := ma.inspector.inspectVolume(&target, folder); err != nil {
			return nil, reject.Refused(fmt.Errorf("inspect the volume of %q in instance %q: %w", folder, in.ID, err))
		}
	}

	target.RequireVerified = ma.RequireVerified
	target.Persistence = o.persistence
	target.Pages = o.pages.of(kind, &in.Instance)
	changes, err := ma.planAlongside(spec, target, snap.Capability, boot)
	if err != nil {
		return nil, reject.Refused(err)
	}

	f := &activeFault{request: asked, target: in.Instance, Fault: state.Fault{
		UID: spec.UID, Kind: spec.Kind, Instance: in.ID, Params: maps.Clone(spec.Params),
		Started: now, Deadline: now.Add(spec.Duration), Phase: state.FaultActive,
	}}
	f.op = &change.Operation{
		ID: spec.UID, Kind: "fault/" + spec.Kind, Instance: in.ID,
		Changes: changes, Deadline: boot + spec.Duration, BootID: ma.host.BootID(),
	}
	return f, nil
}

// unlimited reports whether an instance had no CPU limit until a cpu-throttle fault set one. Other
// faults must not rely on that limit, because the throttle can end before they do. The caller holds mu.
func (ma *Manager) unlimited(id string) bool {
	for _, f := range ma.faults {
		if f.Instance != id || f.Kind != "cpu-throttle" || f.Phase == state.FaultEnded || f.op == nil {
			continue
		}
		if old := f.op.Changes[0].File.Old; strings.HasPrefix(old, "max") || old == "-1" {
			return true
		}
	}
	return false
}

// planAlongside plans a fault, checks it against the active faults, and assigns free rule slots to its
// changes. The caller holds mu.
func (ma *Manager) planAlongside(
	spec chaos.Spec, target chaos.Target, caps func(string) state.Capability, now time.Duration,
) ([]change.Change, error) {
	changes, err := chaos.Plan(spec, target, ma.activeFaults(), caps, now)
	if err != nil {
		return nil, err
	}

	var held []change.Change
	for _, f := range ma.faults {
		if f.Phase != state.FaultEnded && f.op != nil {
			held = append(held, f.op.Changes...)
		}
	}

	for i := range changes {
		if !changes[i].FindPlace(held) {
			return nil, fmt.Errorf("instance %q already has the maximum of %d concurrent faults like %s: wait for one to end, or stop one first", spec.Instance, change.Places, spec.Kind)
		}
	}
	return changes, nil
}

// launch prepares f and injects it, unless this is a dry run. The caller holds mu.
func (ma *Manager) launch(ctx context.Context, f *activeFault, dryRun bool) error {
	if err := ma.lockCgroup(f); err != nil {
		return err
	}
	defer func() {
		if ma.faults[f.UID] != f {
			ma.unlockCgroup(f)
		}
	}()
	if err := ma.executor.Prepare(f.op); err != nil {
		return reject.Refused(fmt.Errorf("prepare %s on %q: %w", f.Kind, f.Instance, reject.Conflict(err)))
	}

	for _, c := range f.op.Changes {
		// On cgroup v1, a policy's limit is in the same file.
		if f.Kind == "disk-throttle" {
			c.File.New = cgroup.Tighten(*c.File)
		}
	}
	if err := tryUserWrites(f.op.Changes, ma.handlers.clocks, dryRun); err != nil {
		return reject.Refused(fmt.Errorf("%s is not supported on this node: %w", f.Kind, err))
	}

	if dryRun {
		return nil
	}
	return ma.inject(ctx, f)
}

// inject records the baseline, arms the watchdog and then applies the fault. The caller holds mu.
func (ma *Manager) inject(ctx context.Context, f *activeFault) error {
	if err := ma.recordBaseline(f); err != nil {
		return err
	}
	if f.lasts() {
		ma.lease(f, f.request.Lease)
	}
	var err error

	f.initialCounters, err = counters(f.op.Changes)
	if err != nil {
		return reject.Refused(fmt.Errorf("before %s on %q: %w", f.Kind, f.Instance, err))
	}

	f.op.Meta, err = f.meta()
	if err != nil {
		return fmt.Errorf("encode fault: %w", err)
	}

	if err := ma.arm(f); err != nil {
		return err
	}
	ma.saveHistory(f)
	uid := f.UID
	// The executor checks ctx before each change. Nothing may be applied after the deadline, when the
	// watchdog might already have run.
	ctx, cancel := context.WithTimeout(ctx, f.op.Deadline-ma.host.Uptime())
	defer cancel()
	if err := ma.executor.Apply(ctx, f.op, f.lasts()); err != nil {
		err = fmt.Errorf("start %s on %q: %w", f.Kind, f.Instance, reject.Conflict(err))
		if errors.Is(err, executor.ErrOpen) {
			// The fault might be partly active. Keep the watchdog and retry the rollback.
			f.Phase = state.FaultStuck
			f.Err = err.Error()
			ma.faults[uid] = f
			f.timer = time.AfterFunc(retryUndo, func() { ma.end(uid, startFailed) })
			return err
		}
		ma.saveHistory()
		return errors.Join(err, keeper.Disarm(keeperDir(ma.host), uid))
	}
	ma.faults[uid] = f
	if f.lasts() {
		ma.schedule(f)
	} else {
		// A one-shot fault has nothing to roll back or verify.
		ma.markEnded(f, "done")
		f.Hits = 1
		ma.saveHistory()
	}
	for _, l := range f.planLines() {
		ma.log.Info("fault applied", "component", "chaos", "uid", f.UID, "kind", f.Kind, "instance", f.Instance, "change", l, "duration",
			time.Until(f.Deadline), "lease", f.request.Lease)
	}
	ma.pruneHistory()
	return nil
}

// awaitLogin waits until a fault's database sessions have logged in and received a response. It ends the
// fault if they fail. It waits without mu, so that an unresponsive server does not block other faults.
func (ma *Manager) awaitLogin(uid string) error {
	ma.mu.Lock()
	f := ma.faults[uid]
	if f == nil || f.Phase != state.FaultActive {
		ma.mu.Unlock()
		return nil
	}

	changes := f.op.Changes // immutable after they are applied
	ma.mu.Unlock()
	for _, c := range changes {
		if c.Class != change.Load {
			continue
		}

		err := ma.handlers.load.AwaitLogin(c)
		if err == nil {
			continue
		}

		ma.mu.Lock()
		defer ma.mu.Unlock()
		ma.finish(f, startFailed)
		if f.Reason == startFailed && f.Err == "" {
			f.Err = err.Error()
			ma.saveHistory()
		}
		return fmt.Errorf("%s on %q failed to start and was stopped: %w", f.Kind, f.Instance, err)
	}
	return nil
}

// lockCgroup prevents other agents from injecting faults into the target of f until unlockCgroup. Two
// agents can run on a node if their state directories differ. Each could then record the other's fault
// as the original state, and restore it later. The caller holds mu.
func (ma *Manager) lockCgroup(f *activeFault) error {
	for _, other := range ma.faults {
		if other.lock != nil && other.target.Cgroup.ID == f.target.Cgroup.ID {
			f.lock = other.lock
			return nil
		}
	}
	g, err := ma.host.Open(&f.target)
	if err != nil {
		// For example, cgroup v1 controllers are missing. Planning has already rejected faults that need
		// the cgroup.
		return nil
	}

	f.lock, err = g.Lock()
	if errors.Is(err, cgroup.ErrLocked) {
		err = fmt.Errorf("another agent has a fault on instance %q, or another process has locked %s: run lslocks to find it, and run only one agent per node", f.Instance, g.Itself().Path)
	}

	if err != nil {
		return reject.Refused(err)
	}
	return nil
}

// unlockCgroup releases the lock from lockCgroup, unless another fault on the instance shares it. The
// caller holds mu.
func (ma *Manager) unlockCgroup(f *activeFault) {
	lock := f.lock
	if lock == nil {
		return
	}

	f.lock = nil
	for _, other := range ma.faults {
		if other.lock == lock {
			return
		}
	}
	if err := lock.Unlock(); err != nil {
		ma.log.Warn("cannot unlock the instance", "component", "chaos", "uid", f.UID, "instance", f.Instance, "err", err)
	}
}

// validUID checks that a UID is safe as a file name, because it names the watchdog's marker file.
func validUID(uid string) error {
	if uid == "" || len(uid) > 128 || uid[0] == '.' || uid[0] == '-' {
		return fmt.Errorf("uid %q must have 1 to 128 characters and start with a letter or digit", uid)
	}
	for _, r := range uid {
		ok := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '.'
		if !ok {
			return fmt.Errorf("uid %q can contain only letters, digits, '-', '_' and '.'", uid)
		}
	}
	return nil
}
