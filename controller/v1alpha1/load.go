package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// CPUBurn uses up processor time inside the instance's own cgroup, which has to have a
// CPU limit.
type CPUBurn struct {
	// percent is the share of the instance's CPU limit that is used, such as 80 or
	// "0.5"; all of it when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) > 0 && quantity(string(self)).compareTo(quantity('100')) <= 0",message="must be above 0 and at most 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// cpu is what counts as the limit of an instance that has a higher one.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('10m')) >= 0 && quantity(string(self)).compareTo(quantity('1024')) <= 0",message="must be from 10m to 1024"
	CPU *resource.Quantity `json:"cpu,omitempty"`
}

// MemoryLoad takes memory in a cgroup of its own below that of the pod. Of percent
// and free the one that takes less counts.
type MemoryLoad struct {
	// percent is the share of the pod's memory limit that is in use in the end; 95
	// when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) > 0 && quantity(string(self)).compareTo(quantity('100')) <= 0",message="must be above 0 and at most 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// free is the memory that is left free; 64Mi when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) >= 0 && quantity(string(self)).compareTo(quantity('1Pi')) <= 0",message="must be from 0 to 1Pi"
	Free *resource.Quantity `json:"free,omitempty"`
}

// DiskFill fills a file system with a file that has no name.
type DiskFill struct {
	VolumeFault `json:",inline"`
	// free is the space that is left to ordinary users; none when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) >= 0 && quantity(string(self)).compareTo(quantity('1Pi')) <= 0",message="must be from 0 to 1Pi"
	Free *resource.Quantity `json:"free,omitempty"`
}

// ConnectionFlood opens connections and says nothing on them.
type ConnectionFlood struct {
	// connections is how many there are.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10000
	Connections int32 `json:"connections"`
}

// PortOccupied has no parameters.
type PortOccupied struct{}

// LockBlocks is who waits for a locked table.
// +kubebuilder:validation:Enum=Writes;All
type LockBlocks string

// Who waits.
const (
	// LockBlocksWrites leaves plain reads alone.
	LockBlocksWrites LockBlocks = "Writes"
	// LockBlocksAll has reads wait as well.
	LockBlocksAll LockBlocks = "All"
)

// TableLock keeps a lock on one table, in a session of the active probe's account.
type TableLock struct {
	// table is schema and table with a dot between them, such as public.orders, as the
	// server has them; for PostgreSQL in the database of the policy's probe.
	// +required
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^[^.]+[.][^.]+$`
	Table string `json:"table"`
	// blocks is who waits: Writes (and reads FOR UPDATE), or All. A PostgreSQL server with
	// replicas can only have the first. Writes when it is not given.
	// +optional
	Blocks LockBlocks `json:"blocks,omitempty"`
}

// BurstWeight is what one statement of a burst costs.
// +kubebuilder:validation:Enum=Light;Heavy
type BurstWeight string

// Weights of statements.
const (
	// BurstLight is a look at one row of a system table, or a PING.
	BurstLight BurstWeight = "Light"
	// BurstHeavy takes processor time.
	BurstHeavy BurstWeight = "Heavy"
)

// QueryBurst has sessions of the active probe's account ask small statements of
// Mooring's own.
type QueryBurst struct {
	// rate is how many statements a second there are at most; 100 when it is not given.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=5000
	Rate int32 `json:"rate,omitempty"`
	// sessions is how many ask at the same time; 1 when it is not given. The account must be
	// allowed as many and one more.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Sessions int32 `json:"sessions,omitempty"`
	// weight is Light or Heavy; Light when it is not given.
	// +optional
	Weight BurstWeight `json:"weight,omitempty"`
}
