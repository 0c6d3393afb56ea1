package discovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/shirou/gopsutil/v3/common"
	"github.com/shirou/gopsutil/v3/process"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// procFS reads processes below a procfs root.
type procFS struct{ root string }

func (p procFS) path(pid int, elem string) string {
	return p.root + "/" + strconv.Itoa(pid) + "/" + elem
}

// context returns a context that passes the procfs root to gopsutil. The other methods require this
// context.
func (p procFS) context(ctx context.Context) context.Context {
	return context.WithValue(ctx, common.EnvKey, common.EnvMap{common.HostProcEnvKey: p.root})
}

// args returns the beginning of a process's command line. gopsutil would read all of it.
func (p procFS) args(pid int) ([]string, error) {
	line, err := safefile.Head(p.path(pid, "cmdline"), 4096)
	return strings.Split(strings.TrimRight(string(line), "\x00"), "\x00"), err
}

// dataDir returns a server's data directory and its device. That is the working directory, unless the
// engine has a DataLock. The kernel resolves the link in the process's mount namespace.
// AT_STATX_DONT_SYNC prevents an unreachable network file system from blocking the scan.
func (p procFS) dataDir(ctx context.Context, pid int, engine state.Engine) (string, state.Device, error) {
	if lock := engine.DataLock(); lock != "" {
		dir, device, err := p.lockedDir(pid, lock, engine == state.TiKV)
		if engine == state.PD && dir != "" {
			dir = filepath.Dir(dir)
		}
		return dir, device, err
	}

	one := process.Process{Pid: int32(pid)}
	dir, err := one.CwdWithContext(ctx)
	if err != nil {
		return "", state.Device{}, fmt.Errorf("read working directory: %w", err)
	}

	var st unix.Statx_t
	err = unix.Statx(unix.AT_FDCWD, p.path(pid, "cwd"), unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st)
	if err != nil {
		return "", state.Device{}, fmt.Errorf("stat working directory %q: %w", dir, err)
	}
	return dir, state.Device{Major: st.Dev_major, Minor: st.Dev_minor}, nil
}

const (
	// lockSearchLimit is how many file descriptors are searched for lock files. Servers open these before
	// their data files. maxLocks limits how many lock files are considered.
	lockSearchLimit = 1024
	maxLocks        = 16
)

// lockedDir returns the directory and device of a lock file that a process has open, or zero values. If
// stores is set, the server's storage engines have lock files with the same name, possibly on other
// volumes. The data directory is then the locked directory that contains another one.
func (p procFS) lockedDir(pid int, lock string, stores bool) (string, state.Device, error) {
	held := map[string]string{} // descriptors by directory
	for fd := 0; fd < lockSearchLimit && len(held) < maxLocks; fd++ {
		link := p.path(pid, "fd/"+strconv.Itoa(fd))
		name, err := os.Readlink(link)
		if err != nil || filepath.Base(name) != lock {
			continue
		}

		found := filepath.Dir(name)
		if !stores {
			return lockDevice(found, link)
		}

		held[found] = link
		for other := range held {
			if dir := min(found, other); found != other && isAtOrBelow(max(found, other), dir) {
				return lockDevice(dir, held[dir])
			}
		}
	}
	return "", state.Device{}, nil
}

// lockDevice returns dir and the device of the lock file that link refers to.
func lockDevice(dir, link string) (string, state.Device, error) {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st); err != nil {
		return "", state.Device{}, fmt.Errorf("stat the lock of %q: %w", dir, err)
	}
	return dir, state.Device{Major: st.Dev_major, Minor: st.Dev_minor}, nil
}

// procStat contains selected fields of /proc/PID/stat.
type procStat struct {
	comm   string
	parent int
	// start is the start time in clock ticks since boot. Together with the PID, it identifies a process
	// uniquely.
	start uint64
}

// stat reads /proc/PID/stat directly. gopsutil would also read the boot time and priority for every
// process.
func (p procFS) stat(pid int) (procStat, error) {
	data, err := safefile.ReadKernelFile(p.path(pid, "stat"))
	if err != nil {
		return procStat{}, err
	}
	return parseStat(data)
}

// parseStat parses "pid (comm) state ppid …" (see proc(5)). comm may contain spaces and parentheses, so
// it ends at the last parenthesis.
func parseStat(data []byte) (procStat, error) {
	open := bytes.IndexByte(data, '(')
	end := bytes.LastIndexByte(data, ')')
	if open < 0 || end < open {
		return procStat{}, fmt.Errorf("stat line %q has no name", data)
	}

	fields := bytes.Fields(data[end+1:])
	if len(fields) < 20 {
		return procStat{}, fmt.Errorf("stat line %q is too short", data)
	}

	parent, err := strconv.Atoi(string(fields[1]))
	if err != nil {
		return procStat{}, fmt.Errorf("parent in stat line: %w", err)
	}

	start, err := strconv.ParseUint(string(fields[19]), 10, 64)
	if err != nil {
		return procStat{}, fmt.Errorf("start time in stat line: %w", err)
	}
	return procStat{comm: string(data[open+1 : end]), parent: parent, start: start}, nil
}

// executable returns the base name of a process's executable. It returns fs.ErrNotExist for kernel
// threads and exited processes.
func (p procFS) executable(ctx context.Context, pid int) (string, error) {
	one := process.Process{Pid: int32(pid)}
	link, err := one.ExeWithContext(ctx)
	if err != nil {
		return "", err
	}
	return executableName(link), nil
}

// netns returns the inode number of a process's network namespace.
func (p procFS) netns(pid int) (uint64, error) {
	link, err := os.Readlink(p.path(pid, "ns/net"))
	if err != nil {
		return 0, err
	}
	id, ok := inodeIn(link, "net:[")
	if !ok {
		return 0, fmt.Errorf("network namespace link %q has no inode number", link)
	}
	return id, nil
}

// inodeIn reads the number of a link such as "net:[4711]".
func inodeIn(link, prefix string) (uint64, bool) {
	rest, ok := strings.CutPrefix(link, prefix)
	if !ok {
		return 0, false
	}
	digits, ok := strings.CutSuffix(rest, "]")
	if !ok {
		return 0, false
	}
	id, err := strconv.ParseUint(digits, 10, 64)
	return id, err == nil
}

// interfaces returns the names of a process's network interfaces as one string, or "" if they are unknown.
func (p procFS) interfaces(pid int) string {
	data, _ := safefile.ReadKernelFile(p.path(pid, "net/dev"))

	var names []byte
	for line := range bytes.Lines(data) {
		names = append(names, line[:bytes.IndexByte(line, ':')+1]...)
	}
	return string(names)
}

// fdTableSize returns the size of a process's file descriptor table.
func (p procFS) fdTableSize(pid int) (int, error) {
	data, err := safefile.ReadKernelFile(p.path(pid, "status"))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(data), "\nFDSize:")
	line, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil {
		return 0, fmt.Errorf("read FDSize of its status: %w", err)
	}
	return n, nil
}

// sockets calls visit for a process's sockets in descriptor order, until visit returns false. It returns
// the number of descriptors read. complete is false if it stopped at the limit.
func (p procFS) sockets(pid, limit int, visit func(inode uint64) bool) (read int, complete bool, err error) {
	return proc.Descriptors(p.root, pid, limit, func(_ int, link string) bool {
		inode := proc.SocketInode(link)
		return inode == 0 || visit(inode)
	})
}

// self returns the agent's PID in this procfs, or 0 if the agent is not visible there.
func (p procFS) self() int {
	link, err := os.Readlink(p.root + "/self")
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(link)
	if err != nil {
		return 0
	}
	return pid
}

// vanished reports whether an error means that a process has exited or its cgroup was removed. Files
// that are already open return ESRCH for a process and ENODEV for a cgroup.
func vanished(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, unix.ENODEV)
}
