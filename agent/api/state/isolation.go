package state

import (
	"slices"
	"time"
)

// Limit is a rate that can be limited. Its value is the name of the field in a DatabasePolicy.
type Limit string

// The limits.
const (
	ReadIOPS       Limit = "readIOPS"
	WriteIOPS      Limit = "writeIOPS"
	ReadBandwidth  Limit = "readBandwidth"
	WriteBandwidth Limit = "writeBandwidth"
	Egress         Limit = "egress"
)

// IOLimits are an instance's limits, in requests or bytes per second. 0 means unlimited.
type IOLimits struct {
	ReadIOPS       int64 `json:"readIops,omitempty"`
	WriteIOPS      int64 `json:"writeIops,omitempty"`
	ReadBandwidth  int64 `json:"readBandwidth,omitempty"`
	WriteBandwidth int64 `json:"writeBandwidth,omitempty"`
	Egress         int64 `json:"egress,omitempty"`
}

// List returns the limits that are set.
func (l IOLimits) List() []LimitStatus {
	return slices.DeleteFunc([]LimitStatus{
		{Name: ReadIOPS, PerSecond: l.ReadIOPS}, {Name: WriteIOPS, PerSecond: l.WriteIOPS},
		{Name: ReadBandwidth, PerSecond: l.ReadBandwidth}, {Name: WriteBandwidth, PerSecond: l.WriteBandwidth},
		{Name: Egress, PerSecond: l.Egress},
	}, func(s LimitStatus) bool { return s.PerSecond == 0 })
}

// LimitStatus is the state of one limit.
type LimitStatus struct {
	Name      Limit `json:"name"`
	PerSecond int64 `json:"perSecond"`
	Applied   bool  `json:"applied"`
	// AtLimit is how long usage was at least 90% of the limit since the agent started.
	AtLimit time.Duration `json:"atLimit"`
}

// Grade is the business criticality of a database.
type Grade string

// The grades.
const (
	GradeLongTail  Grade = "LongTail"
	GradeNormal    Grade = "Normal"
	GradeImportant Grade = "Important"
	GradeCore      Grade = "Core"
)

// Rank is higher for a more critical grade, and negative for an unknown one.
func (g Grade) Rank() int {
	return slices.Index([]Grade{GradeLongTail, GradeNormal, GradeImportant, GradeCore}, g)
}

// The values of IsolationRules.Protect.
const (
	ProtectCPU    = "CPU"
	ProtectMemory = "Memory"
	ProtectDisk   = "Disk"
)

// IsolationRules are the isolation settings of a NodePool. With the zero value, neighbors are only reported.
type IsolationRules struct {
	NodePool string   `json:"nodePool"`
	Protect  []string `json:"protect,omitempty"`
	// DiskIOPS and DiskBandwidth are the capacity of each physical disk, per second.
	DiskIOPS      int64 `json:"diskIops,omitempty"`
	DiskBandwidth int64 `json:"diskBandwidth,omitempty"`
	// Throttle allows caps on lower grades, and on undeclared pods in ThrottleNamespaces.
	Throttle           bool     `json:"throttle,omitempty"`
	ThrottleNamespaces []string `json:"throttleNamespaces,omitempty"`
	// Grades has the granted grades other than Normal, by pod UID.
	Grades map[string]Grade `json:"grades,omitempty"`
}

// SharedResource is a resource for which the pods of a node compete.
type SharedResource string

// The shared resources.
const (
	SharedCPU       SharedResource = "cpu"
	SharedDisk      SharedResource = "disk"
	SharedPageCache SharedResource = "page_cache"
	SharedNetwork   SharedResource = "network"
)

// Label names the resource in a sentence.
func (r SharedResource) Label() string {
	switch r {
	case SharedCPU:
		return "CPU"
	case SharedPageCache:
		return "page cache"
	}
	return string(r)
}

// NoisyNeighbor is the finding that another pod slows down an instance.
type NoisyNeighbor struct {
	Resource SharedResource `json:"resource"`
	// Pod is the neighbor, "namespace/name". Only administrators may see it. No other field identifies the pod.
	Pod   string    `json:"pod"`
	Since time.Time `json:"since"`
	// Until is zero while the finding is active.
	Until    time.Time `json:"until,omitzero"`
	Evidence string    `json:"evidence"`
	// Action describes the cap, or why there is none.
	Action string `json:"action"`
	Capped bool   `json:"capped"`
	// Suspected is true unless the wait behind the pod was measured directly, or a cap on it has helped.
	Suspected bool `json:"suspected,omitempty"`
}

// WaitCause is a reason other than a pod for which an instance waits for a shared resource. It identifies no pod.
type WaitCause struct {
	Kind     WaitCauseKind
	Resource SharedResource
	Since    time.Time
	Evidence string
}

// WaitCauseKind is the kind of a WaitCause, and of its finding.
type WaitCauseKind string

// The kinds of causes.
const (
	CauseHost          WaitCauseKind = "host-contention"
	CauseOwnLoad       WaitCauseKind = "own-load"
	CauseSlowerStorage WaitCauseKind = "slower-storage"
	CauseMoreReads     WaitCauseKind = "more-reads"
	CauseUnknown       WaitCauseKind = "neighbor-unknown"
)

// Isolation is the state of an instance's limits, protection and neighbors.
type Isolation struct {
	// Grade is empty unless the node's pool has isolation settings.
	Grade  Grade         `json:"grade,omitempty"`
	Limits []LimitStatus `json:"limits,omitempty"`
	// Unenforced describes the limits and protections that are not fully enforced.
	Unenforced []string `json:"unenforced,omitempty"`
	// Neighbors lists the active findings and the latest ended ones.
	Neighbors []NoisyNeighbor `json:"neighbors,omitempty"`
	// Causes lists the current causes other than neighbors.
	Causes []WaitCause `json:"-"`
	// Capped is true while this instance is itself capped as a noisy neighbor.
	Capped bool `json:"capped,omitempty"`
}
