package trend

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// digestsPerTemplate relates the templates that a summary keeps to its digests.
const digestsPerTemplate = 5

// templatesBetween returns the heaviest templates of an interval, without texts.
func templatesBetween(old, now *Sample, digests int) []state.Template {
	top := topTemplates(state.TemplatesBetween(old.Templates, now.Templates), digests)
	for i := range top {
		t := &top[i]
		t.Since = time.Time{}
		t.Steps = slices.Clone(t.Steps)
		for j := range t.Steps {
			t.Steps[j].Text = ""
		}
	}
	return top
}

// topTemplates returns the heaviest templates, followed by the sum of the others. It sorts all.
func topTemplates(all []state.Template, digests int) (top []state.Template) {
	slices.SortFunc(all, func(a, b state.Template) int {
		return cmp.Or(cmp.Compare(b.Busy+b.Idle, a.Busy+a.Idle), cmp.Compare(a.ID, b.ID))
	})
	other := state.Template{ID: state.DigestOther}
	for _, t := range all {
		if t.ID != other.ID && len(top) < digests/digestsPerTemplate {
			top = append(top, t)
		} else {
			other = other.Plus(t)
		}
	}

	if other.Calls > 0 {
		top = append(top, other)
	}
	return slices.Clone(top)
}

// addTemplates modifies sum.
func addTemplates(sum, more []state.Template) []state.Template {
	for _, t := range more {
		if i := slices.IndexFunc(sum, func(s state.Template) bool { return s.ID == t.ID }); i >= 0 {
			sum[i] = sum[i].Plus(t)
		} else {
			sum = append(sum, t)
		}
	}
	return sum
}
