package state

import (
	"encoding/json"
	"time"
)

// Diagnosis is the result of the continuous diagnosis of an instance.
type Diagnosis struct {
	// Findings are active or ended in the last hour. They are sorted by kind, with at most one of each.
	Findings []Finding `json:"findings,omitempty"`
	// Leading is the kind that the diagnosis ranks first.
	Leading string `json:"leading,omitempty"`
	// Silenced has the kinds of the active findings that the policy silences.
	Silenced []string `json:"silenced,omitempty"`
	Verdict  Verdict  `json:"verdict,omitzero"`
}

// Values of a Verdict.
const (
	VerdictHealthy = "healthy"
	VerdictProblem = "problem"
	VerdictUnknown = "unknown"
)

// Verdict says whether an instance serves its clients. It is healthy only with evidence.
type Verdict struct {
	Value string `json:"value"`
	// Basis is a fixed word for the reason, such as "served" or "no-statements".
	Basis string `json:"basis"`
	// Reason is the evidence, the problem, or what is missing. Measured has the figures behind it.
	Reason   string `json:"reason"`
	Measured string `json:"measured,omitempty"`
	// Next says how to get what is missing.
	Next string `json:"next,omitempty"`
}

// Finding is a lasting problem. It names no user, client, statement text or other pod.
type Finding struct {
	Kind string `json:"kind"`
	// Severity is the highest of its last minutes, "warning" or "critical". Title is from when it was reached.
	Severity string    `json:"severity"`
	Title    string    `json:"title"`
	Since    time.Time `json:"since"`
	// Until is zero while the finding's alert is active. That outlasts the problem, so that it cannot flap.
	Until time.Time `json:"until,omitzero"`
	// Recovered is when the problem ended, or zero while it is open.
	Recovered time.Time `json:"recovered,omitzero"`
	// Digest is the statement that accounts for it, if one does.
	Digest string `json:"digest,omitempty"`
}

// Silenced is the severity of a FindingRule that silences findings.
const Silenced = "silenced"

// FindingRule sets the severity of the findings that match its other fields. Empty subjects match all.
type FindingRule struct {
	Kind        string `json:"kind"`
	Severity    string `json:"severity"`
	User        string `json:"user,omitempty"`
	Application string `json:"application,omitempty"`
	// Digest is a prefix of the ID.
	Digest string `json:"digest,omitempty"`
}

// FindingRules is a list of rules in JSON, so that it can be compared with ==.
type FindingRules string

// NewFindingRules returns "" for no rules.
func NewFindingRules(rules ...FindingRule) FindingRules {
	if len(rules) == 0 {
		return ""
	}
	text, _ := json.Marshal(rules) // strings can always be encoded
	return FindingRules(text)
}

// List returns the rules in their order.
func (r FindingRules) List() (rules []FindingRule) {
	if r == "" || json.Unmarshal([]byte(r), &rules) != nil {
		return nil
	}
	return rules
}

// Alerting has the settings of a policy that alerts read from the metrics.
type Alerting struct {
	// Grade is the one that the policy states, whether or not a NodePool grants it.
	Grade Grade `json:"grade,omitempty"`
	// The share Target of statements is to complete within Latency. Both are zero without an objective.
	Latency time.Duration `json:"latency,omitempty"`
	Target  float64       `json:"target,omitempty"`
	// Thresholds also apply to the findings about memory and connections.
	Thresholds AlertThresholds `json:"thresholds,omitzero"`
}
