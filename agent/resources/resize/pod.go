package resize

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
)

// checkSystemd rejects growth that systemd cannot record. It runs before the locks are taken, because it can block.
func (rz *resizer) checkSystemd(in *state.InstanceStatus, want cgroup.Size, o Options) error {
	grows := func(to *int64, from int64) bool { return to != nil && from != 0 && (*to == 0 || *to > from) }
	if !grows(want.CPUMillicores, in.Resources.CPUMillicores) && !grows(want.MemoryBytes, in.Resources.MemoryLimitBytes) ||
		!rz.writer.Units().Manages(&in.Instance) || rz.kubelet.LimitsWriter() == kubelet.WriterKubelet && !o.BypassKubelet {
		return nil
	}

	err := rz.writer.Units().CheckGrowth()
	switch {
	case err == nil:
		return nil
	case o.GivesBack: // a rollback waits for systemd
		return reject.Later(fmt.Errorf("resize %q: %w", in.ID, err))
	}
	return reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
}

// EnforcePodLimits raises the cgroup of a pod whose limits are below those of its resized container and its sidecars.
// A kubelet writes the pod's original limits again if it starts while a controller of that cgroup is missing.
func (en *enforcer) EnforcePodLimits(ctx context.Context, snap *state.Snapshot) {
	tx := en.writer.Lock()
	var due []savedSize
	for i := range en.sizes.all {
		s := &en.sizes.all[i]
		if !en.sizes.enforces(s) {
			continue
		}

		in := s.find(snap)
		if in == nil || in.Err != "" || in.Cgroup.ID != s.CgroupID || !ownsParent(&in.Instance) || time.Now().Before(s.podRetry) {
			continue
		}
		if !s.adopted { // the previous agent may not have updated systemd
			s.adopted = true
			en.writer.Units().Invalidate(in.ID)
		}
		if s.Sidecars == nil {
			if g, err := en.host.Open(&in.Instance); err == nil {
				s.Sidecars = sidecarShare(g, cgroup.Amount{CPUMillicores: s.WasCPU, MemoryBytes: s.WasMemory})
			}
		}

		if s.Sidecars != nil {
			due = append(due, *s)
		}
	}

	tx.Unlock()
	for _, s := range due {
		in := s.find(snap)
		if err := en.restoreRequest(ctx, &s, in); err != nil {
			en.log.Warn("cannot restore the CPU weight to the pod's request; a kubelet restart can fail pods on a full node",
				"component", "agent", "instance", in.ID, "err", err)
		}
		// The instance's lock is taken only for a repair, because a runtime that hangs can hold it.
		if files, err := en.planPodLimits(&s, in); err == nil && len(files) == 0 {
			continue
		}

		if err := en.repairPodLimits(ctx, in); err != nil {
			en.log.Warn("cannot raise the pod's limits to those of its container", "component", "agent", "instance", in.ID, "err", err)
		}
	}
}

// restoreRequest resets CPU weights that have followed the limit, as they can under an older kubelet. See
// kubelet.Monitor.MayReport. The runtime comes first, because only the cgroup shows what is left to do.
func (en *enforcer) restoreRequest(ctx context.Context, s *savedSize, in *state.InstanceStatus) error {
	if _, faulted := en.faults.ActiveOn(in.ID); faulted || s.Spec == nil || in.Resources.CPUMillicores == s.Spec.CPUMillicores {
		return nil
	}

	g, err := en.host.Open(&in.Instance)
	if err != nil {
		return nil // the container has ended
	}

	files, shares, err := g.PlanRequestWeights(in.Resources.CPUMillicores, s.Spec.CPUMillicores)
	if err == nil && len(files) == 0 || errors.Is(err, cgroup.ErrGone) {
		return nil
	}

	var unsent error
	send := func(ctx context.Context, id string, at cri.Place, l cri.Limits) error {
		l.CPUShares = shares
		unsent = en.resizer.runtime.Tell(ctx, id, at, l)
		return unsent
	}
	if err == nil {
		err = en.resizer.runtimeSync.Sync(ctx, &in.Instance, false, send)
	}

	tx := en.writer.LockInstance(in.ID)
	defer tx.Unlock()
	if err = errors.Join(err, unsent); err == nil && !tx.Closed() {
		err = tx.Repair(context.WithoutCancel(ctx), in.ID, files)
	}
	if saved := en.sizes.of(&in.Instance); saved != nil && err != nil {
		saved.podRetry = time.Now().Add(writer.RetryInterval)
	}
	return err
}

// sidecarShare returns nil if the pod cannot be read. EnforcePodLimits then tries again.
func sidecarShare(g *cgroup.Group, original cgroup.Amount) *cgroup.Amount {
	share, err := g.SidecarShare(original)
	if err != nil {
		return nil
	}
	return &share
}

func (en *enforcer) planPodLimits(s *savedSize, in *state.InstanceStatus) (files []change.FileChange, err error) {
	g, err := en.host.Open(&in.Instance)
	if err == nil {
		files, err = g.PlanPodLimits(*s.Sidecars)
	}
	if errors.Is(err, cgroup.ErrGone) {
		return nil, nil
	}
	return files, err
}

func (en *enforcer) repairPodLimits(ctx context.Context, in *state.InstanceStatus) error {
	tx := en.writer.LockInstance(in.ID)
	defer tx.Unlock()
	s := en.sizes.of(&in.Instance)
	if tx.Closed() || s == nil || s.Sidecars == nil {
		return nil
	}

	files, err := en.planPodLimits(s, in)
	if err == nil && len(files) > 0 {
		err = tx.Repair(context.WithoutCancel(ctx), in.ID, files)
	}

	s.podRetry = time.Now().Add(firstBackoff)
	if err != nil {
		s.podRetry = time.Now().Add(writer.RetryInterval)
	}
	return err
}
