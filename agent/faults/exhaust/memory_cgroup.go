package exhaust

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// prepareMemory rejects the load if an OOM condition would affect more than the load process, or if the
// pod or node has too little free memory.
func prepareMemory(r *change.LoadRule, procRoot string) error {
	pod := r.Groups[0].Path
	together, err := readControl(pod, "memory.oom.group")
	if err != nil {
		return err
	}
	if together == "1" {
		return errors.New("the pod has memory.oom.group set, so an OOM kill would end the whole pod instead of only the load")
	}

	control, err := readControl(pod, "memory.oom_control")
	if err != nil {
		return err
	}
	if strings.Contains(control, "oom_kill_disable 1") {
		return errors.New("the pod's OOM killer is disabled, so the database would hang when memory runs out")
	}

	hierarchical, err := readControl(pod, "memory.use_hierarchy")
	if err != nil {
		return err
	}
	if hierarchical == "0" {
		return errors.New("the pod's cgroup has memory.use_hierarchy=0, so the load would not count toward its limit: " +
			"set it to 1 in the node's root memory cgroup at boot")
	}

	room, free, limit, err := memoryRoom(*r)
	if err != nil {
		return err
	}

	r.Before = max(0, free)
	if room < minAdjustment {
		return fmt.Errorf("the pod has only %dMi of its %dMi free, so the load would allocate nothing: choose a higher percent or a lower free", r.Before>>20, limit>>20)
	}

	spare, err := nodeSpare(procRoot)
	if err != nil {
		return err
	}
	if spare < room {
		return fmt.Errorf("the load would allocate %dMi, but the node can spare only %dMi without affecting other pods: choose a lower percent, or move a pod to another node", room>>20, max(0, spare)>>20)
	}
	return nil
}

// readControl reads a control file. It returns "" if this cgroup version has no such file.
func readControl(dir, file string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, file))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(b)), err
}

// makeGroup creates the load's cgroup. It disables swap, because swapped pages would not count toward
// the pod's memory limit.
func makeGroup(pod string) (string, error) {
	own := filepath.Join(pod, groupName)
	// The cgroup may already exist if an agent was killed and lost its journal.
	if err := os.Mkdir(own, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("create a cgroup for the load: %w", err)
	}
	for file, value := range map[string]string{"memory.swap.max": "0", "memory.swappiness": "0"} {
		if err := write(filepath.Join(own, file), value); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("disable swap for the load: %w", err)
		}
	}
	return own, nil
}

// groupUsage returns the memory usage of the load's cgroup in MiB.
func groupUsage(pod string) (uint64, error) {
	for _, file := range []string{"memory.current", "memory.usage_in_bytes"} {
		v, err := readControl(filepath.Join(pod, groupName), file)
		if err != nil {
			return 0, fmt.Errorf("read the load's memory: %w", err)
		}
		if v != "" {
			n, err := strconv.ParseUint(v, 10, 64)
			return n >> 20, err
		}
	}
	return 0, nil
}

// removeGroup removes the load's cgroup if it exists. It retries on EBUSY, because a process that has
// just exited may still be counted.
func removeGroup(pod change.Group) error {
	if checkCgroupID(pod) != nil {
		return nil // the pod's cgroup was removed with its children
	}

	for deadline := time.Now().Add(effectTimeout); ; time.Sleep(time.Millisecond) {
		err := syscall.Rmdir(filepath.Join(pod.Path, groupName))
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			return fmt.Errorf("remove the load's cgroup: %w", err)
		}
	}
}
