package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// StatementDelay delays the requests that match one statement.
type StatementDelay struct {
	NetworkTraffic `json:",inline"`
	// statement is the normalized statement text, as shown by the dashboards and `mooringctl top`, with ? in place
	// of literals. A prefix followed by "..." is also accepted.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Statement string `json:"statement"`
	// delay is the latency added to each matching request, from 1us to 1m.
	// +required
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1us') && duration(self) <= duration('1m')",message="must be from 1us to 1m"
	Delay metav1.Duration `json:"delay"`
}

// StatementError fails the requests that match one statement with the server's syntax error.
type StatementError struct {
	NetworkTraffic `json:",inline"`
	// statement is the normalized statement text, as shown by the dashboards and `mooringctl top`, with ? in place
	// of literals. A prefix followed by "..." is also accepted.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Statement string `json:"statement"`
	// percent is the percentage of matching requests that fail, such as 50 or "0.5". Defaults to 100.
	// +optional
	// +kubebuilder:validation:XValidation:rule="type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')",message="the exponent must be a whole number below 100"
	Percent *resource.Quantity `json:"percent,omitempty"`
}
