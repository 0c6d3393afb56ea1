package explain

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// shardsOf omits replicas, and the nodes that are idle next to the busiest: they run little but health checks. The
// history has already left out the statements of Mooring's own probe.
func shardsOf(nodes []*linked) []*linked {
	var most trend.Counts
	shards := slices.DeleteFunc(slices.Clone(nodes), (*linked).replica)
	for _, n := range shards {
		most.Calls = max(most.Calls, n.total().Calls)
		most.Busy = max(most.Busy, n.total().Busy)
	}
	return slices.DeleteFunc(shards, func(n *linked) bool {
		c := n.total()
		share := threshold.PeerRate.Value()
		return float64(c.Calls) < share*float64(most.Calls) && c.Busy.Seconds() < share*most.Busy.Seconds()
	})
}

// replica prefers the last role that the server has reported in the period to the pod's current label.
func (m *linked) replica() bool {
	role := m.workload().GetRole()
	for _, step := range m.History.GetRoles() {
		role = cmp.Or(step.GetRole(), role)
	}
	return role == state.RoleReplica
}

func (m *linked) mostlyUnread() bool { return isMostlyUnread(m.summary()) }

// summary has what shards are compared by, for the whole period.
func (m *linked) summary() *trend.Summary {
	s := &trend.Summary{Length: m.length(), Statements: true, Total: m.total()}
	for _, step := range m.History.GetSteps() {
		s.Unread.Encrypted += step.GetUnread().GetEncrypted()
		s.Unread.Compressed += step.GetUnread().GetCompressed()
		s.Total.Time = s.Total.Time.Plus(TimeSplitOf(step.GetTimeSplit()))
	}

	for _, d := range m.workload().GetDigests() {
		if c := countsOf(d.GetCounts()); float64(c.Timed()) >= threshold.PeerCalls.Value() {
			c.Rows = d.GetCounts().GetRows()
			c.Time = TimeSplitOf(d.GetCounts().GetTimeSplit())
			s.Digests = append(s.Digests, trend.DigestSummary{ID: d.GetId(), Operation: d.GetOperation(), Counts: c})
		}
	}
	return s
}

// TimeSplitOf converts a split of the protocol, which may be nil.
func TimeSplitOf(t *agentpb.TimeSplit) state.TimeSplit { return t.State() }

// comparedNode is a data node's difference from the others.
type comparedNode struct {
	shardReport
	node *linked
}

// compareNodes treats each node as a shard, and omits those that cannot be compared.
func compareNodes(nodes []*linked) (all []comparedNode) {
	copies := make([]ShardCopy, len(nodes))
	sums := make([]*trend.Summary, len(nodes))
	for i, n := range nodes {
		sums[i] = n.summary()
		copies[i] = ShardCopy{Shard: n.Name, Presumed: true, Load: shardLoadOf(state.Engine(n.History.GetEngine()), sums[i])}
	}

	for i, c := range compareWithPeers(copies) {
		if c != nil {
			r := shardReport{shardDifference: differenceOf(copies[i].Load, c), name: nodes[i].Name, sum: sums[i]}
			r.engine = state.Engine(nodes[i].History.GetEngine())
			r.Shard = nodes[i].Shard
			all = append(all, comparedNode{r, nodes[i]})
		}
	}
	return all
}

// slowestShard returns the node that loses the most time against its peers, or nil if none can be compared.
func slowestShard(nodes []*linked) (slowest *comparedNode) {
	for _, n := range compareNodes(nodes) {
		if n.common.calls > 0 && (slowest == nil || n.common.excess() > slowest.common.excess()) {
			slowest = &n
		}
	}
	return slowest
}

// findings reports the node if it is much slower than its peers, with the times of its cause if that is known.
func (n *comparedNode) findings() []*agentpb.Finding {
	own := n.node.History.GetFindings()
	for _, f := range own {
		n.causes = append(n.causes, Finding{
			Kind: f.GetKind(), Severity: ruleSeverities[f.GetSeverity()], Title: f.GetTitle(), Next: f.GetNext(),
		})
	}

	n.CallShare = 0 // unevenNodes gives only a notice, which must not replace this warning
	slow := n.slowFinding()
	if slow == nil {
		return nil
	}

	f := n.node.standingFinding(*slow)
	if i := n.causeOfWait(); i >= 0 {
		f.Since = own[i].GetSince()
		f.SinceAtLeast = own[i].GetSinceAtLeast()
		f.Until = own[i].GetUntil()
		f.Advice = own[i].GetAdvice()
		f.Cause = own[i].GetCause()
	}
	return []*agentpb.Finding{f}
}

// unevenNodes returns a notice for each selected node with many more calls than the others, which need not be shards.
func unevenNodes(nodes []*linked) (all []*agentpb.Finding) {
	for _, n := range compareNodes(slices.DeleteFunc(slices.Clone(nodes), (*linked).replica)) {
		if hot := n.hotFinding(); hot != nil && n.node.Selected {
			all = append(all, n.node.standingFinding(*hot))
		}
	}
	return all
}

// UnevenLoad returns a notice if a selected member gets many more calls than the others that run its statements. It
// needs no link between them.
func UnevenLoad(members []Member) []*agentpb.Finding {
	return unevenNodes(slices.DeleteFunc(link(members, nil), (*linked).gateway))
}
