package inventory_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// connectedAgent has one step for each entry, with a connection from that address.
type connectedAgent struct {
	inventory.Agents
	steps []string
}

func (a *connectedAgent) History(_ context.Context, _ string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	reply := &agentpb.HistoryReply{}
	for _, address := range a.steps {
		reply.Steps = append(reply.Steps, &agentpb.HistoryStep{
			Start: timestamppb.New(r.GetSince().AsTime()),
			PeerTraffic: &agentpb.PeerTraffic{
				Polled: durationpb.New(10 * time.Second), Peers: []*agentpb.Peer{{Address: address, Connections: 4}},
			},
		})
	}
	return reply, nil
}

// instanceWith has the verdict that an agent gives for a basis.
func instanceWith(basis string) *agentpb.Instance {
	verdict := &agentpb.Verdict{Value: agentpb.VerdictHealthy, Basis: basis}
	if basis == explain.BasisClientsLeft {
		verdict = explain.VerdictMessage(explain.ClientsLeft)
	}

	return &agentpb.Instance{Policy: "db/pg", Diagnosis: &agentpb.Diagnosis{Verdict: verdict}}
}

// doubtAbout returns "" for a healthy instance.
func doubtAbout(in *agentpb.Instance) string {
	if in.GetDiagnosis().Health() == agentpb.HealthOK {
		return ""
	}

	return in.GetDiagnosis().Summary()
}

func TestClientsThatAreGoneNeedAnExplanation(t *testing.T) {
	const (
		address = "10.0.0.7"
		other   = "10.0.0.8"
	)

	server := fixture.Pod(0)
	teller := fixture.Pod(7)
	teller.Name = "teller"
	teller.Status.PodIP = address
	teller.Status.PodIPs = []corev1.PodIP{{IP: address}}

	c := fixture.Client(teller)
	agent := &connectedAgent{}
	inv := inventory.New(c, agent, inventory.AgentLocation{})
	now := time.Unix(2e9, 0)
	doubt := func(basis string, steps ...string) string {
		agent.steps = steps
		now = now.Add(time.Minute)

		in := instanceWith(basis)
		inv.CheckClients(t.Context(), server, in, nil, now)
		return doubtAbout(inv.WithClients(server, in))
	}

	require.Empty(t, doubt(explain.BasisServed, address, address))
	require.Contains(t, doubt(explain.BasisClientsLeft, address, address, other), "their pods still run: teller")
	require.Contains(t, doubt(explain.BasisServed, other), "teller", "the agent has accepted the lower rate")
	require.Empty(t, doubt(explain.BasisServed, address), "the client has returned")

	require.Contains(t, doubt(explain.BasisClientsLeft, other, other, address), "it is unknown whether", "the client was no pod")
	require.Empty(t, doubt(explain.BasisServed, address))

	require.NoError(t, c.Delete(t.Context(), teller))
	inv.PodDeleted(teller, now)
	require.Empty(t, doubt(explain.BasisClientsLeft, address, address, other), "the batch has ended")
}

func TestAnApplicationThatScalesDownRaisesNoDoubt(t *testing.T) {
	const (
		remaining = "10.0.0.7"
		removed   = "10.0.0.8"
	)

	clientAt := func(index int, address string) *corev1.Pod {
		pod := fixture.Pod(index)
		pod.Status.PodIP = address
		pod.Status.PodIPs = []corev1.PodIP{{IP: address}}

		return pod
	}
	server := fixture.Pod(0)
	scaledAway := clientAt(8, removed)

	c := fixture.Client(clientAt(7, remaining), scaledAway)
	agent := &connectedAgent{}
	inv := inventory.New(c, agent, inventory.AgentLocation{})
	now := time.Unix(2e9, 0)
	doubt := func(basis string, steps ...string) string {
		agent.steps = steps
		now = now.Add(time.Minute)

		in := instanceWith(basis)
		inv.CheckClients(t.Context(), server, in, nil, now)

		return doubtAbout(inv.WithClients(server, in))
	}

	require.Empty(t, doubt(explain.BasisServed, remaining, removed))

	require.NoError(t, c.Delete(t.Context(), scaledAway))
	inv.PodDeleted(scaledAway, now)
	require.Empty(t, doubt(explain.BasisClientsLeft, removed, remaining, removed, remaining))
}
