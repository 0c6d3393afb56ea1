package host

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// Config locates the node's file systems and identifies its current boot.
type Config struct {
	ProcRoot, SysRoot, CgroupRoot, StateDir string
	BootID                                  string
	Cgroups                                 *cgroup.FS
	// Clock reads CLOCK_BOOTTIME.
	Clock func() time.Duration
	// Disk is that of StateDir. New creates it if it is nil.
	Disk *statedisk.Disk
}

// Host reads the state of the node. It is safe for concurrent use.
type Host struct {
	cfg   Config
	files safefile.Files
}

// New returns the Host that cfg describes.
func New(cfg Config) *Host {
	if cfg.Disk == nil {
		cfg.Disk = statedisk.New(cfg.StateDir)
	}
	return &Host{cfg: cfg}
}

// ProcRoot returns the mount point of procfs.
func (h *Host) ProcRoot() string { return h.cfg.ProcRoot }

// SysRoot returns the mount point of sysfs.
func (h *Host) SysRoot() string { return h.cfg.SysRoot }

// CgroupRoot returns the mount point of the cgroup hierarchy.
func (h *Host) CgroupRoot() string { return h.cfg.CgroupRoot }

// StateDir returns the directory of the agent's state files.
func (h *Host) StateDir() string { return h.cfg.StateDir }

// Disk returns the disk of the state directory.
func (h *Host) Disk() *statedisk.Disk { return h.cfg.Disk }

// BootID identifies the current boot. Inode numbers and deadlines are valid only within one boot.
func (h *Host) BootID() string { return h.cfg.BootID }

// Cgroups returns the cgroup hierarchy.
func (h *Host) Cgroups() *cgroup.FS { return h.cfg.Cgroups }

// Uptime reads the clock of deadlines and leases, which cannot be set and includes time in suspend.
func (h *Host) Uptime() time.Duration { return h.cfg.Clock() }

// ReadFile returns at most limit bytes of a file in the mount namespace of a process.
func (h *Host) ReadFile(pid int, name string, limit int) ([]byte, error) {
	return h.files.Read(h.cfg.ProcRoot, pid, name, limit)
}

// ListDir returns the names in a directory in the mount namespace of a process.
func (h *Host) ListDir(pid int, name string) ([]string, error) {
	return h.files.List(h.cfg.ProcRoot, pid, name)
}

// FindFiles is like ListDir, but returns all names that end with one of the suffixes.
func (h *Host) FindFiles(pid int, dir string, suffixes ...string) ([]string, error) {
	return h.files.Matching(h.cfg.ProcRoot, pid, dir, suffixes...)
}

// Subdirectories is like ListDir, but returns all directories.
func (h *Host) Subdirectories(pid int, dir string) ([]string, error) {
	return h.files.Subdirectories(h.cfg.ProcRoot, pid, dir)
}

// StatFile describes a file in the mount namespace of a process.
func (h *Host) StatFile(pid int, name string) (unix.Stat_t, error) {
	return h.files.Stat(h.cfg.ProcRoot, pid, name)
}

// ProcessBytes sums the given fields of /proc/PID/status, in bytes. It returns 0 for a process that has exited.
func (h *Host) ProcessBytes(pid int, keys ...string) (bytes int64, err error) {
	b, err := os.ReadFile(filepath.Join(h.ProcRoot(), strconv.Itoa(pid), "status"))
	if err != nil {
		return 0, nil
	}

	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); len(f) == 3 && slices.Contains(keys, f[0]) {
			kib, err := strconv.ParseInt(f[1], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read status of process %d: %w", pid, err)
			}
			bytes += kib << 10
		}
	}
	return bytes, nil
}

// EachMount calls visit with the device, root directory and mount point of each mount that a process
// sees.
func EachMount(procRoot string, pid int, visit func(device, root, at string)) error {
	f, err := os.Open(filepath.Join(procRoot, strconv.Itoa(pid), "mountinfo"))
	if err != nil {
		return fmt.Errorf("read mounts: %w", err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 5 {
			return errors.New("read mounts: a line is too short")
		}
		visit(fields[2], fields[3], fields[4])
	}
	return lines.Err()
}

// Capable reports whether the agent has one of the first 32 Linux capabilities.
func Capable(capability int) (bool, error) {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return false, fmt.Errorf("read capabilities: %w", err)
	}
	return sets[0].Effective&(1<<capability) != 0, nil
}
