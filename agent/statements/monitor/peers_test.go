package monitor

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/activity"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestAPeerNamesTheClientWithoutIdentifyingTheSession(t *testing.T) {
	const connection = 9
	peer := probe.Peer{Address: testClient(connection)}
	k := newKeeping(t)
	k.Session(&probe.Session{ID: "a", Event: probe.SessionLogin, Connection: connection, User: "eve"})

	k.Record(&probe.Record{ID: "a", Slow: true, Connection: connection, Peer: peer})
	k.Record(&probe.Record{ID: "a", Slow: true, Connection: connection})
	k.Session(&probe.Session{ID: "a", Event: probe.SessionRefused, Connection: connection, User: "bob", Peer: peer})
	k.records.LongTransaction("a", connection, netip.AddrPort{}, k.re.identity("a", connection, netip.AddrPort{}, peer))

	var got []string
	for _, r := range k.kept {
		got = append(got, r.Kind+" "+r.User+" "+r.Client)
	}
	require.Equal(t, []string{"slow eve 10.0.0.1:10", "slow eve ", "refused bob 10.0.0.1:10", "transaction eve 10.0.0.1:10"}, got)
}

func TestTheNetworkOfAPeerIsChecked(t *testing.T) {
	k := newKeeping(t)
	k.events.access = k.re
	k.re.access.Watch(map[string]activity.AccessRule{"a": {ExpectedNetworks: "192.168.0.0/16"}})

	for _, peer := range []probe.Peer{{Address: testClient(9)}, {Local: true}} {
		k.Session(&probe.Session{ID: "a", Event: probe.SessionLogin, Connection: 9, User: "eve", Peer: peer})
	}

	events, totals := k.re.access.Take("a")
	require.Equal(t, map[string]uint64{state.AccessLogin: 1}, totals)
	require.Equal(t, "10.0.0.1", events[0].Session.Client)
}
