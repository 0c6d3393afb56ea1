package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestGatewayInTheContainerOfADatabase(t *testing.T) {
	all := []state.Instance{
		{ID: "db", Pod: "a", Engine: state.PostgreSQL, MainPID: 2, PIDs: []int{1, 2, 3}, Cgroup: state.Cgroup{Version: 2, ID: 7},
			Declared: &state.Declared{Statements: state.StatementsPolicy{Set: true, NoText: true}}},
		{ID: "sidecar", Pod: "a", Engine: state.PgBouncer, MainPID: 3, PIDs: []int{3}},
		{ID: "apart", Pod: "b", Engine: state.PgBouncer, MainPID: 4, PIDs: []int{4}},
	}
	w := withoutGateways(watched(&all[0], state.StatementsPolicy{}), &all[0], all)
	require.Zero(t, w.CgroupID)
	require.Equal(t, []int{1, 2}, w.PIDs)
	require.Equal(t, []int{1, 2, 3}, all[0].PIDs, "faults still see the whole container")

	require.True(t, hideGatewayTexts(state.StatementsPolicy{}, &all[1], all).NoText)
	all[0].Declared.Statements.NoText = false
	require.False(t, hideGatewayTexts(state.StatementsPolicy{}, &all[1], all).NoText)
	require.True(t, hideGatewayTexts(state.StatementsPolicy{}, &all[2], all).NoText, "its database's policy is unknown")
	require.False(t, hideGatewayTexts(state.StatementsPolicy{}, &state.Instance{Engine: state.Mongos}, all).NoText)
}

func TestEnforcedAuditCoversASidecarGateway(t *testing.T) {
	mo := Monitor{
		defaults: state.StatementsPolicy{Audit: state.AuditWrite, KeepAgentAudit: true},
		instances: []state.Instance{
			{Pod: "a", Declared: &state.Declared{Statements: state.StatementsPolicy{Set: true, DigestsOff: true}}},
			{Pod: "a", Engine: state.PgBouncer},
		},
	}
	require.Equal(t, mo.defaults, mo.policyOf(&mo.instances[1]))
}

func TestAGatewayFollowsItsDatabase(t *testing.T) {
	var mo Monitor
	in := &state.Instance{Pod: "a", Engine: state.VTGate, GatewayTexts: &state.GatewayTexts{}}
	require.False(t, mo.policyOf(in).NoText, "it needs no policy of its own")
	in.Declared = &state.Declared{Statements: state.StatementsPolicy{Set: true, NoText: true}}
	require.True(t, mo.policyOf(in).NoText, "its policy can hide more")
	in.Declared.Statements.NoText = false
	in.GatewayTexts.NoText = true
	require.True(t, mo.policyOf(in).NoText, "its policy cannot show more")
}
