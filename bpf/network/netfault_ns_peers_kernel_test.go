//go:build kernel

package network

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestNamespaceFaultsSelectPeersAndPorts(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	servers := [2]netip.AddrPort{startTCPEcho(t, pod.name, podIP), startTCPEcho(t, pod.name, secondPodIP)}
	spared := []netip.Addr{netip.MustParseAddr(hostIP)}
	for name, c := range map[string]struct {
		rule    change.NetRule
		delayed [2]bool
	}{
		"all":                {change.NetRule{}, [2]bool{true, true}},
		"one peer":           {change.NetRule{Peers: prefixes(secondHostIP + "/32")}, [2]bool{false, true}},
		"a network":          {change.NetRule{Peers: prefixes("10.77.0.0/16", "fd00::/8")}, [2]bool{true, false}},
		"the servers' ports": {change.NetRule{Ports: []uint16{servers[0].Port(), servers[1].Port()}}, [2]bool{true, true}},
		"another port":       {change.NetRule{Ports: []uint16{1}}, [2]bool{false, false}},
		"all but one":        {change.NetRule{Spared: spared}, [2]bool{false, true}},
		"a network but one":  {change.NetRule{Peers: prefixes("10.0.0.0/8"), Spared: spared}, [2]bool{false, true}},
	} {
		t.Run(name, func(t *testing.T) {
			c.rule.Delay = faultDelay
			inject(t, n, pod.rule(c.rule))
			for i, server := range servers {
				connect := func() time.Duration {
					start := time.Now()
					dialFrom(t, "", "tcp", server.String())
					return time.Since(start)
				}
				if c.delayed[i] {
					require.GreaterOrEqual(t, min(connect(), connect()), faultDelay, server)
				} else {
					require.Less(t, kerneltest.Fastest(faultDelay, connect), faultDelay, server)
				}
			}
		})
	}
}

// The API server can share its address with other servers, which a fault must still affect.
func TestNamespaceFaultsSparePorts(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	var spared, others []netip.AddrPort
	for i, ip := range []string{hostIP, hostIPv6} {
		spared = append(spared, startTCPEcho(t, "", ip))
		others = append(others, startTCPEcho(t, "", ip))
		require.NoError(t, echoTCP(pod.name, others[i], replyLimit))
	}

	partition := func(peers ...string) change.NetRule {
		return change.NetRule{LossPPM: allPackets, Sent: change.Drop, SentPPM: allPackets, Peers: prefixes(peers...)}
	}
	for name, r := range map[string]change.NetRule{
		"ingress loss":               {LossPPM: allPackets},
		"egress loss":                {Sent: change.Drop, SentPPM: allPackets},
		"partition from all peers":   partition(),
		"partition from the network": partition("10.77.0.0/16", "fd77::/16"),
		"partition from the address": partition(hostIP+"/32", hostIPv6+"/128"),
	} {
		t.Run(name, func(t *testing.T) {
			u := pod.path(t, "", podIP)
			r.SparedPorts = append([]netip.AddrPort{u.client.LocalAddr().(*net.UDPAddr).AddrPort()}, spared...)
			inject(t, n, pod.rule(r))
			for i := range spared {
				require.NoError(t, echoTCP(pod.name, spared[i], replyLimit))
				require.ErrorContains(t, echoTCP(pod.name, others[i], faultDelay), "timeout")
			}
			u.requireLoss(t, r.LossPPM == 0) // only TCP ports are spared
		})
	}
}
