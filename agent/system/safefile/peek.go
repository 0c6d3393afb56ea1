package safefile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/sys/unix"
)

// This file safely reads files inside containers. A pod controls its files, so an expected small file
// may instead be a FIFO that blocks, a device with side effects, or on an unreachable volume.

// fileTimeout is the timeout of a file operation.
const fileTimeout = 2 * time.Second

// Head reads a limited number of bytes from a /proc file whose size the process controls. For example, a
// process can make its command line 100 GB long (PR_SET_MM_MAP in prctl(2)).
func Head(name string, maxBytes int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(maxBytes)))
}

// Files reads files inside instances, with a timeout of two seconds. Its zero value is ready, and it is
// safe for concurrent use.
type Files struct {
	// inFlight merges concurrent operations on the same file, so that a hung volume blocks only one thread
	// per file.
	inFlight singleflight.Group
}

// Read reads a limited number of bytes from a regular file. name is resolved in the process's root.
func (f *Files) Read(procRoot string, pid int, name string, maxBytes int) ([]byte, error) {
	return await(f, fmt.Sprint("read ", pid, " ", name), func() ([]byte, error) { return read(procRoot, pid, name, maxBytes) })
}

// List is like Read for the function List.
func (f *Files) List(procRoot string, pid int, name string) ([]string, error) {
	return await(f, fmt.Sprint("list ", pid, " ", name), func() ([]string, error) { return List(procRoot, pid, name) })
}

// Stat returns the status of a file of any type. name is resolved in the process's root.
func (f *Files) Stat(procRoot string, pid int, name string) (unix.Stat_t, error) {
	return await(f, fmt.Sprint("stat ", pid, " ", name), func() (unix.Stat_t, error) {
		fd, st, err := find(procRoot, pid, name)
		if err == nil {
			_ = unix.Close(fd) // opened with O_PATH only
		}
		return st, err
	})
}

func await[T any](f *Files, what string, fn func() (T, error)) (T, error) {
	return Await(f, fileTimeout, what, fn)
}

// Await calls a function with a timeout. After a timeout the function keeps running, and later calls
// with the same description wait for it instead of starting another. An abandoned result is left to the
// garbage collector, which closes files and connections.
func Await[T any](f *Files, timeout time.Duration, what string, fn func() (T, error)) (T, error) {
	answer := f.inFlight.DoChan(what, func() (any, error) { return fn() })
	t := time.NewTimer(timeout)
	defer t.Stop()
	select {
	case a := <-answer:
		found, _ := a.Val.(T) // the value may be a nil interface on error
		return found, a.Err
	case <-t.C:
		var none T
		return none, fmt.Errorf("%s: no response within %v: check that the volume and its server are available", what, timeout)
	}
}

func read(procRoot string, pid int, name string, maxBytes int) ([]byte, error) {
	f, err := Open(procRoot, pid, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(maxBytes)))
	if err != nil {
		return nil, fmt.Errorf("read %q in the instance: %w", name, err)
	}
	return b, nil
}

// Open opens a regular file in the process's root for reading. It has no timeout, so use it inside Await.
func Open(procRoot string, pid int, name string) (*os.File, error) {
	return open(procRoot, pid, name, unix.S_IFREG, "a regular file")
}

// List is like Open for the first thousand names in a directory.
func List(procRoot string, pid int, name string) ([]string, error) {
	const maxNames = 1000
	f, err := open(procRoot, pid, name, unix.S_IFDIR, "a directory")
	if err != nil {
		return nil, err
	}
	defer f.Close()

	names, err := f.Readdirnames(maxNames)
	if err == io.EOF {
		return nil, nil
	}
	return names, err
}

func open(procRoot string, pid int, name string, fileType uint32, typeName string) (*os.File, error) {
	fd, st, err := find(procRoot, pid, name)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	if st.Mode&unix.S_IFMT != fileType {
		return nil, fmt.Errorf("%q in the instance is not %s", name, typeName)
	}

	// Reopen through the descriptor, in case the file was replaced. Without O_NONBLOCK, a lease on the
	// file could block the open (F_SETLEASE in fcntl(2)).
	f, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", fd), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("read %q in the instance: %w", name, err)
	}
	return f, nil
}

// find opens a file with O_PATH. It resolves the path in the process's root, so symlinks cannot escape
// the container.
func find(procRoot string, pid int, name string) (fd int, st unix.Stat_t, err error) {
	root, err := unix.Open(filepath.Join(procRoot, strconv.Itoa(pid), "root"), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, st, fmt.Errorf("open the root of process %d: %w", pid, err)
	}
	defer unix.Close(root)
	fd, err = OpenAt(root, name,
		&unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS})
	if err != nil {
		return -1, st, fmt.Errorf("find %q in the instance: %w", name, err)
	}

	if err := unix.Fstat(fd, &st); err != nil {
		unix.Close(fd)
		return -1, st, fmt.Errorf("stat %q in the instance: %w", name, err)
	}
	return fd, st, nil
}

// maxMatches bounds the result of Files.Matching.
const maxMatches = 100_000

// Matching returns all names in a directory that end with one of the suffixes.
func (f *Files) Matching(procRoot string, pid int, name string, suffixes ...string) ([]string, error) {
	return await(f, fmt.Sprint("search ", pid, " ", name, " for ", suffixes), func() ([]string, error) {
		return matching(procRoot, pid, name, suffixes)
	})
}

func matching(procRoot string, pid int, name string, suffixes []string) (found []string, _ error) {
	const page = 1000
	dir, err := open(procRoot, pid, name, unix.S_IFDIR, "a directory")
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	for len(found) <= maxMatches {
		names, err := dir.Readdirnames(page)
		if err == io.EOF {
			return found, nil
		}
		if err != nil {
			return nil, err
		}

		for _, name := range names {
			if slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) }) {
				found = append(found, name)
			}
		}
	}
	return nil, fmt.Errorf("search %q: more than %d files match", name, maxMatches)
}

// Subdirectories returns the names of the directories in a directory, including links to them.
func (f *Files) Subdirectories(procRoot string, pid int, name string) (found []string, _ error) {
	names, err := f.Matching(procRoot, pid, name, "")
	if err != nil {
		return nil, err
	}

	for _, entry := range names {
		info, err := f.Stat(procRoot, pid, path.Join(name, entry))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if info.Mode&unix.S_IFMT == unix.S_IFDIR {
			found = append(found, entry)
		}
	}
	return found, nil
}
