package crdtypes

// ResizeState is the state of one target of a resize.
//
// +kubebuilder:validation:Enum=Pending;Refused;Resizing;Soaking;Verified;RollingBack;RolledBack;Failed;Skipped
type ResizeState string

// States of one target.
const (
	TargetPending ResizeState = "Pending"
	// TargetRefused means that the target cannot have the new size, so the whole resize is rejected.
	TargetRefused  ResizeState = "Refused"
	TargetResizing ResizeState = "Resizing"
	// TargetSoaking means that the target is being monitored at its new size, or after one step of a CPU
	// reduction.
	TargetSoaking     ResizeState = "Soaking"
	TargetVerified    ResizeState = "Verified"
	TargetRollingBack ResizeState = "RollingBack"
	TargetRolledBack  ResizeState = "RolledBack"
	TargetFailed      ResizeState = "Failed"
	// TargetSkipped means that the instance has failed, and the others grow without it.
	TargetSkipped ResizeState = "Skipped"
)
