package admission

import (
	"fmt"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// reservation is a size that an instance might return to, or is about to get.
type reservation struct {
	cpu, memory int64
	until       time.Duration // on the boot clock
}

// reservations holds the reservations by instance ID. They are not saved, because their owners renew them.
type reservations struct {
	mu sync.Mutex
	by map[string]reservation
}

// ReserveOptions modifies a reservation.
type ReserveOptions struct {
	// DryRun plans and checks the request without changing anything.
	DryRun bool
	// Grows rejects a size that exceeds the available capacity, unless AboveRed is set.
	Grows, AboveRed bool
	// PodUID, if set, must match the instance's pod.
	PodUID string
}

// Reserve reserves capacity of the given size for an instance, and returns the instance's ID. The
// reservation expires after period. A period of 0 releases it.
func (le *Ledger) Reserve(ref string, want cgroup.Size, period time.Duration, o ReserveOptions) (string, error) {
	snap, in, err := le.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return "", err
	}
	if period < 0 || period > maxReservation {
		return "", reject.Invalid(fmt.Errorf("cannot reserve capacity for %q for %v: the period must be 0 to %v, and can be renewed", in.ID,
			period, maxReservation))
	}
	if period > 0 {
		if err := checkSize(snap, in, want, o.Grows, false); err != nil {
			return "", err
		}
	}

	if more := growthOf(want, &in.Resources); o.Grows && period > 0 && more != (cgroup.Size{}) {
		tx := le.writer.LockInstance(in.ID)
		defer tx.Unlock() // no other instance can grow until the reservation is recorded
		if err := le.CheckGrowth(snap, in, more, GrowthOptions{AboveRed: o.AboveRed}); err != nil {
			return "", err
		}
	}
	if o.DryRun {
		return in.ID, nil
	}

	le.reserves.mu.Lock()
	defer le.reserves.mu.Unlock()
	if period == 0 {
		delete(le.reserves.by, in.ID)
		return in.ID, nil
	}

	kept := reservation{until: le.host.Uptime() + period}
	if want.CPUMillicores != nil {
		kept.cpu = *want.CPUMillicores
	}
	if want.MemoryBytes != nil {
		kept.memory = *want.MemoryBytes
	}

	le.reserves.by[in.ID] = kept
	return in.ID, nil
}

// ReservedMemory returns the memory limit that is reserved for an instance, or 0.
func (le *Ledger) ReservedMemory(id string) int64 {
	_, memory := le.reserves.of(id, le.host.Uptime)
	return memory
}

// maxReservation is the maximum duration of a reservation without renewal.
const maxReservation = 15 * time.Minute

// of returns an instance's reservation in millicores and bytes, or zeros if it has none.
func (r *reservations) of(id string, boot func() time.Duration) (cpu, memory int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept, ok := r.by[id]
	if ok && boot() > kept.until {
		delete(r.by, id)
		return 0, 0
	}
	return kept.cpu, kept.memory
}

// growthOf returns the limits in want that exceed the current ones.
func growthOf(want cgroup.Size, has *state.Resources) (more cgroup.Size) {
	if larger(want.CPUMillicores, has.CPUMillicores) {
		more.CPUMillicores = want.CPUMillicores
	}
	if larger(want.MemoryBytes, has.MemoryLimitBytes) {
		more.MemoryBytes = want.MemoryBytes
	}
	return more
}
