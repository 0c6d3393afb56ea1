package injector

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/bpf/network"
)

// APIServer reports the addresses of the API server. pods.APIServer implements it.
type APIServer interface {
	Reachability() discovery.Reachability
}

// locateAPIServer returns the addresses that the API server advertises, and the one that the agent uses.
// It fails if none is known, because a network fault could then break a database's leader election.
func locateAPIServer(s APIServer, own netip.AddrPort) (discovery.Whereabouts, error) {
	r := s.Reachability()
	w := discovery.Whereabouts{Service: r.Where.Service, Machines: slices.Clone(r.Where.Machines)}
	if own.IsValid() && !slices.Contains(w.Machines, own) {
		w.Machines = append(w.Machines, own)
	}
	if len(w.Machines) == 0 {
		return w, fmt.Errorf("no API server address is known, so a network fault cannot exclude it; check the agent's connection to the API server and its RBAC role: %w", r.WhereErr)
	}
	return w, nil
}

// nodeAddresses returns every address from which the node may reach the pod of a rule. hostIPs are those in the status
// of its pods, which can be on any interface.
func nodeAddresses(procRoot string, r *change.NetRule, hostIPs []netip.Addr) ([]netip.Addr, error) {
	own, err := network.NodeAddresses()
	if err != nil {
		return nil, err
	}

	sources, err := network.RouteSources(procRoot, r)
	if err != nil {
		return nil, err
	}

	all := slices.Concat(own, sources, hostIPs)
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all), nil
}

// ControlPlaneCapability reports the API server addresses that network faults exclude.
func ControlPlaneCapability(r discovery.Reachability) state.Capability {
	c := state.Capability{Name: "api-server-spared", OK: len(r.Where.Machines) > 0}
	if !c.OK {
		c.Detail = "network faults exclude only the API server address that this agent uses, and pods might use others: " +
			units.OneLine(r.WhereErr)
		return c
	}

	var all []string
	for _, a := range r.Where.Service {
		all = append(all, a.String())
	}

	for _, a := range r.Where.Machines {
		all = append(all, a.String())
	}

	c.Detail = "network faults exclude the API server at " + strings.Join(all, ", ")
	return c
}
