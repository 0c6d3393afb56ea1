package usage

import (
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestRoundTripIgnoresIdleSocketsAndSmoothing(t *testing.T) {
	client := netip.MustParseAddrPort("10.0.0.7:40000")
	now := time.Now()
	var k tracked
	poll := func(s socket) state.PeerTraffic {
		s.cookie = 1
		s.client = client
		k.pending = state.PeerTraffic{}
		now = now.Add(time.Second)
		k.observe([]socket{s, {cookie: 2, client: netip.MustParseAddrPort("127.0.0.1:40000")}}, now)
		return k.pending
	}
	require.Zero(t, poll(socket{roundTrip: 8 * time.Millisecond, delivered: 10, retransmitted: 5}), "the first poll covers no interval")
	require.Equal(t,
		state.PeerTraffic{Polled: time.Second, Peers: []state.Peer{{Address: client.Addr(), Connections: 1, Retransmissions: 2}}},
		poll(socket{roundTrip: 8 * time.Millisecond, delivered: 10, retransmitted: 7}), "an idle socket has no sample")
	// One acknowledgement after 520 ms moves the smoothed value to 72 ms, and one after 8 ms back to 64 ms.
	require.Equal(t, 520*time.Millisecond, poll(socket{roundTrip: 72 * time.Millisecond, delivered: 11}).Peers[0].RoundTrip())
	require.Equal(t, 8*time.Millisecond, poll(socket{roundTrip: 64 * time.Millisecond, delivered: 12}).Peers[0].RoundTrip())
}

func TestSocketsArePolledOnlyForFaultsAndWatchers(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	in := &state.InstanceStatus{Instance: state.Instance{
		ID: "db", MainPID: os.Getpid(), HostNetwork: true, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)},
	}}
	var tracker PeerTracker
	tracker.Begin([]state.Instance{in.Instance})
	now := time.Now()
	polled := func(faults ...state.Fault) time.Duration {
		now = now.Add(time.Second)
		traffic, err := tracker.Take("/proc", in, faults, now)
		require.NoError(t, err)
		return traffic.Polled
	}
	s := NewSurveyor("/proc", WithPeerTracker(&tracker), WithClock(func() time.Time { return now }))
	for range 2 {
		now = now.Add(surveyEvery)
		_, err := s.connections(&in.Instance, &surveyed{})
		require.NoError(t, err)
	}

	require.Equal(t, surveyEvery, polled(), "surveys provide the baseline")
	require.Zero(t, polled())
	require.Zero(t, polled(state.Fault{Instance: "other", Phase: state.FaultActive}))
	require.Positive(t, polled(state.Fault{Instance: "db", Phase: state.FaultActive}))
	require.Equal(t, time.Second, polled(state.Fault{Instance: "db", Phase: state.FaultEnded, Ended: now}))
	require.Zero(t, polled(state.Fault{Instance: "db", Phase: state.FaultEnded, Ended: now.Add(-watchAfterFault)}))
	tracker.Watch("db", now)
	require.Positive(t, polled())
	now = now.Add(watchAfterRequest)
	require.Zero(t, polled())
}

func TestKernelReportsAcknowledgedSegments(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp4", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := l.Accept()
	require.NoError(t, err)
	defer server.Close()
	delivered := func() uint32 {
		sockets, err := dumpPorts("/proc", &state.Instance{MainPID: os.Getpid()}, []uint16{uint16(l.Addr().(*net.TCPAddr).Port)})
		require.NoError(t, err)
		require.Len(t, sockets, 1)
		return sockets[0].delivered
	}
	before := delivered()
	for range 3 {
		for _, pair := range [][2]net.Conn{{server, client}, {client, server}} {
			_, err = pair[0].Write([]byte("x"))
			require.NoError(t, err)
			_, err = pair[1].Read(make([]byte, 1))
			require.NoError(t, err)
		}
	}
	require.Equal(t, before+3, delivered())
}

func TestResetsAndFailedConnectsIncludeInjectedOnes(t *testing.T) {
	var k tracked
	count := func(network state.NetworkUsage, hits uint64) {
		in := &state.InstanceStatus{Instance: state.Instance{ID: "db"}, Usage: &state.Usage{Network: &network}}
		k.count(in, []state.Fault{
			{UID: "a", Instance: "db", Kind: "net-refuse", Hits: hits}, {UID: "b", Instance: "db", Kind: "net-reset", Hits: 2 * hits},
			{UID: "c", Instance: "other", Kind: "net-reset", Hits: hits},
		})
	}
	count(state.NetworkUsage{ReceivedResets: 100, ListenDrops: 200}, 5)
	require.Zero(t, k.pending)
	count(state.NetworkUsage{ReceivedResets: 101, ListenDrops: 203}, 15)
	require.Equal(t, state.PeerTraffic{Counted: true, Resets: 21, FailedConnects: 13}, k.pending)
}
