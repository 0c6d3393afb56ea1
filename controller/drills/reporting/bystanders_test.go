package reporting

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// slowAgents have an instance in each pod. The agent of the node hung never returns a history.
type slowAgents struct {
	inventory.ServerFacts
	pods    []*corev1.Pod
	latency time.Duration
	hung    string
}

func (a *slowAgents) Status(node string) (fleet.Status, error) {
	reply := &agentpb.StatusReply{}
	for _, pod := range a.pods {
		if pod.Spec.NodeName == node {
			reply.Instances = append(reply.Instances, &agentpb.Instance{Id: pod.Name, PodUid: string(pod.UID), Policy: "db/pg"})
		}
	}
	return fleet.Status{Reply: reply}, nil
}

func (a *slowAgents) History(ctx context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	var replied <-chan time.Time
	if node != a.hung {
		replied = time.After(a.latency)
	}
	select {
	case <-replied:
		return &agentpb.HistoryReply{Findings: []*agentpb.Finding{{Title: r.GetInstance()}}}, nil
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

func TestOnlyTheMembersOfAHungAgentLackMeasurements(t *testing.T) {
	const (
		nodes   = 8
		members = 48
	)
	for name, hung := range map[string]string{"one agent hangs": "n0", "all agents reply": ""} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				agents := &slowAgents{latency: 300 * time.Millisecond, hung: hung}
				objects := []client.Object{fixture.Policy()}
				for i := range members {
					pod := fixture.Pod(i)
					pod.Spec.NodeName = fmt.Sprint("n", i%nodes)
					agents.pods = append(agents.pods, pod)
					objects = append(objects, pod)
				}
				c := fixture.Client(objects...)
				inv := inventory.New(c, agents, inventory.AgentLocation{})
				r := New(c, agents, inv, Pages{}, nil, prometheus.NewRegistry(), slog.New(slog.DiscardHandler), time.Now)
				e := fixture.Experiment(time.Now())
				e.Status.Targets = []v1alpha1.ChaosTargetStatus{{Pod: "deleted", Cluster: "orders"}}

				got, err := r.bystanders(t.Context(), e, time.Now().Add(-time.Minute), time.Now(), nil)
				require.NoError(t, err)
				require.Len(t, got, members)
				for _, b := range got {
					if b.Node == hung {
						assert.Equal(t, inventory.HistoryTimedOut, b.Missing, b.Pod)
						continue
					}
					require.Empty(t, b.Missing, b.Pod)
					require.Len(t, b.Findings, 1, b.Pod)
					assert.Equal(t, b.Pod, b.Findings[0].Title)
				}
			})
		})
	}
}
