package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

func TestGatewaysAreLinkedByPolicyOrLabels(t *testing.T) {
	pooler := pod("db", "pooler", "")
	proxy := pod("db", "proxy", "")
	first := fixture.Pod(0)
	pooler.Labels = map[string]string{"cnpg.io/podRole": "pooler", "cnpg.io/cluster": "orders"}
	first.Labels["cnpg.io/cluster"] = "orders"
	proxy.Labels = map[string]string{"app": "proxy"}
	policy := fixture.Policy()
	policy.Name = "proxy"
	policy.Spec.Selector.MatchLabels = proxy.Labels
	policy.Spec.Engine = "postgresql-gateway"
	policy.Spec.Database = "pg"

	c := fixture.Client(fixture.Policy(), policy, first, fixture.Pod(1), pooler, proxy)
	all, _, err := inventory.New(c, agents{}, inventory.AgentLocation{}).Servers(t.Context(), "db")
	require.NoError(t, err)
	require.Equal(t, map[string][]string{"pooler": {"pg-0"}, "proxy": {"pg-0", "pg-1"}}, declaredLinks(all, all))
	require.False(t, slices.ContainsFunc(all, func(x inventory.Server) bool { return x.Database != "pg" }))
}

func TestTheHistoryOfAFormerGatewayHidesTexts(t *testing.T) {
	p := period{
		noText:  map[string]bool{"cards": true},
		engines: map[string]state.Engine{"cards": state.MySQL, "loans": state.MySQL, "proxy": state.MySQLGateway},
	}
	hides := func(policy, id string) bool {
		return p.hidesTexts(inventory.Server{Pod: pod("db", "a", ""), Policy: policy, Instance: &agentpb.Instance{Id: id}})
	}
	require.True(t, hides("proxy", "db/a/server"))
	require.True(t, hides("", "db/a/server:vtgate:3306"))
	require.False(t, hides("", "db/a/server:pgbouncer:6432"))
	require.False(t, hides("loans", "db/a/server"))
}
