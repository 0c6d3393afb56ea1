package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

// errorsUnknown returns the reason of the first step since the fault started that has no error rate.
func errorsUnknown(steps []measure.Step) string {
	i := slices.IndexFunc(steps, func(s measure.Step) bool { return s.End() > 0 && s.ErrorsUnknown != "" })
	if i < 0 {
		return ""
	}
	return steps[i].ErrorsUnknown
}

// averageErrors replaces the mean error rate with a lower bound if some steps have no error rate.
// Otherwise, the mean of the remaining steps would appear to cover the whole period.
func averageErrors(mean measure.Figures, steps []measure.Step) {
	if _, hidden := mean[measure.ErrorsSeen]; !hidden {
		return
	}

	var sum, length float64
	for _, s := range steps {
		if rate, known := s.Figures.LeastErrors(); known {
			sum = sum + rate*s.Seconds
			length = length + s.Seconds
		}
	}

	delete(mean, measure.Errors)
	mean[measure.ErrorsSeen] = significant(sum / length)
}

// unreadErrors warns that traffic which the agent could not read may have contained errors.
func unreadErrors(t *Target, _ *Report) *Finding {
	if t.ErrorsUnknown == "" {
		return nil
	}
	return &Finding{warning, "It is unknown whether statements failed", []string{t.ErrorsUnknown},
		"check the error logs of the server and its clients for this period"}
}

// withUnreadErrors qualifies a verdict that depends on error rates that were not measured.
func withUnreadErrors(v Verdict, targets []Target) Verdict {
	if !slices.ContainsFunc(targets, func(t Target) bool { return t.ErrorsUnknown != "" }) {
		return v
	}
	const caveat = "It is unknown whether statements failed, because the agent could not read all replies."
	if v.Outcome == "undisturbed" {
		return Verdict{Outcome: "unknown", Text: "The statement rate and latency did not change. " + caveat}
	}
	v.Text += " " + caveat
	return v
}
