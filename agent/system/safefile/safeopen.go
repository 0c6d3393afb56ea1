package safefile

import (
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"
)

// This file opens paths that a container controls, without following its symbolic links out of a directory.
// It uses openat2(2), or resolves the path itself before Linux 5.6 and under seccomp filters that block that call.

// hasOpenat2 also checks for EPERM, which older container runtimes return for calls that they do not know.
var hasOpenat2 = sync.OnceValue(func() bool {
	_, err := unix.Openat2(-1, "", &unix.OpenHow{})
	return !errors.Is(err, unix.ENOSYS) && !errors.Is(err, unix.EPERM)
})

// OpenAt is like unix.Openat2. The flags must include O_PATH or O_DIRECTORY. Unless how.Resolve is 0 or includes
// RESOLVE_IN_ROOT, the path must stay beneath dir.
func OpenAt(dir int, path string, how *unix.OpenHow) (int, error) {
	switch {
	case how.Resolve == 0:
		return unix.Openat(dir, path, int(how.Flags), 0)
	case hasOpenat2():
		return unix.Openat2(dir, path, how)
	}
	return emulate(dir, path, how)
}

// ProbeOpenat2 opens a directory and describes the method.
func ProbeOpenat2() (string, error) {
	root, err := unix.Open("/", unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", fmt.Errorf("open the root directory: %w", err)
	}
	defer unix.Close(root)
	fd, err := OpenAt(root, "/proc", &unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT})
	if err != nil {
		return "", fmt.Errorf("resolve a path: %w", err)
	}
	defer unix.Close(fd)
	if hasOpenat2() {
		return "uses openat2", nil
	}
	return "resolves paths one component at a time, because openat2 is unavailable", nil
}
