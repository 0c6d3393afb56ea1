package incidents

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestAComparisonEndsWithoutTheController(t *testing.T) {
	h := &trendbook.History{}
	now := time.Now()
	for age := time.Minute; age > 0; age -= trend.Step {
		h.Points = append(h.Points,
			trend.Summary{Start: now.Add(-age), Length: trend.Step, Statements: true, Total: trend.Counts{Calls: 9000}})
	}

	idle := &agentpb.ShardLoad{Length: 1, Waits: make([]float32, len(state.WaitClasses()))}
	var peers Peers
	found := func(after time.Duration) []explain.Finding {
		return peers.Judge("db", now.Add(after))(explain.Page{To: now}, h).Findings
	}
	peers.Set(map[string]*agentpb.ShardComparison{"db": {Peers: 1, CallShare: 1, Median: idle}}, now)
	require.Len(t, found(comparisonLifetime), 1)
	require.Empty(t, found(comparisonLifetime+time.Second))
	peers.Set(nil, now)
	require.Empty(t, found(0))
}
