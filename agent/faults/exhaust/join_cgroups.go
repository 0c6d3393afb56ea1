package exhaust

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// joinCgroups moves a load process to its target cgroups before the load starts.
func (h *Handler) joinCgroups(r change.LoadRule, pid int) error {
	if h.Leave != nil {
		if err := h.Leave(pid); err != nil {
			return fmt.Errorf("move a load out of the agent's cgroup: %w", err)
		}
	}

	groups := r.Groups
	if r.Resource == change.Memory {
		own, err := makeGroup(r.Groups[0].Path)
		if err != nil {
			return err
		}
		groups = []change.Group{{Path: own}}
	}

	for _, g := range groups {
		if err := write(filepath.Join(g.Path, "cgroup.procs"), strconv.Itoa(pid)); err != nil {
			return fmt.Errorf("put a load into its cgroup: %w", err)
		}
	}
	if r.Resource == change.Processor {
		return nil // a CPU load must run on the instance's CPUs
	}
	return restrictToAgentCPUs(pid)
}

// restrictToAgentCPUs restricts a process's threads to the agent's CPUs. Outside the agent's cgroup, it could
// otherwise use CPUs that the kubelet assigned exclusively to other pods.
func restrictToAgentCPUs(pid int) error {
	var own unix.CPUSet
	if err := unix.SchedGetaffinity(0, &own); err != nil {
		return fmt.Errorf("read the agent's CPUs: %w", err)
	}

	// The second pass covers threads that were created with the old affinity during the first.
	for range 2 {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return fmt.Errorf("list the threads of a load: %w", err)
		}

		for _, t := range threads {
			tid, err := strconv.Atoi(t.Name())
			if err != nil {
				return fmt.Errorf("list the threads of a load: %w", err)
			}
			// EINVAL means that the new cgroup's cpuset contains none of these CPUs, so that cpuset
			// applies.
			if err := unix.SchedSetaffinity(tid, &own); err != nil && !errors.Is(err, unix.ESRCH) && !errors.Is(err, unix.EINVAL) {
				return fmt.Errorf("restrict a load to the agent's CPUs: %w", err)
			}
		}
	}
	return nil
}
