package trend

import (
	"net/netip"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxClients is the number of addresses that a step keeps.
const maxClients = 128

// ClientsOf returns the sorted addresses that have a connection, or had one that sent a request. The list ends with
// state.LoadOther if it omits some.
func ClientsOf(traffic state.PeerTraffic, ended []state.ClientOutcome) []string {
	var clients []string
	for _, peer := range traffic.Peers {
		switch {
		case !peer.Address.IsValid():
			clients = append(clients, state.LoadOther)
		case peer.Connections > 0:
			clients = append(clients, peer.Address.Unmap().String())
		}
	}

	for _, outcome := range ended {
		address, err := netip.ParseAddr(outcome.Client)
		served := outcome.Stage == state.StageStatements
		if served && err == nil && !address.IsLoopback() {
			clients = append(clients, address.Unmap().String())
		}
	}
	return joinClients(nil, clients)
}

// joinClients modifies neither list.
func joinClients(all, more []string) []string {
	if len(more) == 0 || slices.Equal(all, more) {
		return all
	}

	joined := slices.Concat(all, more)
	slices.Sort(joined)
	joined = slices.Compact(joined)
	if len(joined) > maxClients {
		joined = append(joined[:maxClients], state.LoadOther)
	}
	return slices.Clip(joined)
}
