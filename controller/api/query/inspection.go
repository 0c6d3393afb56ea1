package query

import (
	"strings"
	"time"
)

// Inspection is the result of kubectl mooring inspect.
type Inspection struct {
	Time time.Time `json:"time"`
	// Clusters starts with the lowest score.
	Clusters []InspectedCluster `json:"clusters"`
	// Undeclared lists the database pods, as NAMESPACE/NAME, that were not checked because no policy applies to them.
	Undeclared []string `json:"undeclared,omitempty"`
	// MissingNodes run members and could not be asked, so the result is incomplete.
	MissingNodes []string `json:"missingNodes,omitempty"`
	// Running is true while some servers of an audit are still being read.
	Running bool `json:"running,omitempty"`
	// Summary is true for an audit of the fleet, which names no account, table or statement.
	Summary bool `json:"summary,omitempty"`
}

// InspectedCluster is the result for one database cluster.
type InspectedCluster struct {
	Namespace string `json:"namespace"`
	Policy    string `json:"policy"`
	Name      string `json:"name"`
	// Score is the weight of the passed checks as a percentage of all checks that apply, rounded down.
	Score  int               `json:"score"`
	Checks []InspectionCheck `json:"checks"`
	// Audit is set only on request, and not for gateways or a policy without members. It does not change Score.
	Audit *Audit `json:"audit,omitempty"`
}

// InspectionCheck is the result of one check.
type InspectionCheck struct {
	Name     string      `json:"name"`
	Weight   int         `json:"weight"`
	Result   CheckResult `json:"result"`
	Evidence []string    `json:"evidence"`
	// Remedy says how to pass the check, or how to make it possible.
	Remedy string `json:"remedy,omitempty"`
}

// CheckResult is the outcome of an InspectionCheck.
type CheckResult string

// The outcomes of a check.
const (
	CheckFailed        CheckResult = "failed"
	CheckUnknown       CheckResult = "unknown"
	CheckPassed        CheckResult = "passed"
	CheckNotApplicable CheckResult = "n/a"
)

// ChecksWith joins the names of the checks with a result.
func (c InspectedCluster) ChecksWith(result CheckResult) string {
	var names []string
	for _, check := range c.Checks {
		if check.Result == result {
			names = append(names, check.Name)
		}
	}
	return strings.Join(names, ", ")
}

// Title identifies the cluster among all others.
func (c InspectedCluster) Title() string {
	if c.Name == c.Policy {
		return c.Namespace + "/" + c.Policy
	}
	return c.Namespace + "/" + c.Policy + "/" + c.Name
}

// LowestScore is the lower of the cluster's score and that of its audit.
func (c InspectedCluster) LowestScore() int {
	if c.Audit == nil {
		return c.Score
	}
	return min(c.Score, c.Audit.Score)
}

// AllChecksWith is ChecksWith for the cluster's checks and those of its audit.
func (c InspectedCluster) AllChecksWith(result CheckResult) string {
	return strings.Trim(c.ChecksWith(result)+", "+c.Audit.ChecksWith(result), ", ")
}
