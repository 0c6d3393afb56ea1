package grants

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/deploy/probes"
)

func TestOnlyACheckThatPassedIsRecalled(t *testing.T) {
	onlyProbe := map[probes.Feature]bool{probes.Probe: true}
	withPlans := map[probes.Feature]bool{probes.Probe: true, probes.Plans: true}
	passes := NewPasses()
	passes.Remember("orders-0", []*agentpb.LoginFeature{
		{Name: string(probes.Probe)},
		{Name: string(probes.Plans), Missing: []*agentpb.MissingGrant{{Statement: "GRANT USAGE"}}},
	})

	features, ok := passes.Recall("orders-0", onlyProbe)
	require.True(t, ok)
	require.Len(t, features, 2)

	_, ok = passes.Recall("orders-1", onlyProbe)
	require.False(t, ok, "another server")

	_, ok = passes.Recall("orders-0", withPlans)
	require.False(t, ok, "the user may have added the grant since")

	passes.Remember("orders-0", []*agentpb.LoginFeature{{Name: string(probes.Probe), Unknown: "timeout"}})
	_, ok = passes.Recall("orders-0", onlyProbe)
	require.False(t, ok, "a later check replaces the pass")
}
