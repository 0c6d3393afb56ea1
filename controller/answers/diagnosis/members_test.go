package diagnosis

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// lostPrimary has lost node n0, and its other servers report lag.
type lostPrimary struct{ agents }

func (l lostPrimary) Status(node string) (fleet.Status, error) {
	if node == "n0" {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	return l.agents.Status(node)
}

func (l lostPrimary) PodCounters(_ context.Context, node string, _ *agentpb.PodCountersRequest) (*agentpb.PodCountersReply, error) {
	_, err := l.Status(node)
	return &agentpb.PodCountersReply{}, err
}

func (l lostPrimary) ListIncidents(_ context.Context, node string, _ *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	_, err := l.Status(node)
	return &agentpb.Incidents{}, err
}

func (l lostPrimary) Diagnose(_ context.Context, node string, _ *agentpb.DiagnoseRequest) (*agentpb.DiagnoseReply, error) {
	_, err := l.Status(node)
	return &agentpb.DiagnoseReply{Explain: &agentpb.ExplainReply{Findings: []*agentpb.Finding{{Kind: explain.KindReplication}}}}, err
}

func TestAnswersAfterANodeLoss(t *testing.T) {
	ask := func(s spec, pods ...client.Object) *query.Reply {
		p := fixture.Policy()
		p.Status.Incidents = []v1alpha1.Incident{
			{Pod: "pg-0", Node: "n0", Kind: "member-down", Since: metav1.NewTime(time.Now().Add(-time.Minute))},
		}
		c := fixture.Client(append(pods, p, fixture.Pod(1), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}})...)
		service := Service{Inventory: inventory.New(c, lostPrimary{}, inventory.AgentLocation{}), Agents: lostPrimary{}}
		reply, err := service.ask(t.Context(), "db", s)
		require.NoError(t, err)
		return reply
	}
	reply := ask(spec{Type: v1alpha1.QueryDiagnose}, fixture.Pod(0))
	require.Equal(t, []string{"n0"}, reply.MissingNodes)
	require.Equal(t, "member-down", reply.Instances[0].Diagnosis.Value.Explain.Findings[0].Kind)
	require.Contains(t, reply.Instances[1].Diagnosis.Value.Explain.Findings[0].Next, "check pg-0 first")

	reply = ask(spec{Type: v1alpha1.QueryIncidents, Pod: "pg-0"})
	require.Equal(t, "pg-0 (earlier, on n0)", reply.Instances[0].Name)
	require.Len(t, reply.Instances[0].Diagnosis.Value.Incidents.Items, 1, "the pod and its node are gone")

	undeclared := pod("db", "cache", "")
	require.Equal(t, []string{"n0"}, ask(spec{Type: v1alpha1.QueryTop}, undeclared).MissingNodes)
	require.Empty(t, ask(spec{Type: v1alpha1.QueryTop, Policy: "pg"}, undeclared).MissingNodes)
}
