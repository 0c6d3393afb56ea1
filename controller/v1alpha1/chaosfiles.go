package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// IOOperations are the file operations that fail.
// +kubebuilder:validation:Enum=Read;Write;All
type IOOperations string

// File operations.
const (
	IORead  IOOperations = "Read"
	IOWrite IOOperations = "Write"
	IOAll   IOOperations = "All"
)

// FileFault is a fault of files.
type FileFault struct {
	// path narrows it to one file, or to what is in one folder, below the data
	// directory, such as pg_wal.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Path string `json:"path,omitempty"`
	// directory is one that the policy names in its directories, such as log, in place of the
	// data directory. It may be on another volume.
	// +optional
	// +kubebuilder:validation:MaxLength=31
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]*$`
	Directory string `json:"directory,omitempty"`
}

// VolumeFault is a fault of a whole volume.
type VolumeFault struct {
	// directory is one that the policy names in its directories, such as log: the fault is for
	// its volume in place of that of the data.
	// +optional
	// +kubebuilder:validation:MaxLength=31
	// +kubebuilder:validation:Pattern=`^[a-z][-a-z0-9]*$`
	Directory string `json:"directory,omitempty"`
}

// DiskFull leaves no space.
type DiskFull struct {
	FileFault `json:",inline"`
}

// AcceptedDamage says that a fault may leave damage behind that no undo can take back.
// +kubebuilder:validation:Enum=Damage
type AcceptedDamage string

// Damage accepts it.
const Damage AcceptedDamage = "Damage"

// UnreachableFiles is a fault of files that a server may take for how things are.
type UnreachableFiles struct {
	FileFault `json:",inline"`
	// accept has to be Damage where it meets tables of PostgreSQL: rows may be lost or come
	// back for good.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// DiskCorruption has reads of data files bring one wrong byte, while all is well on the
// disk.
// +kubebuilder:validation:XValidation:rule="!has(self.directory)",message="only files below the data directory are read wrong: leave out directory"
type DiskCorruption struct {
	FileFault `json:",inline"`
	// accept has to be Damage: a server that does not notice may write what it has read
	// wrong, and that stays.
	Accept AcceptedDamage `json:"accept"`
	// percent is the share of reads that bring a wrong byte, such as 10 or "0.5"; 1 when
	// it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}

// DescriptorExhaustion leaves no descriptor.
type DescriptorExhaustion struct {
	// percent is the share of new descriptors that fail, such as 50 or "0.5"; all of
	// them when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
	// accept has to be Damage for PostgreSQL: rows may be lost for good.
	// +optional
	Accept AcceptedDamage `json:"accept,omitempty"`
}

// IOError makes file operations fail with EIO.
type IOError struct {
	FileFault `json:",inline"`
	// operations says which fail.
	// +optional
	// +kubebuilder:default=All
	Operations IOOperations `json:"operations,omitempty"`
	// percent is the share of operations that fail, such as 50 or "0.5"; all of
	// them when it is not given.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}
