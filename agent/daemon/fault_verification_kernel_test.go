//go:build kernel

package daemon

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

// tool runs one of iproute2.
func tool(t *testing.T, line string) string {
	t.Helper()
	words := strings.Fields(line)
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	require.NoError(t, err, "%s: %s", line, out)
	return string(out)
}

// wired is an agent with an instance in a real network namespace; its cgroup is made of plain files.
func wired(t *testing.T) *Agent { return wiredTo(t, startSandbox(t).Process.Pid) }

func wiredTo(t *testing.T, pid int) *Agent {
	t.Helper()
	f := newFixture(t)
	f.showProcess(t, pid)
	addPodNetwork(t, f.AddInstance(t, "/db/orders", "orders"), pid)
	return f.agent(t)
}

func delaySpec(uid string) chaos.Spec {
	return chaos.Spec{
		UID:      uid,
		Kind:     "net-delay",
		Instance: "orders",
		Duration: 5 * time.Minute,
		Params:   map[string]string{"delay": "10ms"},
	}
}

func delay(t *testing.T, a *Agent, uid string, o injector.Options) {
	t.Helper()
	_, _, err := a.StartFault(t.Context(), delaySpec(uid), o)
	require.NoError(t, err)
	require.Contains(t, tool(t, podQdiscs), "netem")
}

func TestEvidenceOfANetworkFaultsEnd(t *testing.T) {
	t.Run("a fault whose lease ran out leaves nothing", func(t *testing.T) {
		a := wired(t)
		before := tool(t, podQdiscs)
		// The lease is shortened only after tc has shown the delay, which can take seconds.
		delay(t, a, "f1", injector.Options{Lease: time.Minute})
		_, _, err := a.StartFault(t.Context(), delaySpec("f1"), injector.Options{Lease: 3 * time.Second})
		require.NoError(t, err)
		require.Eventually(t, func() bool { return a.faultNamed(t, "f1").Phase == state.FaultEnded }, time.Minute, 10*time.Millisecond)
		f := a.faultNamed(t, "f1")
		require.Equal(t, "lease", f.Reason)
		require.True(t, f.Verified)
		require.Empty(t, f.Residue)
		require.Empty(t, f.Err)
		require.Equal(t, before, tool(t, podQdiscs))
	})
	t.Run("what is there afterwards and was not before is shown", func(t *testing.T) {
		a := wired(t)
		delay(t, a, "f1", injector.Options{})
		tool(t, "tc -n testpod qdisc add dev lo clsact")
		f, err := a.StopFault("f1")
		require.NoError(t, err)
		require.True(t, f.Verified)
		want := fmt.Sprintf("network namespace %d: was nothing, is lo: qdisc clsact ffff:0 parent ingress", a.Snapshot().Instances[0].NetNS)
		require.Equal(t, []string{want}, f.Residue)
	})
	t.Run("a namespace that went away took everything with it", func(t *testing.T) {
		sandbox := startSandbox(t)
		a := wiredTo(t, sandbox.Process.Pid)
		delay(t, a, "f1", injector.Options{})
		deletePodNetwork(t)
		stopSandbox(sandbox)
		f, err := a.StopFault("f1")
		require.NoError(t, err)
		require.True(t, f.Verified)
		require.Empty(t, f.Residue)
		require.Regexp(t, `network namespace \d+ was removed during the fault`, f.Err)
	})
	t.Run("a tree that no journal knows is not taken for how it was", func(t *testing.T) {
		a := wired(t)
		before := tool(t, podQdiscs)
		delay(t, a, "f1", injector.Options{})
		// As after a crash that took the journal too: the descriptors are
		// closed and the tree stays.
		require.NoError(t, a.handlers.Close())
		// The manager is overwritten in place, so that neither its timer nor Close finds the fault.
		a.handlers = injector.NewHandlers(a.host, cgroup.Files{}, a.load, nil, a.probe, a.log)
		*a.faults = *injector.NewManager(a.host, a.snapshots, a.handlers, a.journal, a.writer.Executor(), a.log)
		fx := newFixture(t)
		first := a.Snapshot().Instances[0].Instance
		in := fx.AddInstance(t, "/db/orders", "orders")
		in.HostNetwork = false
		in.NetNS = first.NetNS
		in.MainPID = first.MainPID
		in.MainStarted = first.MainStarted
		fx.showProcess(t, in.MainPID)
		b := fx.agent(t)
		delay(t, b, "f2", injector.Options{})
		f, err := b.StopFault("f2")
		require.NoError(t, err)
		require.True(t, f.Verified)
		require.Empty(t, f.Residue)
		require.Equal(t, before, tool(t, podQdiscs))
	})
}
