package writer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
)

// Faults reports the active faults. fault.Manager implements it.
type Faults interface {
	ActiveOn(instance string) (uid string, ok bool)
}

// Kubelet describes the node's kubelet. kubelet.Monitor implements it.
type Kubelet interface {
	MayReport(kubelet.Weight) bool
}

// RetryInterval is the delay before a failed update of systemd or the container runtime is retried.
const RetryInterval = time.Minute

// RuntimeSync sends the current limits and cpusets of containers to the container runtime, which would otherwise
// restore the previous values at its next update. It is safe for concurrent use.
type RuntimeSync struct {
	host    *host.Host
	writer  *Writer
	faults  Faults
	log     *slog.Logger
	runtime *cri.Runtime
	kubelet Kubelet

	pending pendingUpdates
}

// NewRuntimeSync returns a RuntimeSync that resumes the updates which the previous agent left pending.
func NewRuntimeSync(w *Writer, runtime *cri.Runtime, faults Faults, kubelet Kubelet) *RuntimeSync {
	w.faults = faults
	return &RuntimeSync{
		host: w.host, log: w.log, writer: w, runtime: runtime, faults: faults, kubelet: kubelet,
		pending: pendingUpdates{path: filepath.Join(w.host.StateDir(), PendingFile)},
	}
}

// Sync updates systemd and calls send with the container's current limits, including its cpuset if
// placed is set. If that fails or a fault is active, the update is queued for Retry. An error means that
// the runtime wrote different limits.
func (rs *RuntimeSync) Sync(
	ctx context.Context, in *state.Instance, placed bool, send func(context.Context, string, cri.Place, cri.Limits) error,
) error {
	if resetsDevices(rs.host.Cgroups(), cgroup.ContainerPath(in.Cgroup.Path)) {
		defer rs.syncUnits(in) // the runtime usually leaves nothing to copy to the scope
	} else {
		rs.syncUnits(in)
	}

	id := discovery.ContainerID(in.Cgroup.Path)
	if id == "" {
		return nil
	}
	if _, ok := rs.faults.ActiveOn(in.ID); ok {
		if _, err := rs.pending.add(in, placed, nil); err != nil {
			rs.log.Warn("cannot save a pending runtime update; after an agent restart, changes made during a fault are not sent to the container runtime", "component", "cri", "instance", in.ID, "err", err)
		}
		return nil
	}

	var rewritten error
	err := func() error {
		defer rs.writer.Hold(in.ID)()
		g, err := rs.host.Open(in)
		if err != nil {
			return err
		}

		now, err := host.ReadCgroup(g)
		if err != nil {
			return err
		}

		own, err := g.OwnLimits()
		if err != nil {
			return err
		}

		l := cri.Limits{
			CPUQuotaMicros: own.QuotaMicros, CPUPeriodMicros: own.PeriodMicros,
			MemoryBytes: own.MemoryBytes, MemoryHighBytes: own.MemoryHighBytes,
		}
		if !rs.kubelet.MayReport(kubelet.ContainerWeight) {
			l.CPUShares = own.Shares
		}
		if own.MemoryBytes == 0 {
			l.MemoryBytes, l.MemorySwapBytes = rs.memoryWithSwap(ctx, id, now.MemoryLimitBytes)
		}

		if _, ok := rs.faults.ActiveOn(in.ID); ok { // a fault has started meanwhile
			_, err := rs.pending.add(in, placed, nil)
			return err
		}

		at := cri.Place{}
		if placed {
			at = cri.Place{CPUs: now.CPUs, Mems: now.MemoryNodes}
		}

		err = send(context.WithoutCancel(ctx), id, at, l)
		rewritten = rs.checkUnchanged(in, g, now, own.MemoryHighBytes)
		if _, ok := rs.runtime.How(); err == nil && ok { // without a connection, nothing was sent
			err = rs.pending.remove(in, placed)
		}
		return err
	}()
	switch {
	case errors.Is(err, cgroup.ErrGone):
		err = rs.pending.remove(in, true)
	case errors.Is(err, cri.ErrAway): // retried as soon as the runtime reconnects
		_, err = rs.pending.add(in, placed, nil)
	}

	if err != nil {
		newErr, saveErr := rs.pending.add(in, placed, err)
		if newErr || saveErr != nil {
			rs.log.Warn("cannot notify the container runtime; it might revert a resize or pin when it updates the container", "component",
				"cri", "instance", in.ID, "err", errors.Join(err, saveErr))
		}
	}
	return rewritten
}

// memoryWithSwap returns the limits for a container whose cgroup allows swap. The swap allowance comes from the OCI
// spec, because a systemd reload lifts a swap limit of 0 that runc has set. Without a spec both results are 0.
func (rs *RuntimeSync) memoryWithSwap(ctx context.Context, id string, limit int64) (memory, withSwap int64) {
	spec, err := rs.runtime.Spec(context.WithoutCancel(ctx), id)
	switch {
	case err != nil:
		return 0, 0
	case limit == 0 && spec.MemoryBytes == 0:
		return 0, 0
	case limit == 0:
		return math.MaxInt64, min(spec.SwapBytes, 0)
	case spec.SwapBytes > 0:
		return limit, limit + spec.SwapBytes
	}
	return limit, spec.SwapBytes
}

// checkUnchanged returns an error if the container runtime changed the instance's limits during the
// update. It ignores differences while a fault is active, because faults can lower limits.
func (rs *RuntimeSync) checkUnchanged(in *state.Instance, g *cgroup.Group, before state.Resources, highBefore int64) error {
	now, err := host.ReadCgroup(g)
	high, errHigh := g.MemoryHigh()
	same := host.SameCPU(now.CPUMillicores, before.CPUMillicores) && host.SameMemory(now.MemoryLimitBytes, before.MemoryLimitBytes)
	if err != nil || errHigh != nil || same && high == highBefore {
		return nil // unchanged, or the container has exited
	}
	if _, ok := rs.faults.ActiveOn(in.ID); ok {
		return nil
	}

	if same {
		return fmt.Errorf("the container runtime changed memory.high to %s during the update: upgrade the runtime", units.Memory(high))
	}

	return fmt.Errorf("the container runtime changed the limits during the update: they are now %s",
		host.DescribeSize(cgroup.Size{CPUMillicores: &now.CPUMillicores, MemoryBytes: &now.MemoryLimitBytes}))
}

// Retry sends the queued updates that are due.
func (rs *RuntimeSync) Retry(ctx context.Context, now time.Time) {
	if _, ok := rs.runtime.How(); !ok {
		return
	}

	due, err := rs.pending.due(now)
	if err != nil {
		rs.log.Warn("the container runtime might miss pending updates", "component", "cri", "err", err)
	}

	for id, o := range due {
		if _, ok := rs.faults.ActiveOn(id); ok || ctx.Err() != nil {
			continue
		}
		if err := rs.Sync(ctx, &state.Instance{ID: id, Cgroup: o.Cgroup}, o.Placed, rs.runtime.Tell); err != nil {
			rs.log.Error("limits changed unexpectedly", "component", "cri", "instance", id, "err", err)
		}
	}
}
