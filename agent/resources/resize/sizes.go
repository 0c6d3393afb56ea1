package resize

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// SizesFile is the state file of the sizes that the agent has set.
	SizesFile = "sizes.json"
	// maxSizes is the maximum number of entries in SizesFile and in CachesFile.
	maxSizes = 1024
	// podRetention is how long a pod can be absent before its saved size is deleted.
	podRetention = time.Hour
	// serviceRetention is the same for a service outside Kubernetes, which keeps its ID when it returns.
	serviceRetention = 30 * 24 * time.Hour
)

// savedSize holds the limits that the agent set for a service, or for a container that the kubelet does not resize.
// They are reapplied after a restart.
type savedSize struct {
	PodUID    string `json:"podUid,omitempty"`
	Container string `json:"container,omitempty"`
	// Service is the ID of an instance outside a pod. WasCPU and WasMemory are the original limits. If
	// the user changes those in the systemd unit, the saved size no longer applies.
	Service   string `json:"service,omitempty"`
	WasCPU    int64  `json:"wasCpu,omitempty"`
	WasMemory int64  `json:"wasMemory,omitempty"`
	// Unit holds the limits that the agent has stored in systemd, or nil.
	Unit *unitLimits `json:"unit,omitempty"`
	// CgroupID is the cgroup that has the size. It is valid only with BootID, which a stored entry can lack.
	CgroupID      uint64 `json:"cgroupId"`
	BootID        string `json:"bootId,omitempty"`
	CPUMillicores *int64 `json:"cpuMillicores,omitempty"`
	MemoryBytes   *int64 `json:"memoryBytes,omitempty"`
	// Sidecars is what the pod's limits allow beyond the container's. It is nil until it has been measured.
	Sidecars *cgroup.Amount `json:"sidecars,omitempty"`
	// Spec has the container's limits in the pod's spec. It is set only if the size bypasses the kubelet.
	Spec *cgroup.Amount `json:"spec,omitempty"`
	// MemoryOwed is set if the CPU limit was reapplied after a restart, but the memory limit is still
	// pending.
	MemoryOwed bool `json:"memoryOwed,omitempty"`
	// BurstPercent is the CPU burst as a percentage of the CPU limit.
	BurstPercent int64 `json:"burstPercent,omitempty"`
	// AboveRed is set if the size was allowed to exceed the node's red threshold.
	AboveRed bool `json:"aboveRed,omitempty"`
	// Seen is when the instance was last discovered.
	Seen time.Time `json:"seen"`

	next time.Time
	wait time.Duration
	// applied is set if the size was active at the last check, and lost if the original limits have
	// returned since. conflict counts such overwrites, and why is the message while enforcement is
	// suspended.
	applied, lost bool
	conflict      writer.Conflict
	why           string
	// watched is the ID of the cgroup whose limit files are watched for other writers.
	watched uint64
	// The earliest time of the next systemd update, and the error of the last one.
	nextUnitSync time.Time
	unitSyncErr  string
	// nextBurstWrite is the earliest time at which the CPU burst can be written again.
	nextBurstWrite time.Time
	// adopted is set once this agent has scheduled a check of systemd's record of the pod. podRetry is
	// the earliest time at which the pod's limits are raised again.
	adopted  bool
	podRetry time.Time
	// raised is the ID of the last cgroup whose memory limit was raised before its server was found.
	raised uint64
}

// sizeStore holds the saved sizes. It has no lock of its own: the shared node lock (package writer)
// guards it.
type sizeStore struct {
	host    *host.Host
	kubelet *kubelet.Monitor
	writer  *writer.Writer
	log     *slog.Logger
	// pods is nil outside Kubernetes.
	pods func() []discovery.Running

	all []savedSize
	// bypassed holds the result of BypassedPods.
	bypassed atomic.Value
}

func (s *savedSize) is(in *state.Instance) bool {
	if s.Service != "" {
		return s.Service == in.ID
	}
	return s.PodUID == in.PodUID && s.Container == in.Container
}

// find returns the matching instance in a snapshot, or nil.
func (s *savedSize) find(snap *state.Snapshot) *state.InstanceStatus {
	i := slices.IndexFunc(snap.Instances, func(in state.InstanceStatus) bool { return s.is(&in.Instance) })
	if i < 0 {
		return nil
	}
	return &snap.Instances[i]
}

// configuredLimits returns the configured limits of the systemd unit or container. A restart or a systemd reload
// applies them.
func (s *savedSize) configuredLimits(bootID string) (cpu, memory int64) {
	if s.Unit != nil && s.Unit.BootID == bootID {
		return s.Unit.CPUMillicores, s.Unit.MemoryBytes
	}
	return s.WasCPU, s.WasMemory
}

// changed reports whether the limits of a service's unit have changed since the resize.
func (s *savedSize) changed(has *state.Resources, bootID string) bool {
	cpu, memory := s.configuredLimits(bootID)
	return s.Service != "" && (s.CPUMillicores != nil && !host.SameCPU(has.CPUMillicores, cpu) ||
		s.MemoryBytes != nil && !host.SameMemory(has.MemoryLimitBytes, memory))
}

// of returns the saved size of an instance, or nil. The caller holds the node lock.
func (ss *sizeStore) of(in *state.Instance) *savedSize {
	if i := slices.IndexFunc(ss.all, func(s savedSize) bool { return s.is(in) }); i >= 0 {
		return &ss.all[i]
	}
	return nil
}

func (ss *sizeStore) path() string { return filepath.Join(ss.host.StateDir(), SizesFile) }

// load reads the saved sizes. If the file is unreadable, the only effect is that restarted instances
// lose their resize.
func (ss *sizeStore) load() {
	all, err := host.LoadState[[]savedSize]("the size file", ss.path())
	if err != nil {
		ss.log.Warn("cannot load the saved sizes; restarted instances might lose their resize", "component", "agent", "err", err)
	}

	ss.all = all
	for i := range ss.all {
		s := &ss.all[i]
		s.Seen = time.Now() // agent downtime does not count as absence
		if s.BootID != "" && s.BootID != ss.host.BootID() {
			s.CgroupID = 0 // the kernel numbers its cgroups from the start again
		}
	}
	ss.publishBypassed()
}

// record saves the new and the original limits of an instance. The caller holds the node lock.
func (ss *sizeStore) record(in *state.Instance, was cgroup.Stat, want cgroup.Size, o Options) error {
	spec, err := ss.bypassedSpec(in, o)
	if err != nil {
		return err
	}

	one := savedSize{PodUID: in.PodUID, Container: in.Container}
	if !ss.kubelet.InPod(in) {
		// The container name is a placeholder, which is part of the stored format.
		one = savedSize{Service: in.ID, Container: "-"}
	} else if in.PodUID == "" || in.Container == "" || spec == nil && !ss.enforces(ss.of(in)) {
		return nil
	}

	i := slices.IndexFunc(ss.all, func(s savedSize) bool { return s.is(in) })
	if i < 0 {
		if len(ss.all) >= maxSizes {
			return fmt.Errorf("%s has reached its maximum of %d entries", ss.path(), len(ss.all))
		}
		i = len(ss.all)
		ss.all = append(ss.all, one)
	}

	s := &ss.all[i]
	// If the agent stored the size in systemd, a restarted unit already has it. Keep the original limits
	// then.
	if has := host.ResourcesOf(was); s.CgroupID != in.Cgroup.ID && (s.Unit == nil || s.changed(&has, ss.host.BootID())) {
		s.WasCPU = was.CPUMillicores
		s.Unit = nil
		if s.raised != in.Cgroup.ID {
			s.WasMemory = was.MemoryLimitBytes
		}
	}

	s.CgroupID = in.Cgroup.ID
	s.Seen = time.Now()
	s.wait = 0
	s.nextUnitSync = time.Time{}
	s.applied = true
	s.BootID = ss.host.BootID()
	s.AboveRed = s.AboveRed || o.AboveRed
	s.Spec = cmp.Or(s.Spec, spec)
	if want.CPUMillicores != nil {
		s.CPUMillicores = want.CPUMillicores
	}

	if want.MemoryBytes != nil {
		s.MemoryBytes = want.MemoryBytes
		s.MemoryOwed = false
	}
	return ss.save()
}

// correct replaces the saved size after an interrupted resize, so that an intermediate step is not
// reapplied. Without a saved size it does nothing, because the pod or unit defines the size.
func (ss *sizeStore) correct(r *Operation, size cgroup.Size) error {
	tx := ss.writer.Lock()
	defer tx.Unlock()
	in := state.Instance{ID: r.Instance, PodUID: r.PodUID, Container: r.Container}
	s := ss.of(&in)
	if s == nil {
		return nil
	}
	s.CPUMillicores = cmp.Or(size.CPUMillicores, s.CPUMillicores)
	s.MemoryBytes = cmp.Or(size.MemoryBytes, s.MemoryBytes)
	return ss.save()
}

func (ss *sizeStore) save() error {
	ss.publishBypassed()
	return host.SaveState(ss.path(), ss.all)
}

// matches reports whether the limits match the saved size.
func (s *savedSize) matches(cpu, memory int64) bool {
	return (s.CPUMillicores == nil || host.SameCPU(cpu, *s.CPUMillicores)) &&
		(s.MemoryBytes == nil || host.SameMemory(memory, *s.MemoryBytes))
}

// revertedLimits returns a copy of s with only the limits that were reset to their configured values, and
// reports whether there are any.
func (s *savedSize) revertedLimits(has *state.Resources, bootID string) (lost savedSize, ok bool) {
	cpu, memory := s.configuredLimits(bootID)
	lost = *s
	if s.CPUMillicores == nil || host.SameCPU(has.CPUMillicores, *s.CPUMillicores) || !host.SameCPU(has.CPUMillicores, cpu) {
		lost.CPUMillicores = nil
	}
	if s.MemoryBytes == nil || host.SameMemory(has.MemoryLimitBytes, *s.MemoryBytes) || !host.SameMemory(has.MemoryLimitBytes, memory) {
		lost.MemoryBytes = nil
	}
	return lost, lost.CPUMillicores != nil || lost.MemoryBytes != nil
}

// watchKeyPrefix distinguishes the watcher's keys of sizes from those of cpusets.
const watchKeyPrefix = "size of "

func (s *savedSize) key() string { return watchKeyPrefix + s.Service + s.PodUID + "/" + s.Container }
