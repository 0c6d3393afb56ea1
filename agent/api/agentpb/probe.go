package agentpb

import (
	"slices"
	"strings"
)

// Failure returns the reason why the active probe is failing. It is empty if the latest attempt of each
// kind succeeded, or if there has been no attempt.
func (a *Active) Failure() string {
	var reasons []string
	for _, p := range a.GetProbes() {
		if p.GetError() != "" {
			reasons = append(reasons, p.GetKind()+": "+p.GetError())
		}
	}
	if len(reasons) == 0 && a.GetStopped() == "" {
		return ""
	}

	reasons = append(reasons, a.GetStopped(), a.GetNote())
	reasons = slices.DeleteFunc(reasons, func(r string) bool { return r == "" })
	return strings.ReplaceAll(strings.Join(reasons, "; "), "\n", "; ")
}
