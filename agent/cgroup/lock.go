package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked says that somebody else has the Lock of a cgroup.
var ErrLocked = errors.New("cgroup is locked")

// Lock is an advisory lock, flock(2), on the directory of a cgroup. That is one inode in whatever
// mount it is seen, so that processes which have nothing else in common meet there. It hinders
// nobody who does not ask for it, nor the removal of the cgroup, and ends with its process.
type Lock struct{ dir *os.File }

// Lock takes the cgroup's lock without waiting. The error wraps ErrLocked where it is held, by this
// process too, and ErrGone where there is no such cgroup any more.
func (g *Group) Lock() (*Lock, error) {
	dir, err := os.Open(g.main().dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = ErrGone
	}
	if err == nil {
		if err = unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return &Lock{dir}, nil
		}
		_ = dir.Close() // it was only read
	}
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = ErrLocked
	}
	return nil, fmt.Errorf("lock %s: %w", g.Path(), err)
}

// Unlock gives it up.
func (l *Lock) Unlock() error {
	// Closing alone would leave it to a child that is between its fork and its exec.
	return errors.Join(unix.Flock(int(l.dir.Fd()), unix.LOCK_UN), l.dir.Close())
}
