//go:build kernelv1

package network

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

const netClassRoot = "/sys/fs/cgroup/net_cls"

func netClassCgroup(t *testing.T) string {
	dir, err := os.MkdirTemp(netClassRoot, "db")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.Remove(dir)) })
	return dir
}

func TestV1HostNetworkFaults(t *testing.T) {
	if os.Getenv(hostServerEnv) != "" {
		runHostServer()
	}
	testHostNetwork(t, 1, func() string { return netClassCgroup(t) })
}

func TestV1HostNetworkFaultsForLinux419(t *testing.T) {
	useLegacyBuilds(t)
	TestV1HostNetworkFaults(t)
}

// The classifiers for Linux 4.19 see the class of the running process, but not the socket.
func TestV1SocketOwnersForLinux419(t *testing.T) {
	if os.Getenv(hostServerEnv) != "" {
		runHostServer()
	}
	useLegacyBuilds(t)
	startHostNetwork(t)
	db := startHostServer(t, 1, netClassCgroup(t), ":6001")
	n := newNamespaceFaults(t)
	require.NoError(t, db.do("dial", "replication", "tcp", remoteIP+":5432", replyLimit))

	t.Run("a connection of the kernel, as for NFS, is not the instance's", func(t *testing.T) {
		shared := dialFrom(t, "", "tcp", remoteIP+":5432")
		r := inject(t, n, db.rule(change.NetRule{LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets}))
		var err error
		proc.OnDiscardedThread(func() {
			join := func(dir string) error {
				return os.WriteFile(filepath.Join(dir, "tasks"), []byte(strconv.Itoa(unix.Gettid())), 0)
			}
			err = errors.Join(join(r.Sockets.Dir), roundTrip(shared, replyLimit), join(netClassRoot))
		})
		require.NoError(t, err)
		require.Zero(t, hitsOf(t, n, r))
	})
	t.Run("a socket of another namespace can have the cookie of the instance's", func(t *testing.T) {
		addNamespace(t, "stacked")
		ipBatch(t, "", "link add eth0 link nic netns stacked type macvlan mode bridge")
		ipBatch(t, "stacked", "addr add 10.61.0.3/24 dev eth0", "link set eth0 up")
		neighbor := dialFrom(t, "stacked", "tcp", remoteIP+":5432")
		raw, err := neighbor.(*net.TCPConn).SyscallConn()
		require.NoError(t, err)
		var cookie uint64
		require.NoError(t, raw.Control(func(fd uintptr) { cookie, err = unix.GetsockoptUint64(int(fd), unix.SOL_SOCKET, unix.SO_COOKIE) }))
		require.NoError(t, err)
		r := inject(t, n, db.rule(change.NetRule{LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets}))
		require.NoError(t, n.active[keyOf(&r)].objs.NetSockets.Put(cookie, netfaultNetSocket{Own: 1}))
		require.NoError(t, roundTrip(neighbor, replyLimit))
		require.Zero(t, hitsOf(t, n, r))
	})
	t.Run("an open connection is found under translated addresses", func(t *testing.T) {
		r := inject(t, n, db.rule(change.NetRule{LossPPM: allPackets}))
		// After a translation, the flow on the interface is not the one that the agent has stored.
		flows := n.active[keyOf(&r)].objs.NetFlows
		require.NoError(t, kernel.DeleteFunc(flows, func(netfaultNetFlow, *uint32) bool { return true }))
		require.ErrorContains(t, db.do("echo", "replication", silence), "timeout")
	})
	t.Run("the outer packet of a tunnel is not hit again", func(t *testing.T) {
		const vxlan = "link add overlay up type vxlan id 1 dstport 4789 remote "
		ipBatch(t, "", vxlan+remoteIP, "addr add 10.61.3.1/24 dev overlay")
		t.Cleanup(func() { ipBatch(t, "", "link del overlay") })
		ipBatch(t, "remote", vxlan+nodeIP, "addr add 10.61.3.2/24 dev overlay")
		r := inject(t, n, db.rule(change.NetRule{Delay: time.Millisecond, Delayed: change.Egress}))
		require.NoError(t, db.do("dial", "tunneled", "udp", "10.61.3.2:9", replyLimit))
		for range 3 {
			require.Error(t, db.do("echo", "tunneled", silence), "nothing listens there")
		}
		var flow netfaultNetFlow
		var ports []uint16
		for all := n.active[keyOf(&r)].objs.NetFlows.Iterate(); all.Next(&flow, new(uint32)); {
			ports = append(ports, flow.RemotePort)
		}
		require.ElementsMatch(t, []uint16{5432, 9}, ports)
	})
}
