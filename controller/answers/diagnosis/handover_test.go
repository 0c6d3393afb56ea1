package diagnosis

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

// movingAgents run on n0 and n1. The baseline of n0 has one statement.
type movingAgents struct {
	inventory.Agents
	t        *testing.T
	kube     *kube.Client
	nodes    map[string]*agentpb.StatusReply
	received []*trend.Baseline
}

func newMovingAgents(t *testing.T, objects ...client.Object) *movingAgents {
	for _, node := range []string{"n0", "n1"} {
		agent := pod("system", node, "")
		agent.Spec.NodeName = node
		objects = append(objects, agent)
	}
	objects = append(objects, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}})
	return &movingAgents{t: t, kube: fixture.Client(objects...), nodes: map[string]*agentpb.StatusReply{}}
}

func (a *movingAgents) Status(node string) (fleet.Status, error) {
	if a.nodes[node] == nil {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	return fleet.Status{Reply: a.nodes[node]}, nil
}

func (a *movingAgents) Baseline(_ context.Context, node string, r *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	var h trendbook.History
	if node == "n0" {
		counts := trend.Counts{Calls: 600, Busy: time.Second}
		h.Points = []trend.Summary{{
			Start: r.Until.AsTime().Add(-time.Minute), Length: time.Minute, Total: counts,
			Digests: []trend.DigestSummary{{ID: "lookup", Counts: counts}}, Changes: []state.Change{{Detail: "a setting"}},
		}}
	}
	data, err := h.Bequest(r.Until.AsTime()).Encode()
	return &agentpb.BaselineReply{Baseline: data}, err
}

func (a *movingAgents) SetComparisons(_ context.Context, node string, all map[string]*agentpb.ShardComparison) error {
	for _, c := range all {
		baseline, err := trend.DecodeBaseline(c.GetFormerPrimary())
		if err != nil || node != "n1" {
			a.t.Errorf("node %s got a baseline with the error %v", node, err)
		}
		a.received = append(a.received, baseline)
	}
	return nil
}

// startController returns a Comparer that knows only what the API server has.
func (a *movingAgents) startController() *Comparer {
	inv := inventory.New(a.kube, a, inventory.AgentLocation{Namespace: "system", Selector: labels.Everything()})
	store := &trends.Store{Kube: a.kube, Agents: a, Inventory: inv, Namespace: "system", Now: time.Now}
	require.NoError(a.t, store.Collect(a.t.Context()))
	return &Comparer{Inventory: inv, Agents: a, Log: slog.Default(), Trends: store}
}

func (a *movingAgents) round(c *Comparer) []*trend.Baseline {
	a.received = nil
	c.round(a.t.Context())
	require.NoError(a.t, c.Trends.Collect(a.t.Context()))
	return a.received
}

func runningPod(name, policy string) *agentpb.StatusReply {
	return &agentpb.StatusReply{Instances: []*agentpb.Instance{
		{Id: name, Namespace: "db", Pod: name, Policy: policy, Diagnosis: &agentpb.Diagnosis{}},
	}}
}

func formerPod(name, policy string) *agentpb.StatusReply {
	return &agentpb.StatusReply{FormerInstances: []*agentpb.FormerInstance{
		{Id: name, Namespace: "db", Pod: name, Policy: policy, Until: timestamppb.Now()},
	}}
}

func policyOf(members ...v1alpha1.ShardMember) *v1alpha1.DatabasePolicy {
	p := fixture.Policy()
	p.Status.ShardStates = []v1alpha1.ShardStatus{{Members: members}}
	return p
}

func movedMember() v1alpha1.ShardMember {
	return v1alpha1.ShardMember{Pod: "pg-0", Node: "n1", EarlierNodes: []v1alpha1.EarlierNode{{Node: "n0", Until: metav1.Now()}}}
}

func requireLookup(t *testing.T, received []*trend.Baseline) {
	t.Helper()
	require.Len(t, received, 1)
	require.False(t, received[0].Awaited)
	require.Equal(t, "lookup", received[0].Steps()[0].Digests[0].ID)
}

func TestAMovedPodGetsItsBaselineOnce(t *testing.T) {
	removed := v1alpha1.ShardMember{Pod: "pg-5d8f-a", Node: "n0", Copy: v1alpha1.CopyRemoved, Since: metav1.Now()}
	rolled := pod("db", "pg-77c4-b", "")
	rolled.GenerateName = "pg-77c4-"
	rolled.Labels = map[string]string{"pod-template-hash": "77c4"}
	rolled.CreationTimestamp = metav1.NewTime(time.Now().Add(-time.Minute))

	for name, c := range map[string]struct {
		from, to, policy string
		objects          []client.Object
	}{
		"the same name": {"pg-0", "pg-0", "db/pg", []client.Object{policyOf(movedMember())}},
		"no policy":     {"pg-0", "pg-0", "", nil},
		"a replacement": {removed.Pod, "pg-4", "db/pg", []client.Object{
			pod("db", "pg-4", ""), policyOf(removed, v1alpha1.ShardMember{Pod: "pg-4", Node: "n1", ReplacedAt: new(metav1.Now())}),
		}},
		"a rollout": {removed.Pod, rolled.Name, "db/pg", []client.Object{
			rolled, policyOf(removed, v1alpha1.ShardMember{Pod: rolled.Name, Node: "n1"}),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newMovingAgents(t, c.objects...)
			a.nodes["n0"] = formerPod(c.from, c.policy)
			a.nodes["n1"] = runningPod(c.to, c.policy)

			comparer := a.startController()
			requireLookup(t, a.round(comparer))
			require.Empty(t, a.round(comparer))
		})
	}
}

func TestAMovedPodAwaitsASilentNode(t *testing.T) {
	a := newMovingAgents(t, policyOf(movedMember()))
	a.nodes["n1"] = runningPod("pg-0", "db/pg")
	c := a.startController()
	require.True(t, a.round(c)[0].Awaited)
	require.True(t, a.round(c)[0].Awaited)
	require.Empty(t, c.Trends.Baselines(), "its present level is not known to be usual")

	a.nodes["n0"] = formerPod("pg-0", "db/pg")
	requireLookup(t, a.round(c))
}

func TestAPodThatNeverRanAwaitsNothing(t *testing.T) {
	a := newMovingAgents(t, policyOf(movedMember()))
	a.nodes["n0"] = &agentpb.StatusReply{}
	a.nodes["n1"] = runningPod("pg-0", "db/pg")
	require.Empty(t, a.round(a.startController()))
}

func TestTheCopyOfABaselineOutlivesItsNodeAndTheController(t *testing.T) {
	p := policyOf(v1alpha1.ShardMember{Pod: "pg-0", Node: "n0"})
	a := newMovingAgents(t, p)
	a.nodes["n0"] = runningPod("pg-0", "db/pg")
	require.Empty(t, a.round(a.startController()))

	require.NoError(t, a.kube.Delete(t.Context(), p))
	require.NoError(t, a.kube.Create(t.Context(), policyOf(movedMember())))
	a.nodes = map[string]*agentpb.StatusReply{"n1": runningPod("pg-0", "db/pg")}
	c := a.startController()
	received := a.round(c)
	requireLookup(t, received)
	require.Empty(t, received[0].Steps()[0].Changes, "the copy has only figures")

	require.NoError(t, a.kube.Delete(t.Context(), fixture.Policy()))
	a.round(c)
	require.Empty(t, a.startController().Trends.Baselines())
}
