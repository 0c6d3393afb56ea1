package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/internal/recordstore"
	"github.com/mooring-dev/mooring/agent/record"
	"github.com/mooring-dev/mooring/agent/trend"
)

func TestANewInstanceLacksNothingFromTheAgentsDowntime(t *testing.T) {
	now := time.Now()
	g := recordstore.Gap{Reason: record.GapStopped, Since: now.Add(-time.Minute), Until: now}
	require.True(t, precedesInstance(g, trend.Identity{First: now.Add(-time.Second)}))
	require.False(t, precedesInstance(g, trend.Identity{First: now.Add(-time.Hour)}))

	g.Reason = agentpb.GapDamaged
	require.False(t, precedesInstance(g, trend.Identity{First: now}))
}
