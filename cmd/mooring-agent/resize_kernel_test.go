//go:build kernel

package main

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestCPUIsTakenAwayInStepsAndGivenBack(t *testing.T) {
	n := newNode(t)
	n.start()
	limit := func() string { return n.controls()[filepath.Join(n.orders.Cgroup, "cpu.max")] }
	ctl := "../../bin/mooringctl"
	resize := func(cpu string) (string, error) {
		t.Helper()
		out, err := exec.Command(ctl, "--socket", n.agent.Socket, "resize", id(n.orders), "--cpu", cpu).CombinedOutput()
		t.Logf("resize --cpu %s: %v\n%s", cpu, err, out)
		return string(out), err
	}
	_, err := n.apply(&agentpb.ApplyRequest{
		Instance: id(n.orders),
		Desired:  &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: new(int64(1900))}},
	})
	require.NoError(t, err)
	// The first step is over ten seconds after the agent has found the server.
	require.Eventually(t, func() bool { return n.status().GetInstances()[0].GetLoad() != nil }, time.Minute, time.Second)

	// The agent is killed on the way. mooringctl waits for the next one, which goes on.
	var out string
	done := make(chan struct{})
	go func() {
		defer close(done)
		out, err = resize("1500m")
	}()
	require.Eventually(t, func() bool { return limit() == "152000 100000" }, time.Minute, 10*time.Millisecond)
	require.Error(t, n.end(syscall.SIGKILL))
	n.start()
	<-done
	require.NoError(t, err)
	require.Contains(t, out, "1.52 CPUs passed the soak: throttled")
	require.Contains(t, out, "1.5 CPUs passed the soak: throttled")
	require.Equal(t, "150000 100000", limit())

	// Its one thread needs a processor from here on.
	c, err := net.Dial("tcp", n.orders.Address())
	require.NoError(t, err)
	defer c.Close()
	fmt.Fprint(c, "EVAL \"while true do end\" 0\r\n")
	out, err = resize("300m")
	require.Error(t, err)
	// The reason is printed with the rollback if a poll saw it, otherwise with the outcome.
	require.Regexp(t, `throttled [\d.]+% for`, out)
	require.Contains(t, out, "; rolled back to 1.5 CPUs")
	require.Equal(t, "150000 100000", limit())
}
