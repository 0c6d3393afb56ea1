//go:build kernel

package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// load asks for a fault that uses something up.
func (n *node) load(uid, kind string, params map[string]string) (*agentpb.ApplyReply, error) {
	return n.apply(&agentpb.ApplyRequest{Uid: uid, Instance: id(n.orders), Desired: &agentpb.ApplyRequest_Fault{
		Fault: &agentpb.FaultSpec{Kind: kind, Params: params, Duration: durationpb.New(time.Minute)},
	}})
}

func TestALoadLivesAndDiesWithItsAgent(t *testing.T) {
	n := newNode(t)
	n.agent.Args = []string{noProbe}
	require.NoError(t, os.WriteFile(filepath.Join(n.orders.Cgroup, "cpu.max"), []byte("100000 100000"), 0))
	n.start()
	alone := dbserver.PIDs(t, n.orders.Cgroup)
	neighbour := dbserver.PIDs(t, n.ledger.Cgroup)
	guests := func() int { return len(dbserver.PIDs(t, n.orders.Cgroup)) - len(alone) }

	begun := time.Now()
	_, err := n.load("burn", "cpu-burn", map[string]string{"percent": "50"})
	require.NoError(t, err)
	require.Equal(t, 1, guests())
	require.Equal(t, neighbour, dbserver.PIDs(t, n.ledger.Cgroup))
	require.Eventually(t, func() bool { return n.fault("burn").GetHits() > 1000 }, 45*time.Second, 100*time.Millisecond)
	require.Greater(t, time.Since(begun), time.Second, "half a CPU takes two seconds for one")
	time.Sleep(3 * time.Second) // instances are looked for each second
	for _, in := range n.status().GetInstances() {
		require.Empty(t, in.GetShared(), "the agent knows its own process")
	}
	require.NoError(t, ping(n.orders))

	require.Error(t, n.end(syscall.SIGKILL))
	require.LessOrEqual(t, kerneltest.Overrun(time.Now(), func() bool { return guests() > 0 }), time.Second)
	n.start()
	f := n.fault("burn")
	require.Equal(t, "recovered", f.GetReason())
	require.True(t, f.GetVerified())
	require.Empty(t, f.GetResidue())

	for kind, says := range map[string]string{"memory-load": "not in a Kubernetes pod", "disk-fill": "same file system"} {
		_, err := n.load("no-"+kind, kind, nil)
		require.Equal(t, codes.FailedPrecondition, status.Code(err), err)
		require.ErrorContains(t, err, says)
	}
}
