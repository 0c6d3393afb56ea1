package usage

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// maxDescriptors limits how many file descriptors of one instance a survey examines.
const maxDescriptors = 20000

// directorySpec describes a directory to measure. Its candidate paths are absolute or relative to the data
// directory. The first one that exists is used.
type directorySpec struct {
	name       string
	candidates []string
}

// directories returns an engine's default data and log directories. They can be symbolic links.
// Locations that are set in the server's configuration are not detected.
func directories(e state.Engine) []directorySpec {
	data := directorySpec{"data", []string{"."}}
	log := directorySpec{"log", e.LogFolders()}
	if len(log.candidates) == 0 {
		return []directorySpec{data}
	}
	if e.Wire() != state.WirePostgreSQL && e != state.OceanBase {
		// Without a log directory, these engines write the log to the data directory by default.
		log.candidates = append(log.candidates, ".")
	}
	return []directorySpec{data, log}
}

// readDirectories reads the file system usage of an instance's default directories. It skips those that
// the policy overrides, which readDeclared handles.
func readDirectories(procRoot string, in *state.Instance) ([]state.Directory, error) {
	// TiDB stores its data in TiKV, and its working directory is usually "/".
	if in.DataDir == "" || in.Engine == state.TiDB {
		return nil, nil
	}
	wants := slices.DeleteFunc(directories(in.Engine), func(w directorySpec) bool {
		return slices.ContainsFunc(declaredOf(in), func(d directorySpec) bool { return d.name == w.name })
	})
	return readSpecs(procRoot, in, wants, nil)
}

// readDeclared reads the file system usage of the directories in the instance's policy. A missing
// directory is an error.
func readDeclared(procRoot string, in *state.Instance, volumes *volumeReads) (all []state.Directory, _ error) {
	missing := func(w directorySpec) error {
		return fmt.Errorf("the %s directory %s from the policy does not exist", w.name, w.candidates[0])
	}

	var errs []error
	for _, w := range declaredOf(in) {
		read := func() {
			found, err := readSpecs(procRoot, in, []directorySpec{w}, missing)
			all = append(all, found...)
			errs = append(errs, err)
		}

		if w.name == "data" || w.name == "log" {
			volumes.time(read)
		} else {
			read() // statements do not need a backup volume
		}
	}
	return all, errors.Join(errs...)
}

func declaredOf(in *state.Instance) (all []directorySpec) {
	if in.Declared == nil {
		return nil
	}
	for _, d := range in.Declared.Directories {
		if d.Name != "" {
			all = append(all, directorySpec{d.Name, []string{d.Path}})
		}
	}
	return all
}

// readSpecs reads the file system usage of directories. missing returns the error for a directory that
// does not exist. If missing is nil, such directories are skipped.
func readSpecs(procRoot string, in *state.Instance, wants []directorySpec, missing func(directorySpec) error) ([]state.Directory, error) {
	if in.MainPID == 0 || len(wants) == 0 {
		return nil, nil
	}

	root, err := unix.Open(procRoot+"/"+strconv.Itoa(in.MainPID)+"/root", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if ended(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open root directory of process %d: %w", in.MainPID, err)
	}
	defer unix.Close(root)
	var out []state.Directory
	var errs []error
	for _, w := range wants {
		d, err := firstOf(root, in.DataDir, w)
		switch {
		case err == nil:
			out = append(out, d)
		case !errors.Is(err, unix.ENOENT):
			errs = append(errs, err)
		case missing != nil:
			errs = append(errs, missing(w))
		}
	}
	return out, errors.Join(errs...)
}

// backgroundReader reads directories in a separate goroutine, so that a hung file system does not delay the rest of
// the survey. An example is a backup volume whose file server is down.
type backgroundReader struct{ pending chan spaceResult }

// spaceResult is the result of reading the directories of one process.
type spaceResult struct {
	pid   int
	found []state.Directory
	err   error
}

// statfsTimeout is how long a survey waits for a file system.
const statfsTimeout = 2 * time.Second

// read runs the function in the background, unless an earlier call is still running. It waits up to
// statfsTimeout for the result.
func (a *backgroundReader) read(in *state.Instance, read func(*state.Instance) ([]state.Directory, error)) ([]state.Directory, error) {
	timeout := time.After(statfsTimeout)
	for {
		if a.pending == nil {
			a.pending = make(chan spaceResult, 1)
			go func(answer chan<- spaceResult, in state.Instance) {
				s := spaceResult{pid: in.MainPID}
				defer func() {
					if p := recover(); p != nil {
						s.err = fmt.Errorf("panic: %v", p)
					}
					answer <- s
				}()
				s.found, s.err = read(&in)
			}(a.pending, *in)
		}

		select {
		case s := <-a.pending:
			a.pending = nil
			if s.pid == in.MainPID {
				return s.found, s.err
			}
		case <-timeout:
			return nil, errors.New("the file system of a directory from the policy does not respond")
		}
	}
}

// firstOf returns the file system usage of the first candidate that exists. Symbolic links are resolved
// inside the instance's root, so they cannot escape the container.
func firstOf(root int, dataDir string, w directorySpec) (state.Directory, error) {
	for _, c := range w.candidates {
		where := c
		if !path.IsAbs(c) {
			where = path.Join(dataDir, c)
		}
		fd, err := safefile.OpenAt(root, where, &unix.OpenHow{
			Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT,
		})
		if errors.Is(err, unix.ENOENT) {
			continue
		}
		if err != nil {
			return state.Directory{}, fmt.Errorf("open directory %q: %w", where, err)
		}

		defer unix.Close(fd) // an O_PATH descriptor, so errors do not matter

		var space unix.Statfs_t
		err = unix.Fstatfs(fd, &space)
		if err != nil {
			return state.Directory{}, fmt.Errorf("statfs of directory %q: %w", where, err)
		}

		var file unix.Stat_t
		err = unix.Fstat(fd, &file)
		if err != nil {
			return state.Directory{}, fmt.Errorf("stat of directory %q: %w", where, err)
		}

		found := directory(w.name, where, &space)
		found.Device = file.Dev
		found.Target = linkTarget(root, where)

		return found, nil
	}
	return state.Directory{}, unix.ENOENT
}

// linkTarget returns the absolute path to which a symbolic link in an instance's root leads, or "" if it is no link.
func linkTarget(root int, link string) string {
	parent, err := safefile.OpenAt(root, path.Dir(link), &unix.OpenHow{
		Flags: unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT,
	})
	if err != nil {
		return ""
	}
	defer unix.Close(parent)

	var buffer [unix.PathMax]byte
	n, err := unix.Readlinkat(parent, path.Base(link), buffer[:])
	if err != nil {
		return ""
	}

	target := string(buffer[:n])
	if path.IsAbs(target) {
		return path.Clean(target)
	}

	return path.Join(path.Dir(link), target)
}

// isStandby looks for the file that PostgreSQL removes when it is promoted. It does not open it.
func isStandby(procRoot string, in *state.Instance) bool {
	if in.Engine.Wire() != state.WirePostgreSQL || in.DataDir == "" {
		return false
	}

	root, err := unix.Open(procRoot+"/"+strconv.Itoa(in.MainPID)+"/root", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return false // readDirectories reports it
	}
	defer unix.Close(root)
	fd, err := safefile.OpenAt(root, path.Join(in.DataDir, "standby.signal"), &unix.OpenHow{
		Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_IN_ROOT,
	})
	if err == nil {
		unix.Close(fd)
	}
	return err == nil
}

func directory(name, where string, st *unix.Statfs_t) state.Directory {
	unit := st.Frsize // unit of the block counts; 0 on some file systems
	if unit == 0 {
		unit = st.Bsize
	}
	return state.Directory{
		Name: name, Path: where,
		SizeBytes: int64(st.Blocks) * unit, UsedBytes: int64(st.Blocks-st.Bfree) * unit,
		AvailableBytes: int64(st.Bavail) * unit,
		Inodes:         int64(st.Files), FreeInodes: int64(st.Ffree),
	}
}

// descriptors summarizes the open files of a set of processes.
type descriptors struct {
	open       int
	maxOpen    int // highest count in a single process
	maxOpenPID int
	deleted    int64
	complete   bool
}

// readDescriptors counts open descriptors, and sums the size of deleted files that are still open. Each
// file counts once. On error, it also returns a partial result.
func readDescriptors(procRoot string, pids []int) (descriptors, error) {
	found := descriptors{complete: true}
	seen := map[[2]uint64]bool{}
	left := maxDescriptors
	for _, pid := range pids {
		n, whole, err := proc.Descriptors(procRoot, pid, left, func(fd int, link string) bool {
			if strings.HasPrefix(link, "/") && strings.HasSuffix(link, " (deleted)") {
				found.deleted += deletedBytes(fmt.Sprintf("%s/%d/fd/%d", procRoot, pid, fd), seen)
			}
			return true
		})
		found.open += n
		left -= n
		if n > found.maxOpen {
			found.maxOpen = n
			found.maxOpenPID = pid
		}

		if err != nil && !ended(err) {
			found.complete = false
			return found, fmt.Errorf("list descriptors of process %d: %w", pid, err)
		}
		if !whole && err == nil {
			found.complete = false
			return found, nil
		}
	}
	return found, nil
}

// deletedBytes returns the disk usage of the file that link refers to if that file is deleted, otherwise
// 0.
func deletedBytes(link string, seen map[[2]uint64]bool) int64 {
	// AT_STATX_DONT_SYNC avoids waiting for an unreachable file server.
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, unix.STATX_BASIC_STATS, &st)
	if err != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Nlink != 0 {
		return 0
	}

	file := [2]uint64{unix.Mkdev(st.Dev_major, st.Dev_minor), st.Ino}
	if seen[file] {
		return 0
	}

	seen[file] = true
	// Shared memory also appears as a deleted file, but uses no disk space.
	var fs unix.Statfs_t
	if err := unix.Statfs(link, &fs); err != nil || fs.Type == unix.TMPFS_MAGIC || fs.Type == unix.HUGETLBFS_MAGIC {
		return 0
	}
	return int64(st.Blocks) * 512
}
