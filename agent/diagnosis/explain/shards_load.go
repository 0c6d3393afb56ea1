package explain

import (
	"hash/fnv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// ComparedSteps is the number of steps over which shards are compared, and for which a difference must last.
const ComparedSteps = 3

// unreadKey stands for all requests of an instance that has few digests.
var unreadKey = digestKey(state.DigestUnsampled)

func digestKey(id string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(id))
	return h.Sum64()
}

// RecentShardLoad summarizes an instance's last steps for CompareShards. It returns nil if they cannot be compared.
func RecentShardLoad(engine state.Engine, steps []trend.Summary, now time.Time) *agentpb.ShardLoad {
	sum := recentSteps(steps, now)
	if sum == nil || engine.Gateway() {
		return nil
	}
	if sum.Total.Unfinished > sum.Length/2 && float64(sum.Total.Calls) < threshold.PeerCalls.Value() {
		return nil // a blocked server would look idle, and its peers hot
	}
	return shardLoadOf(engine, sum)
}

// recentSteps merges the last steps. It returns nil unless they are current and timed.
func recentSteps(steps []trend.Summary, now time.Time) *trend.Summary {
	if len(steps) < ComparedSteps {
		return nil
	}

	steps = steps[len(steps)-ComparedSteps:]
	for i := range steps {
		if !steps[i].Statements {
			return nil
		}
	}

	sum := trend.Merge(steps, trend.StepDigests)
	if now.Sub(sum.End()) > trend.MaxGap {
		return nil
	}
	return &sum
}

func shardLoadOf(engine state.Engine, s *trend.Summary) *agentpb.ShardLoad {
	l := &agentpb.ShardLoad{Length: float32(s.Length.Seconds()), CallsPerSecond: float32(s.Rate(s.Total.Calls))}
	digests := comparableDigests(s)
	// BLPOP, getMore and unread replication requests sleep on purpose, and longest on the quietest shard.
	sleeps := isMostlyUnread(s) || engine.Wire() == state.WireRedis || engine.Wire() == state.WireMongoDB
	for _, d := range digests {
		busy := d.Busy - d.Time.Total() + serverTime(d.Time, sleeps).Total()
		if d.Timed() == 0 || busy <= 0 {
			continue
		}

		var rows float32
		if d.Operation == "insert" {
			rows = float32(d.Rows) / float32(d.Timed())
		}

		l.Digests = append(l.Digests, digestKey(d.ID))
		l.Calls = append(l.Calls, float32(d.Timed()))
		l.Means = append(l.Means, float32(busy.Seconds())/float32(d.Timed()))
		l.RowsPerCall = append(l.RowsPerCall, rows)
	}

	waits := serverTime(s.Interval().Waits(), sleeps)
	for _, class := range state.WaitClasses() {
		l.Waits = append(l.Waits, float32(period.Ratio(waits.Of(class).Seconds(), float64(s.Total.Calls))))
	}
	return l
}

// serverTime removes the time that the clients decide.
func serverTime(t state.TimeSplit, sleepsOnPurpose bool) state.TimeSplit {
	t.Client = 0
	if sleepsOnPurpose {
		t.Asleep = 0
		t.Unattributed = 0
	}
	return t
}

// isMostlyUnread reports whether most calls have no digest. By default, mongos compresses its requests to shards.
func isMostlyUnread(s *trend.Summary) bool {
	return 2*(s.Unread.Encrypted+s.Unread.Compressed) > s.Total.Calls
}

// comparableDigests returns the digests that stand for one statement. Unread requests count as one digest.
func comparableDigests(s *trend.Summary) []trend.DigestSummary {
	if isMostlyUnread(s) {
		unread := trend.Counts{Calls: s.Total.Calls, Busy: s.Total.Time.Total(), Time: s.Total.Time}
		return []trend.DigestSummary{{ID: state.DigestUnsampled, Counts: unread}}
	}

	all := make([]trend.DigestSummary, 0, len(s.Digests))
	for _, d := range s.Digests {
		// A COMMIT waits for the log only after a write.
		if hasStableMean(d.ID) && d.ID != state.DigestTLS && d.Operation != "txn" {
			all = append(all, d)
		}
	}
	return all
}

// wellFormed reports whether a load from another process exists and can be indexed.
func wellFormed(l *agentpb.ShardLoad) bool {
	n := len(l.GetDigests())
	return l.GetLength() > 0 && len(l.Waits) >= len(state.WaitClasses()) &&
		len(l.Calls) == n && len(l.Means) == n && len(l.RowsPerCall) == n
}

// hasStableMean returns false for digests that mix unrelated statements, because their mean latency changes with
// the mix. The "tls" digest is an exception, because it can be the only digest of an instance.
func hasStableMean(id string) bool {
	return id != state.DigestOther && id != state.DigestUnsampled && id != state.DigestNone && id != state.DigestBatch
}
