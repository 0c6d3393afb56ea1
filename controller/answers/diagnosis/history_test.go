package diagnosis

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// moved adds the node "old", which pg-0 and a deleted pod left an hour ago.
type moved struct{ agents }

func (m moved) Status(node string) (fleet.Status, error) {
	if node != "old" {
		return m.agents.Status(node)
	}
	left := timestamppb.New(time.Now().Add(-time.Hour))
	return fleet.Status{Reply: &agentpb.StatusReply{FormerInstances: []*agentpb.FormerInstance{
		{Namespace: "db", Pod: "pg-0", Until: left}, {Namespace: "db", Pod: "deleted", Until: left},
		{Namespace: "payroll", Pod: "pg-0", Until: left},
	}}}, nil
}

func (moved) ListIncidents(_ context.Context, node string, r *agentpb.ListIncidentsRequest) (*agentpb.Incidents, error) {
	w := r.GetWindow()
	if node != "old" && w.Until != nil {
		return nil, status.Error(codes.FailedPrecondition, "no history")
	}
	return &agentpb.Incidents{Since: w.NotBefore, Notes: []string{fmt.Sprint(w.NoText)}}, nil
}

func TestHistoryIsReadFromTheNodeThatHasIt(t *testing.T) {
	const (
		day     = 24 * time.Hour
		earlier = "pg-0 (earlier, on old)"
	)
	past := &metav1.Time{Time: time.Now().Add(-2 * time.Hour)}
	for name, c := range map[string]struct {
		spec
		namespaceAge time.Duration
		want         []string
	}{
		"after the move":      {spec{}, day, []string{"pg-0"}},
		"before the move":     {spec{Pod: "pg-0", At: past}, day, []string{earlier}},
		"across the move":     {spec{Policy: "pg", WindowSeconds: 7200}, day, []string{"pg-0", earlier}},
		"a deleted pod":       {spec{Pod: "deleted", At: past}, day, []string{"deleted (earlier, on old)"}},
		"recreated namespace": {spec{WindowSeconds: 7200}, time.Minute, []string{"pg-0"}},
	} {
		created := metav1.NewTime(time.Now().Add(-c.namespaceAge))
		policy := fixture.Policy()
		policy.Spec.Statements = &v1alpha1.StatementsSpec{Text: v1alpha1.TextOff}
		client := fixture.Client(policy, fixture.Pod(0), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "old"}},
			&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db", CreationTimestamp: created}})
		c.Type = v1alpha1.QueryIncidents
		reply, err := Service{inventory.New(client, moved{}, inventory.AgentLocation{}), moved{}}.ask(t.Context(), "db", c.spec)
		require.NoError(t, err, name)
		var names []string
		for _, in := range reply.Instances {
			names = append(names, in.Name)
			require.Equal(t, created.Unix(), in.Diagnosis.Value.Incidents.Since.Seconds, name)
			require.Equal(t, fmt.Sprint(c.Pod != "deleted"), in.Diagnosis.Value.Incidents.Notes[0], "%s: texts are hidden", name)
		}
		require.Equal(t, c.want, names, name)
	}
}
