package page

import (
	"cmp"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// unfoldedShards fit in one row.
const unfoldedShards = 4

// topology draws the gateways above the shards. Of a large database, it unfolds the sickest and busiest shards.
func (p databasePage) topology() g.Node {
	shown := p.Shards
	folded := []query.Shard(nil)
	if len(shown) > unfoldedShards {
		shown = p.WorstShards()[:unfoldedShards]
		folded = p.Shards
	}

	unknown := slices.ContainsFunc(p.Shards, func(s query.Shard) bool { return s.Name == "" })
	return h.Section(h.Class("card topology"), h.H2(g.Text("Topology")),
		g.If(len(p.Gateways) > 0, h.Div(h.Class("gateways"), g.Map(p.Gateways, func(m query.Member) g.Node {
			return p.member(m, "gateway", activityText(m.Activity))
		}))),
		g.If(len(shown) > 0, h.Div(h.Class("shards"), g.Map(shown, p.shard))),
		g.If(folded != nil, h.Details(h.Class("more"),
			h.Summary(g.Textf("These are the sickest and busiest. Show all %d", len(folded))),
			h.Div(h.Class("all-shards"), g.Map(folded, p.shard)))),
		g.If(len(p.ConfigServers) > 0, h.Div(h.Class("gateways more"), g.Map(p.ConfigServers, func(m query.Member) g.Node {
			return p.member(m, joined("config server", m.Role), lagText(m))
		}))),
		g.If(unknown, note("Members whose shard is unknown are shown one by one, and not compared continuously. "+
			"If they are shards, set spec.shardLabel or spec.probe in the policy.")),
		g.If(!p.live, note("Roles, states and lags are the present ones.")),
	)
}

func activityText(a *query.Activity) string {
	if a == nil {
		return "load unknown"
	}
	return joined(number(a.CallsPerSecond)+" calls/s", "load "+number(a.Load))
}

func (p databasePage) shard(s query.Shard) g.Node {
	return h.Div(h.Class("shard "+printable(s.Health())), h.Div(
		h.Header(h.B(text("Shard "+cmp.Or(s.Name, "unknown"))), stateBadge(s.State, s.Severity),
			h.Small(g.Text(activityText(s.Activity)))),
		p.copies(s.Members)))
}

// copies nests each copy below the one that it replicates.
func (p databasePage) copies(all []query.Member) g.Node {
	drawn := map[string]bool{}
	var items func(selected func(query.Member) bool) g.Group
	items = func(selected func(query.Member) bool) (list g.Group) {
		for _, m := range all {
			if drawn[m.Name] || !selected(m) {
				continue
			}
			drawn[m.Name] = true
			followers := items(func(x query.Member) bool { return x.Upstream == m.Pod })
			list = append(list, h.Li(p.member(m, cmp.Or(m.Role, "role unknown"), lagText(m)), g.If(followers != nil, h.Ul(followers))))
		}
		return list
	}
	sources := items(func(m query.Member) bool { return m.Upstream == "" })
	// The rest replicate each other, or a pod elsewhere.
	return h.Ul(sources, items(func(query.Member) bool { return true }))
}

func lagText(m query.Member) string {
	switch {
	case m.LagSeconds != nil:
		return "lag " + seconds(*m.LagSeconds)
	case m.LagBytes != nil:
		return "lag " + valueText(measure.MemoryInUse, float64(*m.LagBytes))
	case m.Role == state.RoleReplica:
		return "lag unknown"
	}
	return ""
}

func (p databasePage) member(m query.Member, role, detail string) g.Node {
	state := text(m.State)
	if m.State == string(v1alpha1.MemberUnknown) {
		state = g.Text("state unknown")
	} else if m.State != string(v1alpha1.MemberUp) {
		state = h.B(h.Class("bad"), state)
	}
	return h.Div(h.Class("member"), g.If(m.Error+m.Reason != "", h.Title(printable(cmp.Or(m.Error, m.Reason)))),
		p.ofMember(m.Name).link(text(m.Name)), badge(m.Health),
		h.Small(state, text(" · "+joined(role, prefixed("on ", m.Node), detail))))
}

// stateWords has the words and the level for each state of a shard.
var stateWords = map[v1alpha1.ShardState]struct{ words, level string }{
	v1alpha1.ShardWritable:     {"writable", agentpb.HealthOK},
	v1alpha1.ShardNoSpareCopy:  {"writable, no spare copy", "notice"},
	v1alpha1.ShardNoPrimary:    {"no primary", agentpb.HealthUnknown},
	v1alpha1.ShardTwoPrimaries: {"two primaries", agentpb.HealthUnknown},
	v1alpha1.ShardNoMembers:    {"no running member", agentpb.HealthUnknown},
	v1alpha1.ShardStandby:      {"standby", agentpb.HealthOK},
	v1alpha1.ShardEmpty:        {"no data assigned", agentpb.HealthOK},
}

// stateBadge has the severity of the shard's incident, if there is one.
func stateBadge(state, severity string) g.Node {
	w, known := stateWords[v1alpha1.ShardState(state)]
	return g.If(known, h.Span(h.Class("badge "+printable(cmp.Or(severity, w.level))), g.Text(capitalized(w.words))))
}
