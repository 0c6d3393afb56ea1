package page

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/query/querytest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestPagesShowRemoteMemoryAndTheCostOfMigrations(t *testing.T) {
	machine := query.Machine{
		Name:  "n1",
		Nodes: []query.NUMANode{{ID: 0}, {ID: 1}},
		Instances: []query.PlacedInstance{{
			Namespace:   "shop",
			Pod:         "orders-0",
			Policy:      "orders",
			PinnedTo:    "0",
			Bytes:       map[int32]int64{0: 96 << 30, 1: 3 << 30},
			RemoteBytes: new(int64(3 << 30)),
			Message:     "<b>widened",
			Migrations: []query.Migration{
				{To: 0, Cost: "migrating 3Gi takes about 9s"}, {To: 1, Cost: "it takes about 4h", NeedsForce: true},
			},
		}},
	}
	source := Source{Queries: querytest.Func(func(_ context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
		if spec.Type == v1alpha1.QueryNodes {
			return []query.NodeState{{Name: "n1"}}, nil
		}

		require.Contains(t, []string{"//n1", "shop/orders-0/"}, namespace+"/"+spec.Pod+"/"+spec.Node)
		return query.NUMA{Machines: []query.Machine{machine}}, nil
	})}

	for path, wanted := range map[string][]string{
		"/nodes/n1":                     {"Remote memory", "96Gi", "3Gi", `href="instances/shop/orders-0/numa"`, "&lt;b&gt;widened"},
		"/instances/shop/orders-0/numa": {"about 9s", "pin orders-0 -n shop --node 1 --force", "unpin orders-0 -n shop"},
	} {
		m, err := source.Page(t.Context(), &url.URL{Path: path}, time.Now())
		require.NoError(t, err)

		var html strings.Builder
		require.NoError(t, m.Render(&html))
		for _, part := range wanted {
			require.Contains(t, html.String(), part, path)
		}
		require.NotContains(t, html.String(), "--node 0 --force")
	}
}
