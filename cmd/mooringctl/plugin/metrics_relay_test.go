package plugin

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWaitingRequestsShareAQuery(t *testing.T) {
	var r MetricsRelay
	join := func(node, prefix string) *relayedQuery {
		return r.join(t.Context(), nil, "system", node, []string{prefix})
	}

	first := join("node-0", "a")
	require.Empty(t, join("", "a").selection.Nodes, "the controller has a query of its own")
	for i := 1; i < maxRelayedNodes; i++ {
		require.Same(t, first, join(fmt.Sprint("node-", i), "a"))
	}

	second := join("one-more", "a")
	require.NotSame(t, first, second)
	require.NotSame(t, second, join("other-metrics", "b"))
}
