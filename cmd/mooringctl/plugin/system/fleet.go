package system

import (
	"context"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// fleetEntry is the part of a page.Instance that identifies a server.
type fleetEntry struct {
	Pod    string
	Engine state.Engine
}

// askController is FindServers for a user who has access to the namespace, but not to the agents. It reports whether
// the controller has answered.
func askController(ctx context.Context, c *plugin.Client, s *plugin.Session, pods []adopt.Pod) bool {
	if c.AllNamespaces {
		return false
	}

	var entries []fleetEntry
	if err := c.Query(ctx, s, s.Namespace, v1alpha1.DiagnosticQuerySpec{Type: v1alpha1.QueryFleet}, &entries); err != nil {
		return false
	}

	engines := map[string]state.Engine{}
	for _, entry := range entries {
		if !entry.Engine.Gateway() { // it needs no policy
			engines[entry.Pod] = entry.Engine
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
