package agentpb

// Values of a Verdict, as in package state.
const (
	VerdictHealthy = "healthy"
	VerdictProblem = "problem"
	VerdictUnknown = "unknown"
)

// The bases of a problem: a finding, or a server that does not answer its probe.
const (
	BasisFinding  = "finding"
	BasisNoAnswer = "no-answer"
)

// VerdictOf returns the value of the verdict for a health or a severity. A silenced finding is no evidence of health.
func VerdictOf(health string) string {
	switch health {
	case HealthCritical, HealthWarning:
		return VerdictProblem
	case HealthOK:
		return VerdictHealthy
	}
	return VerdictUnknown
}

// Text returns the reason with its figures and the next step, on one line.
func (v *Verdict) Text() string {
	text := v.GetReason()
	if v.GetMeasured() != "" {
		text += " (" + v.GetMeasured() + ")"
	}
	if v.GetNext() != "" {
		text += "; " + v.GetNext()
	}
	return text
}
