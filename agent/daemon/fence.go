package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// epochRecoveryPeriod is how long an agent with a corrupted epoch file collects epochs before it accepts the
// highest one. The leader repeats its requests every few seconds, and a replaced controller gives up its
// Lease within 15 seconds.
const epochRecoveryPeriod = 30 * time.Second

// fence rejects requests from a controller that has lost leadership but is still running. It saves the
// highest epoch to disk before the first request with that epoch runs. A request with a higher epoch
// waits until all requests with lower epochs have finished.
//
// The epoch file is in Config.StateDir. A missing file means that no controller has sent a request yet.
// An unreadable file needs more care: ignoring it could admit a replaced controller, and rejecting all
// requests would require manual repair. The agent therefore rejects changes for epochRecoveryPeriod after the
// first request, and then accepts the highest epoch that it has received. Dry runs and requests to stop
// a fault are allowed meanwhile, because they are safe from any controller. The Unix socket is not
// fenced.
//
// The methods are safe for concurrent use.
type fence struct {
	path string
	// now reads a monotonic clock.
	now func() time.Duration

	// requestsMu is read-locked while a request runs, and write-locked to raise the epoch.
	requestsMu sync.RWMutex

	mu sync.Mutex
	// These are the highest epoch received, the epoch on disk, and the epoch whose requests may run.
	highest, saved, active uint64
	// damage describes why the epoch file is unreadable. It is cleared when an epoch is accepted.
	damage string
	// recoveryStart is when the first request arrived after the epoch file was found corrupted.
	recoveryStart time.Duration
}

// openFence reads the epoch file in dir.
func openFence(dir string, now func() time.Duration) *fence {
	f := &fence{path: filepath.Join(dir, "epoch"), now: now}
	data, err := os.ReadFile(f.path)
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
		f.highest, f.damage = 0, fmt.Sprintf("the controller epoch file %s is corrupted: %v", f.path, err)
		return f
	}
	f.saved = f.highest
	return f
}

// Highest returns the highest epoch received, or 0 if there is none.
func (f *fence) Highest() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.highest
}

// Damage describes why the epoch file is unreadable, or returns "".
func (f *fence) Damage() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.damage
}

// enter admits or rejects a request by its epoch. A safe request only stops a fault or changes nothing.
// Other requests block while requests with lower epochs are in progress. The caller must call leave when
// the request has finished.
func (f *fence) enter(ctx context.Context, epoch uint64, safe bool) (leave func(), err error) {
	if epoch == 0 {
		return nil, reject.Invalid(errors.New("the request has no epoch: a controller must send the epoch of its leader term"))
	}
	if safe {
		return func() {}, f.admit(epoch, true)
	}
	for {
		f.requestsMu.RLock()
		if f.isActive(epoch) {
			return f.requestsMu.RUnlock, nil
		}
		f.requestsMu.RUnlock()
		f.requestsMu.Lock()
		err := ctx.Err()
		if err == nil {
			err = f.admit(epoch, false)
		}
		f.requestsMu.Unlock()
		if err != nil {
			return nil, err
		}
	}
}

// isActive reports whether epoch is the highest one and its requests may run.
func (f *fence) isActive(epoch uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return epoch == f.highest && epoch == f.active
}

// admit rejects an outdated epoch and saves a new one. If it cannot be saved, only safe requests are
// admitted.
func (f *fence) admit(epoch uint64, safe bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if epoch < f.highest {
		return reject.Refused(fmt.Errorf("fenced: epoch %d is older than %d, so another controller is the leader; if no other controller exists (for example, after an etcd restore), delete the Lease mooring-controller in Mooring's namespace to start a later epoch",
			epoch, f.highest))
	}
	f.highest = epoch
	if err := f.saveEpoch(safe); err != nil {
		if safe {
			return nil
		}
		return reject.Refused(err)
	}
	if !safe {
		f.active = epoch
	}
	return nil
}

// saveEpoch saves the highest epoch. If the file was corrupted, it fails until epochRecoveryPeriod has passed. The
// caller holds mu.
func (f *fence) saveEpoch(safe bool) error {
	if f.damage != "" {
		if f.recoveryStart == 0 && !safe {
			f.recoveryStart = f.now()
		}
		if left := f.recoveryStart + epochRecoveryPeriod - f.now(); f.recoveryStart == 0 || left > 0 {
			return fmt.Errorf("%s; retry in %v, when the agent accepts the highest epoch that it has received", f.damage, left.Round(time.Second))
		}
	} else if f.saved == f.highest {
		return nil
	}
	if err := host.WriteState(f.path, []byte(strconv.FormatUint(f.highest, 10)+"\n")); err != nil {
		return fmt.Errorf("save epoch %d (nothing was changed): %w", f.highest, err)
	}
	f.saved, f.damage = f.highest, ""
	return nil
}
