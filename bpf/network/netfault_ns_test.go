package network

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestANewHostVethIsLeftToItsNetworkPluginAtFirst(t *testing.T) {
	a := &attachment{netGate: &netGate{}, links: map[int]bool{}, appeared: map[int]time.Time{}}
	veth := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Index: 9}}
	now := time.Now()
	a.rule.Sockets = &change.NetSockets{}
	require.False(t, a.tooNew(veth, now), "it existed when the fault started")
	a.links[2] = true
	require.True(t, a.tooNew(veth, now))
	require.False(t, a.tooNew(veth, now.Add(pluginGrace)))
	a.rule.Sockets = nil
	require.False(t, a.tooNew(veth, now), "inside a pod")
}

func TestAHostNetworkFaultEndsWithItsCgroup(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "db")
	require.NoError(t, os.Mkdir(dir, 0o700))
	r := change.NetRule{Namespace: &change.NetNamespace{}, Sockets: &change.NetSockets{Version: 1, Dir: dir}}
	n := NewNamespaceFaults("/proc")
	n.active[keyOf(&r)] = &namespaceFault{}
	require.Empty(t, n.Ended(r))
	require.NoError(t, os.Remove(dir))
	require.Contains(t, n.Ended(r), "has stopped")
}

func TestABridgeThatFiltersVLANsIsRejected(t *testing.T) {
	require.NoError(t, checkBridges([]netlink.Link{&netlink.Bridge{VlanFiltering: new(false)}}))
	require.ErrorContains(t, checkBridges([]netlink.Link{&netlink.Bridge{VlanFiltering: new(true)}}), "filters VLANs")
}
