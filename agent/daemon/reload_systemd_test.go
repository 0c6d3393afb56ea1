//go:build systemd

package daemon

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

const podInstance = "test/db/db"

// TestPodsUnderSystemd runs the agent against real systemd, containerd, runc and crun. "make systemd-test" runs it.
func TestPodsUnderSystemd(t *testing.T) {
	if os.Getenv(databaseEnv) != "" {
		actAsDatabase(t)
		return
	}

	client := startContainerd(t)
	name := t.Name()
	for _, handler := range []string{"runc", "crun"} {
		t.Run(handler, func(t *testing.T) {
			n := &systemdNode{systemdPod: startPod(t, client, handler, name), stateDir: t.TempDir()}
			n.startAgent(t, cri.CRI)
			t.Cleanup(func() { n.stop() })
			in := n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) { assert.NotNil(c, in.RuntimeSpec) })
			require.Empty(t, in.Cgroup.Shared)
			require.Empty(t, in.RuntimeSpec.Drift)
			require.NotEmpty(t, in.RuntimeSpec.DataVolume)
			if !n.v1 {
				require.Equal(t, handler == "crun", filepath.Base(in.Cgroup.Path) == "container")
			}

			n.instance = in.Instance
			reloadSystemd(t) // this lifts runc's swap limit
			_ = t.Run("growth", n.testGrowth) && t.Run("pins", n.testPins) && t.Run("faults", n.testFaults) &&
				t.Run("shrink", n.testShrink) && t.Run("drift", n.testDrift) && t.Run("recovery", n.testRecovery)
		})
	}
}

// systemdNode is a pod and its agent on a node where the agent writes the limits.
type systemdNode struct {
	*systemdPod
	stateDir string
	agent    *Agent
	stop     func()
	instance state.Instance
}

func (n *systemdNode) startAgent(t *testing.T, runtimeMode string) {
	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = n.stateDir
	cfg.Runtime = runtimeMode
	cfg.Tick = 500 * time.Millisecond
	cfg.Discover = 2 * time.Second
	k := discovery.NewKubernetes(n.systemdPod, cfg.NodeName, discovery.Options{})
	env := (&fixture{clock: kernel.BootTime}).environment()
	env.sources = func(*Config, *statedisk.Disk, func(int) bool) (sources, error) {
		return sources{instances: k, pods: k, api: fakenode.APIServer{ServesResize: new(false)}, useSpecs: k.UseSpecs}, nil
	}
	a, err := newWith(cfg, slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})), env)
	require.NoError(t, err)
	a.capabilities = fakenode.Capabilities()
	a.kubelet.Refresh()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = k.Run(ctx) })
	wg.Go(func() { _ = a.runtime.Run(ctx) })
	wg.Go(func() { a.snapshots.Run(ctx, cfg.Tick, a.tick) })
	wg.Go(func() { a.reconcile(ctx) })
	wg.Go(func() { a.followRuntime(ctx) })
	n.stop = func() { cancel(); wg.Wait(); a.Close() }
	n.agent = a
	n.await(t, func(*assert.CollectT, *state.InstanceStatus) {})
}

// await returns the first status of the instance that passes check.
func (n *systemdNode) await(t *testing.T, check func(*assert.CollectT, *state.InstanceStatus)) (in *state.InstanceStatus) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		snap := n.agent.Snapshot()
		require.NotNil(c, snap)
		var err error
		in, err = snap.Find(podInstance)
		require.NoError(c, err, "%q", snap.Unresolved)
		check(c, in)
	}, slowMachine, 200*time.Millisecond)
	return in
}

// watchDevices returns a check that the container has neither lost nor gained a device since the call.
func (n *systemdNode) watchDevices(t *testing.T) (check func()) {
	rules := func() []string {
		list := filepath.Join("/sys/fs/cgroup/devices", n.instance.Cgroup.Path, "devices.list")
		return strings.Split(fakenode.Read(t, list), "\n")
	}
	before := rules()
	dir := "/proc/" + strconv.Itoa(n.instance.MainPID) + "/cwd/"
	require.NoError(t, os.WriteFile(dir+"watch", nil, 0o600))
	return func() {
		require.NoError(t, os.Remove(dir+"watch"))
		require.NoFileExists(t, dir+"denied")
		require.ElementsMatch(t, before, rules())
	}
}

func (n *systemdNode) resize(t *testing.T, millicores, bytes int64) {
	t.Helper()
	if n.v1 {
		defer n.watchDevices(t)()
	}
	_, err := n.agent.Resize(t.Context(), podInstance, cgroup.Size{CPUMillicores: &millicores, MemoryBytes: &bytes},
		resize.Options{Force: true})
	require.NoError(t, err)
}

// requireSize checks the kernel's limits of the container and the pod.
func (n *systemdNode) requireSize(t *testing.T, millicores, bytes int64) {
	t.Helper()
	container, err := n.agent.host.Stat(&n.instance)
	require.NoError(t, err)
	pod, err := n.agent.host.Cgroups().Settings(cgroup.PodPath(n.instance.Cgroup.Path))
	require.NoError(t, err)
	require.Equal(t, []int64{millicores, bytes, millicores, bytes},
		[]int64{container.CPUMillicores, container.MemoryLimitBytes, pod.CPUMillicores, pod.MemoryBytes})
	require.Zero(t, container.OOMKills)
}

// reloadWithoutAgent reloads systemd while no agent can repair anything, runs check, and starts an agent.
func (n *systemdNode) reloadWithoutAgent(t *testing.T, runtimeMode string, check func()) {
	n.stop()
	reloadSystemd(t)
	check()
	n.startAgent(t, runtimeMode)
}

func (n *systemdNode) testGrowth(t *testing.T) {
	n.resize(t, 1234, 384<<20)
	require.NoDirExists(t, filepath.Join(n.stateDir, "keepers"), "the runtime updates the scope, so the agent must not freeze")
	require.NoError(t, syscall.Kill(n.instance.MainPID, syscall.SIGUSR1))
	n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) {
		assert.GreaterOrEqual(c, in.Resources.MemoryInUseBytes, int64(filledBytes))
		assert.Equal(c, &state.RuntimeSpec{
			Cgroup:           cgroup.ContainerPath(in.Cgroup.Path),
			CPUMillicores:    1240,
			MemoryLimitBytes: 384 << 20,
			DataVolume:       in.RuntimeSpec.DataVolume,
		}, in.RuntimeSpec)
	})
	require.True(t, n.agent.Snapshot().Capability("systemd").OK)
	n.reloadWithoutAgent(t, cri.CRI, func() {
		mustRun(t, "systemctl", "restart", "test-containerd")
		n.requireSize(t, 1240, 384<<20)
	})
}

func (n *systemdNode) testPins(t *testing.T) {
	for _, node := range n.agent.Snapshot().Nodes {
		_, err := n.agent.Place(t.Context(), podInstance, "", &node.ID, placement.Options{})
		require.NoError(t, err)
		reloadSystemd(t)
		now, err := n.agent.host.Stat(&n.instance)
		require.NoError(t, err)
		require.Equal(t, []string{node.CPUs, strconv.Itoa(node.ID)}, []string{now.CPUs, now.MemoryNodes})
		if !n.v1 { // a newer crun also restricts the scope, which the next pin must widen
			mustRun(t, "systemctl", "set-property", "--runtime", n.scope, "AllowedCPUs="+now.CPUs, "AllowedMemoryNodes="+now.MemoryNodes)
		}
	}
	n.requireSize(t, 1240, 384<<20)
}

// testFaults checks that systemd never records a fault's limit, and that a reload does not end a fault silently.
func (n *systemdNode) testFaults(t *testing.T) {
	spec := chaos.Spec{
		UID:      "throttle",
		Kind:     "cpu-throttle",
		Instance: podInstance,
		Duration: 10 * time.Minute,
		Params:   map[string]string{"cpu": "0.2"},
	}
	_, _, err := n.agent.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	_, err = n.agent.Resize(t.Context(), podInstance, cgroup.Size{MemoryBytes: new(int64(400 << 20))}, resize.Options{})
	require.NoError(t, err)
	reloadSystemd(t)
	if path := n.instance.Cgroup.Path; cgroup.ContainerPath(path) != path {
		now, err := n.agent.host.Stat(&n.instance)
		require.NoError(t, err)
		require.EqualValues(t, 200, now.CPUMillicores, "systemd does not write to crun's subgroup")
		_, err = n.agent.StopFault(spec.UID)
		require.NoError(t, err)
	} else {
		require.Eventually(t, func() bool { return len(n.agent.faults.Unfinished()) == 0 }, slowMachine, 200*time.Millisecond)
		ended, err := n.agent.StopFault(spec.UID)
		require.NoError(t, err)
		require.Equal(t, "ended early", ended.Reason)
		require.Contains(t, ended.Err, "as systemd does at a reload")
	}

	n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) {
		require.NotNil(c, in.RuntimeSpec)
		assert.Empty(c, in.RuntimeSpec.Drift)
		assert.EqualValues(c, 400<<20, in.RuntimeSpec.MemoryLimitBytes)
	})
	reloadSystemd(t)
	n.requireSize(t, 1240, 400<<20)
}

func (n *systemdNode) testShrink(t *testing.T) {
	n.resize(t, 800, 320<<20)
	n.reloadWithoutAgent(t, cri.CRI, func() { n.requireSize(t, 800, 320<<20) })
}

// testDrift grows the pod without the runtime's knowledge. systemd must keep the size by itself.
func (n *systemdNode) testDrift(t *testing.T) {
	n.stop()
	n.startAgent(t, cri.Off)
	n.resize(t, 800, 352<<20)
	n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) { assert.Nil(c, in.RuntimeSpec) })
	n.reloadWithoutAgent(t, cri.CRI, func() { n.requireSize(t, 800, 352<<20) })
	n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) {
		require.NotNil(c, in.RuntimeSpec)
		assert.Equal(c, []state.Drift{{Field: "memory", Runtime: "320Mi", Kernel: "352Mi"}}, in.RuntimeSpec.Drift)
	})
	n.resize(t, 800, 352<<20)
	n.await(t, func(c *assert.CollectT, in *state.InstanceStatus) {
		require.NotNil(c, in.RuntimeSpec)
		assert.Empty(c, in.RuntimeSpec.Drift)
	})
}

// testRecovery leaves a resize in the journal whose last write is missing, as a killed agent would.
func (n *systemdNode) testRecovery(t *testing.T) {
	scope, err := n.agent.host.Cgroups().Settings(cgroup.ContainerPath(n.instance.Cgroup.Path))
	require.NoError(t, err)
	t.Logf("%s has %+v", n.instance.Cgroup.Path, scope)
	limited := 2
	if scope.MemoryBytes == 0 { // crun 1.8 can limit only its subgroup
		require.Equal(t, "container", filepath.Base(n.instance.Cgroup.Path))
		limited = 1
	}
	g, err := n.agent.host.Open(&n.instance)
	require.NoError(t, err)
	stat, err := g.Stat()
	require.NoError(t, err)
	files, err := g.PlanResize(stat, cgroup.Size{MemoryBytes: new(int64(448 << 20)), Parents: true})
	require.NoError(t, err)
	op := &change.Operation{ID: "interrupted", Kind: "resize", Instance: podInstance, BootID: n.agent.host.BootID()}
	for i := range files {
		op.Changes = append(op.Changes, change.Change{Class: change.File, File: &files[i]})
	}
	require.NoError(t, n.agent.writer.Executor().Apply(t.Context(), op, true))
	n.stop()
	require.NoError(t, cgroup.Files{}.Revert(op.Changes[len(files)-1]))
	recorded := slices.Repeat([]string{"469762048"}, limited)
	if n.v1 && limited == 2 { // the scope waits for the runtime
		recorded[1] = "369098752"
	}
	require.Equal(t, recorded, n.recordedMemory(t))

	n.startAgent(t, cri.CRI)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Equal(c, slices.Repeat([]string{"369098752"}, limited), n.recordedMemory(t))
	}, slowMachine, 500*time.Millisecond)
	n.requireSize(t, 800, 352<<20)
}
