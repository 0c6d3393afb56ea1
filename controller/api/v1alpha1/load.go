package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// CPUBurn consumes CPU time in the instance's own cgroup. The instance must have a CPU limit.
type CPUBurn struct {
	// percent is the percentage of the instance's CPU limit to consume, such as 80 or "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) > 0 && quantity(string(self)).compareTo(quantity('100')) <= 0",message="must be above 0 and at most 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// cpu caps the CPU limit to which percent applies. It has an effect only if the instance's own limit is
	// higher.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('10m')) >= 0 && quantity(string(self)).compareTo(quantity('1024')) <= 0",message="must be from 10m to 1024"
	CPU *resource.Quantity `json:"cpu,omitempty"`
}

// MemoryLoad consumes memory in a separate cgroup below the pod's cgroup. Of percent and free, the one that
// consumes less memory applies.
type MemoryLoad struct {
	// percent is the target memory usage, as a percentage of the pod's memory limit. Defaults to 95.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) > 0 && quantity(string(self)).compareTo(quantity('100')) <= 0",message="must be above 0 and at most 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// free is the amount of memory to leave free. Defaults to 64Mi.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) >= 0 && quantity(string(self)).compareTo(quantity('1Pi')) <= 0",message="must be from 0 to 1Pi"
	Free *resource.Quantity `json:"free,omitempty"`
}

// DiskFill fills a file system with an unnamed temporary file.
type DiskFill struct {
	VolumeFault `json:",inline"`
	// free is the space to leave available to unprivileged users. Defaults to 0.
	// +optional
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')) && quantity(string(self)).compareTo(quantity('0')) >= 0 && quantity(string(self)).compareTo(quantity('1Pi')) <= 0",message="must be from 0 to 1Pi"
	Free *resource.Quantity `json:"free,omitempty"`
	// accept must be Damage unless the engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// ConnectionFlood opens idle connections. For TiDB, they log in with the active probe's account.
type ConnectionFlood struct {
	// connections is the number of connections to open.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=10000
	Connections int32 `json:"connections"`
}

// PortOccupied has no parameters.
type PortOccupied struct{}

// LockBlocks selects the statements that a table lock blocks.
//
// +kubebuilder:validation:Enum=Writes;All;Rows
type LockBlocks string

// Values of LockBlocks.
const (
	// LockBlocksWrites does not block plain reads.
	LockBlocksWrites LockBlocks = "Writes"
	// LockBlocksAll also blocks reads.
	LockBlocksAll LockBlocks = "All"
	// LockBlocksRows blocks only changes to existing rows.
	LockBlocksRows LockBlocks = "Rows"
)

// TableLock locks one table from a session of the active probe's account.
type TableLock struct {
	// table is the schema-qualified table name, such as public.orders, spelled as the server stores it. For
	// PostgreSQL, it must be in the database of the policy's probe.
	// +required
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^[^.]+[.][^.]+$`
	Table string `json:"table"`
	// blocks selects the statements that wait: Writes (including SELECT FOR UPDATE) or All. A PostgreSQL server
	// with replicas supports only Writes. Defaults to Writes. TiDB supports only Rows, which is its default and does
	// not block inserts.
	// +optional
	Blocks LockBlocks `json:"blocks,omitempty"`
}

// BurstWeight is the cost of each statement in a burst.
//
// +kubebuilder:validation:Enum=Light;Heavy
type BurstWeight string

// Weights of statements.
const (
	// BurstLight reads one row of a system table, or sends a PING.
	BurstLight BurstWeight = "Light"
	// BurstHeavy runs a CPU-intensive statement.
	BurstHeavy BurstWeight = "Heavy"
)

// QueryBurst runs small built-in statements from sessions of the active probe's account.
type QueryBurst struct {
	// rate is the maximum number of statements per second. Defaults to 100.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=5000
	Rate int32 `json:"rate,omitempty"`
	// sessions is the number of concurrent sessions. Defaults to 1. The account's connection limit must allow one
	// more than this number.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Sessions int32 `json:"sessions,omitempty"`
	// weight is the cost of each statement: Light or Heavy. Defaults to Light.
	// +optional
	Weight BurstWeight `json:"weight,omitempty"`
}
