package diagnosis

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/policy"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

// memberUpIn returns a member with five calls per second in the given minutes.
func memberUpIn(minutes ...int) *measured {
	m := &measured{Server: inventory.Server{Name: "pg-0", Pod: pod("db", "pg-0", ""), Instance: &agentpb.Instance{}}}
	for _, n := range minutes {
		m.steps = append(m.steps, timedStep{minute(n), minute(n + 1), query.Activity{CallsPerSecond: 5}})
		m.uptimes = append(m.uptimes, uptime{start: minute(n), end: minute(n + 1), node: "n0"})
		m.seconds += 60
	}
	return m
}

func TestDowntimeCountsInTheSums(t *testing.T) {
	dead := []outage{{Incident: v1alpha1.Incident{Kind: policy.KindMemberDown, Pod: "pg-0", Since: metav1.NewTime(minute(2))}}}
	for name, c := range map[string]struct {
		member  *measured
		edit    func(*measured)
		outages []outage
		want    float64
	}{
		"it is still dead":      {memberUpIn(0, 1), func(*measured) {}, dead, 1},
		"its server has exited": {memberUpIn(0, 1), func(m *measured) { m.Instance = nil }, nil, 1},
		"it has restarted":      {memberUpIn(0, 9), func(m *measured) { m.uptimes[1].restarted = true }, nil, 1},
		"it has moved":          {memberUpIn(0, 9), func(m *measured) { m.uptimes[1].node = "n1" }, nil, 1},
		"it is new":             {memberUpIn(8, 9), func(m *measured) { m.Pod.CreationTimestamp.Time = minute(8) }, nil, 1},
		"its agent was down":    {memberUpIn(0, 9), func(*measured) {}, nil, 5},
		"its agent is new":      {memberUpIn(8, 9), func(*measured) {}, nil, 5},
		"a node is silent":      {memberUpIn(8, 9), func(m *measured) { m.gaps = []query.Gap{{}} }, dead, 5},
	} {
		c.edit(c.member)
		c.member.addDowntime(minute(0), minute(10), c.outages)
		require.InDelta(t, c.want, c.member.between(minute(0), minute(10)).CallsPerSecond, 1e-9, name)
		require.InDelta(t, c.want, 600*c.member.perSecond(), 1e-9, "%s: the statements", name)
	}
}

func TestADatabaseShowsThePeriodThatAnAgentHasWidened(t *testing.T) {
	m := memberUpIn(0, 1)
	p := period{since: noon.Add(30 * time.Second), until: noon.Add(90 * time.Second)}
	from, to := measuredPeriod([]*measured{m}, p)
	require.Equal(t, []time.Time{p.since, p.until}, []time.Time{from, to})

	m.widened = true
	from, to = measuredPeriod([]*measured{m}, p)
	require.Equal(t, []time.Time{minute(0), minute(2)}, []time.Time{from, to})
}

func TestAShardsFindingPrecedesItsSymptomAtTheGateway(t *testing.T) {
	member := func(name, engine string, f *agentpb.Finding) *measured {
		in := &agentpb.Instance{Engine: engine, Diagnosis: &agentpb.Diagnosis{Findings: []*agentpb.Finding{f}}}
		return &measured{Server: inventory.Server{Name: name, Pod: &corev1.Pod{}, Instance: in}}
	}
	for kind, want := range map[string]string{explain.KindSlowDigest: "pg-0: a lock", explain.KindThrottled: "pooler: slow"} {
		members := []*measured{
			member("pooler", "pgbouncer", &agentpb.Finding{Kind: kind, Severity: agentpb.HealthCritical, Title: "slow"}),
			member("pg-0", "postgresql", &agentpb.Finding{Kind: explain.KindLock, Severity: agentpb.HealthWarning, Title: "a lock"}),
		}
		d := &query.Database{Live: true}
		addFindings(d, members, &query.Reply{})
		addMembers(d, members)
		health, reason := d.Verdict()
		require.Equal(t, agentpb.HealthCritical, health)
		require.Equal(t, want, reason)
	}
}

func TestAComparisonDecidesNoPastVerdict(t *testing.T) {
	f := &agentpb.Finding{Kind: explain.KindGateway, Severity: agentpb.HealthWarning, Next: "check the gateway"}
	reply := &query.Reply{Layers: []query.Message[*agentpb.Layers]{{Value: &agentpb.Layers{Findings: []*agentpb.Finding{f}}}}}
	retireComparisons(reply, true)
	require.True(t, isProblem(f))
	require.NotEmpty(t, f.Next)

	retireComparisons(reply, false)
	require.False(t, isProblem(f))
	require.Empty(t, f.Next)
}

// switchedAgents record the baselines that they receive, by node and instance.
type switchedAgents struct {
	shardAgents
	received []string
}

func (*switchedAgents) Baseline(_ context.Context, node string, r *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	return &agentpb.BaselineReply{Baseline: []byte(node + "/" + r.GetInstance())}, nil
}

func (a *switchedAgents) SetComparisons(_ context.Context, node string, all map[string]*agentpb.ShardComparison) error {
	for id, c := range all {
		a.received = append(a.received, string(c.GetFormerPrimary())+" to "+node+"/"+id)
	}
	return nil
}

func TestANewPrimaryGetsTheBaselineOfTheFormerOneOnce(t *testing.T) {
	for age, want := range map[time.Duration][]string{time.Minute: {"n0/pg-0 to n1/pg-1"}, time.Hour: nil} {
		p := fixture.Policy()
		p.Status.ShardStates = []v1alpha1.ShardStatus{{
			Primary: "pg-1", Failover: &v1alpha1.ShardFailover{From: "pg-0", Time: metav1.NewTime(time.Now().Add(-age))},
			Members: []v1alpha1.ShardMember{{Pod: "pg-0", Node: "n0"}, {Pod: "pg-1", Node: "n1"}},
		}}
		a := &switchedAgents{}
		c := Comparer{Inventory: inventory.New(fixture.Client(p), a, inventory.AgentLocation{}), Agents: a, Log: slog.Default()}
		c.round(t.Context())
		c.round(t.Context())
		require.Equal(t, want, a.received)
	}
}
