package kubelet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/numa"
)

// Default host paths of the kubelet's state files; kubeletDir finds other locations. The CPU file has
// had this format since Kubernetes 1.18, and the memory file since 1.21.
//
// The files fill gaps in the pod resources API. Before 1.28 the API may omit the shared CPUs, and before
// 1.20 it reports no CPUs at all. No version reports the reserved CPUs, although they are in the shared
// pool.
const (
	cpuManagerState    = usualKubeletDir + "/cpu_manager_state"
	memoryManagerState = usualKubeletDir + "/memory_manager_state"
	usualKubeletDir    = "/var/lib/kubelet"
)

// volumeDir extracts the kubelet's root directory from the mount point of a pod volume.
var volumeDir = regexp.MustCompile(`^(/.+?)/pods/[^/]+/volumes/kubernetes\.io~`)

// kubeletDir returns the kubelet's root directory on the host. It uses the mount table, because the
// kubelet mounts service account tokens there, including the agent's. The default path is not reliable:
// k0s, MicroK8s and nodes with a dedicated disk use other paths, and a symbolic link would resolve
// inside the agent's container.
func (mo *Monitor) kubeletDir() (string, error) {
	dir := usualKubeletDir
	err := host.EachMount(mo.host.ProcRoot(), 1, func(_, _, at string) {
		if m := volumeDir.FindStringSubmatch(at); m != nil {
			dir = m[1] // use the newest mount; older ones can be left over from another kubelet
		}
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return dir, err
}

// Assignments describes the CPUs and memory nodes that the kubelet has assigned. The zero value assigns nothing.
type Assignments struct {
	// seen is set if a kubelet was found.
	seen bool
	// Static is set if the kubelet uses the static CPU manager policy.
	Static bool
	// staticMemory is the same for the memory manager.
	staticMemory bool
	// Shared is the CPU pool of pods without exclusive CPUs. reserved is the part of it that the kubelet
	// reserves for the system. No pod is pinned to reserved CPUs or gets them exclusively.
	Shared, reserved numa.CPUSet
	// exclusive holds the CPUs that are assigned exclusively to a pod.
	exclusive numa.CPUSet
	// owners holds the pods with exclusive CPUs or memory nodes, by UID and by "namespace/name".
	owners map[string]bool
}

// Assignments reads the current assignments from the kubelet's state files and its pod resources API. See
// BeginPass for when it asks that API.
func (mo *Monitor) Assignments() (Assignments, error) {
	var cpus struct {
		PolicyName    string                     `json:"policyName"`
		DefaultCPUSet string                     `json:"defaultCpuSet"`
		Entries       map[string]json.RawMessage `json:"entries"`
	}
	var memory struct {
		PolicyName string                     `json:"policyName"`
		Entries    map[string]json.RawMessage `json:"entries"`
	}
	dir, err := mo.kubeletDir()
	if err != nil {
		return Assignments{}, err
	}

	cpuFile, err := mo.readState(dir, cpuManagerState, &cpus)
	if err != nil {
		return Assignments{}, err
	}

	memoryFile, err := mo.readState(dir, memoryManagerState, &memory)
	if err != nil {
		return Assignments{}, err
	}

	pool, err := numa.ParseCPUSet(cpus.DefaultCPUSet)
	if err != nil {
		return Assignments{}, fmt.Errorf("read the kubelet's shared CPU pool: %w", err)
	}

	given, err := mo.podResources(filepath.Join(mo.host.ProcRoot(), "1/root", dir), dir+cpuFile+memoryFile, func(ids []int64) bool {
		return cpuSet(ids).Equal(pool)
	})
	seen := err == nil || cpus.PolicyName != ""
	silent := errors.Is(err, ErrNoPodResources)
	if silent {
		given = &PodResources{}
	} else if err != nil {
		return Assignments{}, err
	}

	m := Assignments{seen: seen, Static: cpus.PolicyName == "static" || len(given.Allocatable) > 0, owners: maps.Clone(given.Owners)}
	m.staticMemory = memory.PolicyName == "Static"
	if m.owners == nil {
		m.owners = map[string]bool{}
	}

	for _, all := range []map[string]json.RawMessage{cpus.Entries, memory.Entries} {
		for uid := range all {
			m.owners[uid] = true
		}
	}
	if !m.Static {
		return m, nil
	}

	m.exclusive = cpuSet(given.Taken)
	for _, entry := range cpus.Entries {
		m.exclusive = m.exclusive.Union(exclusiveCPUs(entry))
	}
	if err := m.computeSharedPool(pool, given); err != nil {
		return m, err
	}
	if silent { // the state file lacks the reserved CPUs; assume that a restarting kubelet keeps them
		m.reserved = m.Shared.Intersect(mo.State().Reserved)
	}
	return m, nil
}

// computeSharedPool computes the shared and reserved CPUs from the state file and the pod resources API.
func (m *Assignments) computeSharedPool(pool numa.CPUSet, given *PodResources) error {
	m.Shared = pool
	if pool.Len() == 0 {
		m.Shared = cpuSet(given.Allocatable)
	}

	// The file can be stale, because the kubelet writes it after it assigns CPUs.
	m.Shared = m.Shared.Minus(cpuSet(given.Taken))
	if m.Shared.Len() == 0 {
		return fmt.Errorf("neither the kubelet nor its file %s lists a shared CPU pool", filepath.Base(cpuManagerState))
	}
	if len(given.Allocatable) > 0 { // older kubelets do not report allocatable CPUs
		m.reserved = m.Shared.Minus(cpuSet(given.Allocatable))
	}
	return nil
}

// Available restricts a topology to the CPUs that a pod, or an instance outside a pod, can be pinned to.
func (m *Assignments) Available(t *numa.Topology, pod bool) *numa.Topology {
	switch {
	case !m.Static:
		return t
	case pod:
		return t.Only(m.Shared.Minus(m.reserved))
	}
	return t.Only(host.CPUsOf(t, t.NodeIDs()).Minus(m.exclusive))
}

// exclusiveCPUs returns the CPUs in an entry of the CPU manager's state file. An entry describes a pod, or one
// container before Kubernetes 1.18. Unknown formats are ignored, because newer kubelets also report the
// CPUs through the API.
func exclusiveCPUs(entry json.RawMessage) (all numa.CPUSet) {
	containers := map[string]string{}
	if json.Unmarshal(entry, &containers) != nil {
		var list string
		if json.Unmarshal(entry, &list) == nil {
			containers = map[string]string{"": list}
		}
	}

	for _, list := range containers {
		if cpus, err := numa.ParseCPUSet(list); err == nil {
			all = all.Union(cpus)
		}
	}
	return all
}

func cpuSet(ids []int64) numa.CPUSet {
	all := make([]int, len(ids))
	for i, id := range ids {
		all[i] = int(id)
	}
	return numa.NewCPUSet(all...)
}

// readState decodes a kubelet state file, and returns its text. It does nothing if the file does not exist.
func (mo *Monitor) readState(dir, name string, to any) (string, error) {
	name = filepath.Join(dir, filepath.Base(name))
	b, err := os.ReadFile(filepath.Join(mo.host.ProcRoot(), "1/root", name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the kubelet's CPU and memory assignments: %w", err)
	}
	if err := json.Unmarshal(b, to); err != nil {
		return "", fmt.Errorf("decode %s: %w", name, err)
	}
	return string(b), nil
}

// CheckPin rejects a pin of a pod to which the kubelet has assigned exclusive CPUs or memory nodes.
func (mo *Monitor) CheckPin(in *state.Instance) error {
	if !mo.InPod(in) {
		return nil
	}

	m, err := mo.Assignments()
	if err != nil {
		return RejectPin(in, err)
	}

	own, err := mo.HasExclusive(m, in)
	if err == nil && own {
		err = reject.Refused(
			fmt.Errorf("pin %q: the kubelet gave its pod CPUs or memory nodes exclusively, and the agent does not change those", in.ID))
	}
	return err
}

// RejectPin classifies a failure to read the assignments for a pin. One that only lacks an answer can be repeated.
func RejectPin(in *state.Instance, err error) error {
	err = fmt.Errorf("pin %q: %w", in.ID, err)
	if errors.Is(err, ErrNoAnswer) {
		return reject.Later(err)
	}
	return reject.Refused(err)
}

// CheckCPUResize rejects a new CPU limit for a container that runs on exclusive CPUs: a quota does not change how many
// it has. The assignments are read only if the kubelet uses the static CPU manager.
func (k State) CheckCPUResize(cpus string, assignments func() (Assignments, error)) error {
	if k.Static == nil || !*k.Static {
		return nil
	}

	m, err := assignments()
	if err != nil {
		return err
	}

	has, err := numa.ParseCPUSet(cpus)
	if err != nil {
		return fmt.Errorf("read the container's CPUs: %w", err)
	}
	if has.Len() > 0 && has.Minus(m.exclusive).Len() == 0 {
		return fmt.Errorf("the kubelet assigned it the exclusive CPUs %s, and a new CPU limit would not change them: "+
			"resize only its memory, or change the CPU limit in the pod template", has)
	}
	return nil
}

// FixedResources lists what the kubelet does not resize in a Guaranteed pod, even in one with fractional CPUs
// (canResizePod in pkg/kubelet). In Kubernetes 1.33, either static manager prevents every resize.
func (mo *Monitor) FixedResources() (fixed []string) {
	k := mo.State()
	cpu := k.Static != nil && *k.Static
	both := (cpu || k.staticMemory) && mo.MinorVersion() == 33
	if cpu || both {
		fixed = append(fixed, "cpu")
	}
	if k.staticMemory || both {
		fixed = append(fixed, "memory")
	}
	return fixed
}

// HasExclusive reports whether the kubelet has assigned exclusive CPUs or memory nodes to the instance's pod.
func (mo *Monitor) HasExclusive(m Assignments, in *state.Instance) (bool, error) {
	if !mo.InPod(in) {
		return false, nil
	}
	// The memory manager can assign NUMA nodes even without the static CPU manager.
	if own := m.owners[in.PodUID] || m.owners[in.Namespace+"/"+in.Pod]; own || !m.Static {
		return own, nil
	}

	// The pod's UID can be unknown, so also check whether it runs outside the shared pool.
	now, err := mo.host.Stat(in)
	if err != nil {
		return false, fmt.Errorf("read cgroup of %q: %w", in.ID, err)
	}

	has, err := numa.ParseCPUSet(now.CPUs)
	if err != nil {
		return false, fmt.Errorf("read CPUs of %q: %w", in.ID, err)
	}
	return has.Intersect(m.Shared).Len() == 0, nil
}

// TopologyFor returns the machine's topology, restricted to the CPUs that the kubelet leaves to the instance.
func (mo *Monitor) TopologyFor(in *state.Instance) (*numa.Topology, error) {
	t, err := numa.Read(mo.host.SysRoot(), mo.host.ProcRoot())
	if err != nil {
		return nil, fmt.Errorf("read topology: %w", err)
	}
	m, err := mo.Assignments()
	if err != nil {
		return nil, err
	}
	return m.Available(t, mo.InPod(in)), nil
}

// RestrictToSharedPool removes CPUs outside the kubelet's shared pool from the cpuset writes in files. This also
// applies when a pin is reverted, because the kubelet may have assigned those CPUs to another pod since.
func (mo *Monitor) RestrictToSharedPool(in *state.Instance, files []change.FileChange) error {
	cpus := func(f change.FileChange) bool { return filepath.Base(f.Path) == "cpuset.cpus" }
	if !slices.ContainsFunc(files, cpus) || !mo.InPod(in) && !discovery.InPod(in.Cgroup.Path) {
		return nil
	}
	m, err := mo.Assignments()
	if err != nil || !m.Static {
		return err
	}
	for i := range files {
		f := &files[i]
		if !cpus(*f) {
			continue
		}
		want, err := numa.ParseCPUSet(f.New)
		if err != nil {
			return fmt.Errorf("parse the new CPU list: %w", err)
		}

		want = want.Intersect(m.Shared)
		if want.Len() == 0 {
			want = m.Shared
		}

		f.New = want.String()
	}
	return nil
}
