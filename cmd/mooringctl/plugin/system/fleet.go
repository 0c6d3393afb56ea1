package system

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// askController is FindServers for a user who has access to the namespace, but not to the agents. It reports whether
// the controller has answered.
func askController(ctx context.Context, c *plugin.Client, s *plugin.Session, pods []adopt.Pod) bool {
	if c.AllNamespaces {
		return false
	}

	entries, err := query.KindFleet.Ask(ctx, c.Queries(s), s.Namespace, query.FleetRequest{})
	if err != nil {
		return false
	}

	engines := map[string]state.Engine{}
	for _, entry := range entries {
		engine := state.Engine(entry.Engine)
		if !engine.Gateway() { // it needs no policy
			engines[entry.Pod] = engine
		}
	}
	for i := range pods {
		if engine := engines[pods[i].Name]; engine != "" {
			pods[i].Scanned = true
			pods[i].Servers = []adopt.Server{{Engine: engine}}
		}
	}
	return true
}
