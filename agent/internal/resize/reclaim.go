package resize

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/cgroup"
	"github.com/mooring-dev/mooring/agent/state"
)

// reclaimer reclaims page cache from an instance in steps, and slows down if the instance is affected.
type reclaimer struct {
	group   *cgroup.Group
	reclaim func(g *cgroup.Group, bytes int64, limit time.Duration) error
	step    int64
	// The lowest memory usage so far, and when it was reached.
	least   int64
	headway time.Time
	// The bytes reclaimed by the last step, and the total bytes refaulted from disk before that step.
	taken, readBack int64
}

const (
	// givesBackWithin is how long a server may take to release memory after its cache shrinks.
	givesBackWithin = time.Minute
	// Bounds for the bytes of page cache that one step reclaims.
	mostTaken  = 64 << 20
	leastTaken = 4 << 20
	// noHeadway is how long reclaim continues if the server refills the page cache equally fast.
	noHeadway = 30 * time.Second
)

// reclaimPageCache reclaims page cache until the instance's usage is slightly below the new limit. The
// server has priority: reclaim slows down if the server stalls on memory, responds slowly or refaults
// the reclaimed pages.
func (ft *fitter) reclaimPageCache(ctx context.Context, f *fitAttempt, in *state.Instance, g *cgroup.Group) error {
	limit := f.want.MemoryBytes
	spare := max(limit/32, 2<<20)
	began, calm := time.Now(), ft.snapshots.Backpressure(in.ID, ft.log)
	t := reclaimer{group: g, reclaim: ft.reclaim, step: mostTaken}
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
			if !f.want.Sized || time.Since(began) > givesBackWithin {
				return err
			}
			f.update(func(n *Fitting) {
				n.Step = fmt.Sprintf("waiting for the server to release memory: %dMi in use", s.MemoryInUseBytes>>20)
			})
		} else {
			f.update(func(n *Fitting) {
				n.Step = fmt.Sprintf("reclaiming page cache: %dMi above the target", over>>20)
			})
			rest, err = t.take(over, s.MemoryUsageBytes)
			if errors.Is(err, cgroup.ErrNoReclaim) {
				f.update(func(n *Fitting) { n.Step = err.Error() })
				return nil
			}
			if err != nil {
				return err
			}
			if time.Since(t.headway) > noHeadway {
				return fmt.Errorf("the server refills the page cache as fast as it is reclaimed: memory usage is %dMi, and the target is %dMi", s.MemoryUsageBytes>>20, limit>>20)
			}
			calm.Wait(ctx)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("reclaim stopped %dMi above the target: %w", over>>20, context.Cause(ctx))
		case <-time.After(rest):
		}
	}
}

// take reclaims one step of the excess bytes, given the current usage. It returns how long to pause
// before the next step.
func (t *reclaimer) take(over, charged int64) (rest time.Duration, err error) {
	if t.least == 0 || charged < t.least {
		t.least, t.headway = charged, time.Now()
	}
	readBack, err := t.group.Refaulted()
	if err != nil {
		return 0, err
	}
	suffers := readBack-t.readBack > t.taken/10 && t.taken > 0
	if suffers {
		t.step = max(t.step/2, leastTaken)
	}
	took, stalled, err := t.reclaimStep(min(over, t.step))
	if err != nil {
		return 0, err
	}
	if stalled > took/10 {
		t.step, suffers = max(t.step/2, leastTaken), true
	}
	after, err := t.group.Stat()
	if err != nil {
		return 0, fmt.Errorf("read cgroup: %w", err)
	}
	t.taken, t.readBack = charged-after.MemoryUsageBytes, readBack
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
