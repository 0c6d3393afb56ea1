package resize

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// reclaimer reclaims page cache from an instance in steps, and slows down if the instance is affected.
type reclaimer struct {
	group   *cgroup.Group
	reclaim func(g *cgroup.Group, bytes int64, limit time.Duration) error
	step    int64
	// The lowest memory usage so far, and when it was reached.
	minUsage     int64
	lastProgress time.Time
	// The bytes reclaimed by the last step, and the total bytes refaulted from disk before that step.
	reclaimed, refaulted int64
}

const (
	// memoryReleaseTimeout is how long a server may take to release memory after its cache shrinks.
	memoryReleaseTimeout = time.Minute
	// Bounds for the bytes of page cache that one step reclaims.
	maxReclaimStep = 64 << 20
	minReclaimStep = 4 << 20
	// reclaimProgressTimeout is how long reclaim continues if the server refills the page cache equally fast.
	reclaimProgressTimeout = 30 * time.Second
)

// reclaimPageCache makes the container fit its new limit, and then its pod, whose limit falls by the same amount. The
// pod also has the page cache of earlier containers, and the kubelet lowers no limit below the usage.
func (ft *fitter) reclaimPageCache(ctx context.Context, f *fitAttempt, in *state.Instance, g *cgroup.Group) error {
	if err := ft.reclaimTo(ctx, f, in, g, f.want.MemoryBytes); err != nil || !ownsParent(in) {
		return err
	}

	pod, err := ft.servers.openPod(in)
	if err != nil {
		return fmt.Errorf("open the pod's cgroup: %w", err)
	}

	own, errOwn := g.Stat()
	all, errPod := pod.Stat()
	if err := errors.Join(errOwn, errPod); err != nil {
		return fmt.Errorf("read cgroup: %w", err)
	}

	decrease := own.MemoryLimitBytes - f.want.MemoryBytes
	if decrease <= 0 || all.MemoryLimitBytes < own.MemoryLimitBytes {
		return nil
	}
	return ft.reclaimTo(ctx, f, in, pod, all.MemoryLimitBytes-decrease)
}

// reclaimTo reclaims page cache until a cgroup's usage is slightly below a limit. The
// server has priority: reclaim slows down if the server stalls on memory, responds slowly or refaults
// the reclaimed pages.
func (ft *fitter) reclaimTo(ctx context.Context, f *fitAttempt, in *state.Instance, g *cgroup.Group, limit int64) error {
	spare := max(limit/32, 2<<20)
	began := time.Now()
	backpressure := ft.snapshots.Backpressure(in.ID, ft.log)
	t := reclaimer{group: g, reclaim: ft.reclaim, step: maxReclaimStep}
	for {
		s, err := g.Stat()
		if err != nil {
			return fmt.Errorf("read cgroup: %w", err)
		}

		over := s.MemoryUsageBytes - (limit - spare)
		f.update(func(n *Fitting) { n.MemoryBytes = s.MemoryUsageBytes })
		if over <= 0 || s.MemoryLimitBytes > 0 && limit >= s.MemoryLimitBytes {
			return nil
		}

		rest := 500 * time.Millisecond
		if err := cgroup.CheckMemory(s, limit, false); err != nil {
			// A server releases memory with some delay after its cache shrinks.
			if !f.want.Sized || time.Since(began) > memoryReleaseTimeout {
				return err
			}
			f.update(func(n *Fitting) {
				n.Step = fmt.Sprintf("waiting for the server to release memory: %dMi in use", s.MemoryInUseBytes>>20)
			})
		} else {
			f.update(func(n *Fitting) {
				n.Step = fmt.Sprintf("reclaiming page cache: %dMi above the target", over>>20)
			})
			release := ft.hold(in.ID) // nothing may record a memory.high that is lowered for the reclaim
			rest, err = t.reclaimNext(over, s.MemoryUsageBytes)
			release()
			if errors.Is(err, cgroup.ErrNoReclaim) {
				f.update(func(n *Fitting) { n.Step = err.Error() })
				return nil
			}

			if err != nil {
				return err
			}
			if time.Since(t.lastProgress) > reclaimProgressTimeout {
				return fmt.Errorf("the server refills the page cache as fast as it is reclaimed: memory usage is %dMi, and the target is %dMi", s.MemoryUsageBytes>>20, limit>>20)
			}
			backpressure.Wait(ctx)
		}

		select {
		case <-ctx.Done():
			return fmt.Errorf("reclaim stopped %dMi above the target: %w", over>>20, context.Cause(ctx))
		case <-time.After(rest):
		}
	}
}

// reclaimNext reclaims one step of the excess bytes, given the current usage. It returns how long to pause
// before the next step.
func (t *reclaimer) reclaimNext(over, charged int64) (rest time.Duration, err error) {
	if t.minUsage == 0 || charged < t.minUsage {
		t.minUsage = charged
		t.lastProgress = time.Now()
	}

	readBack, err := t.group.Refaulted()
	if err != nil {
		return 0, err
	}

	suffers := readBack-t.refaulted > t.reclaimed/10 && t.reclaimed > 0
	if suffers {
		t.step = max(t.step/2, minReclaimStep)
	}

	took, stalled, err := t.reclaimStep(min(over, t.step))
	if err != nil {
		return 0, err
	}
	if stalled > took/10 {
		t.step = max(t.step/2, minReclaimStep)
		suffers = true
	}

	after, err := t.group.Stat()
	if err != nil {
		return 0, fmt.Errorf("read cgroup: %w", err)
	}

	t.reclaimed = charged - after.MemoryUsageBytes
	t.refaulted = readBack
	rest = max(took, 20*time.Millisecond)
	if suffers {
		rest *= 4
	}
	return rest, nil
}

// reclaimStep reclaims bytes. It returns how long that took, and how long the instance stalled on memory
// meanwhile.
func (t *reclaimer) reclaimStep(bytes int64) (took, stalled time.Duration, err error) {
	before, err := t.group.MemoryStalled()
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := t.reclaim(t.group, bytes, time.Second); err != nil {
		return 0, 0, err
	}
	took = time.Since(began)
	after, err := t.group.MemoryStalled()
	return took, after - before, err
}
