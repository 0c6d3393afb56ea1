package diagnosis

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// historyAgents also answer for incidents and for one statement, and pg-1 has become the primary a minute ago.
type historyAgents struct{ shardAgents }

func (a *historyAgents) Diagnose(ctx context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	reply, err := a.shardAgents.Diagnose(ctx, node, r)
	if err != nil {
		return nil, err
	}
	for _, s := range reply.Steps {
		s.Errors = 10
		s.Unread = &agentpb.Unread{}
		s.Mean = durationpb.New(a.mean(node))
	}

	reply.Detail = r.Digest != ""
	if reply.Detail {
		reply.Digests = reply.Digests[:1]
	}

	if node == "n1" {
		at := timestamppb.New(time.Now().Add(-time.Minute))
		reply.Explain.Changes = []*agentpb.RecordedChange{{Time: at, Kind: "role", Detail: "from replica to primary"}}
	}
	return reply, nil
}

// twoShards stores the shards s0 and s1 with two members each, of which the first few have a pod.
func twoShards(a *historyAgents, pods int, edit func(*v1alpha1.DatabasePolicyStatus)) Service {
	p := fixture.Policy()
	p.Spec.ClusterLabel = ""
	p.Spec.ShardLabel = "shard"
	objects := []client.Object{p, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}}
	for i := range 4 {
		pod := fixture.Pod(i)
		shard := fmt.Sprint("s", i/2)
		pod.Spec.NodeName = fmt.Sprint("n", i)
		pod.Labels["shard"] = shard
		member := v1alpha1.ShardMember{Pod: pod.Name, Node: pod.Spec.NodeName, Copy: v1alpha1.CopyMissing, Since: metav1.Now()}
		if i < pods {
			objects = append(objects, pod)
			member.Copy = v1alpha1.CopyCurrent
		}

		if i%2 == 0 {
			p.Status.ShardStates = append(p.Status.ShardStates,
				v1alpha1.ShardStatus{Name: shard, Cluster: shard, Database: "pg", State: v1alpha1.ShardWritable})
		}
		p.Status.ShardStates[i/2].Members = append(p.Status.ShardStates[i/2].Members, member)
	}

	edit(&p.Status)
	return Service{inventory.New(fixture.Client(objects...), a, inventory.AgentLocation{}), a}
}

// secondShardIs gives s1 a state and, unless severity is empty, its incident and a dead member.
func secondShardIs(state v1alpha1.ShardState, severity string) func(*v1alpha1.DatabasePolicyStatus) {
	return func(st *v1alpha1.DatabasePolicyStatus) {
		since := metav1.NewTime(time.Now().Add(-time.Minute))

		st.ShardStates[1].State = state
		if severity != "" {
			st.Incidents = []v1alpha1.Incident{
				{Pod: "pg-2", Node: "n2", Kind: "member-down", Severity: "critical", Title: "dead", Since: since},
				{Pod: "pg-2", Node: "n2", Cluster: "s1", Shard: "s1", Since: since,
					Kind: string(state), Severity: severity, Title: string(state)},
			}
		}
	}
}

func TestTheStateOfAShardComesFirst(t *testing.T) {
	for _, c := range []struct {
		state                v1alpha1.ShardState
		pods                 int
		severity, slow, want string
	}{
		{v1alpha1.ShardWritable, 4, "", "", "ok no problems found now"},
		{v1alpha1.ShardNoPrimary, 4, "", "", "unknown shard s1 is in the state no-primary.*"},
		{v1alpha1.ShardNoPrimary, 4, "critical", "n0", "critical no-primary"},
		{v1alpha1.ShardTwoPrimaries, 4, "critical", "", "critical two-primaries"},
		{v1alpha1.ShardNoSpareCopy, 4, "warning", "", "critical no-spare-copy"},
		{v1alpha1.ShardNoSpareCopy, 4, "warning", "n0", "critical pg-0: .*"},
		{v1alpha1.ShardNoMembers, 2, "critical", "", "critical no-members"},
		{v1alpha1.ShardNoMembers, 0, "critical", "", "critical no-members"},
	} {
		s := twoShards(&historyAgents{shardAgents{slow: c.slow}}, c.pods, secondShardIs(c.state, c.severity))
		reply, err := s.ask(t.Context(), "db", spec{Type: v1alpha1.QueryDiagnose, Policy: "pg"})
		require.NoError(t, err)
		d := reply.Databases[0]
		health, reason := d.Verdict()
		require.Regexp(t, "^"+c.want+"$", health+" "+reason)
		last := d.Shards[len(d.Shards)-1]
		require.Equal(t, []any{"s1", string(c.state), 2}, []any{last.Name, last.State, len(last.Members)})
	}

	s := twoShards(&historyAgents{}, 4, secondShardIs(v1alpha1.ShardTwoPrimaries, "critical"))
	reply, err := s.ask(t.Context(), "db", spec{Type: v1alpha1.QueryDiagnose, Pod: "pg-3"})
	require.NoError(t, err)
	require.Equal(t, "two-primaries", reply.Instances[0].Diagnosis.Value.Explain.Findings[0].Kind, "each member shows it")
	d, err := s.Database(t.Context(), "db", query.PeriodRequest{Database: "pg"})
	require.NoError(t, err)
	require.Len(t, d.Findings, 2, "the incident is listed once")
	require.Equal(t, agentpb.HealthCritical, d.Shards[1].Members[1].Health)
}

func TestADatabaseHasItsHistory(t *testing.T) {
	s := twoShards(&historyAgents{shardAgents{slow: "n3", lost: "gone"}}, 4, func(st *v1alpha1.DatabasePolicyStatus) {
		secondShardIs(v1alpha1.ShardNoSpareCopy, "warning")(st)
		first := &st.ShardStates[0]
		first.Primary = "pg-1"
		first.Failover = &v1alpha1.ShardFailover{From: "pg-0", Time: metav1.NewTime(time.Now().Add(-50 * time.Second))}
		first.Members[0].EarlierNodes = []v1alpha1.EarlierNode{{Node: "gone", Until: metav1.Now()}}
	})
	d, err := s.Database(t.Context(), "db", query.PeriodRequest{Database: "pg"})
	require.NoError(t, err)
	require.InDelta(t, 2000, d.ShardSeries.Calls[5], 1)
	require.InDelta(t, 4, d.ShardSeries.Errors[5], 0.01)
	require.InDelta(t, (3*0.001+0.099)/4, d.ShardSeries.Latency[5], 0.0001)
	require.Len(t, d.Changes, 1, "the agent and the controller have seen the same failover")
	require.Equal(t, []string{query.ChangeFailover, "pg-1"}, []string{d.Changes[0].Kind, d.Changes[0].Member})
	require.Len(t, d.Incidents, 2)
	require.Equal(t, []string{"pg-0 (earlier, on gone)"}, d.MissingHistory)
	require.Equal(t, []query.Gap{{Member: "pg-0", Node: "gone"}}, d.Gaps)

	d, err = s.Database(t.Context(), "db", query.PeriodRequest{Database: "pg", Digest: "d0"})
	require.NoError(t, err)
	require.Len(t, d.Statements, 1)
	require.InDelta(t, 0.099, d.Shards[1].Members[1].Activity.MeanSeconds, 0.0001)
}
