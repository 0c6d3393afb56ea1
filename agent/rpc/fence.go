package rpc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

// epochRecoveryPeriod is how long an agent with a corrupted epoch file collects epochs before it accepts the
// highest one. The leader repeats its requests every few seconds, and a replaced controller gives up its
// Lease within 15 seconds.
const epochRecoveryPeriod = 30 * time.Second

// Fence rejects requests from a controller that has lost leadership but is still running. It saves the
// highest epoch to disk before the first request with that epoch runs. A request with a higher epoch
// waits until all requests with lower epochs have finished.
//
// The epoch file is in Config.StateDir. A missing file means that no controller has sent a request yet.
// An unreadable file needs more care: ignoring it could admit a replaced controller, and rejecting all
// requests would require manual repair. The agent therefore rejects changes for epochRecoveryPeriod after the
// first request, and then accepts the highest epoch that it has received. Dry runs and requests to stop
// a fault are allowed meanwhile, because they are safe from any controller. A policy is admitted even if the disk
// does not accept its epoch, so that monitoring continues. The Unix socket is not fenced.
//
// The methods are safe for concurrent use.
type Fence struct {
	file *statedisk.File
	// now reads a monotonic clock.
	now func() time.Duration

	// requestsMu is read-locked while a request runs, and write-locked to raise the epoch.
	requestsMu sync.RWMutex

	// mu is never held while the disk is written, because the tick takes it.
	mu sync.Mutex
	// These are the highest epoch received, the epoch on disk, and the epoch whose requests may run.
	highest, saved, active uint64
	// damage describes why the epoch file is unreadable. It is cleared when an epoch is accepted.
	damage string
	// recoveryStart is when the first request arrived after the epoch file was found corrupted.
	recoveryStart time.Duration
}

// requestKind says what a request needs from the fence.
type requestKind int

const (
	// ChangeRequest needs its epoch on disk.
	ChangeRequest requestKind = iota
	// policyRequest is ordered like a change, but its epoch may be only in memory.
	policyRequest
	// safeRequest only stops a fault or changes nothing.
	safeRequest
)

func kindOf(r *agentpb.ApplyRequest) requestKind {
	switch {
	case r.GetWithdraw() || r.GetDryRun():
		return safeRequest
	case r.GetPolicy() != nil:
		return policyRequest
	}
	return ChangeRequest
}

// OpenFence reads the epoch file.
func OpenFence(disk *statedisk.Disk, now func() time.Duration) *Fence {
	f := &Fence{file: disk.File("epoch"), now: now}
	data, err := os.ReadFile(f.file.Path())
	if errors.Is(err, os.ErrNotExist) {
		return f
	}
	if err == nil {
		f.highest, err = strconv.ParseUint(strings.TrimSpace(string(data)), 10, 64)
	}
	if err == nil && f.highest == 0 {
		err = errors.New("the file contains no epoch")
	}

	if err != nil {
		f.highest = 0
		f.damage = fmt.Sprintf("the controller epoch file %s is corrupted: %v", f.file.Path(), err)
		return f
	}

	f.saved = f.highest
	return f
}

// Highest returns the highest epoch received, or 0 if there is none.
func (f *Fence) Highest() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.highest
}

// Damage describes why the epoch file is unreadable, or returns "".
func (f *Fence) Damage() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.damage
}

// enter admits or rejects a request by its epoch. Unless it is safe, it
// blocks while requests with lower epochs are in progress. The caller must call leave when
// the request has finished.
func (f *Fence) enter(ctx context.Context, epoch uint64, kind requestKind) (leave func(), err error) {
	if epoch == 0 {
		return nil, reject.Invalid(errors.New("the request has no epoch: a controller must send the epoch of its leader term"))
	}
	if kind == safeRequest {
		return func() {}, f.Admit(ctx, epoch, kind)
	}

	for {
		f.requestsMu.RLock()
		if f.isActive(epoch, kind) {
			return f.requestsMu.RUnlock, nil
		}

		f.requestsMu.RUnlock()
		f.requestsMu.Lock()
		err := ctx.Err()
		if err == nil {
			err = f.Admit(ctx, epoch, kind)
		}

		f.requestsMu.Unlock()
		if err != nil {
			return nil, err
		}
	}
}

// isActive reports whether epoch is the highest one and its requests may run.
func (f *Fence) isActive(epoch uint64, kind requestKind) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return epoch == f.highest && epoch == f.active && (epoch == f.saved || kind == policyRequest)
}

// Admit rejects an outdated epoch and saves a new one. If it cannot be saved, no change is admitted.
func (f *Fence) Admit(ctx context.Context, epoch uint64, kind requestKind) error {
	err := f.raise(epoch, kind)
	if err != nil {
		return reject.Refused(err)
	}

	if kind == ChangeRequest {
		err = f.file.Await(ctx)
	} else {
		err = f.file.AwaitBriefly(ctx)
	}
	if err != nil && kind == ChangeRequest {
		return reject.Refused(fmt.Errorf("save epoch %d (nothing was changed): %w", epoch, err))
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if kind == safeRequest {
		return nil
	}
	if err == nil {
		f.saved = epoch
	}
	f.active = epoch
	return nil
}

// raise makes epoch the highest one, and starts to save it. If the file was corrupted, it admits only safe requests until
// epochRecoveryPeriod has passed.
func (f *Fence) raise(epoch uint64, kind requestKind) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	if epoch < f.highest {
		return fmt.Errorf("fenced: epoch %d is older than %d, so another controller is the leader; if no other controller exists "+
			"(for example, after an etcd restore), delete the Lease mooring-controller in Mooring's namespace to start a later epoch",
			epoch, f.highest)
	}

	needsWrite := epoch > f.highest || f.damage != "" || f.file.Err() != nil
	f.highest = epoch

	err := f.checkRecovered(kind)
	if err != nil && kind == safeRequest {
		return nil
	}
	if err != nil {
		return err
	}

	f.damage = ""
	if needsWrite {
		f.file.Set([]byte(strconv.FormatUint(epoch, 10) + "\n"))
	}
	return nil
}

// checkRecovered fails while the epochs after a corrupted file are collected. The caller holds mu.
func (f *Fence) checkRecovered(kind requestKind) error {
	if f.damage == "" {
		return nil
	}
	if f.recoveryStart == 0 && kind != safeRequest {
		f.recoveryStart = f.now()
	}

	left := f.recoveryStart + epochRecoveryPeriod - f.now()
	if f.recoveryStart == 0 || left > 0 {
		return fmt.Errorf("%s; retry in %v, when the agent accepts the highest epoch that it has received", f.damage,
			left.Round(time.Second))
	}
	return nil
}
