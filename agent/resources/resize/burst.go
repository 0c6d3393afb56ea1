package resize

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Burst sets the CPU burst of an instance to a percentage of its CPU limit. See Agent.Burst.
func (rz *resizer) Burst(ctx context.Context, ref string, percent int64, o Options) (*writer.Outcome, error) {
	ref = rz.snapshots.ResolveID(ref)
	tx := rz.writer.LockInstance(ref)
	defer tx.Unlock()
	if tx.Closed() {
		return nil, reject.ErrClosing
	}

	snap, in, err := rz.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return nil, err
	}
	if percent < 0 || percent > 100 {
		return nil, reject.Invalid(fmt.Errorf("the CPU burst of %q must be 0%% to 100%% of its CPU limit, not %d%%", in.ID, percent))
	}
	if err := snapshot.Require("resize", snap); err != nil {
		return nil, err
	}

	if rz.kubelet.InPod(&in.Instance) && rz.kubelet.LimitsWriter() != kubelet.WriterAgent && percent > 0 {
		return nil, reject.Refused(fmt.Errorf("the kubelet might manage the limits of %q, and a burst would prevent it from lowering them: raise the CPU limit instead", in.ID))
	}
	if uid, ok := rz.faults.ActiveOn(in.ID); ok {
		return nil, reject.Later(fmt.Errorf("%q has active fault %q: wait for it to end", in.ID, uid))
	}

	out, err := rz.setBurst(context.WithoutCancel(ctx), tx, in, percent, false, o.DryRun)
	if err != nil || o.DryRun {
		return out, err
	}

	was := cgroup.Stat{CPUMillicores: out.Resources.CPUMillicores, MemoryLimitBytes: out.Resources.MemoryLimitBytes}
	if rz.sizes.of(&in.Instance) == nil {
		err = rz.sizes.record(&in.Instance, was, cgroup.Size{}, Options{})
	}
	if s := rz.sizes.of(&in.Instance); s != nil {
		s.BurstPercent = percent
		err = rz.sizes.save()
	}
	if err != nil {
		out.Reasons = append(out.Reasons, "the burst might be lost after a resize or restart: "+units.OneLine(err))
	}
	return out, nil
}

// EnforceBursts restores bursts that a resize, a restart or another writer has removed. It removes the burst of a pod
// whose kubelet has started to manage its limits.
func (en *enforcer) EnforceBursts(ctx context.Context, snap *state.Snapshot) {
	tx := en.writer.Lock()
	all := slices.DeleteFunc(slices.Clone(en.sizes.all), func(s savedSize) bool {
		return s.BurstPercent == 0 || time.Now().Before(s.nextBurstWrite)
	})
	tx.Unlock()
	for _, s := range all {
		in := s.find(snap)
		if in == nil || in.Err != "" {
			continue
		}

		// With crun, systemd clears the burst of the scope and the pod, which the snapshot does not show.
		nested := cgroup.ContainerPath(in.Cgroup.Path) != in.Cgroup.Path
		if has := in.Resources; !en.kubeletWrites(&s) &&
			(has.CPUMillicores == 0 || !nested && has.CPUBurstMillicores*100 > has.CPUMillicores*s.BurstPercent/100) {
			continue
		}
		if err := en.enforceBurst(ctx, in); err != nil {
			en.log.Warn("cannot apply the configured CPU burst", "component", "agent", "instance", in.ID, "err", err)
		}
	}
}

// enforceBurst is EnforceBursts for one instance.
func (en *enforcer) enforceBurst(ctx context.Context, in *state.InstanceStatus) error {
	tx := en.writer.LockInstance(in.ID)
	defer tx.Unlock()
	s := en.sizes.of(&in.Instance)
	if _, faulted := en.faults.ActiveOn(in.ID); faulted || tx.Closed() || s == nil || s.BurstPercent == 0 {
		return nil
	}

	s.nextBurstWrite = time.Now().Add(burstRetryInterval)
	if !en.kubeletWrites(s) {
		_, err := en.resizer.setBurst(context.WithoutCancel(ctx), tx, in, s.BurstPercent, true, false)
		return err
	}
	if _, err := en.resizer.setBurst(context.WithoutCancel(ctx), tx, in, 0, false, false); err != nil {
		return err
	}

	s.BurstPercent = 0
	return en.sizes.save()
}

// kubeletWrites reports whether the kubelet now manages the limits of a pod that the agent has resized.
func (en *enforcer) kubeletWrites(s *savedSize) bool {
	return s.Service == "" && en.kubelet.LimitsWriter() == kubelet.WriterKubelet
}

// burstRetryInterval is the minimum interval between attempts to restore a CPU burst.
const burstRetryInterval = 20 * time.Second

// setBurst writes a CPU burst. If lost is set, it restores only bursts that were cleared, and preserves
// values that another process set. The caller holds the instance lock and the node lock.
func (rz *resizer) setBurst(
	ctx context.Context, tx *writer.Tx, in *state.InstanceStatus, percent int64, lost, dryRun bool,
) (*writer.Outcome, error) {
	g, err := rz.host.Open(&in.Instance)
	if err != nil {
		return nil, reject.Unopened(err)
	}

	plan, err := g.PlanBurst(percent, ownsParent(&in.Instance))
	if err != nil {
		return nil, reject.Refused(fmt.Errorf("set the CPU burst of %q: %w", in.ID, err))
	}

	var files []change.FileChange
	for _, b := range plan {
		if b.Lost || !lost {
			files = append(files, b.FileChange)
		}
	}
	return tx.Apply(ctx, "burst", in, files, dryRun)
}

// clearBurst clears the configured burst before a CPU limit changes. EnforceBursts restores it, even
// after an agent restart. The caller holds the instance lock and the node lock.
func (rz *resizer) clearBurst(ctx context.Context, tx *writer.Tx, in *state.InstanceStatus) error {
	s := rz.sizes.of(&in.Instance)
	if s == nil || s.BurstPercent == 0 {
		return nil
	}
	s.nextBurstWrite = time.Time{}
	_, err := rz.setBurst(ctx, tx, in, 0, false, false)
	return err
}
