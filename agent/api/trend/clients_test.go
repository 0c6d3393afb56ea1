package trend

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func connectedPeers(first, count int) state.PeerTraffic {
	var traffic state.PeerTraffic
	for i := first; i < first+count; i++ {
		address := netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})
		traffic.Peers = append(traffic.Peers, state.Peer{Address: address, Connections: 1})
	}
	return traffic
}

func TestClientsAreThoseThatWereServed(t *testing.T) {
	served := state.Outcome{Stage: state.StageStatements}
	ended := []state.ClientOutcome{
		{Client: "10.0.0.1", Outcome: served},
		{Client: "10.0.0.7", Outcome: served},
		{Client: "127.0.0.1", Outcome: served},
		{Client: "10.0.0.8", Outcome: state.Outcome{Stage: state.StageLogin}},
	}
	require.Equal(t, []string{"10.0.0.1", "10.0.0.2", "10.0.0.7"}, ClientsOf(connectedPeers(1, 2), ended))
}

func TestMergedStepsSayThatTheyOmitClients(t *testing.T) {
	first := Summary{Clients: ClientsOf(connectedPeers(0, 100), nil)}
	second := Summary{Clients: ClientsOf(connectedPeers(100, 100), nil)}
	require.NotContains(t, first.Clients, state.LoadOther)

	merged := Merge([]Summary{first, second}, 0)
	require.Len(t, merged.Clients, maxClients+1)
	require.Equal(t, state.LoadOther, merged.Clients[maxClients])
	require.Len(t, first.Clients, 100)
}
