package diagnosis

import (
	"context"
	"crypto/ecdh"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const largeDatabase = 256

// shardAgents has pod pg-N on node nN. Two pods form a shard. Each runs 50 statements 10 times a second.
type shardAgents struct {
	agents
	slow, lost string
	// verdicts is by node.
	verdicts map[string]*agentpb.Verdict
	sent     sync.Map
}

func shardedInventory(a *shardAgents) *inventory.Inventory {
	policy := fixture.Policy()
	policy.Spec.ClusterLabel = ""
	policy.Spec.ShardLabel = "shard"
	objects := []client.Object{policy, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}}
	for i := range largeDatabase {
		p := fixture.Pod(i)
		p.Spec.NodeName = fmt.Sprint("n", i)
		p.Labels["shard"] = fmt.Sprint("s", i/2)
		objects = append(objects, p)
	}
	return inventory.New(fixture.Client(objects...), a, inventory.AgentLocation{})
}

func (a *shardAgents) mean(node string) time.Duration {
	if node == a.slow {
		return 99 * time.Millisecond
	}
	return time.Millisecond + rand.N(10*time.Microsecond)
}

func (a *shardAgents) Status(node string) (fleet.Status, error) {
	if node == a.lost {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}

	pod := strings.Replace(node, "n", "pg-", 1)
	load := &agentpb.ShardLoad{
		Length: 30, CallsPerSecond: 500, Waits: make([]float32, len(state.WaitClasses())), Digests: []uint64{1},
		Calls: []float32{300}, Means: []float32{float32(a.mean(node).Seconds())}, RowsPerCall: []float32{0},
	}
	return fleet.Status{Reply: &agentpb.StatusReply{Instances: []*agentpb.Instance{{
		Id: pod, Namespace: "db", Pod: pod, Policy: "db/pg", Engine: "postgresql",
		Diagnosis: &agentpb.Diagnosis{Verdict: a.verdicts[node]}, Recent: &agentpb.Recent{ShardLoad: load},
	}}}}, nil
}

func (a *shardAgents) ListIncidents(_ context.Context, node string, _ *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	_, err := a.Status(node)
	return &agentpb.Incidents{}, err
}

func (a *shardAgents) Diagnose(_ context.Context, node string, r *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	if _, err := a.Status(node); err != nil {
		return nil, err
	}

	reply := &agentpb.DiagnoseReply{Explain: &agentpb.ExplainReply{Verdict: a.verdicts[node]}}
	if node == a.slow {
		reply.Explain.Findings = []*agentpb.Finding{
			{Kind: "cpu-throttled", Severity: "critical"}, {Kind: "slow-shard", Severity: "warning", Title: "slow"},
		}
	}

	for age := r.Since.AsDuration(); age > 0; age -= compareInterval {
		reply.Steps = append(reply.Steps, &agentpb.HistoryStep{
			Start: timestamppb.New(time.Now().Add(-age)), Length: durationpb.New(compareInterval), Statements: true,
			Calls: 5000, Load: &agentpb.TimeSplit{Cpu: durationpb.New(5000 * a.mean(node))},
		})
	}

	for i := range 50 {
		mean := a.mean(node)
		reply.Digests = append(reply.Digests, &agentpb.DigestLoad{
			Id: fmt.Sprint("d", i), Text: "select ?", CallsPerSecond: 10, Load: 10 * mean.Seconds(), Mean: durationpb.New(mean),
		})
	}
	return reply, nil
}

func (a *shardAgents) SetComparisons(_ context.Context, node string, all map[string]*agentpb.ShardComparison) error {
	a.sent.Store(node, len(all))
	return nil
}

func TestOnlyTheAgentOfAnOutlierIsTold(t *testing.T) {
	a := &shardAgents{lost: "n20"}
	c := Comparer{Inventory: shardedInventory(a), Agents: a, Log: slog.Default()}
	round := func(slow string) map[any]any {
		a.slow = slow
		a.sent.Clear()
		c.round(t.Context())
		return maps.Collect(a.sent.Range)
	}
	require.Empty(t, round(""))
	require.Equal(t, map[any]any{"n7": 1}, round("n7"))
	require.Equal(t, map[any]any{"n7": 0}, round(""), "the comparison is withdrawn")
	require.Empty(t, round(""))
}

func TestALargeDatabaseIsSummed(t *testing.T) {
	a := &shardAgents{slow: "n7", lost: "n20"}
	s := Service{shardedInventory(a), a}
	key, err := ecdh.P256().GenerateKey(nil)
	require.NoError(t, err)
	for _, kind := range []v1alpha1.QueryType{v1alpha1.QueryTop, v1alpha1.QueryDiagnose} {
		reply, err := s.ask(t.Context(), "db", spec{Type: kind, Policy: "pg"})
		require.NoError(t, err)
		_, err = query.Seal(key.PublicKey().Bytes(), reply)
		require.NoError(t, err)

		d := reply.Databases[0]
		require.Equal(t, "128 shards, 256 members on 256 nodes", d.Size())
		require.InDelta(t, 1000, d.Shards[0].Activity.CallsPerSecond, 0.01)
		require.Nil(t, d.Shards[10].Activity, "a copy that may be the primary is missing")
		require.Negative(t, slices.Max(d.Shards[10].Loads))
		require.Equal(t, agentpb.HealthUnknown, d.Shards[10].Health())

		first := d.Statements[0]
		require.InDelta(t, 10*(largeDatabase-1), first.CallsPerSecond, 0.01)
		require.Equal(t, []string{"s3", "pg-7"}, []string{first.Slowest.Shard, first.Slowest.Member})
		require.InDelta(t, 50, first.Slowest.Value/first.MedianSeconds, 1)
	}

	d, err := s.Database(t.Context(), "db", query.PeriodRequest{Database: "pg"})
	require.NoError(t, err)
	health, reason := d.Verdict()
	require.Equal(t, []string{"critical", "pg-7: slow"}, []string{health, reason})
	_, err = s.Database(t.Context(), "db", query.PeriodRequest{Database: "other"})
	require.ErrorIs(t, err, ErrNoInstance)
}

func TestAPastStallIsNoSlowShardNow(t *testing.T) {
	for slow, findings := range map[string]int{"n7": 1, "": 0} {
		all, _, err := shardedInventory(&shardAgents{slow: slow}).Servers(t.Context(), "db")
		require.NoError(t, err)
		l := &agentpb.Layers{SlowestShard: "pg-7", Findings: []*agentpb.Finding{{Kind: "slow-shard"}}}
		preferContinuous(&query.Reply{Layers: []query.Message[*agentpb.Layers]{{Value: l}}}, all, true)
		require.Len(t, l.Findings, findings)
	}
}

func TestADatabaseIsHealthyOnlyIfEveryMemberIs(t *testing.T) {
	onN3 := func(value, basis string) map[string]*agentpb.Verdict {
		return map[string]*agentpb.Verdict{"n3": {Value: value, Basis: basis, Reason: "why", Next: "how"}}
	}
	for want, a := range map[string]*shardAgents{
		"^ok no problems found":                       {verdicts: onN3(agentpb.VerdictHealthy, "served")},
		"^unknown .* 1 of 256 .*pg-3: why; how":       {verdicts: onN3(agentpb.VerdictUnknown, "no-statements")},
		"^critical pg-3: why":                         {verdicts: onN3(agentpb.VerdictProblem, agentpb.BasisNoAnswer)},
		"^unknown .*pg-20: its agent does not answer": {lost: "n20"},
	} {
		s := Service{shardedInventory(a), a}
		for _, kind := range []v1alpha1.QueryType{v1alpha1.QueryTop, v1alpha1.QueryDiagnose} {
			reply, err := s.ask(t.Context(), "db", spec{Type: kind, Policy: "pg"})
			require.NoError(t, err)
			health, reason := reply.Databases[0].Verdict()
			require.Regexp(t, want, health+" "+reason)
		}
	}
}
