//go:build kernel

package network

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// leftovers lists the pod's traffic control state without that of the active faults.
func (p *testPod) leftovers(t *testing.T, n *NamespaceFaults) []string {
	t.Helper()
	lines, err := n.Describe(p.rule(change.NetRule{}))
	require.NoError(t, err)
	return lines
}

func TestNamespaceFaultsEndIndependently(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	u := pod.path(t, "", podIP)
	peer := pod.path(t, "", secondPodIP)
	before := pod.state(t)
	wide := inject(t, n, pod.rule(change.NetRule{Delay: faultDelay, Ports: append(u.ports(), peer.ports()...)}))
	narrow := inject(t, n, pod.rule(change.NetRule{Place: 1, Delay: 3 * faultDelay, Peers: prefixes(secondHostIP + "/32")}))
	require.Empty(t, pod.leftovers(t, n))
	peer.requireDelays(t, narrow.Delay, 0)
	require.Zero(t, hitsOf(t, n, wide), "only the narrower fault delays a packet")
	u.requireDelays(t, wide.Delay, 0)

	hits := hitsOf(t, n, narrow)
	peer.burst(t, 20)
	require.NoError(t, n.Remove(wide))
	peer.readReplies(t, 20)
	require.Equal(t, hits+20, hitsOf(t, n, narrow))
	require.NoError(t, n.Remove(wide), "removal is idempotent")
	require.Empty(t, pod.leftovers(t, n))
	u.requireDelays(t, 0, 0)
	peer.requireDelays(t, narrow.Delay, 0)

	loss := inject(t, n, pod.rule(change.NetRule{Place: wide.Place, LossPPM: allPackets}))
	hits = hitsOf(t, n, narrow)
	u.requireLoss(t, false)
	peer.requireLoss(t, false)
	require.Equal(t, hits, hitsOf(t, n, narrow), "a dropped packet reaches no other fault")

	// An interrupted removal leaves objects that no active fault owns.
	n.active[keyOf(&narrow)].close()
	delete(n.active, keyOf(&narrow))
	require.Len(t, pod.leftovers(t, n), 2, "one queue and one filter")
	require.NoError(t, n.Remove(narrow))
	require.Empty(t, pod.leftovers(t, n))
	peer.requireLoss(t, false)
	require.NoError(t, n.Remove(loss))
	require.Equal(t, before, pod.state(t))
	peer.requireDelays(t, 0, 0)
}

func TestNamespaceFaultsCombine(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	u := pod.path(t, "", podIP)
	server := startTCPEcho(t, pod.name, podIP)
	t.Run("duplication and a DNS error", func(t *testing.T) {
		inject(t, n, pod.rule(change.NetRule{DNSCode: 3}))
		duplicate := inject(t, n, pod.rule(change.NetRule{Place: 1, DuplicatePPM: allPackets}))
		u.burst(t, 50)
		u.readReplies(t, 100)
		require.NoError(t, n.Remove(duplicate))
		require.Zero(t, u.countReplies(t))
	})
	egress := func(t *testing.T) {
		peer := pod.path(t, "", secondPodIP)
		before := pod.state(t)
		foreign := pod.leftovers(t, n)
		refuse := inject(t, n, pod.rule(change.NetRule{Sent: change.Refuse, SentPPM: allPackets}))
		drop := inject(t, n,
			pod.rule(change.NetRule{Place: 1, Sent: change.Drop, SentPPM: allPackets, Peers: prefixes(secondHostIP + "/32")}))
		require.ErrorIs(t, echoTCP("", server, replyLimit), unix.ECONNREFUSED)
		peer.requireLoss(t, true)
		u.legs(t)
		require.Equal(t, foreign, pod.leftovers(t, n))

		require.NoError(t, n.Remove(refuse))
		require.NoError(t, echoTCP("", server, replyLimit))
		peer.requireLoss(t, true)
		require.NoError(t, newNamespaceFaults(t).Remove(drop))
		peer.legs(t)
		require.Equal(t, before, pod.state(t))
	}
	t.Run("two egress faults", egress)
	pod.tc(t, "qdisc add dev eth0 clsact")
	t.Run("two egress faults on an existing clsact qdisc", egress)
}

func TestNamespaceFaultsDrainConcurrently(t *testing.T) {
	pod := startLocalPod(t)
	n := newNamespaceFaults(t)
	before := pod.state(t)
	var paths [change.Places]*udpPath
	var rules [change.Places]change.NetRule
	for i := range rules {
		paths[i] = pod.path(t, "", podIP)
		rules[i] = inject(t, n, pod.rule(change.NetRule{Place: i, Delay: 4 * time.Minute, Ports: paths[i].ports()}))
		paths[i].burst(t, 5)
		awaitHits(t, n, rules[i], 5)
	}

	shut := time.Now()
	for _, r := range rules {
		require.NoError(t, n.Shut(r))
	}

	var waits []time.Duration
	for i, r := range rules {
		paths[i].legs(t)
		start := time.Now()
		n.Drain(r)
		waits = append(waits, time.Since(start))
		require.GreaterOrEqual(t, time.Since(shut), drainLimit, "delayed packets get time to leave")
		require.NoError(t, n.Remove(r))
	}

	require.Less(t, slices.Min(waits[1:]), drainLimit/2, "the later faults do not wait again")
	require.Equal(t, before, pod.state(t))
}
