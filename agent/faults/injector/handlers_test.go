package injector

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestExcludedAddressCannotBeTheOnlyPeer(t *testing.T) {
	node := netip.MustParseAddr("10.0.0.1")
	api := netip.MustParseAddr("10.0.0.2")
	other := netip.MustParseAddr("10.0.0.3")
	h := &netHandler{excluded: func(*change.NetRule) ([]netip.Addr, []netip.AddrPort, error) {
		return []netip.Addr{node, api}, nil, nil
	}}
	alone := func(all ...netip.Addr) *change.NetRule {
		r := &change.NetRule{}
		for _, a := range all {
			r.Peers = append(r.Peers, netip.PrefixFrom(a, a.BitLen()))
		}
		return r
	}
	require.ErrorContains(t, h.setExclusions(alone(api)), "all peers are addresses of this node or the control plane")
	require.ErrorContains(t, h.setExclusions(alone(api, node)), "specify other peers")
	for _, r := range []*change.NetRule{alone(), alone(api, other), {Peers: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}}} {
		require.NoError(t, h.setExclusions(r))
		require.Equal(t, []netip.Addr{node, api}, r.Spared)
	}
}

// TestFilesAreOnTheVolumeOfTheData has a data directory with links out of it, to what is a file
// system of its own on every machine.
func TestFilesAreOnTheVolumeOfTheData(t *testing.T) {
	const elsewhere = "/proc/sys"
	proc := t.TempDir()
	data := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(proc, "42"), 0o700))
	require.NoError(t, os.Symlink("/", filepath.Join(proc, "42/root")))
	require.NoError(t, os.Mkdir(filepath.Join(data, "base"), 0o700))
	require.NoError(t, os.Symlink(elsewhere, filepath.Join(data, "pg_wal")))
	stat := func(path string) (st unix.Stat_t) {
		require.NoError(t, unix.Stat(path, &st))
		return st
	}
	h := &ioHandler{procRoot: proc}
	rule := func(path string, anywhere bool) *change.IORule {
		volume := stat(data).Dev
		return &change.IORule{Path: path, PID: 42, Major: unix.Major(volume), Minor: unix.Minor(volume), Elsewhere: anywhere}
	}

	r := rule(filepath.Join(data, "base"), false)
	require.NoError(t, h.locate(r))
	require.Equal(t, stat(filepath.Join(data, "base")).Ino, r.Inode)
	require.ErrorContains(t, h.locate(rule(filepath.Join(data, "pg_wal"), false)), "specify a path on the data volume")

	r = rule(filepath.Join(data, "pg_wal"), true)
	require.NoError(t, h.locate(r), "logs have a volume of their own")
	require.Equal(t, stat(elsewhere).Ino, r.Inode)
	require.Equal(t, stat(elsewhere).Dev, unix.Mkdev(r.Major, r.Minor))

	r = rule("/", true)
	r.Major = 0
	r.Minor = 0
	require.ErrorContains(t, h.locate(r), "which the instance shares")
}
