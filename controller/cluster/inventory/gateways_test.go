package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestOnlyAPolicyForGatewaysManagesThem(t *testing.T) {
	pod := &corev1.Pod{}
	p := &v1alpha1.DatabasePolicy{}
	pod.Labels = map[string]string{"cnpg.io/cluster": "a", "cnpg.io/podRole": "pooler", "role": "primary"}
	p.Spec.Selector.MatchLabels = map[string]string{"cnpg.io/cluster": "a"}
	p.Spec.Engine = "postgresql"
	p.Spec.Role = &v1alpha1.RoleSource{Label: "role", PrimaryValues: []string{"primary"}}
	require.False(t, Matches(p, pod))

	p.Spec.Engine = "pgbouncer"
	require.True(t, Matches(p, pod))
	m := NewMember(p, pod)
	require.Empty(t, m.Role)
	require.Nil(t, PrimaryCondition(p, []Member{m, m}))
	pod.Labels["cnpg.io/podRole"] = "instance"
	require.False(t, Matches(p, pod), "the database keeps its own policy")

	all := []*agentpb.Instance{{Engine: "mongos"}, {Engine: "mongos", Policy: "db/routers"}, {Engine: "mongodb"}}
	require.Equal(t, all[1:], ManagedInstances(&agentpb.StatusReply{Instances: all}))
}
