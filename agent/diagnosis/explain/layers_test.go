package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestExhaustedPool(t *testing.T) {
	idle := 0
	diagnose := func(engine string, size, waiting, unaccepted int32) []string {
		h := history(6, func(p *trend.Summary) {
			slower(p, 100)
			p.OpenTransactions = idle
			p.InFlight = 20
			p.PoolSize = size
			p.PoolWaiting = waiting
			p.Unaccepted = unaccepted
		})
		h.Engine = engine
		return kinds(page(h))
	}
	require.Equal(t, KindPool, diagnose("pgbouncer", 2, 18, 0)[0])
	require.Equal(t, KindPool, diagnose("pgpool", 20, 0, 3)[0])
	require.NotContains(t, diagnose("pgbouncer", 20, 5, 0), KindPool, "the pool has grown")
	require.NotContains(t, diagnose("pgbouncer", 2, 0, 0), KindPool, "the sample is older than the load")
	require.NotContains(t, diagnose("pgbouncer", 0, 20, 0), KindPool, "the pool is unknown")
	require.NotContains(t, diagnose("pgbouncer", 20, 0, 0), KindLock)
	idle = 30
	require.Equal(t, KindPool, diagnose("pgbouncer", 30, 20, 0)[0], "idle transactions hold the pool")
}

func TestOneOfSeveralPoolsIsExhausted(t *testing.T) {
	h := history(6, func(p *trend.Summary) {
		slower(p, 100)
		p.InFlight = 20
		p.PoolSize = 50
		p.PoolUnused = 48
		p.PoolWaiting = 18
	})
	h.Engine = "pgbouncer"

	require.Equal(t, KindPool, kinds(page(h))[0])
}

func TestAPoolThatIsExhaustedBesideBusyOnesIsNotRuledOut(t *testing.T) {
	h := history(6, func(p *trend.Summary) {
		slower(p, 100)
		p.InFlight = 20
		p.PoolSize = 50
	})
	h.Engine = "pgbouncer"
	require.Contains(t, page(h).Findings[0].Title, "or for a connection to them")

	l := CompareLayers([]Member{layerMember("a", "postgresql", "q", 2), layerMember("pooler", "pgbouncer", "q", 200, "a")})
	require.Contains(t, l.Findings[0].Evidence,
		"the cause is unknown: the gateway's pools are measured together, so one of them may be exhausted")
}

// layerMember runs one digest 10 times a second. Members are linked by the first letter of their names.
func layerMember(name, engine, digest string, ms time.Duration, backends ...string) Member {
	calls := &agentpb.CountedCalls{Calls: 600, Busy: durationpb.New(600 * ms * time.Millisecond)}
	w := &agentpb.Workload{
		Length: durationpb.New(time.Minute), Total: calls, Endpoints: []uint64{uint64(name[0])},
		Digests: []*agentpb.CountedDigest{{Id: digest, Counts: calls}},
	}
	for _, b := range backends {
		w.Backends = append(w.Backends, &agentpb.Backend{Endpoints: []uint64{uint64(b[0])}})
	}
	return Member{Name: name, History: &agentpb.HistoryReply{Engine: engine, Workload: w}, Selected: name == "a"}
}

func TestSlowShard(t *testing.T) {
	slow := layerMember("b", "mongodb", "find", 40)
	slow.History.Findings = []*agentpb.Finding{{Kind: KindThrottled, Title: "throttled", Next: "raise the limit"}}
	l := CompareLayers([]Member{
		layerMember("a", "mongodb", "find", 2), slow, layerMember("config", "mongodb", "wait", 900),
		layerMember("router", "mongos", "find", 41, "a", "b", "config", "x"),
		layerMember("unrelated", "mongodb", "find", 500), layerMember("v", "mongos", "find", 501, "unrelated"),
		{Name: "silent", Selected: true},
	})
	require.Equal(t, `LAYER    INSTANCE  ENGINE   STATEMENTS  MEAN    CONNECTED TO
gateway  router    mongos   10/s        41 ms   a, b, config
data     a         mongodb  10/s        2 ms    -
data     b         mongodb  10/s        40 ms   -
data     config    mongodb  10/s        900 ms  -

DIGEST  AT GATEWAYS  MEAN   AT DATA NODES  MEAN   STATEMENT
find    10/s         41 ms  20/s           21 ms  -
Statement time: 41 ms at the gateway, 314 ms at the data nodes; the slowest is b
Not measured: 1 of the 4 backends of router: they are not among the compared instances
Not measured: silent: its agent returned no history
`, LayersText(l))
	require.Len(t, l.Findings, 1)
	require.Equal(t, "data node b is 20x slower than its peers", l.Findings[0].Title)
	require.Equal(t, "raise the limit", l.Findings[0].Next)
}

func TestSlowShardWithUnreadRequests(t *testing.T) {
	shard := func(name string, queued time.Duration) Member {
		m := layerMember(name, "mongodb", "unsampled", 500)
		m.Selected = true
		m.History.Steps = []*agentpb.HistoryStep{{Calls: 600, TimeSplit: &agentpb.TimeSplit{
			Cpu: durationpb.New(time.Second), RunQueue: durationpb.New(queued), Asleep: durationpb.New(5 * time.Minute),
		}}}
		m.History.Steps[0].Unread = &agentpb.Unread{Compressed: 600}
		return m
	}
	shards := []Member{shard("a", 0), shard("b", 9*time.Second)}
	require.Equal(t, "b", CompareLayers(shards).SlowestShard)
	require.Empty(t, CompareLayers(shards).Findings, "the statements may differ")
	shards[1].History.Findings = []*agentpb.Finding{{Kind: KindThrottled}}
	require.Equal(t, "data node b is 10x slower than its peers", CompareLayers(shards).Findings[0].Title)
}

func TestCommitsOfAPrimaryAreNotCompared(t *testing.T) {
	nodes := []Member{layerMember("primary", "postgresql", "commit", 50), layerMember("replica", "postgresql", "commit", 1)}
	for i := range nodes {
		nodes[i].Selected = true
		nodes[i].History.Workload.Digests[0].Operation = "txn"
	}
	require.Nil(t, CompareLayers(nodes))
}

func TestTimeAtTheGateway(t *testing.T) {
	db := layerMember("a", "postgresql", "q", 22)
	pooler := layerMember("pooler", "pgbouncer", "q", 263, "a")
	require.Nil(t, CompareLayers([]Member{db}))
	require.Equal(t, KindGateway, CompareLayers([]Member{db, pooler}).Findings[0].Kind)
	require.Empty(t, CompareLayers([]Member{db, layerMember("pooler", "pgbouncer", "q", 263, "a", "x")}).Findings,
		"the unknown backend may be slow")
	previous := layerMember("old", "postgresql", "r", 240)
	previous.Selected = true
	require.Empty(t, CompareLayers([]Member{db, pooler, previous}).Findings, "it was the backend before a failover")

	pooler.History.Findings = []*agentpb.Finding{{Kind: KindPool, Title: "exhausted"}}
	l := CompareLayers([]Member{layerMember("front", "pgpool", "q", 270, "pooler"), db, pooler})
	require.Equal(t, "270 ms at the gateway, 22 ms at the data nodes", LayersSummary(l))
	require.Len(t, l.Findings, 1)
	require.Equal(t, "pooler: exhausted", l.Findings[0].Title)
	require.Equal(t, "exhausted", pooler.History.Findings[0].Title)
}

func TestOnlyShardsAreCompared(t *testing.T) {
	for name, change := range map[string]func(*agentpb.HistoryReply){
		"a labeled replica":  func(h *agentpb.HistoryReply) { h.Workload.Role = "replica" },
		"a reported replica": func(h *agentpb.HistoryReply) { h.Roles = []*agentpb.RoleStep{{Role: "replica"}, {}} },
		"idle": func(h *agentpb.HistoryReply) {
			h.Workload.Total.Calls = 60
			h.Workload.Total.Busy = durationpb.New(time.Millisecond)
		},
		"about as fast": func(h *agentpb.HistoryReply) { h.Workload.Total.Busy = durationpb.New(25 * time.Second) },
	} {
		nodes := []Member{layerMember("a", "postgresql", "q", 40), layerMember("b", "postgresql", "q", 400)}
		nodes[1].Selected = true
		require.Equal(t, "b", CompareLayers(nodes).GetSlowestShard())
		change(nodes[1].History)
		require.Nil(t, CompareLayers(nodes), name)
	}
}
