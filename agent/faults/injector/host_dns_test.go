package injector

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestDNSFaultsOnTheHostNetworkNeedARemoteServer(t *testing.T) {
	proc := t.TempDir()
	root := filepath.Join(proc, "7/root")
	require.NoError(t, os.MkdirAll(filepath.Join(root, "etc"), 0o700))
	require.NoError(t, os.Symlink("/stub.conf", filepath.Join(root, "etc/resolv.conf")))
	r := &change.NetRule{
		Namespace: &change.NetNamespace{PID: 7}, Sockets: &change.NetSockets{}, DNSCode: 2,
		Spared: []netip.Addr{netip.MustParseAddr("10.0.0.1")},
	}
	check := func(conf string) error {
		require.NoError(t, os.WriteFile(filepath.Join(root, "stub.conf"), []byte(conf), 0o600))
		return checkHostDNS(proc, r)
	}
	require.ErrorContains(t, checkHostDNS(proc, r), "on its own node")
	require.ErrorContains(t, check("nameserver 127.0.0.53\nnameserver 10.0.0.1\n"), "on its own node")
	require.NoError(t, check("search example.com\nnameserver 10.0.0.2\n"))
	r.Peers = []netip.Prefix{netip.MustParsePrefix("10.96.0.10/32")}
	require.ErrorContains(t, checkHostDNS(proc, r), "remove peers")
	r.Sockets = nil
	require.NoError(t, checkHostDNS(proc, r))
}
