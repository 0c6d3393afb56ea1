//go:build kernel

package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// podQdiscs lists the qdiscs, and with them the interfaces, of the namespace that addPodNetwork has named.
const podQdiscs = "tc -n testpod qdisc show"

// namespaceOf identifies the network namespace of a process, as discovery does.
func namespaceOf(t *testing.T, pid int) *change.NetNamespace {
	t.Helper()
	info, err := os.Stat(fmt.Sprintf("/proc/%d/ns/net", pid))
	require.NoError(t, err)
	started, err := proc.Started("/proc", pid)
	require.NoError(t, err)
	return &change.NetNamespace{Inode: info.Sys().(*syscall.Stat_t).Ino, PID: pid, Started: started}
}

// addPodNetwork makes a process the instance's main one, names its network namespace, and connects it to the host.
func addPodNetwork(t *testing.T, in *state.Instance, pid int) {
	t.Helper()
	tool(t, fmt.Sprintf("ip netns attach testpod %d", pid))
	tool(t, "ip link add testpod0 up type veth peer name eth0 netns testpod")
	tool(t, "ip -n testpod link set eth0 up")
	t.Cleanup(func() {
		if _, err := os.Stat("/run/netns/testpod"); err == nil {
			deletePodNetwork(t)
		}
	})
	id := namespaceOf(t, pid)
	in.HostNetwork = false
	in.NetNS = id.Inode
	in.MainPID = pid
	in.MainStarted = id.Started
}

func deletePodNetwork(t *testing.T) {
	t.Helper()
	tool(t, "ip link del testpod0")
	tool(t, "ip netns del testpod")
}

// startSandbox starts a process in a new network namespace.
func startSandbox(t *testing.T) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("sleep", "3600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { stopSandbox(cmd) })
	return cmd
}

func stopSandbox(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have been stopped before
	_ = cmd.Wait()
}

// showProcess adds a real process to the fixture's proc directory.
func (f *fixture) showProcess(t *testing.T, pid int) {
	t.Helper()
	require.NoError(t, os.Symlink(fmt.Sprint("/proc/", pid), filepath.Join(f.Root, "proc", fmt.Sprint(pid))))
}
