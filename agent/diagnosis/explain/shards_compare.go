package explain

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// fewShards is the number up to which one shard can move the median. Beyond it, all share one median, so that the
// cost of a comparison is linear.
const fewShards = 6

// ShardCopy is one member of a database.
type ShardCopy struct {
	Shard string
	// Both are false if the role is unknown.
	Primary, Replica bool
	// Presumed is true if the shard may also be an unrelated database under the same policy.
	Presumed bool
	// Load is nil if the copy is not measured.
	Load *agentpb.ShardLoad
}

// CompareShards returns, by index, a comparison for each copy that is much slower or busier than its peers. The
// copy's agent judges it with Page.WithPeers.
func CompareShards(copies []ShardCopy) map[int]*agentpb.ShardComparison {
	outliers := map[int]*agentpb.ShardComparison{}
	for i, c := range compareWithPeers(copies) {
		// Without digests, nothing shows that presumed shards serve one application.
		if c == nil || copies[i].Presumed && slices.Contains(copies[i].Load.Digests, unreadKey) {
			continue
		}
		if d := differenceOf(copies[i].Load, c); d.slow() || d.hot() {
			outliers[i] = c
		}
	}
	return outliers
}

// shardTotal sums up the copies of a shard.
type shardTotal struct {
	rate float32
	// busiest, primary and replica are the copies with the most calls. A copy of unknown role counts as a primary.
	busiest, primary, replica *agentpb.ShardLoad
	// partial is true if a copy that may be a primary is not measured, and hasPrimary if a known one is.
	partial, hasPrimary bool
}

func shardTotals(copies []ShardCopy) map[string]*shardTotal {
	shards := map[string]*shardTotal{}
	for _, c := range copies {
		if shards[c.Shard] == nil {
			shards[c.Shard] = &shardTotal{}
		}

		s := shards[c.Shard]
		if !wellFormed(c.Load) {
			s.partial = s.partial || !c.Replica
			continue
		}

		s.hasPrimary = s.hasPrimary || c.Primary
		s.rate += c.Load.CallsPerSecond
		s.busiest = busier(s.busiest, c.Load)
		if c.Replica {
			s.replica = busier(s.replica, c.Load)
		} else {
			s.primary = busier(s.primary, c.Load)
		}
	}

	maps.DeleteFunc(shards, func(_ string, s *shardTotal) bool { return s.partial && !s.hasPrimary || s.busiest == nil })
	return shards
}

func busier(a, b *agentpb.ShardLoad) *agentpb.ShardLoad {
	if a == nil || b.CallsPerSecond > a.CallsPerSecond {
		return b
	}
	return a
}

// peerGroup selects the copies of one role in all shards but one, or in all.
type peerGroup struct {
	without  *shardTotal
	replicas bool
}

// compareWithPeers returns a comparison for each copy, or nil if it or all of its peers are not measured.
func compareWithPeers(copies []ShardCopy) []*agentpb.ShardComparison {
	shards := shardTotals(copies)
	var total float32
	for _, s := range shards {
		total += s.rate
	}

	all := make([]*agentpb.ShardComparison, len(copies))
	medians := map[peerGroup]*agentpb.ShardLoad{}
	for i, own := range copies {
		shard := shards[own.Shard]
		if shard == nil || len(shards) < 2 || !wellFormed(own.Load) {
			continue
		}

		group := peerGroup{replicas: own.Replica}
		if len(shards) <= fewShards {
			group.without = shard
		}
		if medians[group] == nil {
			medians[group] = group.median(shards)
		}

		c := &agentpb.ShardComparison{
			Shard: own.Shard, Peers: int32(len(shards) - 1), Median: medians[group],
			CopiesCallsPerSecond: shard.rate - own.Load.CallsPerSecond,
		}
		if own.Load == shard.busiest && muchBusier(shard.rate, c.Median.CallsPerSecond) &&
			(!own.Presumed || shareStatements(own.Load, c.Median)) {
			c.CallShare = shard.rate / total
		}
		all[i] = c
	}
	return all
}

func muchBusier(rate, peers float32) bool {
	return float64(rate) >= threshold.HotFactor.Value()*float64(peers) && float64(rate-peers) >= threshold.HotExcess.Value()
}

// shareStatements reports whether the peers run a copy's statements more often than health checks would.
func shareStatements(own, peers *agentpb.ShardLoad) bool {
	var calls float32
	for i, key := range peers.Digests {
		if slices.Contains(own.Digests, key) {
			calls += peers.Calls[i]
		}
	}
	return float64(calls/peers.Length) >= threshold.ServingRate.Value()
}

// median returns the typical load of one second. Its rate is that of whole shards.
func (g peerGroup) median(shards map[string]*shardTotal) *agentpb.ShardLoad {
	// With the compared shard among them, it takes two to have a peer.
	needed := 1
	if g.without == nil {
		needed = 2
	}

	peers := slices.DeleteFunc(slices.Collect(maps.Values(shards)), func(s *shardTotal) bool { return s == g.without })
	// The new shards of a resharding have no clients yet.
	serving := slices.DeleteFunc(slices.Clone(peers), func(s *shardTotal) bool {
		return float64(s.rate) < threshold.ServingRate.Value()
	})
	if len(serving) >= needed {
		peers = serving
	}

	var rates []float32
	var loads []*agentpb.ShardLoad
	for _, s := range peers {
		rates = append(rates, s.rate)
		if g.replicas && s.replica != nil {
			loads = append(loads, s.replica)
		} else if !g.replicas && s.primary != nil {
			loads = append(loads, s.primary)
		}
	}

	m := medianStatements(loads, needed)
	m.CallsPerSecond = upperMedian(rates)
	for class := range state.WaitClasses() {
		waits := make([]float32, len(loads))
		for i, l := range loads {
			waits[i] = l.Waits[class]
		}
		m.Waits = append(m.Waits, upperMedian(waits))
	}
	return m
}

// medianStatements has the statements that enough of the loads have run often enough, sorted by key.
func medianStatements(loads []*agentpb.ShardLoad, needed int) *agentpb.ShardLoad {
	type samples struct{ rates, means, rows []float32 }
	byKey := map[uint64]*samples{}
	for _, l := range loads {
		for i, key := range l.Digests {
			if float64(l.Calls[i]) < threshold.PeerCalls.Value() {
				continue
			}
			s := byKey[key]
			if s == nil {
				s = &samples{}
				byKey[key] = s
			}
			s.rates = append(s.rates, l.Calls[i]/l.Length)
			s.means = append(s.means, l.Means[i])
			s.rows = append(s.rows, l.RowsPerCall[i])
		}
	}

	m := &agentpb.ShardLoad{Length: 1}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if s := byKey[key]; len(s.means) >= needed {
			m.Digests = append(m.Digests, key)
			m.Calls = append(m.Calls, upperMedian(s.rates))
			m.Means = append(m.Means, upperMedian(s.means))
			m.RowsPerCall = append(m.RowsPerCall, upperMedian(s.rows))
		}
	}
	return m
}

// upperMedian sorts its argument. With the lower median, one new, empty shard would make two others look slow.
func upperMedian(values []float32) float32 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[len(values)/2]
}
