package diagnosis

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// twoTenants is an agent on which a migration to NUMA node 1 takes long.
type twoTenants struct{ requests []*agentpb.ApplyRequest }

func (*twoTenants) Status(string) (fleet.Status, error) {
	resources := &agentpb.Resources{NodeBytes: map[int32]int64{0: 700, 1: 300}}
	return fleet.Status{Reply: &agentpb.StatusReply{
		Nodes: []*agentpb.NumaNode{{Id: 0, Cpus: "0"}, {Id: 1, Cpus: "1"}, {Id: 2}},
		Instances: []*agentpb.Instance{
			{Namespace: "shop", Pod: "orders-0", Policy: "shop/orders", NumaNode: new(int32(0)), Resources: resources},
			{Namespace: "bank", Pod: "orders-0", Resources: resources, Active: &agentpb.Active{Role: "replica"}},
		},
	}}, nil
}

func (a *twoTenants) Apply(_ context.Context, _ string, _ uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	a.requests = append(a.requests, r)
	reply := &agentpb.ApplyReply{Resources: &agentpb.Resources{MemoryNodes: "0"}}
	if r.GetPlacement().GetNode() == 1 {
		reply.Reasons = []string{"migrating takes 4h", "it would be pinned later"}
	} else {
		reply.Reasons = []string{"node 0 fits", "migrating takes 1s"}
	}
	return reply, nil
}

func TestPlacementsShowOneTenantAndReuseEstimates(t *testing.T) {
	agents := &twoTenants{}
	placements := NewPlacements(nil, agents)

	for range 2 {
		m := placements.machine(t.Context(), "n1", "shop", "orders-0")
		require.Len(t, m.Instances, 1)
		require.EqualValues(t, 300, *m.Instances[0].RemoteBytes)
		require.Equal(t, []query.Migration{
			{To: 0, Cost: "migrating takes 1s"},
			{To: 1, Cost: "migrating takes 4h", NeedsForce: true},
		}, m.Instances[0].Migrations)
	}
	require.Len(t, agents.requests, 2)
	for _, r := range agents.requests {
		require.True(t, r.GetDryRun())
	}

	all := placements.machine(t.Context(), "n1", "", "")
	require.Len(t, all.Instances, 2)
	require.Equal(t, "replica", all.Instances[1].Role, "a role needs no label")
	require.Nil(t, all.Instances[1].RemoteBytes, "without a pin, no memory is remote")
}
