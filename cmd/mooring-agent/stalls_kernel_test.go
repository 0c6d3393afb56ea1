//go:build kernel

package main

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// stalls says whether orders is stopped and goes on again, and ledger never is.
func (n *node) stalls(t *testing.T) {
	t.Helper()
	for _, want := range []bool{true, false, true, false} {
		require.Eventually(t, func() bool { return frozen(n.orders) == want }, 45*time.Second, time.Millisecond)
		require.False(t, frozen(n.ledger))
	}
}

func TestStalledInstanceResumesAfterAnyCrash(t *testing.T) {
	n := newNode(t)
	n.agent.Args = []string{noProbe}
	n.start()
	params := map[string]string{"delay": "100ms", "every": "200ms"}
	n.begin(n.orders, "f-end", "scheduling-delay", time.Minute, params)
	n.stalls(t)
	require.NoError(t, ping(n.orders))

	// Of the keeper the agent starts another.
	for _, pid := range dbserver.PIDs(t, "/sys/fs/cgroup/mooring.keeper") {
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	n.stalls(t)
	require.NoError(t, n.end(syscall.SIGTERM))
	require.Never(t, func() bool { return frozen(n.orders) }, 500*time.Millisecond, time.Millisecond, "an agent that stops ends its faults")

	n.start()
	f := n.begin(n.orders, "f-keeper", "scheduling-delay", 10*time.Second, params)
	require.Error(t, n.end(syscall.SIGKILL))
	n.stalls(t)
	// The watchdog outlives the deadline, but it freezes the instance only while its counter file exists.
	counters := func() []string {
		files, err := filepath.Glob(filepath.Join(n.dir, "state/keepers/.*"))
		require.NoError(t, err)
		return files
	}
	active := func() bool { return len(counters()) > 0 || frozen(n.orders) }
	require.LessOrEqual(t, kerneltest.Overrun(f.GetDeadline().AsTime(), active), time.Second)
	require.Never(t, func() bool { return frozen(n.orders) }, 500*time.Millisecond, time.Millisecond, "it is over without any agent")
	require.NoError(t, ping(n.orders))

	n.start()
	n.begin(n.orders, "f-next", "scheduling-delay", 5*time.Minute, params)
	require.Error(t, n.end(syscall.SIGKILL))
	n.start()
	require.Never(t, func() bool { return frozen(n.orders) }, 500*time.Millisecond, time.Millisecond, "the next agent has ended it")
	require.Empty(t, counters())
}
