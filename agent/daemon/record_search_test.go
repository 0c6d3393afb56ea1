package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

func TestANewInstanceLacksNothingFromTheAgentsDowntime(t *testing.T) {
	now := time.Now()
	g := recordstore.Gap{Reason: record.GapStopped, Since: now.Add(-time.Minute), Until: now}
	require.True(t, precedesInstance(g, trend.Identity{First: now.Add(-time.Second)}))
	require.False(t, precedesInstance(g, trend.Identity{First: now.Add(-time.Hour)}))

	g.Reason = agentpb.GapDamaged
	require.False(t, precedesInstance(g, trend.Identity{First: now}))
}
