package diagnosis

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// withLostNode has the node "lost", and the pod pg-0 without a policy on another node.
type withLostNode struct {
	stores
	reason  fleet.Reason
	rosters map[string]fleet.Roster
	created time.Time
}

func (a *withLostNode) Rosters() map[string]fleet.Roster { return a.rosters }

func (a *withLostNode) Status(node string) (fleet.Status, error) {
	if node == "lost" {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: a.reason}
	}
	return a.stores.Status(node)
}

func (a *withLostNode) SearchRecords(_ context.Context, node string, _ *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	_, err := a.Status(node)
	start := &agentpb.RecordGap{Reason: agentpb.GapUnmonitored, Until: timestamppb.New(a.created.Add(time.Second))}
	return &agentpb.SearchRecordsReply{Gaps: []*agentpb.RecordGap{start}}, err
}

func TestASearchIsIncompleteOnlyIfALostNodeMayHaveHadThePod(t *testing.T) {
	now := time.Now()
	ago := func(minutes time.Duration) time.Time { return now.Add(-minutes * time.Minute) }
	had := func(pod string, heard, until time.Time) map[string]fleet.Roster {
		return map[string]fleet.Roster{"lost": {At: heard, Pods: []fleet.RosterPod{{Namespace: "db", Name: pod, Until: until}}}}
	}

	for name, c := range map[string]struct {
		reason     fleet.Reason
		rosters    map[string]fleet.Roster
		pod, claim time.Time
		lacks      string
	}{
		"it has had the pod":            {fleet.Unreachable, had("pg-0", ago(1), ago(5)), ago(5), ago(5), "earlier, on lost"},
		"it is gone with the pod":       {fleet.Missing, had("pg-0", ago(90), time.Time{}), ago(5), ago(5), "earlier, on lost"},
		"it has had it long ago":        {fleet.Unreachable, had("pg-0", ago(1), ago(90)), ago(90), ago(90), ""},
		"it has had another pod":        {fleet.Unreachable, had("other", ago(1), ago(5)), ago(5), ago(5), ""},
		"the pod is from its silence":   {fleet.Unreachable, had("other", ago(9), ago(20)), ago(5), ago(5), `node "lost"`},
		"it was never heard":            {fleet.Unreachable, nil, ago(5), ago(5), `node "lost"`},
		"the pod spans the period":      {fleet.Unreachable, nil, ago(90), ago(900), ""},
		"it has never had an agent":     {fleet.Missing, nil, ago(5), ago(5), ""},
		"only the volume shows the pod": {fleet.Missing, nil, ago(5), ago(900), "may lack matching records of pg-0"},
	} {
		pod := fixture.Pod(0)
		pod.CreationTimestamp = metav1.NewTime(c.pod)
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "pg", Controller: new(true)}}
		pod.Spec.Volumes = []corev1.Volume{{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-pg-0"}}}

		client := fixture.Client(pod,
			&corev1.PersistentVolumeClaim{Namespace: "db", Name: "data-pg-0", CreationTimestamp: metav1.NewTime(c.claim)},
			&corev1.Namespace{Name: "db"}, &corev1.Node{Name: "lost"})
		agents := &withLostNode{reason: c.reason, rosters: c.rosters, created: c.pod}
		service := Service{Inventory: inventory.New(client, agents, inventory.AgentLocation{}), Agents: agents}

		reply, err := service.Records(t.Context(), "db", query.RecordsRequest{Pod: "pg-0", WindowSeconds: 3600})
		require.NoError(t, err, name)

		v := reply.Verdict()
		require.Equal(t, c.lacks == "", v.Succeeds(), "%s: %s", name, v.Reason())
		require.Contains(t, v.Reason(), c.lacks, name)
	}
}
