package cgroup

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// ProcsIn returns the sorted PIDs in one cgroup directory. PID 0 is a process outside the agent's PID namespace.
func ProcsIn(dir string) ([]int, error) {
	data, err := safefile.ReadKernelFile(dir + "/cgroup.procs")
	if err != nil {
		return nil, err
	}

	var pids []int
	for field := range strings.FieldsSeq(string(data)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("invalid process ID %q in %q", field, dir)
		}
		pids = append(pids, pid)
	}

	slices.Sort(pids)
	return slices.Compact(pids), nil
}

// ProcsBelow is like ProcsIn, but includes the descendants. It fails if there are more than limit cgroups in all.
func ProcsBelow(top string, limit int) ([]int, error) {
	var pids []int
	todo := []string{top}
	for visited := 0; visited < len(todo); visited++ {
		if visited == limit {
			return nil, fmt.Errorf("it has more than %d descendant cgroups", limit)
		}

		dir := todo[visited]
		found, err := ProcsIn(dir)
		if dir != top && isRemovedOrThreaded(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		pids = append(pids, found...)

		below, err := children(dir)
		if dir != top && isRemovedOrThreaded(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		todo = append(todo, below...)
	}

	slices.Sort(pids)
	return slices.Compact(pids), nil
}

// isRemovedOrThreaded reports whether an error means that a cgroup has no processes of its own. Those of a threaded
// cgroup are listed in its domain (cgroup_procs_start in kernel/cgroup/cgroup.c).
func isRemovedOrThreaded(err error) bool {
	return errors.Is(gone(err), ErrGone) || errors.Is(err, unix.EOPNOTSUPP)
}

// children returns the directories in a cgroup's directory.
func children(dir string) ([]string, error) {
	// Each subdirectory adds a link (kernfs_refresh_inode in fs/kernfs/inode.c). That saves listing the control files.
	var st unix.Stat_t
	if unix.Stat(dir, &st) == nil && st.Nlink == 2 {
		return nil, nil
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	var below []string
	for _, e := range entries {
		if e.IsDir() {
			below = append(below, dir+"/"+e.Name())
		}
	}
	return below, nil
}
