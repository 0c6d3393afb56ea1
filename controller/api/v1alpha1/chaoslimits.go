package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// IOHang has no parameters.
type IOHang struct{}

// StartDenied has no parameters.
type StartDenied struct{}

// Freeze has no parameters.
type Freeze struct{}

// SchedulingDelay makes threads wait for a CPU, as on a host with overcommitted CPUs.
//
// +kubebuilder:validation:XValidation:rule="duration(self.delay) + duration(self.delay) <= duration(self.every)",message="every must be at least twice the delay"
type SchedulingDelay struct {
	// delay is the length of each pause, from 10ms to 1s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10ms') && duration(self) <= duration('1s')",message="must be from 10ms to 1s"
	Delay metav1.Duration `json:"delay"`
	// every is the interval between the starts of two pauses. It must be at least twice the delay, and at most
	// 10s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) <= duration('10s')",message="must be at most 10s"
	Every metav1.Duration `json:"every"`
}

// ClockSkew shifts the wall clock of one server, and shifts it back when the fault ends.
type ClockSkew struct {
	// accept must be Damage in an experiment. Timestamps that the server stores remain incorrect, and keys that
	// expire early are lost. Timers that are pending when the clock shifts back fire late by the offset.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
	// offset is how far the clock moves forward, such as 5m, or backward, such as -30s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1h') || duration(self) <= duration('-1ms') && duration(self) >= duration('-1h')",message="must be from 1ms to 1h, or from -1ms to -1h"
	Offset metav1.Duration `json:"offset"`
}

// CPUThrottle limits CPU time.
type CPUThrottle struct {
	// cpu is the CPU limit during the fault, such as 500m or 2. It must be at least 100m and less than the current
	// limit.
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1024 : self.matches('^[0-9]{1,4}([.][0-9]{1,3})?$|^[0-9]{1,7}m$')",message="must be a number of CPUs such as 2, 0.5 or 500m"
	CPU resource.Quantity `json:"cpu"`
	// period is the period over which the CPU limit is enforced. Only 100ms is supported. Use schedulingDelay for
	// longer pauses.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('100ms') && duration(self) <= duration('1s')",message="must be from 100ms to 1s"
	Period *crdtypes.Duration `json:"period,omitempty"`
}

// MemoryPressure reduces the memory available to the instance.
type MemoryPressure struct {
	// percent is the memory that the instance keeps, as a percentage of its usage when the fault starts, including
	// page cache.
	// +optional
	// +kubebuilder:default=80
	// +kubebuilder:validation:Minimum=50
	// +kubebuilder:validation:Maximum=99
	Percent int32 `json:"percent,omitempty"`
}

// ThreadLimit limits the number of threads and processes.
type ThreadLimit struct {
	// spare is how many additional threads or processes the instance can create.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100000
	Spare int32 `json:"spare,omitempty"`
	// accept must be Damage for a server that is written in Go, such as TiDB, because the fault can end it, and unless
	// the engine is verified to recover from it; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// DiskThrottle limits disk IOPS and throughput. An omitted field is not limited.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.directory) || has(self.readIOPS) || has(self.writeIOPS) || has(self.readBytesPerSecond) || has(self.writeBytesPerSecond)",message="specify at least one limit"
type DiskThrottle struct {
	VolumeFault `json:",inline"`
	// readIOPS is the maximum number of read requests per second.
	// +optional
	// +kubebuilder:validation:Minimum=2
	// +kubebuilder:validation:Maximum=1000000
	ReadIOPS int32 `json:"readIOPS,omitempty"`
	// writeIOPS is the maximum number of write requests per second.
	// +optional
	// +kubebuilder:validation:Minimum=2
	// +kubebuilder:validation:Maximum=1000000
	WriteIOPS int32 `json:"writeIOPS,omitempty"`
	// readBytesPerSecond is the maximum read throughput.
	// +optional
	// +kubebuilder:validation:Minimum=65536
	// +kubebuilder:validation:Maximum=1000000000000
	ReadBytesPerSecond int64 `json:"readBytesPerSecond,omitempty"`
	// writeBytesPerSecond is the maximum write throughput.
	// +optional
	// +kubebuilder:validation:Minimum=65536
	// +kubebuilder:validation:Maximum=1000000000000
	WriteBytesPerSecond int64 `json:"writeBytesPerSecond,omitempty"`
}

// DiskDelay adds latency to each I/O request on the instance's volume.
type DiskDelay struct {
	VolumeFault `json:",inline"`
	// delay is the latency added to each request, from 1ms to 10s in whole milliseconds. A commit can consist of
	// several sequential requests.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="must be from 1ms to 10s"
	Delay metav1.Duration `json:"delay"`
	// operations selects the operations that are delayed.
	// +optional
	// +kubebuilder:default=All
	Operations IOOperations `json:"operations,omitempty"`
}

// ProcessSignal is the name of a signal without the SIG prefix.
//
// +kubebuilder:validation:Enum=KILL;TERM;INT;QUIT;ABRT;SEGV;BUS;FPE;ILL;PIPE;ALRM;XCPU;XFSZ;HUP;USR1;USR2
type ProcessSignal string

// ProcessKill sends a signal.
type ProcessKill struct {
	// signal is the signal to send to the server's main process, without the SIG prefix.
	// +optional
	// +kubebuilder:default=KILL
	Signal ProcessSignal `json:"signal,omitempty"`
	// accept must be Damage unless the engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// ProcessHang pauses one process for at most one minute.
type ProcessHang struct {
	// process is the process title as shown by ps, such as "postgres: checkpointer". A substring is enough if it
	// matches only one process of the instance.
	// +required
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[!-~]([ -~]*[!-~])?$`
	Process string `json:"process"`
}

// ContainerKill kills a container.
type ContainerKill struct {
	// accept must be Damage unless the engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// NodeFault is a fault that affects a whole node.
//
// +kubebuilder:validation:XValidation:rule="!has(self.sync) || self.sync || has(self.accept)",message="sync: false loses the unflushed writes of every pod on the node: set accept: Damage to confirm"
type NodeFault struct {
	// sync is valid only for nodeRestart. If false, the node restarts without syncing its file systems, and every
	// pod on it loses its unflushed writes. The node's agent must allow node-restart-no-sync. Defaults to true.
	// +optional
	Sync *bool `json:"sync,omitempty"`
	// accept is valid for nodeRestart and nodePowerOff. It must be Damage if sync is false, or unless every database
	// on the node is verified to recover with its data.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// PodKill deletes a pod through the API server. Deletion ignores PodDisruptionBudgets; the DatabasePolicy
// limits how many instances may be affected.
type PodKill struct {
	// gracePeriodSeconds is how long the pod may take to shut down. Defaults to the pod's own grace period. With
	// 0, a replacement server can start while the old one is still running.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3600
	GracePeriodSeconds *int64 `json:"gracePeriodSeconds,omitempty"`
	// unowned allows deleting a pod that has no owning controller and is therefore not recreated.
	// +optional
	Unowned bool `json:"unowned,omitempty"`
	// accept must be Damage unless the server's data is on a volume that survives, and the pod's owner is verified to
	// recreate it with that volume; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}
