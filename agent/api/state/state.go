package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Cgroup identifies an instance's cgroup.
type Cgroup struct {
	// Version is 1 or 2: the hierarchy that holds the cpu and memory
	// controllers of the instance.
	Version int `json:"version"`
	// Path is the path below the hierarchy's root, beginning with "/".
	Path string `json:"path"`
	// Paths holds, on version 1 only, the path in each controller's hierarchy.
	Paths map[string]string `json:"paths,omitempty"`
	// ID is the inode number of the cgroup's directory, in the memory hierarchy on cgroup v1. On cgroup
	// v2, it matches bpf_get_current_cgroup_id. A recreated cgroup has a new ID.
	ID uint64 `json:"id"`
	// Shared explains why the cgroup is not exclusive to the instance: it is the root cgroup or contains
	// other processes. It is empty otherwise. The agent never modifies an instance with a shared cgroup.
	Shared string `json:"shared,omitempty"`
}

// Device is a block device or an anonymous file system device.
type Device struct {
	Major uint32 `json:"major"`
	Minor uint32 `json:"minor"`
}

// String returns the device as the kernel writes it, "major:minor".
func (d Device) String() string { return fmt.Sprintf("%d:%d", d.Major, d.Minor) }

// Instance is one database server: a process tree in one container or service
// on this node.
type Instance struct {
	// ID is unique on the node: "namespace/pod/container" from Kubernetes,
	// otherwise the cgroup path, with ":port" added if the cgroup had several servers
	// when this one was discovered.
	ID string `json:"id"`
	// Name is the display name: the pod, container or unit name, or the last element of the cgroup path.
	// It may not be unique.
	Name      string `json:"name"`
	Namespace string `json:"namespace,omitempty"`
	Pod       string `json:"pod,omitempty"`
	Container string `json:"container,omitempty"`
	Engine    Engine `json:"engine"`
	// Source is "kubernetes" or "standalone".
	Source string `json:"source"`
	Cgroup Cgroup `json:"cgroup"`
	// MainPID is the server's first process, in the agent's pid namespace.
	MainPID int `json:"mainPid"`
	// MainStarted is the main process's start time, in clock ticks since boot. Together with MainPID, it
	// identifies the process uniquely.
	MainStarted uint64 `json:"mainStarted,omitempty"`
	// PIDs are all processes of the instance, ascending.
	PIDs []int `json:"pids"`
	// Ports are the TCP ports the server listens on, ascending.
	Ports []uint16 `json:"ports"`
	// ClientPort is the only client port according to the policy or the command line, or 0. See ClientPorts.
	ClientPort uint16 `json:"clientPort,omitempty"`
	// DataDir is the data directory in the server's mount namespace. It is the working directory or the
	// directory that contains Engine.DataLock.
	DataDir string `json:"dataDir,omitempty"`
	// DataDevice is the device that holds DataDir.
	DataDevice Device `json:"dataDevice"`
	// NetNS is the inode number of the network namespace.
	NetNS uint64 `json:"netns"`
	// HostNetwork is true if the instance uses the host's network namespace.
	HostNetwork bool `json:"hostNetwork"`
	// HostLink is the interface index of the host side of the instance's veth pair, or 0.
	HostLink int `json:"hostLink,omitempty"`
	// PodUID and ContainerID are empty outside Kubernetes.
	PodUID      string `json:"podUid,omitempty"`
	ContainerID string `json:"containerId,omitempty"`
	// Declared contains the settings from the instance's policy. It is nil without a policy.
	Declared *Declared `json:"declared,omitempty"`
	// GatewayTexts is nil unless the controller has sent it for this gateway.
	GatewayTexts *GatewayTexts `json:"-"`
}

// PortID returns the cgroup path with the lowest port, or with 0 if the server has only unix sockets. It refers to a
// standalone instance regardless of the order in which the servers of a cgroup have started.
func (in *Instance) PortID() string {
	var port uint16
	if len(in.Ports) > 0 {
		port = in.Ports[0]
	}
	return fmt.Sprintf("%s:%d", in.Cgroup.Path, port)
}

// Placement policies. Except for NUMANone, each is the name of a policy in package numa. Only
// NUMAMinimalNodes can choose several NUMA nodes.
const (
	NUMANone         = "none"
	NUMASingleNode   = "single-node"
	NUMAPack         = "pack"
	NUMASpread       = "spread"
	NUMAApart        = "apart"
	NUMAMinimalNodes = "minimal-nodes"
)

// Placements returns all placement policies.
func Placements() []string {
	return []string{NUMANone, NUMASingleNode, NUMAPack, NUMASpread, NUMAApart, NUMAMinimalNodes}
}

// Declared is one pod that a policy declares to be an instance.
type Declared struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	PodUID    string `json:"podUid"`
	// Container is the database container. If it is empty, the agent uses the container with a listening
	// server.
	Container string `json:"container,omitempty"`
	Engine    Engine `json:"engine"`
	// Cluster is the database cluster. Role is "primary", "replica" or empty.
	Cluster string `json:"cluster,omitempty"`
	Role    string `json:"role,omitempty"`
	// Policy is the resource that declares it, "namespace/name".
	Policy string `json:"policy"`
	// NUMA is the placement policy, one of Placements.
	NUMA string `json:"numa"`
	// Cores is the core allocation mode, as defined in package numa. Empty means shared cores.
	Cores string `json:"cores,omitempty"`
	// Gateway may be set if Engine is a gateway.
	Gateway GatewayProcess `json:"gateway,omitzero"`
	// Bursty is true if the instance's load comes in bursts.
	Bursty bool `json:"bursty,omitempty"`
	// Alerting is exported as metrics.
	Alerting Alerting `json:"alerting,omitzero"`
	// FindingRules adjust the diagnosis.
	FindingRules FindingRules `json:"findingRules,omitempty"`
	// Inspection applies if Probe.Inspect is true.
	Inspection InspectionPolicy `json:"inspection,omitempty"`
	// Autoscale configures InstanceStatus.Autoscale. The zero value disables it.
	Autoscale AutoscalePolicy `json:"autoscale,omitzero"`
	// Directories are measured in addition to the engine's default directories. Entries without a name
	// are unused.
	Directories [MaxDirectories]NamedPath `json:"directories,omitzero"`
	// Probe configures the active probe. The zero value disables it.
	Probe ProbeSpec `json:"probe,omitzero"`
	// Statements configures statement monitoring. The zero value selects the agent's defaults.
	Statements StatementsPolicy `json:"statements,omitzero"`
	// Sessions configures session monitoring. The zero value selects the agent's defaults.
	Sessions SessionsPolicy `json:"sessions,omitzero"`
	// Limits are the disk and network limits.
	Limits IOLimits `json:"limits,omitzero"`
}

// MaxDirectories is the length of Declared.Directories. That field is an array so that declarations can
// be compared with ==.
const MaxDirectories = 4

// NamedPath is a directory in the instance's mount namespace, with its name in metrics.
type NamedPath struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

// Placed reports whether the policy restricts the instance to NUMA nodes. It returns false if d is nil.
func (d *Declared) Placed() bool { return d != nil && d.NUMA != "" && d.NUMA != NUMANone }

// OneNode reports whether the policy requires a single NUMA node, regardless of the instance's size.
func (d *Declared) OneNode() bool { return d.Placed() && d.NUMA != NUMAMinimalNodes }

// Resources contains an instance's limits and usage, read from the kernel.
type Resources struct {
	// CPUMillicores is the CPU limit; 0 means none.
	CPUMillicores int64 `json:"cpuMillicores"`
	// CPUBurstMillicores is how far the instance may briefly exceed its limit by spending unused quota.
	CPUBurstMillicores int64 `json:"cpuBurstMillicores,omitempty"`
	// UsableMillicores is the most CPU that the server can use until it restarts, regardless of its limit. It is 0 if
	// the server has no such ceiling, or if it is unknown.
	UsableMillicores int64 `json:"usableMillicores,omitempty"`
	// CacheBytes is the configured size of the server's own cache. It is 0 if unlimited, and nil if unknown.
	CacheBytes *int64 `json:"cacheBytes,omitempty"`
	// CPUUsage is the CPU time used since the cgroup was made.
	CPUUsage time.Duration `json:"cpuUsage"`
	// CPUThrottled is the total time for which the CPU limit of the cgroup or its pod throttled it. With
	// PodCPUThrottled, it counts from the agent's first reading.
	CPUThrottled time.Duration `json:"cpuThrottled"`
	// PodCPUThrottled is the counter of the pod's cgroup, which the kernel can throttle instead or as well. It is nil
	// outside Kubernetes, without a CPU limit, and from Linux 6.6, where the container's counter includes it.
	PodCPUThrottled *time.Duration `json:"podCpuThrottled,omitempty"`
	// MemoryLimitBytes is the memory limit; 0 means none.
	MemoryLimitBytes int64 `json:"memoryLimitBytes"`
	// MemoryUsageBytes includes page cache.
	MemoryUsageBytes int64 `json:"memoryUsageBytes"`
	// MemoryInUseBytes is the memory that the kernel cannot reclaim without swapping: anonymous memory,
	// shared memory, and kernel memory other than reclaimable slab. A lower limit causes an OOM kill.
	MemoryInUseBytes int64 `json:"memoryInUseBytes"`
	// OOMKills counts processes killed in the cgroup for lack of memory.
	OOMKills int64 `json:"oomKills"`
	// PodOOMKills counts the OOM kills in all current and previous containers of the pod. It is nil
	// outside Kubernetes or if the kernel does not provide it.
	PodOOMKills *int64 `json:"podOomKills,omitempty"`
	// CPUs and MemoryNodes are the effective cpuset, as kernel lists.
	CPUs        string `json:"cpus"`
	MemoryNodes string `json:"memoryNodes"`
	// NodeBytes is the instance's anonymous and shared memory, by NUMA node. On cgroup v1 it includes
	// the page cache, which is not reported separately.
	NodeBytes map[int]int64 `json:"nodeBytes,omitempty"`
}

// Operation is the latency distribution of one kind of statement.
type Operation struct {
	// Name is the operation: "select", "insert", …, see package probe.
	Name string `json:"name"`
	// Error is true for statements that returned an error.
	Error bool `json:"error"`
	// Count is the number of statements; it equals the sum of Classic.
	Count uint64 `json:"count"`
	// Sum is the time spent on all of them.
	Sum time.Duration `json:"sum"`
	// Classic is a non-cumulative histogram. Classic[i] counts the durations up to ClassicBounds[i] and
	// above the previous bound. The last element counts the durations above all bounds.
	Classic []uint64 `json:"-"`
	// Native counts statements by the exponential bounds of a Prometheus
	// native histogram of schema 3: the key i stands for durations in
	// (2^((i-1)/8), 2^(i/8)] seconds.
	Native map[int]uint64 `json:"-"`
	// FirstByte is the time from the first byte of the request to the first byte
	// of its reply.
	FirstByte Distribution `json:"firstByte"`
	// Blocked is the time that the server waited for clients to read the replies.
	Blocked time.Duration `json:"blocked"`
	// RequestBytes, ResponseBytes and Rows are totals. Rows counts returned or affected rows if the
	// protocol reports them.
	RequestBytes  uint64 `json:"requestBytes"`
	ResponseBytes uint64 `json:"responseBytes"`
	Rows          uint64 `json:"rows"`
	// Statements exceeds Count if clients pipeline, because a pipeline is timed as one request.
	Statements uint64 `json:"-"`
	// Exemplars are the latest slow or failed statements that carried a trace context, oldest first.
	Exemplars []Exemplar `json:"-"`
}

// InstanceStatus is an instance and its current state.
type InstanceStatus struct {
	Instance
	Resources  Resources   `json:"resources"`
	Placement  *Placement  `json:"placement,omitempty"`
	Operations []Operation `json:"operations,omitempty"`
	// Statements is nil if the statement probe is off or cannot monitor this instance alongside the
	// others. In the second case, Snapshot.Unresolved gives the reason.
	Statements *Statements `json:"statements,omitempty"`
	// Sessions is nil if Statements is.
	Sessions *Sessions `json:"-"`
	// Active is nil if no active probe is configured.
	Active *Active `json:"active,omitempty"`
	// Usage is nil if it could not be read.
	Usage *Usage `json:"usage,omitempty"`
	// UsageBefore is the previous reading of Usage, or nil.
	UsageBefore *Usage `json:"-"`
	// Deferred is true if details may have changed since an earlier tick read them: the digests, transactions and unread
	// requests in Statements, or the breakdown of memory in Resources. Steps and answers do not use such a status.
	Deferred bool `json:"-"`
	// Interval and Changes are what happened since the previous snapshot.
	Interval Interval `json:"-"`
	Changes  []Change `json:"-"`
	// PeerTraffic is what was measured since the previous snapshot.
	PeerTraffic PeerTraffic `json:"-"`
	// ErrorLog has the lines that were read since then.
	ErrorLog ErrorLog `json:"-"`
	// Gateway is nil unless the instance is a gateway whose sockets could be listed.
	Gateway *Gateway `json:"gateway,omitempty"`
	// Advice is nil if there is no recommendation or less than a week of data.
	Advice *Advice `json:"advice,omitempty"`
	// Diagnosis is nil until the instance has a history.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty"`
	// Autoscale is nil unless the policy requests it.
	Autoscale *Autoscale `json:"autoscale,omitempty"`
	// CacheProblem says that the server's cache has been reset or exceeds the memory limit, or is "".
	CacheProblem string `json:"cacheProblem,omitempty"`
	// BackupRunning is true while the agent detects a backup of a declared instance.
	BackupRunning bool `json:"-"`
	// DumpConnected is true while mongodump is connected, according to the server's log.
	DumpConnected bool `json:"-"`
	// BackupLocked is true while MongoDB has an fsyncLock or a backup cursor, according to its log.
	BackupLocked bool `json:"-"`
	// FullAt is when each directory's file system will be full, by its name. It lacks those without such a forecast.
	FullAt map[string]time.Time `json:"-"`
	// Configured is nil unless the agent can read the files of a declared PostgreSQL server.
	Configured *Configured `json:"-"`
	// PlacementErr is the reason why the instance is not placed as its policy specifies, or "".
	PlacementErr string `json:"placementError,omitempty"`
	// Cores is the core allocation mode from the policy or a manual pin, as defined in package numa.
	// Empty means shared cores. OwnCPUs lists the CPUs that no other placed instance uses, in cpuset
	// format. CoresErr explains why a request for exclusive cores is not met.
	Cores    string `json:"cores,omitempty"`
	OwnCPUs  string `json:"ownCpus,omitempty"`
	CoresErr string `json:"coresError,omitempty"`
	// Moving is true while the instance's memory is migrating to another NUMA node.
	Moving bool `json:"moving,omitempty"`
	// LastMove is nil if this agent process has not migrated the instance's memory.
	LastMove *LastMove `json:"lastMove,omitempty"`
	// Disk is the kernel's name for DataDevice. DiskNodes lists the NUMA nodes to which the disk is
	// attached. Each is empty if unknown.
	Disk      string `json:"disk,omitempty"`
	DiskNodes string `json:"diskNodes,omitempty"`
	// RuntimeSpec is nil if the container runtime does not report one.
	RuntimeSpec *RuntimeSpec `json:"runtimeSpec,omitempty"`
	// Isolation is nil without limits, a grade or findings.
	Isolation *Isolation `json:"isolation,omitempty"`
	// WeeklyMillicores is the p95 CPU usage in each hour of the week, or nil with less than a week of data.
	WeeklyMillicores []uint32 `json:"-"`
	// Err is the error from reading Resources, or "".
	Err string `json:"error,omitempty"`
}

// Phase is the lifecycle state of a fault.
type Phase string

// The phases of a fault. Ended faults stay in the snapshot for a while, so
// that what happened can be read afterwards.
const (
	FaultActive Phase = "active"
	FaultEnded  Phase = "ended"
	// FaultStuck means that the rollback could not be verified. An administrator must investigate.
	FaultStuck Phase = "stuck"
)

// Fault is one fault on one instance.
type Fault struct {
	UID      string            `json:"uid"`
	Kind     string            `json:"kind"`
	Instance string            `json:"instance"`
	Params   map[string]string `json:"params,omitempty"`
	Started  time.Time         `json:"started"`
	Deadline time.Time         `json:"deadline"`
	Phase    Phase             `json:"phase"`
	// Ended is when the rollback was verified.
	Ended time.Time `json:"ended,omitzero"`
	// Reason is why the fault ended: "deadline", "stopped", "lease", "recovered", "agent stopped",
	// "container ended", "ended early", or "done" for a one-shot fault.
	Reason string `json:"reason,omitempty"`
	// Hits counts the packets, calls or throttling events that the fault affected or caused. For a load
	// fault, it is the CPU time used in milliseconds or the peak usage in MiB.
	Hits uint64 `json:"hits"`
	// Err is the most recent error.
	Err string `json:"error,omitempty"`
	// LeaseUntil is when the fault ends unless the requester renews its lease. It is zero if the fault
	// runs until its deadline.
	LeaseUntil time.Time `json:"leaseUntil,omitzero"`
	// Verified is true if the agent reread the affected state after the fault ended. Residue lists the
	// remaining differences from the original state.
	Verified bool     `json:"verified,omitempty"`
	Residue  []string `json:"residue,omitempty"`
}

// CapabilityStateDisk is present only while the disk of the agent's state directory accepts no writes.
const CapabilityStateDisk = "state-disk"

// Capability is the result of testing one feature on this node.
type Capability struct {
	Name string `json:"name"`
	OK   bool   `json:"ok"`
	// Detail names the mechanism in use, or explains why the feature is unavailable.
	Detail string `json:"detail"`
}

// Probe is the status of the statement probe.
type Probe struct {
	// Mode is "fentry", "tracepoint" or "off".
	Mode string `json:"mode"`
	// Detail says why this mode was chosen.
	Detail string `json:"detail,omitempty"`
	// Lost counts data loss by the reasons that package probe defines. A loss is either a whole statement
	// or connection, or only its text, record or error code.
	Lost map[string]uint64 `json:"lost,omitempty"`
	// Events counts the events received from the kernel, by kind.
	Events map[string]uint64 `json:"events,omitempty"`
	// Maps contains the usage of each BPF map, by name.
	Maps map[string]MapFill `json:"maps,omitempty"`
	// RunTime is the time spent in each BPF program while the kernel's BPF statistics are enabled.
	RunTime map[string]time.Duration `json:"runTime,omitempty"`
	// TLSCost is the total time that the TLS uprobes have added to all processes. It is 0 until one is
	// attached.
	TLSCost time.Duration `json:"tlsCost,omitempty"`
}

// MapFill is the usage of a BPF map.
type MapFill struct {
	Entries  int `json:"entries"`
	Capacity int `json:"capacity"`
}

// Snapshot is everything the agent knows at one moment.
type Snapshot struct {
	Time      time.Time        `json:"time"`
	NodeName  string           `json:"nodeName"`
	Version   string           `json:"version"`
	Instances []InstanceStatus `json:"instances"`
	// Missing are the declared pods that run here and in which no server was
	// found; see pods.Result.
	Missing []Declared `json:"missing,omitempty"`
	// UnknownListeners counts listening processes that matched no known
	// engine and were left alone.
	UnknownListeners int `json:"unknownListeners"`
	// Unresolved lists possible instances that could not be identified, with the reasons. The agent does
	// not modify them. It also lists other problems, such as settings that could not be applied.
	Unresolved []string `json:"unresolved,omitempty"`
	// PolicyDigest identifies the applied declarations. It is empty until the first ones arrive. The
	// suffix "+partial" means that some were skipped, and Unresolved lists them.
	PolicyDigest string `json:"policyDigest,omitempty"`
	// Epoch is the highest fencing epoch received from a controller.
	Epoch uint64 `json:"epoch,omitempty"`
	// CertificateExpires is the expiry time of the agent's serving certificate, or zero without one.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// LimitsWriter is the component that writes pod limits: "kubelet", "agent", or "" if unknown.
	LimitsWriter string       `json:"limitsWriter,omitempty"`
	Faults       []Fault      `json:"faults,omitempty"`
	Resizes      Resizes      `json:"resizes"`
	Capabilities []Capability `json:"capabilities"`
	Collectors   []Collector  `json:"collectors"`
	Nodes        []Node       `json:"nodes"`
	// Machine is the node as a whole.
	Machine *Machine `json:"machine,omitempty"`
	// Pool is nil if the node has no capacity thresholds.
	Pool  *Pool `json:"pool,omitempty"`
	Probe Probe `json:"probe"`
	// IsolationPool is the NodePool whose isolation settings the agent has processed.
	IsolationPool string `json:"isolationPool,omitempty"`
	// Records counts written and lost records.
	Records Records `json:"records"`
	// DigestTable is how full the table of digests is; nil while the statement
	// probe is off.
	DigestTable *DigestTable `json:"digestTable,omitempty"`
	// Journal reports a damaged journal that was set aside at start.
	Journal string `json:"journal,omitempty"`
	// Gap is how long the node had no running agent before this one started. It is nil for the first
	// agent.
	Gap *time.Duration `json:"gap,omitempty"`
}

// ErrUnknownInstance is returned by Find if no instance matches.
var ErrUnknownInstance = errors.New("unknown instance")

// ErrAmbiguous is returned by Find if several instances match.
var ErrAmbiguous = errors.New("ambiguous instance")

// Find returns the instance whose ID is ref, or the only one whose Name or PortID is
// ref. It never guesses: with several of that name the error wraps
// ErrAmbiguous and lists their IDs.
func (s *Snapshot) Find(ref string) (*InstanceStatus, error) {
	var found []*InstanceStatus
	var known []string
	for i := range s.Instances {
		in := &s.Instances[i]
		if in.ID == ref {
			return in, nil
		}
		if in.Name == ref || in.Source == "standalone" && strings.HasPrefix(ref, in.Cgroup.Path) && in.PortID() == ref {
			found = append(found, in)
		}
		known = append(known, in.ID)
	}

	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		if len(known) == 0 {
			return nil, fmt.Errorf("%w %q: no instance was found on this node", ErrUnknownInstance, ref)
		}
		return nil, fmt.Errorf("%w %q: this node has %s", ErrUnknownInstance, ref, strings.Join(known, ", "))
	}

	var ids []string
	for _, in := range found {
		ids = append(ids, in.ID)
	}

	slices.Sort(ids)
	return nil, fmt.Errorf("%w: %d instances are named %q; use one of the ids %s", ErrAmbiguous, len(ids), ref, strings.Join(ids, ", "))
}

// Capability returns the named capability. If it was never probed, OK is false and Detail is "not
// probed".
func (s *Snapshot) Capability(name string) Capability {
	for _, c := range s.Capabilities {
		if c.Name == name {
			return c
		}
	}
	return Capability{Name: name, Detail: "not probed"}
}
