package exhaust

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// margin stays free on any disk, so that the file system itself can work.
	margin = 1 << 20
	// maxStride is the maximum size of one fallocate call.
	maxStride = 1 << 30
)

// filler allocates blocks to a file until the file system is full.
type filler struct {
	fd int
	// free is the number of bytes to leave available to non-root users.
	free int64
	// at is the file offset of the next allocation, and stride is its maximum size.
	at, stride int64
}

// work fills the file system once. Space that is freed later stays free.
func (f *filler) work() error {
	for {
		more, err := f.grow()
		if err != nil {
			return err
		}
		if !more {
			select {}
		}
	}
}

// grow allocates one more chunk and reports whether to continue.
func (f *filler) grow() (more bool, err error) {
	room, block, err := spaceRoom(f.fd, f.free)
	if err != nil {
		return false, err
	}

	piece := min(room, f.stride) / block * block
	if piece <= 0 {
		return false, nil
	}

	// A failed call keeps the blocks that it allocated, and a retry at the same offset reuses them.
	err = unix.Fallocate(f.fd, 0, f.at, piece)
	switch {
	case errors.Is(err, unix.EINTR):
	case errors.Is(err, unix.ENOSPC):
		// The file system reserves some free space for metadata.
		f.stride = piece / 2
	case err != nil:
		return false, fmt.Errorf("allocate %d bytes of disk space: %w", piece, err)
	default:
		f.at += piece
	}
	return true, nil
}

// spaceRoom returns the number of bytes that can be allocated, and the block size. It leaves the given
// number of bytes for non-root users, and at least margin in total.
func spaceRoom(fd int, free int64) (room, block int64, err error) {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return 0, 0, fmt.Errorf("read free disk space: %w", err)
	}
	block = int64(st.Bsize)
	return min(int64(st.Bavail)*block-free, int64(st.Bfree)*block-margin), block, nil
}

// The file systems that may be filled, by their numbers in statfs(2).
const (
	ext4 = 0xef53
	xfs  = 0x58465342
)

// inheritProject marks a directory whose files count towards a project's quota,
// FS_XFLAG_PROJINHERIT in include/uapi/linux/fs.h.
const inheritProject = 0x200

// dataDir returns the instance's data directory: r.Directory if set, otherwise the main process's
// working directory.
func (h *Handler) dataDir(r change.LoadRule) string {
	if r.Directory != "" {
		return fmt.Sprintf("%s/%d/root%s", h.procRoot, r.PID, r.Directory)
	}
	return fmt.Sprintf("%s/%d/cwd", h.procRoot, r.PID)
}

// openDataDir opens the data directory without following symlinks, which the container controls. A
// directory path that was read from the kernel contains none.
func (h *Handler) openDataDir(r change.LoadRule, flags int) (int, error) {
	flags |= unix.O_DIRECTORY | unix.O_CLOEXEC
	if r.Directory == "" {
		return unix.Open(h.dataDir(r), flags, 0)
	}
	root, err := unix.Open(fmt.Sprintf("%s/%d/root", h.procRoot, r.PID), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(root)
	return safefile.OpenAt(root, r.Directory, &unix.OpenHow{Flags: uint64(flags), Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_SYMLINKS})
}

// openSpace checks that the file system can be filled, sets r.Before and creates the unnamed file that
// will fill it.
func (h *Handler) openSpace(r *change.LoadRule) (*os.File, error) {
	dir, err := h.openDataDir(*r, unix.O_RDONLY)
	if errors.Is(err, unix.ELOOP) {
		return nil, fmt.Errorf("%q contains a symbolic link: specify the directory that it points to", r.Directory)
	}
	if err != nil {
		return nil, fmt.Errorf("open data directory %s: %w", h.dataDir(*r), err)
	}
	defer unix.Close(dir)
	if err := fillable(dir, r); err != nil {
		return nil, err
	}

	fd, err := unix.Openat(dir, ".", unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create an unnamed file (the file system must be writable and support O_TMPFILE): %w", err)
	}
	return os.NewFile(uintptr(fd), "space"), nil
}

// fillable rejects a file system that is not on the planned device, or that cannot be filled and
// released reliably.
func fillable(dir int, r *change.LoadRule) error {
	var st unix.Stat_t
	var fs unix.Statfs_t
	if err := errors.Join(unix.Fstat(dir, &st), unix.Fstatfs(dir, &fs)); err != nil {
		return fmt.Errorf("inspect the data directory: %w", err)
	}
	if major, minor := unix.Major(st.Dev), unix.Minor(st.Dev); major != r.Major || minor != r.Minor {
		return fmt.Errorf("the data directory has moved to device %d:%d: retry in a few seconds", major, minor)
	}
	if fs.Type != ext4 && fs.Type != xfs {
		return fmt.Errorf(
			"the data directory is on a file system of type %#x: only ext4 and XFS are known to release the space immediately", fs.Type)
	}

	project, err := projectOf(dir)
	if err != nil {
		return err
	}
	if project != 0 {
		return fmt.Errorf("the data directory is under the quota of project %d: the fault would fill the quota, which others may share, instead of the disk", project)
	}

	room, _, err := spaceRoom(dir, r.FreeBytes)
	if err != nil {
		return err
	}

	r.Before = max(0, int64(fs.Bavail)*int64(fs.Bsize))
	if room < 2*margin {
		return fmt.Errorf("the file system has only %dMi free, so the load would allocate nothing: choose a lower free", r.Before>>20)
	}
	return nil
}

// projectOf returns the ID of the project quota that applies in a directory, or 0.
func projectOf(dir int) (uint32, error) {
	// struct fsxattr of include/uapi/linux/fs.h.
	var attr struct {
		Flags, ExtentSize, Extents, Project, CowExtentSize uint32
		_                                                  [8]byte
	}
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(dir), fsGetXAttr, uintptr(unsafe.Pointer(&attr)))
	switch {
	case errno == unix.ENOTTY || errno == unix.EOPNOTSUPP:
		return 0, nil // the file system has no project quotas
	case errno != 0:
		return 0, fmt.Errorf("check the data directory for a quota: %w", errno)
	case attr.Flags&inheritProject == 0:
		return 0, nil
	}
	return attr.Project, nil
}

// fsGetXAttr is FS_IOC_FSGETXATTR of include/uapi/linux/fs.h, _IOR('X', 31, 28 bytes).
const fsGetXAttr = 2<<30 | 28<<16 | 'X'<<8 | 31
