package comparison

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// Kinds of changes that only the steps show.
const (
	changeStart = "start"
	changeStop  = "stop"
)

const (
	// sameEvent is how far apart a record and a step can date one event.
	sameEvent = time.Minute
	// maxChanges limits the report of a migration on many shards.
	maxChanges = 100
)

// Changes returns those in the members' courses, sorted by time.
func Changes(members []*Member) []query.Change {
	var all []query.Change
	var whole query.Span
	courses := map[string][]step{}
	for _, m := range members {
		for _, c := range m.Course.GetChanges() {
			all = append(all, promoted(query.Change{Time: c.GetTime().AsTime(), Kind: c.GetKind(), Member: m.Name, Detail: c.GetDetail()}))
		}

		for _, s := range stepsOf(m, m.Course) {
			courses[m.Name] = append(courses[m.Name], s)
			if whole.From.IsZero() || s.From.Before(whole.From) {
				whole.From = s.From
			}
			if s.To.After(whole.To) {
				whole.To = s.To
			}
		}
	}

	records := slices.Clone(all)
	for _, name := range slices.Sorted(maps.Keys(courses)) {
		for _, c := range changesInSteps(name, courses[name], whole) {
			recorded := slices.ContainsFunc(records, func(o query.Change) bool {
				return o.Member == name && o.Kind == c.Kind && o.Time.After(c.window.From) && o.Time.Before(c.window.To)
			})
			if !recorded {
				all = append(all, c.Change)
			}
		}
	}

	slices.SortStableFunc(all, func(a, b query.Change) int { return a.Time.Compare(b.Time) })
	return all
}

func promoted(c query.Change) query.Change {
	if c.Kind == string(state.ChangeRole) && c.Detail == "from "+state.RoleReplica+" to "+state.RolePrimary {
		c.Kind = query.ChangeFailover
		c.Detail = "became the primary"
	}
	return c
}

// inferred is a change with the time in which a record can have it.
type inferred struct {
	query.Change
	window query.Span
}

// changesInSteps finds what no agent records, such as a new pod, a move, or a role that only the data directory shows.
// whole covers the steps of all members.
func changesInSteps(name string, steps []step, whole query.Span) []inferred {
	slices.SortStableFunc(steps, func(a, b step) int { return a.From.Compare(b.From) })

	var all []inferred
	add := func(at time.Time, kind, detail string, window query.Span) {
		window.From = window.From.Add(-sameEvent)
		window.To = window.To.Add(sameEvent)
		all = append(all, inferred{promoted(query.Change{Time: at, Kind: kind, Member: name, Detail: detail}), window})
	}

	// Old history has steps of ten minutes, at whose edges all members start and end.
	first := steps[0]
	if first.From.Sub(whole.From) > sameEvent && first.From.Truncate(coarsestStep).Add(trend.MaxGap).Before(first.From) {
		add(first.From, changeStart, "was first seen", query.Span{})
	}

	for i, s := range steps[1:] {
		previous := steps[i]
		window := query.Span{From: previous.To, To: s.To}
		if s.member.Node != previous.member.Node {
			add(s.From, string(state.ChangeRestart), "moved from node "+previous.member.Node+" to "+s.member.Node, query.Span{})
		} else if s.GetRestarts() > 0 {
			add(s.From, string(state.ChangeRestart), "the server restarted", window)
		}

		if s.role != previous.role && !s.member.Gateway {
			add(s.From, string(state.ChangeRole), "from "+previous.role+" to "+s.role, window)
		}
	}

	last := steps[len(steps)-1]
	if whole.To.Sub(last.To) > sameEvent {
		add(last.To, changeStop, "was last seen", query.Span{})
	}
	return all
}

const coarsestStep = 10 * time.Minute

// interrupts reports whether a change can disturb clients while it is made.
func interrupts(c query.Change) bool {
	return slices.Contains([]string{
		string(state.ChangeRestart), string(state.ChangeRole), string(state.ChangeResize), query.ChangeFailover, changeStart, changeStop,
	}, c.Kind)
}

// addChanges prefers the changes that are closest to the end of the earlier period.
func (c *comparison) addChanges() {
	all := slices.DeleteFunc(slices.Clone(c.changes), func(x query.Change) bool {
		longBefore := !c.Change.IsZero() && x.Time.Before(c.Before.To.Add(-sameEvent))
		return longBefore || x.Time.Before(c.Before.From) || x.Time.After(c.After.To)
	})
	slices.SortStableFunc(all, func(a, b query.Change) int {
		return cmp.Compare(a.Time.Sub(c.Before.To).Abs(), b.Time.Sub(c.Before.To).Abs())
	})
	if len(all) > maxChanges {
		c.note("%d more changes are not listed", len(all)-maxChanges)
	}

	c.report.Changes = limited(all, maxChanges)
	slices.SortStableFunc(c.report.Changes, func(a, b query.Change) int { return a.Time.Compare(b.Time) })
}

// addDifferences compares the servers that had a role at the end of both periods.
func (c *comparison) addDifferences() {
	properties := []struct {
		name string
		of   func(step) string
	}{
		{"CPU limit", func(s step) string { return limitText(s.GetCpuLimitMillicores(), units.CPU) }},
		{"memory limit", func(s step) string { return limitText(s.GetDetail().GetMemoryLimitBytes(), units.Memory) }},
	}

	for _, g := range keysOf(c.before.groups) {
		before := c.before.group(g)
		after := c.after.group(g)
		if len(after.steps) == 0 {
			continue
		}

		add := func(name, was, is string) {
			if was != is {
				c.report.Differences = append(c.report.Differences, query.Difference{Group: g, Name: name, Before: was, After: is})
			}
		}
		if g.Role == state.RolePrimary {
			add("pod", before.valuesAtEnd(memberName), after.valuesAtEnd(memberName))
			add("node", before.valuesAtEnd(memberNode), after.valuesAtEnd(memberNode))
		}
		for _, p := range properties {
			add(p.name, before.valuesAtEnd(p.of), after.valuesAtEnd(p.of))
		}
	}
}

func memberName(s step) string { return s.member.Name }

func memberNode(s step) string { return s.member.Node }

func limitText(limit int64, format func(int64) string) string {
	if limit <= 0 {
		return "none"
	}
	return format(limit)
}

// valuesAtEnd lists the different values in the last step of each member that was there at the end.
func (a *activity) valuesAtEnd(of func(step) string) string {
	byMember := map[string]string{}
	for _, s := range a.steps {
		if a.last().From.Sub(s.To) < a.width {
			byMember[s.member.Name] = of(s)
		}
	}
	return strings.Join(slices.Compact(slices.Sorted(maps.Values(byMember))), ", ")
}
