package v1alpha1

// ConditionIsolated is false when a node cannot enforce a limit or a protection. A DatabasePolicy has it if it sets
// limits or has such a problem, and a NodePool if it sets spec.isolation.
const ConditionIsolated = "Isolated"

// ByteRate is a number of bytes per second with the unit M, Mi, G or Gi, such as 50Mi.
//
// +kubebuilder:validation:MaxLength=7
// +kubebuilder:validation:Pattern=`^[1-9][0-9]{0,4}(M|Mi|G|Gi)$`
type ByteRate string

// IOLimits limits the disk and network usage of each instance. Disk limits apply to the data volume, which must have
// its own file system.
//
// +kubebuilder:validation:MinProperties=1
type IOLimits struct {
	// readIOPS is the maximum number of disk reads per second.
	// +optional
	// +kubebuilder:validation:Minimum=10
	ReadIOPS int32 `json:"readIOPS,omitempty"`
	// writeIOPS is the maximum number of disk writes per second.
	// +optional
	// +kubebuilder:validation:Minimum=10
	WriteIOPS int32 `json:"writeIOPS,omitempty"`
	// readBandwidth is the maximum number of bytes read from disk per second, such as 100Mi.
	// +optional
	ReadBandwidth ByteRate `json:"readBandwidth,omitempty"`
	// writeBandwidth is the maximum number of bytes written to disk per second.
	// +optional
	WriteBandwidth ByteRate `json:"writeBandwidth,omitempty"`
	// egress is the maximum number of bytes sent per second on each interface of the pod, including replication.
	// It cannot be enforced with hostNetwork.
	// +optional
	Egress ByteRate `json:"egress,omitempty"`
}

// Protection is a resource that is shared according to grade.
//
// +kubebuilder:validation:Enum=CPU;Memory;Disk
type Protection string

// NeighborAction specifies how agents respond to a noisy neighbor.
//
// +kubebuilder:validation:Enum=Report;Throttle
type NeighborAction string

// Values of NeighborAction.
const (
	NeighborsReport   NeighborAction = "Report"
	NeighborsThrottle NeighborAction = "Throttle"
)

// PoolIsolation protects the databases on a pool's nodes from other pods.
//
// +kubebuilder:validation:XValidation:rule="!has(self.protect) || !('Disk' in self.protect) || has(self.disk)",message="to protect Disk, set disk.iops and disk.bandwidth to the capacity of one data disk"
type PoolIsolation struct {
	// protect lists the resources in which higher grades have priority. CPU and Disk set weights, and Memory
	// protects the page cache. Memory and Disk require cgroup v2.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=3
	Protect []Protection `json:"protect,omitempty"`
	// disk is the measured capacity of each physical data disk. While Disk is protected, all workloads together
	// get 75% of it, which keeps the disk's queue short.
	// +optional
	Disk *DiskCapacity `json:"disk,omitempty"`
	// gradeNamespaces lists the namespaces that may claim the grades Core and Important. In other namespaces,
	// these grades count as Normal.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	GradeNamespaces []string `json:"gradeNamespaces,omitempty"`
	// noisyNeighbors is the response to a pod that slows down a database. Report only names it. Throttle also
	// caps its disk or CPU usage temporarily, if it is a database of a lower grade or in throttleNamespaces.
	// +optional
	// +kubebuilder:default=Report
	NoisyNeighbors NeighborAction `json:"noisyNeighbors,omitempty"`
	// throttleNamespaces lists the namespaces in which pods without a DatabasePolicy may be capped. System pods
	// are never capped.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	ThrottleNamespaces []string `json:"throttleNamespaces,omitempty"`
}

// DiskCapacity is what one disk can sustain.
type DiskCapacity struct {
	// iops is the number of small random requests per second.
	// +required
	// +kubebuilder:validation:Minimum=100
	IOPS int32 `json:"iops"`
	// bandwidth is the number of bytes per second, such as 500Mi.
	// +required
	Bandwidth ByteRate `json:"bandwidth"`
}

// InstanceIsolation is the observed grade and limits of an instance.
type InstanceIsolation struct {
	// grade is the grade that the node's pool grants. It is omitted unless the pool sets spec.isolation.
	// +optional
	Grade string `json:"grade,omitempty"`
	// limits lists the limits that are applied.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	Limits []AppliedLimit `json:"limits,omitempty"`
}

// AppliedLimit is one applied field of spec.limits.
type AppliedLimit struct {
	// name is the name of the field.
	Name string `json:"name"`
	// perSecond is the limit in requests or bytes.
	PerSecond int64 `json:"perSecond"`
	// secondsAtLimit is how long usage was at least 90% of the limit since the agent started.
	SecondsAtLimit int64 `json:"secondsAtLimit"`
}
