//go:build kernel

package bpf

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/change"
)

// TestNetFaults covers the deprecated injector, which the agent uses to remove the faults of an earlier release.
func TestNetFaults(t *testing.T) {
	u := startLocalPod(t).path(t, "", podIP)
	link := hostLinkIndex(t)
	open := func() *NetFaults {
		n, err := OpenNetFaults()
		require.NoError(t, err)
		return n
	}
	n, before := open(), hostQdiscs(t)
	defer func() { require.NoError(t, n.Close()) }()
	delay := change.NetRule{Link: link, Name: hostLink, Delay: faultDelay, Deadline: BootTime() + time.Hour}
	drop := change.NetRule{Link: link, Name: hostLink, Place: 1, Sent: change.Drop, SentPPM: allPackets, Deadline: delay.Deadline}

	t.Run("injection", func(t *testing.T) {
		require.NoError(t, errors.Join(n.Check(link, hostLink), n.CheckReceived(link, hostLink), n.Set(delay), n.Renew(time.Hour)))
		during := hostQdiscs(t)
		require.Len(t, during, 4)
		require.Subset(t, during, []string{"qdisc prio 6d6f:0 parent root", "qdisc netem 6d71:0 parent 6d6f:2"})
		u.requireDelays(t, faultDelay, 0)
		require.Equal(t, during, hostQdiscs(t), "traffic does not change the list")
		hits, drops, armed, err := n.Get(link, 0)
		require.NoError(t, err)
		require.Positive(t, hits)
		require.Zero(t, drops)
		require.True(t, armed)

		require.NoError(t, errors.Join(n.Set(drop), n.Renew(time.Hour), n.Shut(delay)))
		n.Drain(delay)
		require.NoError(t, n.Remove(delay))
		u.requireLoss(t, true)
		left, err := n.Disciplines(link, hostLink)
		require.NoError(t, err)
		require.Equal(t, before, left, "active faults are omitted")
		require.NoError(t, n.Clear(link, hostLink))
		require.Equal(t, before, hostQdiscs(t))
		u.countReplies(t)
	})
	removeLeftovers := func(t *testing.T) {
		earlier, before := open(), hostQdiscs(t)
		require.NoError(t, errors.Join(earlier.Set(delay), earlier.Set(drop), earlier.Renew(time.Hour), earlier.Close()))
		u.requireDelays(t, 0, 0)
		require.ErrorContains(t, n.Clear(link, "renamed"), "tc qdisc del dev "+hostLink+" root")
		require.NoError(t, errors.Join(n.Remove(delay), n.Remove(drop)))
		require.Equal(t, before, hostQdiscs(t))
	}
	t.Run("the faults of an earlier process are removed", removeLeftovers)
	t.Run("a partly built tree is removed", func(t *testing.T) {
		iproute(t, "tc qdisc add dev %s root handle 6d6f: prio bands 2 priomap 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0", hostLink)
		require.NoError(t, n.Remove(delay))
		require.Equal(t, before, hostQdiscs(t))
	})
	t.Run("a deleted or replaced interface needs no cleanup", func(t *testing.T) {
		require.NoError(t, n.Remove(change.NetRule{Link: 1 << 20, Name: hostLink}))
		require.NoError(t, n.Remove(change.NetRule{Link: link, Name: "other"}))
	})
	t.Run("the qdiscs of other software stay", func(t *testing.T) {
		iproute(t, "tc qdisc add dev %s clsact", hostLink)
		removeLeftovers(t)
		iproute(t, "tc qdisc add dev %s root handle 6d6f: prio bands 3", hostLink)
		foreign := hostQdiscs(t)
		require.ErrorContains(t, n.Set(delay), "Mooring did not create")
		require.ErrorContains(t, n.Remove(delay), "Mooring did not create")
		require.Equal(t, foreign, hostQdiscs(t))
	})
}

func TestProbeNetFaults(t *testing.T) {
	for name, fire := range map[string]func(context.Context) Feature{"net-loss": ProbeNetLoss, "net-delay": ProbeNetDelay} {
		t.Run(name, func(t *testing.T) {
			links, begun := iproute(t, "ip -o link show"), time.Now()
			feature := fire(t.Context())
			t.Log(time.Since(begun), feature.Detail)
			require.Equal(t, name, feature.Name)
			require.True(t, feature.OK, feature.Detail)
			require.Equal(t, links, iproute(t, "ip -o link show"))
		})
	}
}
