package neighbor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/numa"
)

// Pod is one pod at one moment.
type Pod struct {
	UID, Namespace, Name string
	System               bool
	// Database is true if the pod has an instance or a policy. Declared is true if it has a policy.
	Database, Declared bool
	Grade              state.Grade
	// Cluster and CPUs are empty if unknown.
	Cluster string
	CPUs    numa.CPUSet
	// Disturbed is true during and shortly after a fault, a resize or a change of limits.
	Disturbed bool

	Limits        state.IOLimits
	AtMemoryLimit bool
	DataDevice    string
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

// WholeNode is the key under which Node.Usage returns the totals of disks, which include processes outside pods,
// and the reclaimed bytes of page cache.
const WholeNode = ""

// Node supplies the measurements that are too expensive for every step.
type Node interface {
	// Usage returns cumulative counters by pod UID, or sizes for the page cache. It omits what is unknown.
	Usage(state.SharedResource) map[string]Usage
	// Stack returns the disk of a block device and all disks below it.
	Stack(device string) []string
	// SharesFileSystem reports whether a database other than the pod may have a file system on the device.
	SharesFileSystem(podUID, device string) bool
	// CPUs returns the CPUs of a pod that is not a database. It is empty if unknown.
	CPUs(podUID string) numa.CPUSet
	// LinkRate returns the bytes per second of the slowest physical interface, or 0 if unknown.
	LinkRate() float64
}

// whyExempt explains why a neighbor must not be capped for a victim, or returns "". The victim's owner sees the text.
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
