package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// IOOperations selects the I/O operations that a fault affects.
//
// +kubebuilder:validation:Enum=Read;Write;All
type IOOperations string

// File operations.
const (
	IORead  IOOperations = "Read"
	IOWrite IOOperations = "Write"
	IOAll   IOOperations = "All"
)

// FileFault selects the files that a fault affects.
type FileFault struct {
	// path restricts the fault to one file, or to the contents of one directory, such as pg_wal. It is relative to
	// the data directory.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Path string `json:"path,omitempty"`
	// directory selects an entry in the policy's spec.directories, such as log, instead of the data directory. It
	// can be on another volume.
	// +optional
	// +kubebuilder:validation:MaxLength=31
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]*$`
	Directory string `json:"directory,omitempty"`
}

// VolumeFault selects the volume that a fault affects.
type VolumeFault struct {
	// directory selects an entry in the policy's spec.directories, such as log. The fault then affects the volume
	// of that directory instead of the data volume.
	// +optional
	// +kubebuilder:validation:MaxLength=31
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]*$`
	Directory string `json:"directory,omitempty"`
}

// DiskFull simulates a full disk.
type DiskFull struct {
	FileFault `json:",inline"`
	// accept must be Damage unless the engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// AcceptedDamage acknowledges that a fault can cause permanent damage that no rollback repairs.
//
// +kubebuilder:validation:Enum=Damage
type AcceptedDamage string

// Damage accepts the risk of permanent damage.
const Damage AcceptedDamage = "Damage"

// UnreachableFiles configures a file fault that a server can mistake for the real state of its files.
type UnreachableFiles struct {
	FileFault `json:",inline"`
	// accept must be Damage if the fault affects PostgreSQL tables, where rows can be lost or reappear permanently,
	// and unless the engine is verified to recover from it; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// DiskCorruption makes reads of data files return one corrupted byte. It does not change the data on disk.
//
// +kubebuilder:validation:XValidation:rule="!has(self.directory)",message="diskCorruption supports only files in the data directory: remove directory"
type DiskCorruption struct {
	FileFault `json:",inline"`
	// accept must be Damage. A server that does not detect the corruption can write the corrupted data back, which
	// is permanent.
	Accept AcceptedDamage `json:"accept"`
	// percent is the percentage of reads that return a corrupted byte, such as 10 or "0.5". Defaults to 1.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// DescriptorExhaustion fails the allocation of file descriptors.
type DescriptorExhaustion struct {
	// percent is the percentage of descriptor allocations that fail, such as 50 or "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// accept must be Damage for PostgreSQL, because rows can be lost permanently, for TiDB, which exits, and unless the
	// engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// IOError makes file operations fail with EIO.
type IOError struct {
	FileFault `json:",inline"`
	// operations selects the operations that fail.
	// +optional
	// +kubebuilder:default=All
	Operations IOOperations `json:"operations,omitempty"`
	// percent is the percentage of operations that fail, such as 50 or "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// accept must be Damage unless the engine is verified to recover from this fault; see docs/chaos.md.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}
