package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked means that the cgroup's Lock is already held.
var ErrLocked = errors.New("cgroup is locked")

// Lock is an advisory flock(2) lock on a cgroup directory. The directory has the same inode in every
// mount, so the lock works between processes that share nothing else. It does not prevent writes or
// removal of the cgroup, and is released when the process exits.
type Lock struct{ dir *os.File }

// Lock acquires the cgroup's lock without waiting. The error wraps ErrLocked if any process, including
// this one, holds the lock, and ErrGone if the cgroup was removed.
func (g *Group) Lock() (*Lock, error) {
	dir, err := os.Open(g.main().dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = ErrGone
	}
	if err == nil {
		if err = unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return &Lock{dir}, nil
		}
		_ = dir.Close() // opened read-only
	}

	if errors.Is(err, unix.EWOULDBLOCK) {
		err = ErrLocked
	}
	return nil, fmt.Errorf("lock %s: %w", g.Path(), err)
}

// Unlock releases the lock.
func (l *Lock) Unlock() error {
	// Unlock explicitly: a child process between fork and exec would keep the lock after Close.
	return errors.Join(unix.Flock(int(l.dir.Fd()), unix.LOCK_UN), l.dir.Close())
}
