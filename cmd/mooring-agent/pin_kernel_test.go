//go:build kernel

package main

import (
	"bufio"
	"net"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// fill has a Redis server keep 128 MiB more.
func fill(t *testing.T, db *dbserver.Database) {
	t.Helper()
	c, err := net.Dial("unix", db.Socket)
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	_, err = c.Write([]byte("EVAL \"for i=1,128 do redis.call('set', i, string.rep('x', 1048576)) end return 'filled'\" 0\r\n"))
	require.NoError(t, err)
	r := bufio.NewReader(c)
	for _, want := range []string{"$6\r\n", "filled\r\n"} {
		line, err := r.ReadString('\n')
		require.NoError(t, err)
		require.Equal(t, want, line)
	}
}

func TestAPinOutlivesItsAgent(t *testing.T) {
	n := newNode(t)
	n.start()
	pin := func(node int32) error {
		_, err := n.apply(&agentpb.ApplyRequest{
			Instance: id(n.orders),
			Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: &node}},
		})
		return err
	}
	require.NoError(t, pin(0))
	fill(t, n.orders)
	mems := func() string { return n.controls()[filepath.Join(n.orders.Cgroup, "cpuset.mems")] }
	done := make(chan error, 1)
	go func() { done <- pin(1) }()
	require.Eventually(t, func() bool { return mems() == "0-1" }, 5*time.Minute, time.Millisecond)
	require.Error(t, n.end(syscall.SIGKILL))
	require.Error(t, <-done)
	require.Equal(t, "0-1", mems(), "it may use both nodes meanwhile")
	require.NoError(t, ping(n.orders))

	n.start()
	require.Eventually(t, func() bool { return mems() == "1" }, 5*time.Minute, 100*time.Millisecond, "%s", n.log())
	require.Eventually(t, func() bool {
		for _, in := range n.status().GetInstances() {
			if in.GetId() == id(n.orders) {
				return in.GetLocalShare() > 0.99 && in.GetPlacementError() == ""
			}
		}
		return false
	}, 45*time.Second, 200*time.Millisecond)
	require.NoError(t, ping(n.orders))
	require.NoError(t, n.end(syscall.SIGTERM))
}
