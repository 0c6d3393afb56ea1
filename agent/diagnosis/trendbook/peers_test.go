package trendbook

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestStepsKeepTheSlowestPeers(t *testing.T) {
	traffic := state.PeerTraffic{Polled: time.Second, Counted: true, Resets: 1}
	for i := range 20 {
		traffic.Peers = append(traffic.Peers, state.Peer{
			Address:      netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}),
			RoundTripSum: time.Duration(i) * time.Millisecond,
			Samples:      1,
			Connections:  1,
		})
	}

	b := NewBook()
	start := time.Now()
	for tick := range 21 {
		b.Add(&state.Snapshot{
			Time:      start.Add(time.Duration(tick) * time.Second),
			Instances: []state.InstanceStatus{{Instance: state.Instance{ID: "db"}, PeerTraffic: traffic}},
		})
	}

	step, ok := b.Last("db")
	require.True(t, ok)
	got := step.PeerTraffic
	require.Equal(t, trend.Step, got.Polled)
	require.EqualValues(t, 10, got.Resets)
	require.Len(t, got.Peers, 8)
	require.Equal(t, 19*time.Millisecond, got.Peers[0].RoundTrip())
	require.Equal(t, state.Peer{RoundTripSum: 780 * time.Millisecond, Samples: 130, Connections: 13}, got.Peers[7])
}
