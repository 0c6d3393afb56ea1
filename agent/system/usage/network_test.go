package usage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestNetworkCountersAreFoundByName(t *testing.T) {
	r := &Reader{root: t.TempDir()}
	dir := filepath.Join(r.root, "7/net")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for name, text := range map[string]string{
		"snmp":    "Ip: OutSegs\nIp: 9\nTcp: MaxConn EstabResets OutSegs RetransSegs OutRsts\nTcp: -1 1 2 3 4\n",
		"netstat": "TcpExt: ListenOverflows ListenDrops\nTcpExt: 5 6\nMPTcpExt: ListenDrops\nMPTcpExt: 9\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	n, err := r.network(7)
	require.NoError(t, err)
	require.Equal(t, &state.NetworkUsage{
		ReceivedResets: 1, SentSegments: 2, RetransmittedSegments: 3, SentResets: 4, ListenOverflows: 5, ListenDrops: 6,
	}, n)

	n, err = r.network(8)
	require.NoError(t, err)
	require.Nil(t, n, "the process has exited")

	n, err = (&Reader{root: "/proc"}).network(os.Getpid())
	require.NoError(t, err)
	require.NotNil(t, n)
}
