//go:build kernel

package network

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// dnsPath is a name server's socket on the host and a resolver's socket in a pod.
type dnsPath struct{ server, resolver net.PacketConn }

func startDNSPath(t *testing.T, pod *testPod) dnsPath {
	listen := func(namespace, address string) (c net.PacketConn) {
		require.NoError(t, insideOf(namespace, func() (err error) {
			c, err = net.ListenPacket("udp4", address)
			return err
		}))
		t.Cleanup(func() { require.NoError(t, c.Close()) })
		return c
	}
	return dnsPath{listen("", hostIP+":53"), listen(pod.name, podIP+":0")}
}

// respond sends a response and returns what the resolver receives.
func (d dnsPath) respond(response string, limit time.Duration) (string, error) {
	_, err := d.server.WriteTo([]byte(response), d.resolver.LocalAddr())
	if err := errors.Join(err, d.resolver.SetReadDeadline(time.Now().Add(limit))); err != nil {
		return "", err
	}
	buf := make([]byte, 512)
	n, _, err := d.resolver.ReadFrom(buf)
	return string(buf[:n]), err
}

func (d dnsPath) requireResponse(t *testing.T, sent, want string) {
	t.Helper()
	got, err := d.respond(sent, replyLimit)
	require.NoError(t, err, "the kernel drops a response with an incorrect checksum")
	require.Equal(t, want, got)
}

func TestNamespaceFaultsOfDNS(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	dns := startDNSPath(t, pod)
	other := pod.path(t, "", podIP)
	// The header counts one record in each section.
	const response = "\x07\x07\x81\x80\x00\x01\x00\x01\x00\x01\x00\x01rest"
	dns.requireResponse(t, response, response)

	t.Run("an error keeps the ID, the flags and the question", func(t *testing.T) {
		r := inject(t, n, pod.rule(change.NetRule{DNSCode: 3}))
		dns.requireResponse(t, response, "\x07\x07\x81\x83\x00\x01\x00\x00\x00\x00\x00\x00rest")
		other.legs(t)
		require.EqualValues(t, 1, hitsOf(t, n, r))
	})
	t.Run("delay", func(t *testing.T) {
		inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, Ports: []uint16{53}}))
		start := time.Now()
		dns.requireResponse(t, response, response)
		require.GreaterOrEqual(t, time.Since(start), faultDelay)
		other.requireDelays(t, 0, 0)
	})
	t.Run("timeout", func(t *testing.T) {
		r := inject(t, n, pod.rule(change.NetRule{LossPPM: allPackets, Ports: []uint16{53}}))
		_, err := dns.respond(response, silence)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		awaitHits(t, n, r, 1)
		other.legs(t)
	})
	t.Run("wrong address", func(t *testing.T) {
		if usesLegacyClassifiers() {
			require.ErrorIs(t, n.Set(pod.rule(change.NetRule{DNSAddress: netip.IPv6Loopback()})), errLegacyClassifiers)
			return
		}
		const (
			a1   = "abcd"
			aaaa = "0123456789abcdef"
			a2   = "efgh"
		)
		// The length of the name determines whether the addresses start at even offsets.
		names := []string{"\x02db\x04shop\x00", "\x03dbs\x04shop\x00"}
		for _, address := range []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1234")} {
			r := inject(t, n, pod.rule(change.NetRule{DNSAddress: address}))
			wrong := string(address.AsSlice())
			for _, name := range names {
				want := dnsResponse(name, wrong, aaaa, wrong)
				if address.Is6() {
					want = dnsResponse(name, a1, wrong, a2)
				}
				dns.requireResponse(t, dnsResponse(name, a1, aaaa, a2), want)
			}
			require.EqualValues(t, len(names), hitsOf(t, n, r))
			require.NoError(t, n.Remove(r))
			unchanged := dnsResponse(names[0], a1, aaaa, a2)
			dns.requireResponse(t, unchanged, unchanged)
		}
	})
}

// dnsResponse has a CNAME record and three addresses, with full, compressed and partly compressed names.
func dnsResponse(name, a1, aaaa, a2 string) string {
	const (
		pointer  = "\xc0\x0c"
		typeA    = "\x00\x01\x00\x01\x00\x00\x00\x05\x00\x04"
		typeAAAA = "\x00\x1c\x00\x01\x00\x00\x00\x05\x00\x10"
		cname    = "\x00\x05\x00\x01\x00\x00\x00\x05\x00\x03\x01c\x00"
	)
	return "\x07\x07\x81\x80\x00\x01\x00\x04\x00\x00\x00\x00" + name + "\x00\x01\x00\x01" +
		pointer + cname + name + typeA + a1 + pointer + typeAAAA + aaaa + "\x01x" + pointer + typeA + a2
}
