package plans

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// relatedWithin is how long before a finding a change of the plan is shown with it.
const relatedWithin = 10 * time.Minute

// Evidence describes the plans of a statement whose problem started at some time, and returns the DDL of the advised
// index. It does not block: the first call has the statement planned. There are no lines if plans are not enabled.
func (t *Tracker) Evidence(id, digest string, since time.Time) (lines []string, ddl string) {
	x := t.instance(id)
	if x == nil || !agentpb.IsStatement(digest) {
		return nil, ""
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	e := x.entry(digest, now)
	x.urgent = x.urgent || !e.isNamed(now)
	e.named = now

	// An earlier pod may have been in a namespace that was deleted, and only the controller knows that.
	own := slices.DeleteFunc(slices.Clone(e.plans), func(p *agentpb.ExecutionPlan) bool { return p.GetPodUid() != x.podUID })
	lines = planLines(own, since)
	if e.failure != nil {
		return append(lines, "current plan unknown: "+e.failure.Reason), ""
	}
	if e.result == nil {
		return lines, ""
	}
	for _, a := range e.result.Advice {
		messages := adviceMessages(e.result.Query.Dialect, a)
		first := messages[0]
		if len(messages) > 1 {
			keys := strings.Join(first.GetKeys(), ", ")
			lines = append(lines, fmt.Sprintf("missing index (%s) on the partitions of %s (%s)", first.Verdict(), first.GetTable(), keys))
			continue
		}

		lines = append(lines, fmt.Sprintf("missing index (%s): %s", first.Verdict(), first.GetDdl()))
		ddl = cmp.Or(ddl, first.GetDdl())
	}

	examined, _ := e.examinedTenants()
	elsewhere, _ := differences(examined, &examined[0])
	if len(elsewhere) > 0 {
		lines = append(lines, "that is the plan of "+examined[0].label())
	}
	return slices.Concat(lines, e.staleTables(), elsewhere), ddl
}

// planLines describes plans, which have the latest first, from the one before a problem.
func planLines(plans []*agentpb.ExecutionPlan, since time.Time) (lines []string) {
	if len(plans) == 0 {
		return nil
	}

	clock := func(p *agentpb.ExecutionPlan) string { return p.GetFirstSeen().AsTime().Format("15:04:05 UTC") }
	before := 0
	for before < len(plans)-1 && !plans[before].GetFirstSeen().AsTime().Before(since) {
		before++
	}
	if before == 0 && len(plans) > 1 && since.Sub(plans[0].GetFirstSeen().AsTime()) < relatedWithin {
		before = 1
	}

	switch latest := plans[0]; {
	case before > 0:
		lines = append(lines, "plan before: "+plans[before].Summary(plans[before-1]))
	case latest.GetLastSeen().AsTime().Before(since):
		return []string{"plan before: " + latest.Summary(nil)}
	case latest.GetFirstSeen().AsTime().Before(since):
		return []string{"plan, unchanged: " + latest.Summary(nil)}
	default:
		return []string{"plan, of which no earlier one is known: " + latest.Summary(nil)}
	}

	for i := before - 1; i >= 0; i-- {
		lines = append(lines, "plan since "+clock(plans[i])+": "+plans[i].Summary(plans[i+1]))
	}
	return lines
}

func (e *entry) staleTables() (notes []string) {
	for _, t := range e.result.Tables {
		if t.StaleStatistics() {
			notes = append(notes, fmt.Sprintf("the statistics of %s may be stale: the server counts %d changed rows, so run ANALYZE",
				t.Table, t.Modified))
		}
	}
	return notes
}
