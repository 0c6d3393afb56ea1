package usage

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/procfs"
	"github.com/prometheus/procfs/blockdevice"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// Dirs contains the directories of one cgroup. The key is the controller on cgroup v1, and "" on v2.
type Dirs map[string]string

// IOStall returns the total of "some" in io.pressure, or 0 if it is unavailable. Reader.Instance reports errors.
func (d Dirs) IOStall() time.Duration {
	dir, ok := d[""]
	if !ok {
		return 0
	}
	data, _ := safefile.ReadKernelFile(dir + "/io.pressure")
	stall, _ := parseStall(data)
	return stall.Some
}

// Reader reads the usage of the node and its instances. It keeps per-thread state between reads to
// accumulate run queue delay.
type Reader struct {
	root    string // procfs mount point
	proc    procfs.FS
	disks   blockdevice.FS
	devices map[string]string // names by "major:minor"
	tasks   map[string]*tasks // by instance
	share   int               // thread states to sample per instance and read
	delays  int               // thread delays to sample per instance and read, at most
	// times contains the last reported times of each CPU.
	times map[int]map[string]time.Duration
}

// New returns a Reader for the given procfs and sysfs mount points.
func New(procRoot, sysRoot string) (*Reader, error) {
	proc, err := procfs.NewFS(procRoot)
	if err != nil {
		return nil, fmt.Errorf("open procfs: %w", err)
	}

	disks, err := blockdevice.NewFS(procRoot, sysRoot)
	if err != nil {
		return nil, fmt.Errorf("open sysfs: %w", err)
	}

	return &Reader{
		root: procRoot, proc: proc, disks: disks, share: statesPerRead, delays: delaysPerRead,
		devices: map[string]string{}, tasks: map[string]*tasks{}, times: map[int]map[string]time.Duration{},
	}, nil
}

// Begin sets the instances for this round of reads, and forgets all others.
func (r *Reader) Begin(instances []state.Instance) {
	here := make(map[string]bool, len(instances))
	for i := range instances {
		here[instances[i].ID] = true
	}

	var threads []int
	for id, t := range r.tasks {
		if here[id] {
			threads = append(threads, len(t.threads))
		} else {
			delete(r.tasks, id)
		}
	}

	r.share = max(1, statesPerRead/max(1, len(instances)))
	r.delays = fairShare(delaysPerRead, threads)
}

// fairShare returns the most that one demand can have of a budget. Demands below an equal share are always met in full.
func fairShare(budget int, demands []int) int {
	slices.Sort(demands)
	left := budget
	for i, demand := range demands {
		if share := left / (len(demands) - i); demand > share {
			return max(1, share)
		}
		left -= demand
	}
	return budget
}

// Instance reads the usage of one instance. On error, it also returns a partial result. Pass empty dirs
// if the instance shares its cgroup with other processes.
func (r *Reader) Instance(in *state.Instance, dirs Dirs) (*state.Usage, error) {
	u, err := r.WithoutTasks(in, dirs)
	var tasksErr error
	u.Tasks, tasksErr = r.readTasks(in, threadFile(in, dirs))
	return u, errors.Join(err, tasksErr)
}

// WithoutTasks is like Instance, but does not read the threads.
func (r *Reader) WithoutTasks(in *state.Instance, dirs Dirs) (*state.Usage, error) {
	u := &state.Usage{}
	var errs []error
	var err error
	switch {
	case len(dirs) == 0:
	case in.Cgroup.Version == 1:
		u.Group, err = r.group1(dirs)
	default:
		u.Group, err = r.group2(dirs[""])
	}

	errs = append(errs, err)
	if !in.HostNetwork && in.MainPID > 0 {
		u.Network, err = r.network(in.MainPID)
		errs = append(errs, err)
	}
	return u, errors.Join(errs...)
}

// threadFile returns the path of the file that lists a cgroup's threads, or "" if there is none.
func threadFile(in *state.Instance, dirs Dirs) string {
	if dir, ok := dirs[""]; ok && in.Cgroup.Version == 2 {
		return filepath.Join(dir, "cgroup.threads")
	}
	if dir, ok := dirs["memory"]; ok {
		return filepath.Join(dir, "tasks")
	}
	return ""
}

// device names a block device as cAdvisor does.
func (r *Reader) device(number string) string {
	if name, ok := r.devices[number]; ok {
		return "/dev/" + name
	}
	return number
}
