package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// IOHang has no parameters.
type IOHang struct{}

// StartDenied has no parameters.
type StartDenied struct{}

// Freeze has no parameters.
type Freeze struct{}

// SchedulingDelay has threads wait for a processor, as on a host that has promised more of them
// than it has.
// +kubebuilder:validation:XValidation:rule="duration(self.delay) + duration(self.delay) <= duration(self.every)",message="every must be at least twice the delay"
type SchedulingDelay struct {
	// delay is how long nobody runs each time, from 10ms to 1s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10ms') && duration(self) <= duration('1s')",message="must be from 10ms to 1s"
	Delay metav1.Duration `json:"delay"`
	// every is how long it is from one time to the next, at most 10s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) <= duration('10s')",message="must be at most 10s"
	Every metav1.Duration `json:"every"`
}

// ClockSkew has the wall clock of one server jump, and jump back at the end.
type ClockSkew struct {
	// accept has to be Damage: times that the server stores stay wrong, keys that expire early
	// are gone, and what it waits for when its clock jumps back comes later by the offset.
	Accept AcceptedDamage `json:"accept"`
	// offset is how far the clock is ahead, such as 5m, or behind, such as -30s.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('1h') || duration(self) <= duration('-1ms') && duration(self) >= duration('-1h')",message="must be from 1ms to 1h, or from -1ms to -1h"
	Offset metav1.Duration `json:"offset"`
}

// CPUThrottle limits CPU time.
type CPUThrottle struct {
	// cpu is what the instance gets, such as 500m or 2, from 100m and less than it has.
	// +required
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 && self <= 1024 : self.matches('^[0-9]{1,4}([.][0-9]{1,3})?$|^[0-9]{1,7}m$')",message="must be a number of CPUs such as 2, 0.5 or 500m"
	CPU resource.Quantity `json:"cpu"`
	// period is the time over which that is counted. It is 100ms, and any other one is refused;
	// schedulingDelay makes longer pauses.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('100ms') && duration(self) <= duration('1s')",message="must be from 100ms to 1s"
	Period *Duration `json:"period,omitempty"`
}

// MemoryPressure takes memory away.
type MemoryPressure struct {
	// percent is the share that the instance keeps of what it uses when the fault
	// begins, page cache included.
	// +optional
	// +kubebuilder:default=80
	// +kubebuilder:validation:Minimum=50
	// +kubebuilder:validation:Maximum=99
	Percent int32 `json:"percent,omitempty"`
}

// ThreadLimit limits threads and processes.
type ThreadLimit struct {
	// spare is how many more the instance can start.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100000
	Spare int32 `json:"spare,omitempty"`
}

// DiskThrottle limits requests to the disk, and bytes. What is not given is not
// limited.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.directory) || has(self.readIOPS) || has(self.writeIOPS) || has(self.readBytesPerSecond) || has(self.writeBytesPerSecond)",message="give at least one limit"
type DiskThrottle struct {
	VolumeFault `json:",inline"`
	// readIOPS is how many reads a second are served.
	// +optional
	// +kubebuilder:validation:Minimum=2
	// +kubebuilder:validation:Maximum=1000000
	ReadIOPS int32 `json:"readIOPS,omitempty"`
	// writeIOPS is how many writes a second are served.
	// +optional
	// +kubebuilder:validation:Minimum=2
	// +kubebuilder:validation:Maximum=1000000
	WriteIOPS int32 `json:"writeIOPS,omitempty"`
	// readBytesPerSecond is how much is read.
	// +optional
	// +kubebuilder:validation:Minimum=65536
	// +kubebuilder:validation:Maximum=1000000000000
	ReadBytesPerSecond int64 `json:"readBytesPerSecond,omitempty"`
	// writeBytesPerSecond is how much is written.
	// +optional
	// +kubebuilder:validation:Minimum=65536
	// +kubebuilder:validation:Maximum=1000000000000
	WriteBytesPerSecond int64 `json:"writeBytesPerSecond,omitempty"`
}

// DiskDelay has each request to the instance's volume take longer.
type DiskDelay struct {
	VolumeFault `json:",inline"`
	// delay is the time added to each request, from 1ms to 10s, in whole milliseconds. A
	// commit may be several requests, one after another.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1ms') && duration(self) <= duration('10s')",message="must be from 1ms to 10s"
	Delay metav1.Duration `json:"delay"`
	// operations says which are delayed.
	// +optional
	// +kubebuilder:default=All
	Operations IOOperations `json:"operations,omitempty"`
}

// ProcessSignal is a signal without its "SIG".
// +kubebuilder:validation:Enum=KILL;TERM;INT;QUIT;ABRT;SEGV;BUS;FPE;ILL;PIPE;ALRM;XCPU;XFSZ;HUP;USR1;USR2
type ProcessSignal string

// ProcessKill sends a signal.
type ProcessKill struct {
	// signal is the one that the server's first process gets.
	// +optional
	// +kubebuilder:default=KILL
	Signal ProcessSignal `json:"signal,omitempty"`
}

// ProcessHang stops one process, for a minute at most.
type ProcessHang struct {
	// process is its title as ps shows it, such as "postgres: checkpointer", or a part of that
	// which no other process of the instance has.
	// +required
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[!-~]([ -~]*[!-~])?$`
	Process string `json:"process"`
}

// ContainerKill has no parameters.
type ContainerKill struct{}

// NodeFault has no parameters.
type NodeFault struct{}

// PodKill deletes a pod through the API server. That asks no PodDisruptionBudget; what a
// cluster may lose is for the policy to say.
type PodKill struct {
	// gracePeriodSeconds is how long it may take to end by itself; what the pod says
	// where it is not given. With 0 another server could start while this one still runs.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3600
	GracePeriodSeconds *int64 `json:"gracePeriodSeconds,omitempty"`
	// unowned is for pods, too, that belong to no controller and are not made again.
	// +optional
	Unowned bool `json:"unowned,omitempty"`
}
