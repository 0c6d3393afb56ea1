package usage

import (
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// The sockets are real. The namespace's counters are not, because other programs move them.
func TestSocketsAreDumpedOnlyForAReason(t *testing.T) {
	root := t.TempDir()
	now := time.Now()
	require.NoError(t, os.MkdirAll(root+"/7/net", 0o700))
	require.NoError(t, os.Symlink("/proc/self/ns", root+"/7/ns"))
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	accepted := 0
	connect := func() net.Conn {
		accepted++
		client, err := net.Dial("tcp4", l.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { client.Close() })
		server, err := l.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { server.Close() })
		return server
	}
	in := state.Instance{ID: "a", MainPID: 7, Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)}}
	peers := &PeerTracker{}
	k := &surveyed{}
	peers.Begin([]state.Instance{in})
	s := NewSurveyor(root, WithClock(func() time.Time { return now }), WithPeerTracker(peers))
	began := now
	survey := func(open, segments, retransmitted int) string {
		table := fmt.Appendln(nil, "Tcp: CurrEstab PassiveOpens OutSegs RetransSegs\nTcp:", open, accepted, segments, retransmitted)
		require.NoError(t, os.WriteFile(root+"/7/net/snmp", table, 0o600))
		now = now.Add(surveyEvery)
		before := k.list.summary
		c, err := s.connections(&in, k)
		require.NoError(t, err)
		require.Equal(t, open, c.Count)
		require.Positive(t, c.MeanRoundTrip)
		switch {
		case c == before:
			return "nothing"
		case k.list.dumped.Equal(now):
			return "dump"
		}
		return "lookup"
	}
	first := connect()
	require.Equal(t, "dump", survey(1, 1, 0))
	require.Equal(t, "nothing", survey(1, 1, 0))
	require.Equal(t, "lookup", survey(1, 2, 0))
	now = now.Add(maxDumpAge)
	require.Equal(t, "lookup", survey(1, 3, 100), "the list is complete")
	accepted++
	require.Equal(t, "dump", survey(1, 4, 100), "a small node follows every change")

	s.kept["neighbor"] = &surveyed{last: &state.Survey{Connections: &state.Connections{Count: 100_000}}}
	accepted++
	require.Equal(t, "lookup", survey(1, 5, 100), "a health check")
	require.Equal(t, "dump", survey(1, 6, 200), "retransmissions")
	require.NoError(t, first.Close())
	second := connect()
	require.Equal(t, "dump", survey(1, 7, 200), "a replaced pool")
	for range 19 {
		connect()
	}
	require.Equal(t, "dump", survey(20, 8, 200), "a larger pool")
	require.NoError(t, second.Close())
	connect()
	require.Equal(t, "lookup", survey(20, 9, 200), "one replaced connection")
	now = now.Add(maxDumpAge)
	require.Equal(t, "dump", survey(20, 9, 200))
	require.Equal(t, "nothing", survey(20, 9, 200))

	in.HostNetwork = true
	for _, c := range []struct {
		descriptors int
		want        string
	}{{0, "dump"}, {30, "dump"}, {31, "lookup"}, {40, "dump"}} {
		accepted++
		require.NoError(t, os.WriteFile(root+"/7/fd", make([]byte, c.descriptors), 0o600))
		require.Equal(t, c.want, survey(20, 9, 200), "%d descriptors", c.descriptors)
	}
	require.Equal(t, now.Sub(began)-surveyEvery, peers.instances["a"].pending.Polled, "guards have no gap")
}
