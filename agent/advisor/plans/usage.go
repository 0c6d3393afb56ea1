package plans

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// usage returns what the agent has measured of a statement's calls. The duration is that of its latest step, because an
// earlier one can belong to another plan.
func (x *instance) usage(digest string) (u indexadvice.Usage) {
	if total := x.counters(digest); total != nil {
		u.Calls = total.Calls()
		u.Mean = total.Duration.Mean()
		if succeeded := float64(total.Duration.Count) - float64(total.Errors); succeeded > 0 && total.Batched == 0 {
			u.Rows = new(float64(total.Rows) / succeeded)
		}
	}

	for _, step := range slices.Backward(x.cfg.Steps.Since(x.id, time.Now().Add(-ratePeriod))) {
		i := slices.IndexFunc(step.Digests, func(d trend.DigestSummary) bool { return d.ID == digest })
		if i >= 0 && step.Digests[i].Mean() > 0 {
			u.Mean = step.Digests[i].Mean()
			break
		}
	}
	return u
}

// counters returns nil for a digest that is not in the instance's top list.
func (x *instance) counters(digest string) *state.Digest {
	in := x.cfg.Budgets.Status(x.id)
	if in == nil || in.Statements == nil {
		return nil
	}

	i := slices.IndexFunc(in.Statements.Digests, func(d state.Digest) bool { return d.ID == digest })
	if i < 0 {
		return nil
	}
	return &in.Statements.Digests[i]
}
