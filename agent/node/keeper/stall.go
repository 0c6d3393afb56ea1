package keeper

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// stallPoll is the interval at which the watchdog checks whether to start freezing.
	stallPoll = 10 * time.Millisecond
	// freezeTimeout is how long Apply waits for the first confirmed freeze.
	freezeTimeout = 5 * time.Second
	// thawTimeout is how long Revert waits for the watchdog to finish the current freeze.
	thawTimeout = 2 * time.Second
)

// Stalls is the handler for changes of class Stall. The watchdog, which must already be armed, performs
// the freezes, so an agent crash cannot leave the cgroup frozen. It repeats them while the counter file
// (StallRule.Tally) exists, and locks that file during each freeze. Apply creates the file and Revert
// removes it.
type Stalls struct {
	// Dir contains the counter files. It is the directory passed to Arm. Revert does not need it.
	Dir string
}

// Prepare checks that the cgroup can be frozen and chooses the counter file's name. The name starts with
// a dot, so that Sweep removes leftovers.
func (h Stalls) Prepare(c *change.Change) error {
	if c.Stall.Tally == "" {
		c.Stall.Tally = filepath.Join(h.Dir, "."+rand.Text())
	}
	freeze := c.Stall.Freeze()
	return cgroup.Files{}.Prepare(&freeze)
}

// Apply makes the watchdog start, and waits for the first confirmed freeze.
func (h Stalls) Apply(c change.Change) error {
	tally, err := os.OpenFile(c.Stall.Tally, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("make tally: %w", err)
	}
	if err := tally.Close(); err != nil {
		return fmt.Errorf("make tally: %w", err)
	}

	for end := time.Now().Add(freezeTimeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if n, err := Stalled(c.Stall); err != nil || n > 0 {
			return err
		}
	}

	return fmt.Errorf("the instance's processes did not all stop within %v: one may be blocked on a disk or a network file system",
		freezeTimeout)
}

// Stalled returns the number of confirmed freezes, or 0 after the fault has ended.
func Stalled(r *change.StallRule) (uint64, error) {
	st, err := os.Stat(r.Tally)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read tally: %w", err)
	}
	return uint64(st.Size()), nil
}

// Revert stops further freezes and thaws the cgroup.
func (h Stalls) Revert(c change.Change) error {
	tally, err := os.Open(c.Stall.Tally)
	if err == nil {
		defer tally.Close()
		err = os.Remove(c.Stall.Tally)
		// Continue after the timeout: a watchdog that still holds the lock is stuck, and its next step
		// is to thaw the cgroup.
		for end := time.Now().Add(thawTimeout); !lock(tally) && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}

	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, cgroup.Files{}.Revert(c.Stall.Freeze()))
}

// lock tries to lock the counter file and reports whether it succeeded.
func lock(tally *os.File) bool {
	return unix.Flock(int(tally.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil
}

// stall runs the repeated freezes of d until end is called. When end returns, the cgroups are thawed.
func stall(d Duty) (end func()) {
	stop := make(chan struct{})
	var work sync.WaitGroup
	for _, c := range d.Changes {
		if c.Class == change.Stall {
			work.Go(func() { stallLoop(c.Stall, stop) })
		}
	}
	return func() {
		close(stop)
		work.Wait()
	}
}

func stallLoop(r *change.StallRule, stop <-chan struct{}) {
	for due := time.Now(); ; {
		select {
		case <-stop:
			return
		case <-time.After(time.Until(due)):
		}
		next := stallOnce(r, stop)
		due = due.Add(next)
		// Skip missed freezes, and always let the instance run between two freezes.
		if soonest := time.Now().Add(min(next, r.For)); due.Before(soonest) {
			due = soonest
		}
	}
}

// stallOnce freezes the cgroup once if the fault is active. It returns the interval from the start of
// this attempt to the next.
func stallOnce(r *change.StallRule, stop <-chan struct{}) time.Duration {
	tally, err := os.OpenFile(r.Tally, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return stallPoll
	}
	defer tally.Close()
	var st unix.Stat_t
	unwanted := func() bool {
		select {
		case <-stop:
			return true
		default:
			return unix.Fstat(int(tally.Fd()), &st) != nil || st.Nlink == 0
		}
	}
	if !lock(tally) || unwanted() {
		return stallPoll
	}

	frozen, _ := cgroup.Stall(r.File, r.For, unwanted) // errors cannot be reported; the next freeze retries
	// Unlock before writing, so that Revert does not wait for the disk.
	if unix.Flock(int(tally.Fd()), unix.LOCK_UN) == nil && frozen {
		_, _ = tally.Write([]byte{'.'}) // a failure only affects the count
	}
	if !frozen && st.Size == 0 {
		return 2 * r.For // retry soon: Apply is waiting for the first freeze
	}
	return r.Every
}
