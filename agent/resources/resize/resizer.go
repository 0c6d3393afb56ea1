package resize

import (
	"context"
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
)

// Options modifies a resize. Its JSON form is part of resizes.json.
type Options struct {
	// Force allows less memory regardless of the server's usage and activity.
	Force bool `json:"force,omitempty"`
	// AcceptUnknownCache allows less memory although it is unknown whether the server's full cache fits.
	AcceptUnknownCache bool `json:"-"`
	// AboveRed allows a limit that puts the node or a NUMA node above its red threshold.
	AboveRed bool `json:"aboveRed,omitempty"`
	// GivesBack marks a limit that the instance had before, which skips the capacity checks.
	GivesBack bool `json:"givesBack,omitempty"`
	// Raw writes the limits of a pod even if the kubelet manages them.
	Raw bool `json:"raw,omitempty"`
	// BypassKubelet does the same, and also keeps the limits after a restart.
	BypassKubelet bool `json:"-"`
	// DryRun plans and checks the request without changing anything.
	DryRun bool `json:"-"`
	// PodUID, if set, must match the instance's pod.
	PodUID string `json:"podUid,omitempty"`
	// step marks a step of a stepwise resize.
	step bool
	// withCache marks a resize that also changes the server's cache.
	withCache bool
	// saved marks a saved size, in which 0 removes a limit.
	saved bool
}

// resizer checks and applies one change of limits.
type resizer struct {
	host        *host.Host
	snapshots   *snapshot.Store
	kubelet     *kubelet.Monitor
	writer      *writer.Writer
	runtimeSync *writer.RuntimeSync
	capacity    *admission.Ledger
	faults      Faults
	servers     *serverInspector
	sizes       *sizeStore
	operations  *operationStore
	runtime     *cri.Runtime
}

// Restore is Resize for a saved size. It skips the capacity checks, and a limit of 0 removes the limit.
func (rz *resizer) Restore(ctx context.Context, ref string, size cgroup.Size, o Options) (*writer.Outcome, error) {
	o.GivesBack = true
	o.saved = true
	return rz.Resize(ctx, ref, size, o)
}

// Resize changes the CPU and memory limits of an instance, both or neither. A nil limit stays unchanged.
func (rz *resizer) Resize(ctx context.Context, ref string, want cgroup.Size, o Options) (*writer.Outcome, error) {
	if _, in, err := rz.snapshots.Target(ref, o.PodUID); err == nil {
		if err := rz.checkSystemd(in, want, o); err != nil {
			return nil, err
		}
	}

	var full string
	if snap, in, err := rz.snapshots.Target(ref, o.PodUID); err == nil && !o.Force && restrictsMemory(snap, want) {
		full, err = rz.servers.checkServerNow(ctx, &in.Instance, *want.MemoryBytes, o)
		if err != nil {
			return nil, fmt.Errorf("resize %q: %w", in.ID, err)
		}
	}

	out, err := rz.apply(ctx, ref, want, o)
	if err == nil && o.DryRun && full != "" {
		out.Reasons = append(out.Reasons, full)
	}
	if err != nil || o.DryRun {
		return out, err
	}
	if in, err := rz.snapshots.Latest().Find(out.Instance); err == nil {
		if err := rz.runtimeSync.Sync(ctx, &in.Instance, false, rz.runtime.Tell); err != nil {
			return nil, fmt.Errorf("resize %q: %w", in.ID, err)
		}
	}
	return out, nil
}

// restrictsMemory is false for a limit above the machine's memory, which is rejected for that reason instead.
func restrictsMemory(snap *state.Snapshot, want cgroup.Size) bool {
	var machine int64
	for _, node := range snap.Nodes {
		machine += node.TotalBytes
	}

	return want.MemoryBytes != nil && *want.MemoryBytes <= machine
}

func (rz *resizer) apply(ctx context.Context, ref string, want cgroup.Size, o Options) (*writer.Outcome, error) {
	ref = rz.snapshots.ResolveID(ref)
	tx := rz.writer.LockInstance(ref)
	defer tx.Unlock()
	if tx.Closed() {
		return nil, reject.ErrClosing
	}

	ctx, err := reject.IfCanceled(ctx)
	if err != nil {
		return nil, err
	}

	snap, in, err := rz.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return nil, err
	}
	if err := snapshot.Require("resize", snap); err != nil {
		return nil, err
	}
	if err := rz.operations.checkIdle(&in.Instance, o); err != nil {
		return nil, err
	}

	if err := rz.checkOwner(&in.Instance, o); err != nil {
		return nil, err
	}
	if m := want.MemoryBytes; m != nil {
		want.MemoryBytes = new(*m / pageSize * pageSize) // round down like the kernel, or a repeated request would look like growth
	}
	if c := want.CPUMillicores; c != nil && *c != in.Resources.CPUMillicores && rz.writer.Units().Manages(&in.Instance) {
		want.CPUMillicores = new(cgroup.RoundCPU(*c))
	}

	growth := admission.GrowthOptions{AboveRed: o.AboveRed, GivesBack: o.GivesBack, Unlimited: o.saved}
	if err := rz.capacity.CheckGrowth(snap, in, want, growth); err != nil {
		return nil, err
	}

	g, err := rz.host.Open(&in.Instance)
	if err != nil {
		return nil, reject.Unopened(err)
	}

	stat, err := rz.servers.statFor(&in.Instance, g, value(want.MemoryBytes))
	if err != nil {
		return nil, fmt.Errorf("read cgroup of %q: %w", in.ID, err)
	}
	if o.step && !rz.operations.hasExpectedSize(snap.Nodes, in.ID, stat) {
		return nil, reject.Later(fmt.Errorf("resize %q: another process changed its limits concurrently", in.ID))
	}
	if c := want.CPUMillicores; c != nil && !host.SameCPU(stat.CPUMillicores, *c) && rz.kubelet.InPod(&in.Instance) && !o.Raw &&
		!o.GivesBack {
		if err := rz.kubelet.State().CheckCPUResize(host.ResourcesOf(stat).CPUs, rz.kubelet.Assignments); err != nil {
			return nil, reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
		}
	}

	if want.MemoryBytes != nil {
		if err := cgroup.CheckMemory(stat, *want.MemoryBytes, o.Force); err != nil {
			return nil, reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
		}
		if !o.Force {
			if err := rz.servers.checkShrink(&in.Instance, g, stat, *want.MemoryBytes, o.DryRun); err != nil {
				return nil, fmt.Errorf("resize %q: %w", in.ID, err)
			}
		}
	}

	want.Parents = ownsParent(&in.Instance)
	want.KeepWeight = rz.kubelet.MayReport(kubelet.ContainerWeight)
	want.KeepHigh = !rz.kubelet.InPod(&in.Instance) // the unit file of a service sets it
	files, err := g.PlanResize(stat, want)
	if err != nil {
		return nil, reject.Refused(fmt.Errorf("resize %q: %w", in.ID, err))
	}
	if c := want.CPUMillicores; c != nil && *c != stat.CPUMillicores && !o.DryRun {
		if err := rz.clearBurst(ctx, tx, in); err != nil {
			return nil, err
		}
	}

	var sidecars *cgroup.Amount
	if want.Parents && rz.sizes.of(&in.Instance) == nil { // the pod still has its original limits
		sidecars = sidecarShare(g, cgroup.Amount{CPUMillicores: stat.CPUMillicores, MemoryBytes: stat.MemoryLimitBytes})
	}

	now := *in
	now.Resources = host.ResourcesOf(stat)
	out, err := tx.Apply(ctx, "resize", &now, tx.WithInterrupted(files, &in.Instance, want), o.DryRun)
	if err != nil {
		return nil, err
	}

	now.Resources.UsableMillicores = in.Resources.UsableMillicores
	now.Resources.CacheBytes = in.Resources.CacheBytes
	if !o.GivesBack {
		out.Reasons = append(out.Reasons, unusedGrowth(&now, g, want, o)...)
	}
	if o.DryRun {
		if want.MemoryBytes != nil && !o.Force {
			out.Reasons = append(out.Reasons, cgroup.FloorText(stat))
		}
		return out, nil
	}

	err = rz.sizes.record(&in.Instance, stat, want, o)
	if s := rz.sizes.of(&in.Instance); s != nil && sidecars != nil {
		s.Sidecars = sidecars
		err = rz.sizes.save()
	}
	if err != nil {
		out.Reasons = append(out.Reasons, "a restart will restore its previous size: "+units.OneLine(err))
	}
	return out, nil
}

// unusedGrowth says which parts of a new size the server will not use. in has the limits from before the resize.
func unusedGrowth(in *state.InstanceStatus, g *cgroup.Group, want cgroup.Size, o Options) []string {
	sizing := in.Engine.Sizing()
	memory := value(want.MemoryBytes)
	notes := sizing.Unused(in.Resources, value(want.CPUMillicores), memory)
	if !o.withCache {
		notes = append(notes, in.Engine.FixedCache(in.Resources, memory)...)
	}
	if high, _ := g.MemoryHigh(); want.KeepHigh && high > 0 && memory > max(high, in.Resources.MemoryLimitBytes) {
		notes = append(notes,
			fmt.Sprintf("the kernel still throttles the server from %s: raise MemoryHigh in its unit", units.Memory(high)))
	}
	return notes
}

// checkOwner rejects a resize of a pod whose limits the kubelet manages. The two would overwrite each
// other, and the pod status would be incorrect. Restoring previous limits is allowed, because the
// kubelet may have taken over since the resize.
func (rz *resizer) checkOwner(in *state.Instance, o Options) error {
	if !rz.kubelet.InPod(in) || o.Raw || o.GivesBack {
		return nil
	}
	if o.BypassKubelet {
		_, err := rz.sizes.bypassedSpec(in, o)
		return err
	}

	pod := in.Namespace + "/" + in.Pod
	if in.Pod == "" {
		pod = in.ID
	}

	switch rz.kubelet.LimitsWriter() {
	case kubelet.WriterAgent:
		return nil
	case kubelet.WriterKubelet:
		return reject.Refused(fmt.Errorf("the kubelet manages the limits of pod %q: use `kubectl mooring resize`, or --raw in an emergency (the kubelet overwrites the limits at the next resize or restart)", pod))
	}
	return reject.Refused(fmt.Errorf("the kubelet might manage the limits of pod %q (the API server has not responded yet): use `kubectl mooring resize`, or --raw in an emergency (the kubelet overwrites the limits at the next resize or restart)", pod))
}

// ownsParent reports whether the parent cgroup is that of the instance's pod, and must be resized with
// the container.
func ownsParent(in *state.Instance) bool {
	return in.Source == "kubernetes" && !host.OutsidePodCgroup(in)
}
