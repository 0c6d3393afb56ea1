//go:build kernel

package bpf

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/change"
)

func hostQdiscs(t *testing.T) []string {
	t.Helper()
	lines, err := LinkDisciplines(hostLinkIndex(t), hostLink)
	require.NoError(t, err)
	return lines
}

func TestLinkDisciplines(t *testing.T) {
	startLocalPod(t)
	pristine := hostQdiscs(t)
	require.Equal(t, []string{"qdisc noqueue none parent root"}, pristine)

	t.Run("what somebody else leaves shows", func(t *testing.T) {
		iproute(t, "tc qdisc add dev %s clsact", hostLink)
		iproute(t, "tc filter add dev %s egress prio 7 protocol ip matchall action ok", hostLink)
		iproute(t, "tc filter add dev %s ingress prio 8 protocol ip matchall action ok", hostLink)
		require.Len(t, hostQdiscs(t), 4)
		require.Contains(t, hostQdiscs(t), "qdisc clsact ffff:0 parent ingress")
		iproute(t, "tc qdisc del dev %s clsact", hostLink)
		iproute(t, "tc qdisc add dev %s root pfifo", hostLink)
		require.NotEqual(t, pristine, hostQdiscs(t))
		iproute(t, "tc qdisc del dev %s root", hostLink)
		require.Equal(t, pristine, hostQdiscs(t))
	})
	t.Run("an interface that is gone or another one by now is said so", func(t *testing.T) {
		_, err := LinkDisciplines(hostLinkIndex(t), "other")
		require.ErrorIs(t, err, ErrNoLink)
		_, err = LinkDisciplines(1<<20, hostLink)
		require.ErrorIs(t, err, ErrNoLink)
	})
}

func TestRulesOfACgroup(t *testing.T) {
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	r := change.IORule{CgroupID: 42, Major: 253, Minor: 1, Write: true, Errno: 5, PPM: 1000, Deadline: BootTime() + time.Minute}
	rules := func(cgroup uint64) []change.IORule {
		t.Helper()
		all, err := f.Rules(cgroup)
		require.NoError(t, err)
		return all
	}
	require.Empty(t, rules(42))
	require.NoError(t, f.Set("a", r))
	require.Equal(t, []change.IORule{r}, rules(42))
	require.Empty(t, rules(43))
	require.NoError(t, f.Clear("a"))
	require.Empty(t, rules(42))
}
