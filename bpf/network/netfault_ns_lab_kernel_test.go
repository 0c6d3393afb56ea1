//go:build kernel || kernelv1

package network

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

const (
	// faultDelay is long enough to tell a delayed round trip from a normal one on an emulated machine.
	faultDelay = 100 * time.Millisecond
	// silence is how long a test waits for a reply that must not come, and replyLimit for one that must.
	silence    = 300 * time.Millisecond
	replyLimit = 30 * time.Second
	allPackets = 1_000_000
)

// iproute runs a command of iproute2, the independent witness of these tests.
func iproute(t *testing.T, command string, args ...any) string {
	t.Helper()
	words := strings.Fields(fmt.Sprintf(command, args...))
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	require.NoError(t, err, "%v: %s", words, out)
	return strings.TrimSpace(string(out))
}

// insideOf runs do in a pod's network namespace, or in the test's own if the name is empty.
func insideOf(pod string, do func() error) (err error) {
	if pod == "" {
		return do()
	}
	proc.OnDiscardedThread(func() {
		var ns netns.NsHandle

		ns, err = netns.GetFromName(pod)
		if err != nil {
			return
		}

		defer ns.Close()
		if err = netns.Set(ns); err == nil {
			err = do()
		}
	})
	return err
}

// runIn runs a program inside a namespace, or the test's own if the name is empty. It is faster than ip -netns, which
// remounts /sys.
func runIn(t *testing.T, namespace, stdin string, args ...string) string {
	t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	var out []byte
	err := insideOf(namespace, func() (err error) {
		out, err = cmd.CombinedOutput()
		return err
	})
	require.NoError(t, err, "%v: %s", args, out)
	return string(out)
}

// ipBatch runs several ip commands in one process.
func ipBatch(t *testing.T, namespace string, commands ...string) {
	t.Helper()
	runIn(t, namespace, strings.Join(commands, "\n")+"\n", "ip", "-batch", "-")
}

// addNamespace creates a named network namespace for the duration of a test.
func addNamespace(t *testing.T, name string) {
	t.Helper()
	var ns netns.NsHandle
	var err error
	proc.OnDiscardedThread(func() { ns, err = netns.NewNamed(name) })
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, errors.Join(ns.Close(), netns.DeleteNamed(name))) })
}

func stopProcess(cmd *exec.Cmd) {
	_ = cmd.Process.Kill() // it may have been stopped before
	_ = cmd.Wait()
}

// namespaceOf identifies the network namespace of a process, as discovery does.
func namespaceOf(t *testing.T, pid int) *change.NetNamespace {
	t.Helper()
	var stat unix.Stat_t
	require.NoError(t, unix.Stat(namespacePath("/proc", pid), &stat))
	started, err := proc.Started("/proc", pid)
	require.NoError(t, err)
	return &change.NetNamespace{Inode: stat.Ino, PID: pid, Started: started}
}

func newNamespaceFaults(t *testing.T) *NamespaceFaults {
	n := NewNamespaceFaults("/proc")
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return n
}

// inject sets a rule until the end of a test, with a lease that a slow machine does not outlast.
func inject(t *testing.T, n *NamespaceFaults, r change.NetRule) change.NetRule {
	t.Helper()
	if r.Deadline == 0 {
		r.Deadline = kernel.BootTime() + time.Hour
	}
	require.NoError(t, n.Set(r))
	t.Cleanup(func() { require.NoError(t, n.Remove(r)) })
	require.NoError(t, n.Renew(time.Hour))
	return r
}

func hitsOf(t *testing.T, n *NamespaceFaults, r change.NetRule) uint64 {
	t.Helper()
	hits, err := n.Hits(r)
	require.NoError(t, err)
	return hits
}
