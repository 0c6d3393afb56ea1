package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/agent/trend"
)

// shardLag compares a data node with its peers. It uses only the digests that they have in common, because a
// configuration server, a replica and a primary do different work.
type shardLag struct {
	node *linked
	own  trend.Counts
	// expected is how long the same calls take on the median peer.
	expected time.Duration
}

// comparableDigests returns the digests that stand for one statement and have enough calls.
func (m *linked) comparableDigests() map[string]trend.Counts {
	out := map[string]trend.Counts{}
	for _, d := range m.workload().GetDigests() {
		c := countsOf(d.GetCounts())
		if hasStableMean(d.GetId()) && d.GetId() != state.DigestTLS && float64(c.Timed()) >= peerCalls.value() {
			out[d.GetId()] = c
		}
	}
	return out
}

// slowestShard returns the node that loses the most time against its peers, or nil if none can be compared.
func slowestShard(nodes []*linked) (slowest *shardLag) {
	means := map[string][]time.Duration{}
	for _, n := range nodes {
		for id, c := range n.comparableDigests() {
			means[id] = append(means[id], c.Mean())
		}
	}
	for _, n := range nodes {
		lag := &shardLag{node: n}
		for id, c := range n.comparableDigests() {
			peers := slices.Sorted(slices.Values(means[id]))
			own := slices.Index(peers, c.Mean())
			if peers = slices.Delete(peers, own, own+1); len(peers) > 0 {
				lag.own.Calls += c.Timed()
				lag.own.Busy += c.Busy
				lag.expected += peers[(len(peers)-1)/2] * time.Duration(c.Timed())
			}
		}
		if lag.own.Calls > 0 && (slowest == nil || lag.own.Busy-lag.expected > slowest.own.Busy-slowest.expected) {
			slowest = lag
		}
	}
	return slowest
}

// findings reports the node if it is much slower than its peers, with the first cause from its own diagnosis.
func (s *shardLag) findings() []*agentpb.Finding {
	n := s.node
	if !n.muchSlower(s.own, s.expected) {
		return nil
	}
	factor := digits(ratio(s.own.Busy.Seconds(), s.expected.Seconds()))
	f := n.finding(KindShard, fmt.Sprintf("data node %s is %sx slower than its peers", n.Name, factor),
		fmt.Sprintf("mean %s, against %s for the same statements on its peers, over %s",
			duration(s.own.Mean()), duration(s.expected/time.Duration(s.own.Calls)), duration(n.length())))
	f.Next = "compare its limits, indexes and amount of data with those of its peers"
	for _, cause := range n.History.GetFindings() {
		if classOf[cause.GetKind()] != "" || cause.GetKind() == KindMemory {
			f.Evidence, f.Next = append(f.Evidence, n.Name+": "+cause.GetTitle()), cause.GetNext()
			f.Since, f.SinceAtLeast, f.Until = cause.GetSince(), cause.GetSinceAtLeast(), cause.GetUntil()
			break
		}
	}
	return []*agentpb.Finding{f}
}
