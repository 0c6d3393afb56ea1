package kernel

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// OpenCode opens a file in which probes may be set, and does not wait for a lease.
func OpenCode(name string) (*os.File, error) {
	place, err := unix.Open(name, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(place)
	if err := onDisk(place); err != nil {
		return nil, err
	}
	return os.OpenFile(OwnFile(place), os.O_RDONLY|unix.O_NONBLOCK, 0)
}

// OwnFile returns a path to an open file that stays valid if the file is renamed or replaced.
func OwnFile(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

// onDisk rejects special files and file systems that can hang. No process on the machine can fork while the kernel
// reads probed code (register_for_each_vma in kernel/events/uprobes.c).
func onDisk(fd int) error {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return errors.New("not a regular file")
	}

	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil {
		return err
	}

	switch uint32(fs.Type) {
	case unix.NFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.SMB_SUPER_MAGIC,
		unix.V9FS_MAGIC, unix.AFS_SUPER_MAGIC, unix.AFS_FS_MAGIC, unix.CODA_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC:
		return errors.New("the library is on a network or FUSE file system, which could block the agent")
	}
	return nil
}

// FileOffset returns the file offset of a code address in this process.
func FileOffset(address uint64) (uint64, error) {
	m, err := OwnMapping(address)
	if err != nil {
		return 0, err
	}
	return address - m.Start + m.Offset, nil
}

// CheckUretprobeSafe returns an error if a uretprobe could kill the process. A pid of 0 means any process.
func (p ProcFS) CheckUretprobeSafe(pid int) error {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return fmt.Errorf("get the kernel release: %w", err)
	}

	release := unix.ByteSliceToString(name.Release[:])
	if !seccompBlocksUretprobes(runtime.GOARCH, release) {
		return nil
	}
	if pid != 0 {
		if mode, err := p.status(pid, "Seccomp"); err != nil || mode == "0" || mode == "" {
			return err
		}
	}

	return fmt.Errorf(
		"on Linux %s, a uretprobe can kill a process that has a seccomp profile: upgrade to 6.12.14, 6.13.3 or later", release)
}

// seccompBlocksUretprobes reports whether the kernel implements uretprobes with a system call that seccomp
// filters can block (added in ff474a78cef5, fixed in cf6cb56ef244). It checks the version, because a
// test of that system call would kill the process, either on affected or on fixed kernels.
func seccompBlocksUretprobes(arch, release string) bool {
	var major, minor, patch int
	_, _ = fmt.Sscanf(release, "%d.%d.%d", &major, &minor, &patch) // missing parts stay 0
	return arch == "amd64" && major == 6 && (minor == 11 || minor == 12 && patch < 14 || minor == 13 && patch < 3)
}
