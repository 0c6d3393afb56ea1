package command

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Handler applies and reverts changes of class Command.
type Handler struct {
	// Dir contains the marker files of pending reverts. Revert does not need it.
	Dir string
}

// Prepare chooses the marker's path and checks both programs, so that a missing revert program is
// detected before the fault starts.
func (h Handler) Prepare(c *change.Change) error {
	r := c.Command
	if r.Debt == "" {
		r.Debt = filepath.Join(h.Dir, rand.Text())
	}

	for _, program := range []string{r.Start[0], r.Revert[0]} {
		if err := checkRootOwned(program); err != nil {
			return fmt.Errorf("command %q: %w", r.Name, err)
		}
		if err := unix.Access(program, unix.X_OK); err != nil {
			return fmt.Errorf("command %q: cannot run %s: %w", r.Name, program, err)
		}
	}
	return nil
}

// Apply creates the marker for the pending revert, then runs the start program.
func (h Handler) Apply(c change.Change) error {
	marker, err := createMarker(c.Command.Debt)
	if err != nil {
		return err
	}
	defer marker.Close()
	if err := run(c.Command, c.Command.Start, marker); err != nil {
		return err // surviving child processes keep the lock, so Revert waits for them
	}
	return unlock(marker)
}

// Revert waits for the start program to exit, then runs the revert program if it is still pending.
func (h Handler) Revert(c change.Change) error {
	r := c.Command
	marker, err := os.Open(r.Debt)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open the pending rollback of command %q: %w", r.Name, err)
	}
	defer marker.Close()
	if err := lock(marker, r.Timeout); err != nil {
		return fmt.Errorf("lock the pending rollback of command %q: %w", r.Name, err)
	}

	if !Owed(r) {
		return unlock(marker) // another process has already reverted the command
	}
	if err := run(r, r.Revert, marker); err != nil {
		return err
	}
	if err := os.Remove(r.Debt); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("close the pending rollback of command %q: %w", r.Name, err)
	}
	return unlock(marker)
}

// Owed reports whether the revert program still has to run.
func Owed(r *change.CommandRun) bool {
	_, err := os.Lstat(r.Debt)
	return !errors.Is(err, fs.ErrNotExist)
}

// createMarker creates and locks the marker of a pending revert. It syncs the marker so that, like the journal
// record, it survives a node crash.
func createMarker(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("make directory of debts: %w", err)
	}

	marker, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("make debt: %w", err)
	}

	dir, err := os.Open(filepath.Dir(path))
	if err == nil {
		err = errors.Join(lock(marker, 0), marker.Sync(), dir.Sync(), dir.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("keep debt: %w", err), marker.Close(), os.Remove(path))
	}
	return marker, nil
}

// grace is the time allowed for a killed program to exit.
const grace = 2 * time.Second

// lock locks the marker, waiting up to the program's timeout plus grace. After that, it assumes that the
// holder is stuck and returns nil: reverting twice is better than not reverting.
func lock(marker *os.File, timeout time.Duration) error {
	for end := time.Now().Add(timeout + grace); ; time.Sleep(10 * time.Millisecond) {
		err := unix.Flock(int(marker.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return err
		}
		if time.Now().After(end) {
			return nil
		}
	}
}

// unlock releases the marker's lock explicitly, because background processes that the program started
// share the descriptor.
func unlock(marker *os.File) error {
	if err := unix.Flock(int(marker.Fd()), unix.LOCK_UN); err != nil {
		return fmt.Errorf("unlock debt: %w", err)
	}
	return nil
}
