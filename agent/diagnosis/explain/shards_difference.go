package explain

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// shardDifference is how one copy differs from its peers. Their times are compared only for the statements that they
// have in common, because a shard can have work of its own.
type shardDifference struct {
	*agentpb.ShardComparison
	own *agentpb.ShardLoad
	// common has the copy's calls of those statements, and worst the statement that loses the most time.
	common, worst comparedCalls
	worstKey      uint64
}

// comparedCalls has the time of some calls, and how long they would take on the median peer.
type comparedCalls struct {
	calls          uint64
	busy, expected time.Duration
}

func (c comparedCalls) excess() time.Duration { return c.busy - c.expected }

func fromSeconds(s float32) time.Duration { return time.Duration(float64(s) * float64(time.Second)) }

func differenceOf(own *agentpb.ShardLoad, c *agentpb.ShardComparison) shardDifference {
	d := shardDifference{ShardComparison: c, own: own}
	peers := c.Median
	for i, key := range own.Digests {
		at, shared := slices.BinarySearch(peers.Digests, key)
		if !shared {
			continue
		}

		// A resharding inserts many rows per call, under the same digest as the application.
		size := max(1, own.RowsPerCall[i]/max(1, peers.RowsPerCall[at]))
		calls := own.Calls[i]
		x := comparedCalls{uint64(calls), fromSeconds(calls * own.Means[i]), fromSeconds(calls * size * peers.Means[at])}
		d.common = comparedCalls{d.common.calls + x.calls, d.common.busy + x.busy, d.common.expected + x.expected}
		if x.excess() > d.worst.excess() {
			d.worst = x
			d.worstKey = key
		}
	}
	return d
}

// shardRate is the calls per second of all copies.
func (d shardDifference) shardRate() float32 { return d.own.CallsPerSecond + d.CopiesCallsPerSecond }

// slower reports whether the common statements lose enough time to matter, for any reason.
func (d shardDifference) slower() bool {
	return exceeds(trend.Counts{Calls: d.common.calls, Busy: d.common.busy}, d.common.expected, fromSeconds(d.own.Length))
}

// slow is slower, unless the peers are almost idle, or the copy only waits because it has more to do.
func (d shardDifference) slow() bool {
	peersWork := float64(d.Median.CallsPerSecond) >= threshold.PeerRate.Value()*float64(d.shardRate())
	return d.slower() && peersWork && (!d.hot() || d.costlier())
}

// hot also requires more load, because clients that wait for a slow peer send it fewer calls.
func (d shardDifference) hot() bool {
	peers := d.Median
	return d.CallShare > 0 && muchBusier(d.shardRate(), peers.CallsPerSecond) &&
		d.shardRate()*timePerCall(d.own) >= peers.CallsPerSecond*timePerCall(peers)
}

// costlier reports whether a call needs much more CPU time. That also makes it wait for a CPU, often for longer.
func (d shardDifference) costlier() bool {
	own := waitPerCall(d.own, state.WaitCPU)
	peers := waitPerCall(d.Median, state.WaitCPU)
	return float64(own) > threshold.SlowFactor.Value()*float64(peers) && d.accountsFor(threshold.HolderShare, state.WaitCPU)
}

// accountsFor reports whether some classes have at least a share of the time that a call takes longer.
func (d shardDifference) accountsFor(share threshold.Threshold, classes ...state.WaitClass) bool {
	var added float32
	for _, class := range classes {
		added += waitPerCall(d.own, class) - waitPerCall(d.Median, class)
	}
	return float64(added) >= share.Value()*float64(timePerCall(d.own)-timePerCall(d.Median))
}

func waitPerCall(l *agentpb.ShardLoad, class state.WaitClass) float32 {
	return l.Waits[slices.Index(state.WaitClasses(), class)]
}

func timePerCall(l *agentpb.ShardLoad) (sum float32) {
	for _, w := range l.Waits {
		sum += w
	}
	return sum
}

// exceeds reports whether the calls of a over took longer than their expected total time by enough to matter.
func exceeds(c trend.Counts, expected, over time.Duration) bool {
	excess := (c.Busy - expected).Seconds()
	return c.Busy.Seconds() >= threshold.SlowFactor.Value()*expected.Seconds() &&
		period.Ratio(excess, float64(c.Timed())) >= threshold.SlowExcess.Value() &&
		period.Ratio(excess, over.Seconds()) >= threshold.AddedLoad.Value()
}
