package explain

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// AddPlan gives a finding the evidence from its statement's plans, and the DDL of a missing index if that is not "".
// It replaces the result of an earlier call.
func (f *Finding) AddPlan(h *trendbook.History, kubectl bool, lines []string, ddl string) {
	steps := slices.DeleteFunc(slices.Clone(f.Advice), func(s advice.Step) bool {
		return s.Action == advice.CreateIndex[0].Action || s.Action == advice.SeePlan[0].Action
	})
	var last advice.Advice // the command that ends a session stays at the end
	if n := len(steps) - 1; n >= 0 && steps[n].Action == advice.EndBlocker[0].Action {
		last = steps[n:]
		steps = steps[:n]
	}
	if ddl != "" {
		steps = advice.CreateIndex.With(ddl)
	}

	f.Plan = lines
	f.advise(readerOf(h, Options{Kubectl: kubectl}), steps.Then(advice.SeePlan.With(f.Digest)).Then(last))
}
