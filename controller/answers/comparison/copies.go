package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const notRunning = "it is not running"

// copyFault says why a member could not have taken over at the end of a period, or returns "".
func copyFault(m *Member, t *agentpb.Timeline, end time.Time) string {
	steps := stepsOf(m, t)
	steps = slices.DeleteFunc(steps, func(s step) bool { return !s.From.Before(end) })
	if len(steps) == 0 || end.Sub(steps[len(steps)-1].To) > trend.MaxGap {
		return notRunning
	}

	// One reading can be a moment of lag.
	last := steps[len(steps)-1].GetDetail().GetCopyFault()
	if steps[max(0, len(steps)-2)].GetDetail().GetCopyFault() == "" {
		return ""
	}
	return last
}

// copyStates has the fault of each member of a shard at the end of both periods.
type copyStates struct {
	before map[string]string
	after  map[string]string
}

func (c *comparison) copiesByShard() map[string]copyStates {
	// Of the histories of one pod on several nodes, the one that runs counts.
	set := func(faults map[string]string, name, fault string) {
		known, ok := faults[name]
		if !ok || known == notRunning {
			faults[name] = fault
		}
	}

	shards := map[string]copyStates{}
	for _, m := range c.Members {
		lost := m.Lost != "" && m.LostSince.After(c.Before.To) && m.LostSince.Before(c.After.To)
		if m.Gateway || m.Gap != "" && !lost {
			continue
		}

		s, ok := shards[m.Shard]
		if !ok {
			s = copyStates{before: map[string]string{}, after: map[string]string{}}
			shards[m.Shard] = s
		}

		before := copyFault(m, m.Before, c.Before.To)
		after := copyFault(m, m.After, c.After.To)
		if after == notRunning && m.Running && !c.Complete {
			after = "" // its latest steps are late
		}
		if lost && m.Gap != "" {
			before = ""
		}
		if lost && (after == "" || m.Gap != "") {
			after = m.Lost
		}
		set(s.before, m.Name, before)
		set(s.after, m.Name, after)
	}
	return shards
}

func countCopies(faults map[string]string) int {
	copies := 0
	for _, fault := range faults {
		if fault == "" {
			copies++
		}
	}
	return copies
}

func (c *comparison) checkCopies() {
	var found findings
	if c.After.Length() < trend.MaxGap {
		found.add(query.Unknown, "the later period is too short")
		c.addCheck(checkCopies, found, "")
		return
	}

	var totalBefore, totalAfter int
	shards := c.copiesByShard()
	for _, shard := range slices.Sorted(maps.Keys(shards)) {
		s := shards[shard]
		before := countCopies(s.before)
		after := countCopies(s.after)
		totalBefore += before
		totalAfter += after
		if after >= before {
			continue
		}

		var last query.LostCopy
		for _, name := range slices.Sorted(maps.Keys(s.before)) {
			if s.before[name] == "" && s.after[name] != "" {
				last = query.LostCopy{Shard: shard, Pod: name, Reason: s.after[name]}
				c.report.Copies = append(c.report.Copies, last)
			}
		}
		found.add(query.Worse, "%s has %d of its %d copies; %s is lost: %s", cmp.Or(shard, "the database"), after, before, last.Pod,
			last.Reason)
	}
	c.addCheck(checkCopies, found, fmt.Sprintf("%d at the end, and %d before", totalAfter, totalBefore))
}

func (a *activity) oomKills() int64 {
	var kills int64
	for _, s := range a.steps {
		kills += s.GetOomKills()
	}
	return kills
}

// checkRestarts accepts the restarts that are the change itself.
func (c *comparison) checkRestarts() {
	var found findings
	kills := c.after.all.oomKills()
	if kills > c.before.all.oomKills() {
		found.add(query.Worse, "processes were killed for lack of memory: %d, and %d before", kills, c.before.all.oomKills())
	}

	before := map[string]int{}
	since := map[string]int{}
	latest := map[string]time.Time{}
	for _, change := range c.changes {
		switch {
		case change.Kind != string(state.ChangeRestart), change.Time.Before(c.Before.From), change.Time.After(c.After.To):
		case change.Time.Before(c.Before.To):
			before[change.Member]++
		case change.Time.After(c.After.From):
			since[change.Member]++
			latest[change.Member] = change.Time
		case !c.Change.IsZero():
			since[change.Member]++
		}
	}

	for _, name := range slices.Sorted(maps.Keys(latest)) {
		switch {
		case since[name] <= before[name]:
		case since[name] > 1:
			found.add(query.Worse, "%s has restarted %d times", name, since[name])
		default:
			found.add(query.Unknown, "%s restarted %s into the later period: if that was a part of the change, start the period after it",
				name, latest[name].Sub(c.After.From).Round(time.Second))
		}
	}
	c.addCheck(checkRestarts, found, "no more restarts or OOM kills than before, apart from the change itself")
}
