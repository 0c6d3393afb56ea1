package explain

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// Member is an instance that may belong to a database with gateways or shards.
type Member struct {
	// Name is unique among the members.
	Name string
	// History must have been requested with its workload. It is nil if the agent did not respond.
	History *agentpb.HistoryReply
	// Selected members are always compared. Others are compared only if connections link them to a selected one.
	Selected bool
	// Database and Shard are empty if they are unknown.
	Database, Shard string
}

// linked is a member with the members that it connects to.
type linked struct {
	Member
	backends []*linked
	// unlinked counts its backends that belong to no member. They are addresses, or else the declared data nodes.
	unlinked, declared int
}

func (m *linked) workload() *agentpb.Workload { return m.History.GetWorkload() }
func (m *linked) gateway() bool               { return state.Engine(m.History.GetEngine()).Gateway() }
func (m *linked) total() trend.Counts         { return countsOf(m.workload().GetTotal()) }
func (m *linked) length() time.Duration       { return m.workload().GetLength().AsDuration() }

func countsOf(c *agentpb.CountedCalls) trend.Counts {
	return trend.Counts{Calls: c.GetCalls(), Batched: c.GetBatched(), Busy: c.GetBusy().AsDuration()}
}

// CompareLayers compares the selected members, their gateways and the data nodes of those gateways. It returns nil
// if there is neither a gateway nor a shard that is much slower than its peers.
func CompareLayers(members []Member) *agentpb.Layers { return CompareLinkedLayers(members, nil) }

// CompareLinkedLayers is CompareLayers with the names of the data nodes that are declared for each gateway.
func CompareLinkedLayers(members []Member, declared map[string][]string) *agentpb.Layers {
	l := &agentpb.Layers{}
	var gateways, nodes []*linked
	for _, m := range connected(link(members, declared)) {
		backends := cmp.Or(m.declared, len(m.workload().GetBackends()))
		l.NotMeasured = append(l.NotMeasured, wording.MemberGaps(m.Name, m.History, m.unlinked, backends)...)
		switch {
		case m.gateway():
			gateways = append(gateways, m)
			l.Gateways = append(l.Gateways, m.row())
		case m.History != nil:
			nodes = append(nodes, m)
			l.DataNodes = append(l.DataNodes, m.row())
		}
	}

	// Without a gateway, the members need not be shards, so only a difference that matters is worth a comparison.
	shards := shardsOf(nodes)
	if lag := slowestShard(shards); lag != nil && (len(gateways) > 0 || lag.slower()) {
		l.SlowestShard = lag.node.Name
		l.Findings = lag.findings()
	} else if len(gateways) == 0 {
		return nil
	} else if len(shards) > 1 {
		l.NotMeasured = append(l.NotMeasured, wording.NoCommonStatements)
	}

	l.Findings = append(l.Findings, unevenNodes(nodes)...)
	if slices.ContainsFunc(nodes, (*linked).mostlyUnread) {
		l.NotMeasured = append(l.NotMeasured, wording.UnreadDataNodes)
	}

	// In a chain of gateways, only the first has the clients' time.
	front := slices.DeleteFunc(slices.Clone(gateways), func(m *linked) bool {
		return slices.ContainsFunc(gateways, func(g *linked) bool { return slices.Contains(g.backends, m) })
	})
	l.GatewayMean = meanOf(front...)
	l.DataMean = meanOf(nodes...)
	for _, g := range gateways {
		l.Findings = append(l.Findings, g.gatewayFindings(nodes)...)
	}

	silent := slices.ContainsFunc(members, func(m Member) bool { return m.History == nil })
	compareStatements(l, front, nodes, !silent && !slices.ContainsFunc(gateways, (*linked).incomplete))
	return l
}

// SlowGateways returns the ongoing problems of kind KindGateway, by the name of the gateway.
func SlowGateways(members []Member, declared map[string][]string) map[string]*agentpb.Finding {
	slow := map[string]*agentpb.Finding{}
	for i, gateway := range members {
		if !state.Engine(gateway.History.GetEngine()).Gateway() {
			continue
		}

		selection := slices.Clone(members)
		for j := range selection {
			selection[j].Selected = j == i || gateway.Database != "" && selection[j].Database == gateway.Database
		}
		all := link(selection, declared)
		own := all[i]
		nodes := slices.DeleteFunc(connected(all), func(m *linked) bool { return m.gateway() || m.History == nil })

		for _, f := range own.gatewayFindings(nodes) {
			isProblem := f.GetSeverity() == agentpb.HealthWarning || f.GetSeverity() == agentpb.HealthCritical
			if f.GetKind() == KindGateway && f.Open() && isProblem {
				slow[gateway.Name] = f
			}
		}
	}
	return slow
}

// LayersText formats a comparison without its findings. It returns "" for nil.
func LayersText(l *agentpb.Layers) string { return wording.LayersText(l) }

// LayersSummary formats the mean of each layer and the slowest shard on one line.
func LayersSummary(l *agentpb.Layers) string { return wording.LayersSummary(l) }

// link finds the members behind each gateway's connections.
func link(members []Member, declared map[string][]string) []*linked {
	var all []*linked
	accepted := map[uint64][]*linked{}
	for _, member := range members {
		m := &linked{Member: member}
		all = append(all, m)
		for _, e := range m.workload().GetEndpoints() {
			accepted[e] = append(accepted[e], m)
		}
	}

	for _, g := range all {
		for _, b := range g.workload().GetBackends() {
			if !slices.ContainsFunc(b.GetEndpoints(), func(e uint64) bool { return accepted[e] != nil }) {
				g.unlinked++
			}
			for _, e := range b.GetEndpoints() {
				for _, m := range accepted[e] {
					if m != g && !slices.Contains(g.backends, m) {
						g.backends = append(g.backends, m)
					}
				}
			}
		}
		g.linkDeclared(all, declared[g.Name])
	}
	return all
}

// linkDeclared adds the declared data nodes, unless the gateway's connections already show all of its backends.
// Those of vtgate, for example, end at vttablet and etcd.
func (m *linked) linkDeclared(all []*linked, names []string) {
	if len(names) == 0 || m.unlinked == 0 && len(m.backends) > 0 {
		return
	}

	m.declared = len(names)
	m.unlinked = len(names)
	for _, n := range all {
		if !slices.Contains(names, n.Name) {
			continue
		}
		m.unlinked--
		if !slices.Contains(m.backends, n) {
			m.backends = append(m.backends, n)
		}
	}
}

// incomplete reports whether some of a gateway's backends, or the digests of many of its calls, are unknown.
func (m *linked) incomplete() bool {
	var unread uint64
	for _, d := range m.workload().GetDigests() {
		if d.GetId() == state.DigestTLS || d.GetId() == state.DigestUnsampled {
			unread += d.GetCounts().GetCalls()
		}
	}
	return m.unlinked > 0 || m.length() == 0 || float64(unread) > fanOutTolerance*float64(m.total().Calls)
}

// connected returns the selected members, the gateways in front of them, and everything behind those gateways.
func connected(all []*linked) []*linked {
	for grew := true; grew; {
		grew = false
		for _, m := range all {
			if !m.Selected && slices.ContainsFunc(m.backends, func(b *linked) bool { return b.Selected }) {
				m.Selected = true
				grew = true
			}
		}
	}

	for _, m := range all {
		if m.Selected {
			m.selectBackends()
		}
	}
	return slices.DeleteFunc(all, func(m *linked) bool { return !m.Selected })
}

func (m *linked) selectBackends() {
	for _, b := range m.backends {
		if !b.Selected {
			b.Selected = true
			b.selectBackends()
		}
	}
}

// meanOf returns the mean duration of the members' statements, or nil if there were none.
func meanOf(members ...*linked) *durationpb.Duration {
	var sum trend.Counts
	for _, m := range members {
		sum.Calls += m.total().Timed()
		sum.Busy += m.total().Busy
	}
	if sum.Calls == 0 {
		return nil
	}
	return durationpb.New(sum.Mean())
}

func (m *linked) row() *agentpb.LayerMember {
	row := &agentpb.LayerMember{Name: m.Name, Engine: m.History.GetEngine(), Mean: meanOf(m)}
	if m.length() > 0 {
		row.StatementsPerSecond = new(float64(m.total().Calls) / m.length().Seconds())
	}
	for _, b := range m.backends {
		row.Backends = append(row.Backends, b.Name)
	}
	slices.Sort(row.Backends)
	return row
}

// gatewayFindings reports an exhausted pool, or else time that none of the gateway's backends explains.
func (m *linked) gatewayFindings(nodes []*linked) []*agentpb.Finding {
	own := m.total()
	behind := m.slowestBackend()
	slow := Finding{Kind: KindGateway, Severity: Warning}
	slow.Title, slow.Evidence = wording.SlowGateway(m.Name, own.Mean(), behind)
	for _, f := range m.History.GetFindings() {
		if f.GetKind() == KindPool {
			f = proto.CloneOf(f)
			f.Title = wording.OfMember(m.Name, f.Title)
			if behind > 0 {
				f.Evidence = append(f.Evidence, slow.Evidence...)
			}
			return []*agentpb.Finding{f}
		}
	}

	// Means alone mislead if the backends have other clients, or get several statements for each of the gateway's.
	// Any of the data nodes may have been a backend earlier, as before a failover.
	var explained time.Duration
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *linked) bool { return slices.Contains(m.backends, n) })
	for _, b := range append(others, m.backends...) {
		explained += time.Duration(period.Ratio(b.total().Busy.Seconds(), b.length().Seconds()) * float64(m.length()))
	}
	if behind == 0 || own.Mean()-behind < threshold.GatewayExcess.Time() || !exceeds(own, explained, m.length()) {
		return nil
	}

	slow.Evidence = append(slow.Evidence, wording.UnknownGatewayCause)
	slow.Until = m.recoveredAt()
	slow.advise(advice.Reader{}, advice.CheckGateway)
	return []*agentpb.Finding{m.standingFinding(slow)}
}

// recoveredAt returns since when a member's statements have been much faster than in the whole period, or zero. One
// stall can dominate the mean long after its end.
func (m *linked) recoveredAt() time.Time {
	limit := m.total().Mean().Seconds() / threshold.SlowFactor.Value()
	var fast []*agentpb.HistoryStep
	for _, s := range slices.Backward(m.History.GetSteps()) {
		mean := period.Ratio(TimeSplitOf(s.GetTimeSplit()).Total().Seconds(), s.GetCalls())
		if mean >= limit || s.GetLoad() != nil { // only a step with long statements has a load
			break
		}
		if mean > 0 {
			fast = append(fast, s)
		}
	}

	if len(fast) < 2 {
		return time.Time{}
	}
	return fast[len(fast)-1].GetStart().AsTime()
}

// slowestBackend returns the highest mean among a gateway's backends, or 0 unless all of them are measured.
func (m *linked) slowestBackend() (mean time.Duration) {
	for _, b := range m.backends {
		if m.unlinked > 0 || b.length() == 0 {
			return 0
		}
		mean = max(mean, b.total().Mean())
	}
	return mean
}

// standingFinding applies the member's policy to a finding about all of its history, whose start is unknown.
func (m *linked) standingFinding(x Finding) *agentpb.Finding {
	x.adjust(state.FindingRules(m.workload().GetFindingRules()).List())
	f := x.Message()
	f.SinceAtLeast = true
	if steps := m.History.GetSteps(); len(steps) > 0 {
		f.Since = steps[0].GetStart()
	}
	return f
}

// gatewaySymptoms has the kinds of findings that a gateway shows when one of its data nodes has a problem.
var gatewaySymptoms = []string{
	KindSlowDigest, KindNewDigest, KindPool, KindGateway, KindRunning, KindBacklog, KindAbandoned, KindErrors, KindIdle,
	KindTransaction, KindRefused, KindConnections,
}

// IsGatewaySymptom reports whether a kind of finding can be the effect of a problem behind a gateway that has it.
func IsGatewaySymptom(kind string) bool { return slices.Contains(gatewaySymptoms, kind) }
