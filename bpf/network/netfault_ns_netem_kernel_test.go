//go:build kernel

package network

import (
	"encoding/binary"
	"net"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func TestNamespaceFaultsVaryTheDelay(t *testing.T) {
	pod, u := startVethPod(t)
	n := newNamespaceFaults(t)
	for name, c := range map[string]struct {
		rule     change.NetRule
		shortest time.Duration
	}{
		"jitter":     {change.NetRule{Delay: faultDelay, Jitter: faultDelay / 2}, faultDelay / 2},
		"reordering": {change.NetRule{Delay: faultDelay, ReorderPPM: allPackets / 2}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inject(t, n, pod.rule(c.rule))
			for early, late := 0, 0; min(early, late) < 4; {
				require.Less(t, early+late, 200, "%d packets were early and %d late", early, late)
				in, _ := u.legs(t)
				require.GreaterOrEqual(t, in, c.shortest)
				if in < faultDelay {
					early++
				} else {
					late++
				}
			}
		})
	}
}

func TestNamespaceFaultRates(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	before := pod.state(t)
	const (
		sent      = 2000
		tolerance = 135
	) // six standard deviations
	for name, r := range map[string]change.NetRule{
		"ingress loss": {LossPPM: allPackets / 2}, "egress loss": {Sent: change.Drop, SentPPM: allPackets / 2},
	} {
		t.Run(name, func(t *testing.T) {
			u := pod.path(t, "", podIP)
			r := inject(t, n, pod.rule(r))
			u.received.Store(0)
			// One burst could overflow the kernel's backlog of 1000 packets.
			for total := uint64(500); total <= sent; total += 500 {
				u.burst(t, 500)
				awaitHits(t, n, r, total/2-tolerance)
			}
			if r.Sent != "" {
				u.awaitReceived(t, sent)
			}

			require.InDelta(t, sent/2, hitsOf(t, n, r), tolerance, "only dropped packets are hits")
			require.NoError(t, n.Remove(r))
			require.InDelta(t, sent/2, u.countReplies(t), tolerance)
		})
	}

	t.Run("bandwidth", func(t *testing.T) {
		const (
			rate    = 100_000
			payload = 958
			headers = 42
		)
		u := pod.path(t, "", podIP)
		u.received.Store(0)
		inject(t, n, pod.rule(change.NetRule{BytesPerSecond: rate}))
		// A slow machine delivers less, never more. "make bench-accuracy" measures the precision.
		start := time.Now()
		require.Eventually(t, func() bool {
			_, err := u.client.Write(make([]byte, payload))
			return err == nil && u.received.Load() >= 100
		}, replyLimit, time.Millisecond)
		require.Less(t, float64(u.received.Load())*(payload+headers)/time.Since(start).Seconds(), 1.05*rate)
		require.Contains(t, pod.state(t), "rate 800Kbit")
	})
	t.Run("delay, loss and bandwidth in one rule", func(t *testing.T) {
		u := pod.path(t, "", podIP)
		r := inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, LossPPM: allPackets / 2, BytesPerSecond: 10 << 20}))
		u.received.Store(0)
		start := time.Now()
		u.burst(t, 200)
		u.awaitReceived(t, 1)
		require.GreaterOrEqual(t, time.Since(start), faultDelay)
		u.awaitReceived(t, 50)
		require.NoError(t, n.Remove(r))
		require.InDelta(t, 100, u.countReplies(t), 50)
	})
	require.Equal(t, before, pod.state(t))
}

// The kernel does not verify a checksum again that the network card has verified.
func TestNamespaceFaultsWithChecksumOffload(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	attachPlugin(t, "", hostLink, ebpf.AttachTCXEgress, append([]asm.Instruction{
		asm.Mov.Imm(asm.R2, unix.BPF_CSUM_LEVEL_INC), asm.FnCsumLevel.Call(), // marks the packet as verified
	}, verdict(netlink.TC_ACT_UNSPEC)...)...)
	raw, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	require.NoError(t, err)
	defer unix.Close(raw)
	u := pod.path(t, "", podIP)
	from := u.client.LocalAddr().(*net.UDPAddr)
	to := u.client.RemoteAddr().(*net.UDPAddr)
	packet := datagram(from, to, make([]byte, 1000))
	send := func(count int) {
		for range count {
			require.NoError(t, unix.Sendto(raw, packet, 0, &unix.SockaddrInet4{Addr: [4]byte(to.IP.To4())}))
		}
	}

	duplicate := inject(t, n, pod.rule(change.NetRule{DuplicatePPM: allPackets}))
	send(20)
	u.readReplies(t, 40)
	require.NoError(t, n.Remove(duplicate))
	require.Zero(t, u.countReplies(t))

	corrupt := inject(t, n, pod.rule(change.NetRule{CorruptPPM: allPackets}))
	send(200)
	awaitHits(t, n, corrupt, 200)
	require.NoError(t, n.Remove(corrupt))
	require.Less(t, u.countReplies(t), 20, "only a change in the Ethernet header goes unnoticed")
}

// datagram builds a UDP packet. The kernel adds the checksum of its IPv4 header.
func datagram(from, to *net.UDPAddr, payload []byte) []byte {
	const (
		ip  = 20
		udp = 8
	)
	b := make([]byte, ip+udp, ip+udp+len(payload))
	b[0] = 0x45
	b[8] = 64
	b[9] = unix.IPPROTO_UDP
	copy(b[12:], from.IP.To4())
	copy(b[16:], to.IP.To4())
	binary.BigEndian.PutUint16(b[ip:], uint16(from.Port))
	binary.BigEndian.PutUint16(b[ip+2:], uint16(to.Port))
	binary.BigEndian.PutUint16(b[ip+4:], uint16(udp+len(payload)))
	b = append(b, payload...)
	sum := uint32(unix.IPPROTO_UDP + udp + len(payload)) // RFC 768: the addresses, too
	for i := 12; i < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}

	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}

	binary.BigEndian.PutUint16(b[ip+6:], ^uint16(sum))
	return b
}
