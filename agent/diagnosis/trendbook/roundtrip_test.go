package trendbook

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestIdleConnectionsDoNotProlongANetworkDelay(t *testing.T) {
	const (
		slow = 400 * time.Millisecond
		fast = time.Millisecond
	)
	pool := state.Peer{Address: netip.MustParseAddr("10.0.0.1"), Connections: 2}
	replica := state.Peer{Address: netip.MustParseAddr("10.0.0.2"), Connections: 1}
	using := func(p state.Peer, rtt time.Duration) state.Peer {
		p.RoundTripSum = rtt * time.Duration(p.Connections)
		p.Samples = p.Connections
		return p
	}
	polled := func(peers ...state.Peer) state.PeerTraffic {
		return state.PeerTraffic{Polled: time.Second, Peers: peers}
	}
	b := NewBook()
	now := time.Now()
	add := func(kernel time.Duration, traffic state.PeerTraffic) {
		in := state.InstanceStatus{Instance: state.Instance{ID: "db"}, PeerTraffic: traffic}
		in.Usage = &state.Usage{Survey: &state.Survey{Connections: &state.Connections{MeanRoundTrip: kernel}}}
		b.Add(&state.Snapshot{Time: now, Instances: []state.InstanceStatus{in}})
		now = now.Add(trend.Step)
	}
	add(fast, state.PeerTraffic{})
	for _, c := range []struct {
		name    string
		kernel  time.Duration
		traffic state.PeerTraffic
		want    time.Duration
	}{
		{"no peers are known yet", slow, state.PeerTraffic{}, slow},
		{"the network is slow", slow, polled(using(pool, slow), using(replica, slow)), slow},
		{"between two surveys of a slow network", slow, state.PeerTraffic{}, slow},
		{"it has recovered, and the pool is idle", slow, polled(pool, using(replica, fast)), fast},
		{"between two surveys of a fast network", slow, state.PeerTraffic{}, fast},
		{"all connections are idle", slow, polled(pool, replica), 0},
		{"only a distant replica is in use", fast, polled(pool, using(replica, slow)), fast},
		{"all clients use loopback", fast, polled(), fast},
	} {
		add(c.kernel, c.traffic)
		step, ok := b.Last("db")
		require.True(t, ok, c.name)
		assert.Equal(t, c.want, step.Activity.RoundTrip, c.name)
	}
}
