package diagnosis

import (
	"context"
	"crypto/ecdh"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/cmd/test/kit/timelines"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

var (
	comparedNow    = time.Now().Truncate(time.Hour)
	comparedChange = comparedNow.Add(-70 * time.Minute)
)

// timelineAgents has three members in each shard, which run 25 statements. One is slower on the node slow after the
// change.
type timelineAgents struct {
	shardAgents
	// encoded has the replies, so that a repeated query costs only the controller's work.
	encoded sync.Map
}

func (a *timelineAgents) comparer(shards int) PeriodComparer {
	policy := fixture.Policy()
	policy.Spec.ClusterLabel = ""
	policy.Spec.ShardLabel = "shard"

	objects := []client.Object{policy, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}}
	for i := range 3 * shards {
		p := fixture.Pod(i)
		p.Spec.NodeName = fmt.Sprint("n", i)
		p.Labels["shard"] = fmt.Sprint("s", i/3)
		objects = append(objects, p)
	}

	service := Service{Inventory: inventory.New(fixture.Client(objects...), a, inventory.AgentLocation{}), Agents: a}
	return PeriodComparer{Service: service, Now: func() time.Time { return comparedNow }}
}

func (a *timelineAgents) load(node string, r *agentpb.TimelineRequest, at time.Time) timelines.Load {
	var number int
	fmt.Sscanf(node, "n%d", &number)

	l := timelines.Load{Role: []string{state.RolePrimary, state.RoleReplica, state.RoleReplica}[number%3]}
	if node == a.slow && at.Equal(comparedChange) {
		l.Change = state.ChangeDDL
	}

	for i := range 25 {
		s := timelines.Statement{Text: fmt.Sprintf("select c%d from t where %s", i, strings.Repeat("c = ? and ", 30)), Rate: 40, CPU: 0.001}
		s.Unlisted = !r.GetStatements()
		if node == a.slow && i == 7 && !at.Before(comparedChange) {
			s.CPU *= 2
		}
		l.Statements = append(l.Statements, s)
	}
	return l
}

func (a *timelineAgents) ReadTimeline(_ context.Context, node string, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	if _, err := a.Status(node); err != nil {
		return nil, err
	}

	reply := &agentpb.Timeline{}
	key := fmt.Sprint(node, r.GetWindow().GetUntil().AsTime(), r.GetWindow().GetSince().AsDuration(), r.GetParts())
	data, known := a.encoded.Load(key)
	if known {
		return reply, proto.Unmarshal(data.([]byte), reply)
	}

	to := r.GetWindow().GetUntil().AsTime()
	server := timelines.Server{Step: 2 * time.Minute, Noise: 0.05}
	server.Load = func(at time.Time) timelines.Load { return a.load(node, r, at) }
	if r.GetParts() == 1 {
		server.Step = 10 * time.Minute
	}
	if r.GetParts() == 1 && r.GetStatements() {
		server.Step = time.Hour
	}
	reply = server.Timeline(to.Add(-r.GetWindow().GetSince().AsDuration()), to, comparedNow)

	encoded, err := proto.Marshal(reply)
	a.encoded.Store(key, encoded)
	return reply, err
}

func (*timelineAgents) QueryPlan(context.Context, string, *agentpb.QueryPlanRequest) (*agentpb.QueryPlanReply, error) {
	return &agentpb.QueryPlanReply{}, nil
}

func aroundTheChange(database string) query.CompareRequest {
	return query.CompareRequest{
		Database: database,
		Compare:  &v1alpha1.ComparisonRequest{Change: &metav1.Time{Time: comparedChange}},
	}
}

func TestOneSlowerShardMakesTheDatabaseWorse(t *testing.T) {
	a := &timelineAgents{shardAgents: shardAgents{slow: "n6"}}
	s := a.comparer(4)

	last := query.CompareRequest{Compare: &v1alpha1.ComparisonRequest{Kind: "last"}}
	r, err := s.Compare(t.Context(), "db", last)
	require.NoError(t, err)
	assert.Equal(t, query.Worse, r.Verdict)
	assert.Regexp(t, `select c7 .* on the primary of .*s2,`, r.Reason)
	assert.True(t, r.Change.Equal(comparedChange))
	assert.Equal(t, []int{1, 2, 7}, r.EarlierDays)
	assert.Len(t, r.Groups, 8)

	r, err = s.Compare(t.Context(), "db", aroundTheChange("pg-1"))
	require.NoError(t, err)
	assert.Equal(t, query.AsGood, r.Verdict, r.Reason)
	assert.Len(t, r.Groups, 2, "a pod stands for its shard")

	last.Compare.Kind = "failover"
	_, err = s.Compare(t.Context(), "db", last)
	assert.ErrorContains(t, err, "no such change")

	_, err = s.Compare(t.Context(), "other", aroundTheChange("pg"))
	assert.Error(t, err, "another namespace has no such database")
}

func TestAMemberWithoutHistoryLeavesTheVerdictUnknown(t *testing.T) {
	a := &timelineAgents{shardAgents: shardAgents{lost: "n1"}}

	r, err := a.comparer(1).Compare(t.Context(), "db", aroundTheChange("pg"))
	require.NoError(t, err)
	assert.Equal(t, query.Unknown, r.Verdict)
	assert.Regexp(t, "the history of pg-1 is missing: .*n1", r.Reason)
}

func TestALargeDatabaseCanBeCompared(t *testing.T) {
	r, err := new(timelineAgents).comparer(85).Compare(t.Context(), "db", aroundTheChange("pg"))
	require.NoError(t, err)
	assert.Equal(t, query.AsGood, r.Verdict, r.Reason)
}

// BenchmarkSixteenShards is the controller's work for an hour against an hour, from the agents' replies to its own.
func BenchmarkSixteenShards(b *testing.B) {
	key, err := ecdh.P256().GenerateKey(nil)
	require.NoError(b, err)

	s := (&timelineAgents{shardAgents: shardAgents{slow: "n6"}}).comparer(16)
	answer := func() {
		r, err := s.Compare(b.Context(), "db", aroundTheChange("pg"))
		require.NoError(b, err)
		require.Equal(b, query.Worse, r.Verdict)

		_, err = query.Seal(key.PublicKey().Bytes(), r)
		require.NoError(b, err)
	}

	answer()
	for b.Loop() {
		answer()
	}
}
