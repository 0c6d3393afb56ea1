package proc

import (
	"os"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// maxCached is the number of lookups after which the scratch mount is replaced.
const maxCached = 4096

// scratchMount is a read-only procfs that is attached to no path. The kernel caches about 1 KiB for each descriptor
// that the agent looks at, and charges that to the agent for as long as the descriptor is open. Closing the mount
// frees its cache. It needs Linux 5.8 and CAP_SYS_ADMIN; otherwise lookups use the node's procfs.
type scratchMount struct {
	cached atomic.Int64

	mu sync.Mutex
	// root is the procfs that fd stands in for, if mounted is true.
	root    string
	fd      int
	mounted bool
}

var scratch scratchMount

func (s *scratchMount) openDirectory(root, name string) (int, error) {
	const flags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC
	s.mu.Lock()
	defer s.mu.Unlock()
	if root != s.root || s.mounted && s.cached.Load() >= maxCached {
		s.replace(root)
	}
	if !s.mounted {
		return unix.Open(root+"/"+name, flags, 0)
	}
	return unix.Openat(s.fd, name, flags, 0)
}

func (s *scratchMount) replace(root string) {
	if s.mounted {
		unix.Close(s.fd)
	}
	s.root = root
	s.mounted = false
	s.cached.Store(0)
	if SharesPIDs(root) {
		fd, err := mountProcesses()
		s.fd = fd
		s.mounted = err == nil
	}
}

func mountProcesses() (int, error) {
	config, err := unix.Fsopen("proc", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return 0, err
	}
	defer unix.Close(config)
	// Kernels without this option have one cache for all mounts.
	if err := unix.FsconfigSetString(config, "subset", "pid"); err != nil {
		return 0, err
	}

	if err := unix.FsconfigCreate(config); err != nil {
		return 0, err
	}
	return unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_RDONLY)
}

// SharesPIDs reports whether root is a procfs of the caller's PID namespace.
func SharesPIDs(root string) bool {
	var st unix.Statfs_t
	self, _ := os.Readlink(root + "/self")
	return self == strconv.Itoa(os.Getpid()) && unix.Statfs(root, &st) == nil && st.Type == unix.PROC_SUPER_MAGIC
}
