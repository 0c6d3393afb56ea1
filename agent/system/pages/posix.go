package pages

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// maxShmFiles limits the number of files examined in /dev/shm. PostgreSQL has a few dozen.
const maxShmFiles = 4096

// shmView identifies the files in /dev/shm that belong to a process.
type shmView struct {
	mounts string
	user   uint32
}

// shmViewOf returns false if the process at dir has exited.
func shmViewOf(dir string) (shmView, bool) {
	var process unix.Stat_t
	mounts, err := os.Readlink(filepath.Join(dir, "ns/mnt"))
	ok := err == nil && unix.Stat(dir, &process) == nil
	return shmView{mounts, process.Uid}, ok
}

// posix lists the POSIX shared memory of the process at dir, including unmapped files. PostgreSQL, for
// example, maps its shared statistics only while it uses them. Files of other users are skipped. The
// list is empty unless /dev/shm is known to differ from the host's (that of the process at hostDir),
// which may contain other servers' memory.
//
// The segments can be opened until release is called, which is never nil.
func posix(dir, hostDir string) (found []segment, release func(), err error) {
	release = func() {}
	shm, err := openShm(dir)
	if err != nil {
		return nil, release, unlessAbsent(err)
	}
	defer func() {
		if len(found) == 0 {
			_ = shm.Close() // opened read-only
		}
	}()
	device, err := ownDevice(shm, hostDir)
	if err != nil {
		return nil, release, unlessAbsent(err)
	}

	var process unix.Stat_t
	if err := unix.Stat(dir, &process); err != nil {
		return nil, release, unlessAbsent(err)
	}

	names, err := shm.Readdirnames(maxShmFiles)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, release, unlessAbsent(fmt.Errorf("list shared memory: %w", err))
	}

	for _, name := range names {
		var st unix.Stat_t
		err := unix.Fstatat(int(shm.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW)
		if err != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Uid != process.Uid || st.Dev != device {
			continue
		}
		found = append(found, segment{
			device: fmt.Sprintf("%02x:%02x", unix.Major(st.Dev), unix.Minor(st.Dev)), inode: fmt.Sprint(st.Ino),
			file: filepath.Join(shm.Name(), name), length: st.Size,
			open: func() (*os.File, error) { return openEntry(shm, name, &st) },
		})
	}

	if len(found) > 0 {
		release = func() { _ = shm.Close() } // opened read-only
	}
	if len(names) == maxShmFiles {
		return found, release, fmt.Errorf("only %d of the files in the instance's /dev/shm were inspected", maxShmFiles)
	}
	return found, release, nil
}

// openShm opens /dev/shm of the process at dir. It does not follow symlinks, which the container
// controls and which would resolve in the agent's root.
func openShm(dir string) (*os.File, error) {
	// /proc/PID/root is a magic link that is safe to follow: it involves no path lookup
	// (proc_pid_get_link).
	root, err := unix.Open(filepath.Join(dir, "root"), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open the root of %s: %w", dir, err)
	}
	defer unix.Close(root)
	fd, err := safefile.OpenAt(root, "dev/shm", &unix.OpenHow{
		Flags:   unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC,
		Resolve: unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS,
	})
	if err != nil {
		return nil, fmt.Errorf("open the shared memory of %s: %w", dir, err)
	}
	return os.NewFile(uintptr(fd), filepath.Join(dir, "root/dev/shm")), nil
}

// ownDevice returns the device of shm. The error wraps fs.ErrNotExist if the host's /dev/shm is on the
// same device.
func ownDevice(shm *os.File, hostDir string) (uint64, error) {
	hosts, err := openShm(hostDir)
	if err != nil {
		return 0, err
	}
	defer hosts.Close()
	var own, host unix.Stat_t
	if err := errors.Join(unix.Fstat(int(shm.Fd()), &own), unix.Fstat(int(hosts.Fd()), &host)); err != nil {
		return 0, fmt.Errorf("look at shared memory: %w", err)
	}

	if own.Dev == host.Dev {
		return 0, fmt.Errorf("private shared memory: %w", fs.ErrNotExist)
	}
	return own.Dev, nil
}

// unlessAbsent returns nil if err only means that there is nothing to list.
func unlessAbsent(err error) error {
	if gone(err) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil
	}
	return err
}

// openEntry opens a file in dir and checks that it is still the listed one. The container may replace it
// at any time, so the open neither follows symlinks nor blocks on a FIFO.
//
// The file is opened read-only, but the agent must have write permission. Without it, mincore reports
// every page as resident (can_do_mincore in mm/mincore.c), and touching the pages would allocate them
// all.
func openEntry(dir *os.File, name string, seen *unix.Stat_t) (*os.File, error) {
	fd, err := unix.Openat(int(dir.Fd()), name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ELOOP) {
		err = fs.ErrNotExist
	}
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", name, err)
	}

	f := os.NewFile(uintptr(fd), filepath.Join(dir.Name(), name))
	var st unix.Stat_t
	if err = unix.Fstat(fd, &st); err == nil && (st.Dev != seen.Dev || st.Ino != seen.Ino || st.Mode&unix.S_IFMT != unix.S_IFREG) {
		err = fmt.Errorf("the file was replaced: %w", fs.ErrNotExist)
	}
	if err == nil {
		// Flags such as AT_EMPTY_PATH would need faccessat2, which is from Linux 5.8.
		err = unix.Access(fmt.Sprintf("/proc/self/fd/%d", fd), unix.W_OK)
	}

	if err != nil {
		return nil, errors.Join(fmt.Errorf("look at %q: %w", name, err), f.Close())
	}
	return f, nil
}
