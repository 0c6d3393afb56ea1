package neighbor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Pod is one pod at one moment.
type Pod struct {
	UID, Namespace, Name string
	System               bool
	// Database is true if the pod has an instance or a policy. Declared is true if it has a policy.
	Database, Declared bool
	Grade              state.Grade
	// Cluster and Workload, which identifies the pod's controller, are empty if unknown.
	Cluster, Workload string
	// Disturbed is true during and shortly after a fault, a resize or a change of limits.
	Disturbed bool

	Limits        state.IOLimits
	AtMemoryLimit bool
	// Devices has the data volume, and the other block devices that the database is using.
	Devices []string
	// Interval is that of the latest tick.
	Interval state.Interval
	// RoundTrip is 0 unless it was measured since the previous step.
	RoundTrip time.Duration
}

// Meter is one direction and unit of one block device. The other resources have only the zero Meter.
type Meter struct {
	Device string
	Limit  state.Limit
}

// Writes reports whether the meter counts writes.
func (m Meter) Writes() bool { return m.Limit == state.WriteIOPS || m.Limit == state.WriteBandwidth }

// Usage is a pod's use of one resource, in CPU milliseconds, requests or bytes.
type Usage map[Meter]float64

// Host takes the place of a pod's UID for everything outside pods.
const Host = ""

// DiskCounters are cumulative. Busy is the time with any request in flight.
type DiskCounters struct {
	Reads, Writes Transfers
	Busy          time.Duration
	// AnonymousWriteback is true on cgroup v1, which charges the writeback of buffered writes to no pod.
	AnonymousWriteback bool `json:",omitempty"`
}

// Transfers counts the requests of one direction, and the sum of their durations.
type Transfers struct {
	Requests, Bytes, Seconds float64
}

func (t Transfers) minus(o Transfers) Transfers {
	return Transfers{t.Requests - o.Requests, t.Bytes - o.Bytes, max(0, t.Seconds-o.Seconds)} // the time wraps around
}

// cost is in the unit of Meter.cost.
func (t Transfers) cost() float64 { return max(t.Requests, t.Bytes/requestBytes) }

// Memory is one reading of all pods, in bytes.
type Memory struct {
	// Used includes Cached. Both are indexed by pod UID.
	Used   map[string]float64 `json:"used"`
	Cached map[string]float64 `json:"cached"`
	// Refaulted counts what each pod has read again after its eviction. Older kernels omit it on cgroup v1.
	Refaulted map[string]float64 `json:"refaulted"`
	// Reclaimed counts the page cache that the node has evicted for lack of memory. It is known from Linux 5.8.
	Reclaimed    float64 `json:"reclaimed"`
	HasReclaimed bool    `json:"hasReclaimed"`
}

// Node supplies the measurements that are not in a snapshot.
type Node interface {
	// CPUWaits returns the seconds since the previous call for which each database has waited behind each pod.
	// It samples the given databases until the next call.
	CPUWaits(waiting []string) (map[string]map[string]float64, error)
	// Usage returns cumulative counters by pod UID. It omits what is unknown.
	Usage(state.SharedResource) map[string]Usage
	// Disks returns the physical disks by device number.
	Disks() map[string]DiskCounters
	Memory() Memory
	// Stack returns the disk of a block device and all disks below it.
	Stack(device string) []string
	// SharesFileSystem reports whether a database other than the pod may have a file system on the device.
	SharesFileSystem(podUID, device string) bool
	// IsClient reports whether a pod may be connected to a database, directly or through a gateway.
	IsClient(podUID, databaseUID string) bool
	// LinkRate returns the bytes per second of the slowest physical interface, or 0 if unknown.
	LinkRate() float64
}

// whyExempt explains why a neighbor must not be capped for a victim, or returns "".
func whyExempt(rules *state.IsolationRules, r state.SharedResource, victim, neighbor *Pod) string {
	sameCluster := victim.Cluster == "" || neighbor.Cluster == "" || victim.Cluster == neighbor.Cluster
	switch {
	case r != state.SharedCPU && r != state.SharedDisk:
		return "only CPU and disk are throttled"
	case !rules.Throttle:
		return "throttling is off on this node"
	case neighbor.System:
		return "it is a system pod"
	case neighbor.Database && neighbor.Namespace == victim.Namespace && sameCluster:
		return "it may belong to the same database cluster"
	case neighbor.Database && neighbor.Grade.Rank() >= victim.Grade.Rank():
		return "its grade is not lower"
	case !neighbor.Declared && !slices.Contains(rules.ThrottleNamespaces, neighbor.Namespace):
		return "its namespace is not in the NodePool's throttleNamespaces"
	}
	return ""
}
