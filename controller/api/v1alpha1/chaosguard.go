package v1alpha1

import (
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// MaxGuards limits the guards of an experiment. A guard counts once for each monitored instance.
const MaxGuards = 128

// Guard is a steady-state limit that applies while the fault is active. The controller stops the fault if the
// limit is violated.
type Guard struct {
	// of selects the instances to monitor. Others monitors each of the other instances in the targets' database
	// clusters. Targets monitors each target.
	// +optional
	// +kubebuilder:default=Others
	Of                  GuardOf `json:"of,omitempty"`
	crdtypes.GuardLimit `json:",inline"`
}

// GuardOf selects the instances that a guard monitors.
//
// +kubebuilder:validation:Enum=Others;Targets
type GuardOf string

// Instances that a guard can monitor.
const (
	GuardOthers  GuardOf = "Others"
	GuardTargets GuardOf = "Targets"
)
