//go:build kernel

package network

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// The host's end of the veth pair of startLocalPod, and the addresses of both ends in three networks.
const (
	hostLink     = "host0"
	hostIP       = "10.77.0.1"
	podIP        = "10.77.0.2"
	secondHostIP = "10.78.0.1"
	secondPodIP  = "10.78.0.2"
	hostIPv6     = "fd77::1"
	podIPv6      = "fd77::2"
)

// startLocalPod returns a pod whose only interface leads to the test's own namespace.
func startLocalPod(t *testing.T) *testPod {
	t.Helper()
	pod := startTestPod(t, "pod")
	ipBatch(t, "", "link add "+hostLink+" up type veth peer name eth0 netns pod", "addr add "+hostIP+"/24 dev "+hostLink,
		"addr add "+secondHostIP+"/24 dev "+hostLink, "addr add "+hostIPv6+"/64 nodad dev "+hostLink)
	t.Cleanup(func() { ipBatch(t, "", "link del "+hostLink) })
	ipBatch(t, pod.name, "link set eth0 up", "addr add "+podIP+"/24 dev eth0",
		"addr add "+secondPodIP+"/24 dev eth0", "addr add "+podIPv6+"/64 nodad dev eth0")
	return pod
}

func (p *testPod) tc(t *testing.T, command string) {
	t.Helper()
	runIn(t, p.name, "", strings.Fields("tc "+command)...)
}

// growReceiveBuffer keeps a socket from dropping a burst of datagrams when its reader is slow.
func growReceiveBuffer(t *testing.T, c *net.UDPConn) {
	t.Helper()
	raw, err := c.SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 16<<20) }))
	require.NoError(t, err)
}

// ports selects only the path's datagrams, so that the kernel's own packets do not count as hits.
func (u *udpPath) ports() []uint16 {
	return []uint16{u.client.RemoteAddr().(*net.UDPAddr).AddrPort().Port()}
}

// burst sends n datagrams without waiting for replies.
func (u *udpPath) burst(t *testing.T, n int) {
	t.Helper()
	for range n {
		_, err := u.client.Write([]byte{0})
		require.NoError(t, err)
	}
}

// readReplies waits for n replies.
func (u *udpPath) readReplies(t *testing.T, n int) {
	t.Helper()
	require.NoError(t, u.client.SetReadDeadline(time.Now().Add(replyLimit)))
	for i := range n {
		_, err := u.client.Read(make([]byte, 1))
		require.NoError(t, err, "reply %d of %d", i+1, n)
	}
}

// countReplies returns the number of unread replies. It sends a marker after them, so no fault may be active.
func (u *udpPath) countReplies(t *testing.T) (count int) {
	t.Helper()
	const marker = "end"
	_, err := u.client.Write([]byte(marker))
	require.NoError(t, errors.Join(err, u.client.SetReadDeadline(time.Now().Add(replyLimit))))
	for buf := make([]byte, len(marker)); ; count++ {
		n, err := u.client.Read(buf)
		require.NoError(t, err)
		if string(buf[:n]) == marker {
			return count
		}
	}
}

func (u *udpPath) awaitReceived(t *testing.T, n int64) {
	t.Helper()
	require.Eventually(t, func() bool { return u.received.Load() >= n }, replyLimit, time.Millisecond)
}

func awaitHits(t *testing.T, n *NamespaceFaults, r change.NetRule, hits uint64) {
	t.Helper()
	require.Eventually(t, func() bool { return hitsOf(t, n, r) >= hits }, replyLimit, time.Millisecond)
}

// startTCPEcho starts an echo server in a namespace.
func startTCPEcho(t *testing.T, namespace, ip string) netip.AddrPort {
	t.Helper()
	var l net.Listener
	require.NoError(t, insideOf(namespace, func() (err error) {
		l, err = net.Listen("tcp", net.JoinHostPort(ip, "0"))
		return err
	}))
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	go serveEcho(l)
	return netip.MustParseAddrPort(l.Addr().String())
}

// echoTCP connects from a namespace to an echo server and exchanges one message.
func echoTCP(namespace string, server netip.AddrPort, limit time.Duration) error {
	return insideOf(namespace, func() error {
		c, err := dialQuietly("tcp", server.String(), limit)
		if err != nil {
			return err
		}
		defer c.Close()
		return roundTrip(c, limit)
	})
}

func prefixes(all ...string) (out []netip.Prefix) {
	for _, p := range all {
		out = append(out, netip.MustParsePrefix(p))
	}
	return out
}
