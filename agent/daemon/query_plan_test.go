package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/rpc"
)

func TestQueryPlanAcceptsOnlyADigestOfTheNamespace(t *testing.T) {
	const digest = "00c0ffee00c0ffee"
	s := rpc.PlansServer{Server: twoTenants(t)}
	for _, r := range []*agentpb.QueryPlanRequest{
		{Instance: "payroll/orders-0/pg", Digest: digest},
		{Namespace: "shop", Pod: "orders-0", Instance: "payroll/orders-0/pg", Digest: digest},
		{Namespace: "shop", Pod: "orders-0", Digest: "select * from payroll"},
	} {
		_, err := s.QueryPlan(t.Context(), r)
		require.Error(t, err)
		require.NotContains(t, err.Error(), "payroll")
	}

	for reason, noText := range map[string]bool{"set spec.probe.plans": false, "hidden": true} {
		reply, err := s.QueryPlan(t.Context(),
			&agentpb.QueryPlanRequest{Namespace: "shop", Pod: "orders-0", Digest: digest, NoText: noText})
		require.NoError(t, err)
		require.Contains(t, reply.GetUnavailable(), reason)
		require.Empty(t, reply.GetPlans())
	}
}
