package v1alpha1

// CanaryReady is the condition of a ChaosExperiment that is false while the fault waits for the canary's baseline.
const CanaryReady = "CanaryReady"

// CanaryResult says whether an experiment passed the canary's checks.
//
// +kubebuilder:validation:Enum=Passed;Failed;Unknown
type CanaryResult string

// Results of the canary's checks.
const (
	// CanaryResultPassed means that writes recovered, all objectives were met and a split brain was ruled out.
	CanaryResultPassed CanaryResult = "Passed"
	// CanaryResultFailed means that writes did not recover, an objective was missed or a split brain was observed.
	CanaryResultFailed CanaryResult = "Failed"
	// CanaryResultUnknown means that a measurement is missing or that the experiment was inconclusive.
	CanaryResultUnknown CanaryResult = "Unknown"
)

// ObjectiveResult says whether an objective was met.
//
// +kubebuilder:validation:Enum=Met;Missed;Unknown
type ObjectiveResult string

// Results of an objective.
const (
	ObjectiveMet     ObjectiveResult = "Met"
	ObjectiveMissed  ObjectiveResult = "Missed"
	ObjectiveUnknown ObjectiveResult = "Unknown"
)

// Names of the objectives, as in spec.canary.objectives.
const (
	ObjectiveMaxDowntime        = "maxDowntime"
	ObjectiveMaxConnectDowntime = "maxConnectDowntime"
	ObjectiveMaxLostCommits     = "maxLostCommits"
)

// ObjectiveStatus compares one objective with its measurement.
type ObjectiveStatus struct {
	// name is the objective's field in spec.canary.objectives.
	// +kubebuilder:validation:MaxLength=32
	Name string `json:"name"`
	// result says whether the objective was met.
	Result ObjectiveResult `json:"result"`
	// message gives the measurement and the limit, or the reason why the result is unknown.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}
