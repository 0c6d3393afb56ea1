package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ComparisonRequest selects a change, or two periods. The query's windowSeconds is the length of the periods around a
// change, and defaults to an hour.
type ComparisonRequest struct {
	// change is when the change started. With kind, it is the time of a recorded change.
	// +optional
	Change *metav1.Time `json:"change,omitempty"`
	// kind selects the last recorded change of that kind, such as failover, or of any kind if it is "last".
	// +optional
	// +kubebuilder:validation:MaxLength=32
	Kind string `json:"kind,omitempty"`
	// settleSeconds is the time from the change to the later period. By default, that follows the change's last restart.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1209600
	SettleSeconds *int32 `json:"settleSeconds,omitempty"`
	// before is the earlier period, instead of a change.
	// +optional
	Before *TimeRange `json:"before,omitempty"`
	// after is the later period, instead of a change.
	// +optional
	After *TimeRange `json:"after,omitempty"`
	// guards are additional limits for the later period, such as max-p99=150%. Their baseline is the earlier one.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=128
	Guards []string `json:"guards,omitempty"`
}

// TimeRange is a period.
type TimeRange struct {
	// from is its start.
	// +required
	From metav1.Time `json:"from"`
	// to is its end.
	// +required
	To metav1.Time `json:"to"`
}
