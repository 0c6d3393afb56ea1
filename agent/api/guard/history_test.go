package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestOnlyAPrimaryMayStopReportingItsLag(t *testing.T) {
	const unknown = "the replication lag was unknown for 20s: the replica has stopped replicating, or does not answer the active probe"
	at := func(seconds int) *timestamppb.Timestamp {
		return timestamppb.New(noon.Add(time.Duration(seconds) * time.Second))
	}
	replica := &agentpb.RoleStep{Since: at(-60), Up: new(true), Role: state.RoleReplica}
	down := &agentpb.RoleStep{Since: at(12), Up: new(false)}
	promoted := &agentpb.RoleStep{Since: at(25), Up: new(true), Role: state.RolePrimary}

	for name, c := range map[string]struct {
		roles  []*agentpb.RoleStep
		broken string
	}{
		"replication stops":                  {[]*agentpb.RoleStep{replica}, unknown},
		"the server is down":                 {[]*agentpb.RoleStep{replica, down}, unknown},
		"the probe stops":                    {[]*agentpb.RoleStep{replica, {Since: at(12)}}, unknown},
		"it is promoted within the window":   {[]*agentpb.RoleStep{replica, down, promoted}, ""},
		"the probe has no result until then": {[]*agentpb.RoleStep{{Since: at(35), Role: state.RoleReplica}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			step := durationpb.New(10 * time.Second)
			history := &agentpb.HistoryReply{Roles: c.roles, Steps: []*agentpb.HistoryStep{
				{Start: at(0), Length: step, Replication: &agentpb.CountedReplication{Delay: durationpb.New(time.Second)}},
				{Start: at(10), Length: step},
				{Start: at(20), Length: step},
			}}
			lag := crdtypes.GuardStatus{Figure: crdtypes.GuardReplicationDelay, Limit: "5s", For: "20s"}

			v, err := Evaluate(&lag, measure.Steps(history), noon, noon, at(30).AsTime())
			require.NoError(t, err)
			require.Equal(t, c.broken, v.Broken)
			require.Equal(t, 1.0, v.Worst)
		})
	}
}
