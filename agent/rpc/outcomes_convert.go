package rpc

import (
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// endedToPB returns nil if the outcomes of connections are not measured.
func endedToPB(ended state.RecentOutcomes) *agentpb.EndedConnections {
	if ended.Period == 0 {
		return nil
	}
	r := &agentpb.EndedConnections{Period: durationpb.New(ended.Period)}
	for _, o := range ended.Clients {
		r.Clients = append(r.Clients, &agentpb.ClientOutcome{
			Client: o.Client, Stage: string(o.Stage), EndedBy: string(o.EndedBy), Result: string(o.Result),
			Code: o.Code, Count: o.Count,
		})
	}
	return r
}
