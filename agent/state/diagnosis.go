package state

import "time"

// Diagnosis is the result of the continuous diagnosis of an instance.
type Diagnosis struct {
	// Findings are active or ended in the last hour. They are sorted by kind, with at most one of each.
	Findings []Finding `json:"findings,omitempty"`
}

// Finding is a lasting problem. It names no user, client, statement text or other pod.
type Finding struct {
	Kind string `json:"kind"`
	// Severity is the highest so far, "warning" or "critical". Title is from when it was reached.
	Severity string    `json:"severity"`
	Title    string    `json:"title"`
	Since    time.Time `json:"since"`
	// Until is zero while the finding is active.
	Until time.Time `json:"until,omitzero"`
}

// Alerting has the settings of a policy that alerts read from the metrics.
type Alerting struct {
	// Grade is the one that the policy states, whether or not a NodePool grants it.
	Grade Grade `json:"grade,omitempty"`
	// The share Target of statements is to complete within Latency. Both are zero without an objective.
	Latency time.Duration `json:"latency,omitempty"`
	Target  float64       `json:"target,omitempty"`
}
