package v1alpha1

import (
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

// LatencyObjective is the share of statements that must complete within a latency.
type LatencyObjective struct {
	// latency is a whole number of us, ms or s, such as 20ms, from 100us to 59s.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([1-9][0-9]{2,3}us|[1-9][0-9]{0,3}ms|([1-9]|[1-5][0-9])s)$`
	// +kubebuilder:validation:Type=string
	Latency crdtypes.Duration `json:"latency"`
	// target is a percentage from 95% to 99.999%.
	// +optional
	// +kubebuilder:default="99.9%"
	// +kubebuilder:validation:Pattern=`^9[5-9](\.[0-9]{1,3})?%$`
	Target string `json:"target,omitempty"`
}
