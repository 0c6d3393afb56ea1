package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// MetricGuard is a limit on the result of a Prometheus query, such as orders paid per second. The controller
// stops the fault if the limit is violated. Set either min or max.
//
// +kubebuilder:validation:XValidation:rule="has(self.min) != has(self.max)",message="specify exactly one of min and max"
type MetricGuard struct {
	// name identifies the metric in the status and the report.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Name string `json:"name"`
	// query is a PromQL expression that returns a single value.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Query string `json:"query"`
	// min is the lowest allowed value.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^-?[0-9]+([.][0-9]+)?$`
	Min string `json:"min,omitempty"`
	// max is the highest allowed value.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^-?[0-9]+([.][0-9]+)?$`
	Max string `json:"max,omitempty"`
	// for is how long a violation must last before the guard triggers, from 10s to 5m. Defaults to 10s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s') && duration(self) <= duration('5m')",message="must be from 10s to 5m"
	For *crdtypes.Duration `json:"for,omitempty"`
}

// MetricStatus is the state of one MetricGuard.
type MetricStatus struct {
	// name is the name of the guard.
	Name string `json:"name"`
	// limit is the condition that the value must meet, such as ">= 50".
	Limit string `json:"limit"`
	// worst is the worst value observed while the fault was active.
	// +optional
	Worst string `json:"worst,omitempty"`
	// outSince is when the current violation started.
	// +optional
	OutSince *metav1.MicroTime `json:"outSince,omitempty"`
	// broken is true if a violation of this limit stopped the fault.
	// +optional
	Broken bool `json:"broken,omitempty"`
}
