package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// shardWork is a step with one statement. Times are microseconds per call.
type shardWork struct {
	rate, rows        uint64
	cpu, wait, asleep time.Duration
	digest            string
}

var (
	shardsStart = time.Unix(1e9, 0)
	evenWork    = shardWork{rate: 50, cpu: 200}
	scanWork    = shardWork{rate: 50, cpu: 12000, wait: 20000}
)

func shardHistory(engine state.Engine, steps ...shardWork) (*trendbook.History, time.Time) {
	h := &trendbook.History{Name: "db-0", Engine: string(engine), Texts: map[string]string{"d": "select ?"}}
	end := shardsStart
	for _, w := range steps {
		calls := w.rate * uint64(trend.Step.Seconds())
		each := time.Duration(calls) * time.Microsecond
		split := state.TimeSplit{CPU: each * w.cpu, RunQueue: each * w.wait, Asleep: each * w.asleep}
		c := trend.Counts{Calls: calls, Rows: calls * w.rows, Busy: split.Total(), Time: split}
		h.Points = append(h.Points, trend.Summary{
			Start: end, Length: trend.Step, Statements: true, Total: c,
			Digests: []trend.DigestSummary{{ID: "d" + w.digest, Operation: "insert", Counts: c}},
		})
		end = end.Add(trend.Step)
	}
	return h, end
}

func steadyCopies(engine state.Engine, shards ...shardWork) (all []ShardCopy) {
	for i, w := range shards {
		h, now := shardHistory(engine, w, w, w)
		all = append(all, ShardCopy{Shard: fmt.Sprint("s", i), Load: RecentShardLoad(engine, h.Points, now)})
	}
	return all
}

func judgeSteps(c *agentpb.ShardComparison, own []Finding, steps ...shardWork) []Finding {
	h, now := shardHistory(state.PostgreSQL, steps...)
	return Page{To: now, Findings: own}.WithPeers(h, c, shardsStart).Findings
}

func TestShardsAreJudgedAgainstTheirPeers(t *testing.T) {
	const (
		slow   = "0 slow-shard warning;"
		hot    = "0 hot-shard warning;"
		skewed = "0 hot-shard notice;"
	)
	for name, c := range map[string]struct {
		shards []shardWork
		want   string
	}{
		"even":                   {[]shardWork{evenWork, evenWork}, ""},
		"all are slow":           {[]shardWork{scanWork, scanWork}, ""},
		"a missing index":        {[]shardWork{scanWork, evenWork}, slow},
		"one of 256":             {append([]shardWork{scanWork}, slices.Repeat([]shardWork{evenWork}, 255)...), slow},
		"slow, so fewer calls":   {[]shardWork{{rate: 5, cpu: 200, wait: 90000}, evenWork}, slow},
		"slower by microseconds": {[]shardWork{{rate: 50, cpu: 900}, evenWork}, ""},
		"other statements":       {[]shardWork{{rate: 50, cpu: 9000, digest: "x"}, evenWork}, ""},
		"harmless skew":          {[]shardWork{{rate: 300, cpu: 200}, evenWork}, skewed},
		"a hot key":              {[]shardWork{{rate: 900, cpu: 200, wait: 5000}, evenWork, evenWork}, hot},
		"idle peers":             {[]shardWork{evenWork, {}, {}}, skewed},
		"skew at night":          {[]shardWork{{rate: 15, cpu: 200}, {rate: 2, cpu: 200}}, ""},
		"new, empty shards":      {[]shardWork{evenWork, evenWork, {}, {}, {}, {}}, ""},
		"a new, small shard":     {[]shardWork{scanWork, scanWork, evenWork}, ""},
		"rows are copied":        {[]shardWork{{rate: 50, rows: 500, cpu: 30000}, {rate: 50, rows: 1, cpu: 200}}, ""},
		"not split yet":          {[]shardWork{{rate: 100, cpu: 200}, evenWork, evenWork}, ""},
	} {
		got := ""
		comparisons := CompareShards(steadyCopies(state.PostgreSQL, c.shards...))
		for i, w := range c.shards {
			for _, f := range judgeSteps(comparisons[i], nil, w, w, w) {
				got += fmt.Sprintf("%d %s %s;", i, f.Kind, f.Severity)
			}
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestCopiesThatAreNoPeers(t *testing.T) {
	for name, edit := range map[string]func(*ShardCopy){
		"the same shard": func(c *ShardCopy) { c.Shard = "s0" },
		"a replica":      func(c *ShardCopy) { c.Replica = true },
		"not measured":   func(c *ShardCopy) { c.Load = nil },
		"malformed":      func(c *ShardCopy) { c.Load.Means = nil },
	} {
		copies := steadyCopies(state.PostgreSQL, scanWork, evenWork)
		edit(&copies[1])
		require.Empty(t, CompareShards(copies), name)
	}
	require.Empty(t, CompareShards(steadyCopies(state.Redis, shardWork{rate: 50, cpu: 200, asleep: 1e6}, evenWork)), "BLPOP")

	unrelated := steadyCopies(state.PostgreSQL, shardWork{rate: 900, cpu: 200, digest: "x"}, evenWork)
	require.Len(t, CompareShards(unrelated), 1)
	unrelated[0].Presumed = true
	require.Empty(t, CompareShards(unrelated))
	unrelated[0].Load.Digests[0] = unreadKey
	unrelated[1].Load.Digests[0] = unreadKey
	require.Empty(t, CompareShards(unrelated), "encryption is no common statement")
}

func TestAShardIsComparedWithoutItsReplica(t *testing.T) {
	copies := append(steadyCopies(state.PostgreSQL, scanWork, evenWork), ShardCopy{Shard: "s0"})
	require.Empty(t, CompareShards(copies), "the lost copy may be the primary")
	copies[0].Primary = true
	require.Contains(t, CompareShards(copies), 0)
}

func TestASlowShardMustLast(t *testing.T) {
	c := CompareShards(steadyCopies(state.PostgreSQL, scanWork, evenWork))[0]
	require.Empty(t, judgeSteps(c, nil, evenWork, scanWork, scanWork), "a burst")
	require.Empty(t, judgeSteps(c, nil, scanWork, scanWork, scanWork, evenWork, evenWork), "it has ended")
	f := judgeSteps(c, nil, evenWork, scanWork, scanWork, scanWork, evenWork, scanWork)[0]
	require.Equal(t, shardsStart.Add(trend.Step), f.Since)
	require.False(t, f.SinceAtLeast)
}

func TestShardFindingsNameTheDifference(t *testing.T) {
	judge := func(w shardWork) []Finding {
		own := []Finding{{Kind: KindThrottled, Severity: Warning, Title: "throttled", Next: "raise the limit"}}
		own[0].Advice = advice.ReduceLoad
		return judgeSteps(CompareShards(steadyCopies(state.PostgreSQL, w, evenWork))[0], own, w, w, w)
	}
	f := judge(scanWork)[0]
	require.Equal(t, "shard s0 on db-0 is 160x slower than its peers", f.Title)
	require.Equal(t, []string{
		"mean 32 ms, against 200 µs for the same statements on its peers, over 30 s",
		"all calls: 50/s, against 50/s on its peers",
		"CPU time per call: 12 ms, against 200 µs",
		"waits per call: waiting for a CPU 20 ms, against 0 µs",
		"digest d loses the most time (mean 32 ms, against 200 µs): select ?",
	}, f.Evidence)
	require.Contains(t, f.Next, "indexes")
	require.Equal(t, "raise the limit", judge(shardWork{rate: 50, cpu: 200, wait: 20000})[0].Next)

	hot := judge(shardWork{rate: 950, cpu: 200})
	require.Equal(t, "uneven load: shard s0 on db-0 gets 95% of the calls of 2 shards", hot[0].Title)
	require.Equal(t, Warning, hot[0].Severity)
	require.Regexp(t, "^spread .* raise the CPU limit$", hot[1].Next)
}

func TestUnevenLoadBehindAGatewayIsANotice(t *testing.T) {
	hot := layerMember("a", "mysql", "q", 6)
	hot.History.Workload.Total.Calls *= 6
	l := CompareLayers([]Member{hot, layerMember("b", "mysql", "q", 1), layerMember("g", "proxysql", "x", 1, "a", "b")})
	require.Len(t, l.Findings, 1)
	require.Equal(t, "uneven load: data node a gets 86% of the calls of 2 shards", l.Findings[0].Title)
	require.Equal(t, "notice", l.Findings[0].Severity)
	require.Len(t, UnevenLoad([]Member{hot, layerMember("b", "mysql", "q", 1)}), 1)
	require.Empty(t, UnevenLoad([]Member{hot, layerMember("b", "mysql", "unrelated", 1)}))
}
