package daemon

import (
	"cmp"
	"encoding/json"
	"io"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// fixture is a fake node on which a test starts agents.
type fixture struct {
	fakenode.Node
	// configure, clock and history are optional.
	configure func(*Config)
	clock     func() time.Duration
	history   resize.History
	log       io.Writer
	disk      *statedisk.Disk
}

func newFixture(t testing.TB) *fixture { return &fixture{Node: *fakenode.NewNode(t)} }

func TestMain(m *testing.M) { fakenode.Main(m) }

// agent starts an agent on the node, with one snapshot and no goroutines.
func (f *fixture) agent(t testing.TB) *Agent {
	t.Helper()
	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.RuntimeSocket = fakenode.RuntimeSocket
	cfg.Kubernetes = f.API != nil
	cfg.StateDir = filepath.Join(f.Root, "state")
	cfg.ProcRoot = filepath.Join(f.Root, "proc")
	cfg.SysRoot = filepath.Join(f.Root, "sys")
	cfg.CgroupRoot = filepath.Join(f.Root, "cgroup")
	if f.configure != nil {
		f.configure(&cfg)
	}

	a, err := newWith(cfg, slog.New(slog.NewTextHandler(cmp.Or(f.log, io.Discard), nil)), f.environment())
	require.NoError(t, err)
	t.Cleanup(a.Close)
	a.capabilities = fakenode.Capabilities()
	a.tick(t.Context())
	return a
}

func (f *fixture) environment() environment {
	env := environment{files: f.Files, clock: f.clock, disk: f.disk}
	if env.clock == nil {
		env.clock = kernel.BootTime
	}

	env.sources = func(*Config, *statedisk.Disk, func(int) bool) (sources, error) {
		s := sources{instances: f}
		if f.Pods != nil {
			s.pods = f.Pods
		}
		if f.API != nil {
			s.api = f.API
		}
		return s, nil
	}
	env.history = func(a *Agent) resize.History {
		return cmp.Or[resize.History](f.history, measurements{a})
	}
	return env
}

// bareAgent has only what the read-only requests need. Tests publish its snapshots.
func bareAgent(t *testing.T) *Agent {
	a := newFixture(t).agent(t)
	a.trends = trendbook.NewBook()
	a.wireHistory()
	a.snapshots.Publish(nil)
	return a
}

// policyPath is the file of the saved policy.
func (a *Agent) policyPath() string { return filepath.Join(a.cfg.StateDir, "policy.json") }

// pinned pins an instance as a previous agent would have: it records the pin and writes the cpuset.
func (f *fixture) pinned(t *testing.T, a *Agent, in *state.Instance) (cpus, mems string) {
	t.Helper()
	dir := filepath.Join(f.Root, "cgroup", in.Cgroup.Path)
	cpus = filepath.Join(dir, "cpuset.cpus")
	mems = filepath.Join(dir, "cpuset.mems")
	type object = map[string]any
	record, err := json.Marshal([]object{{"instance": in.ID, "cgroup": in.Cgroup, "bootId": a.host.BootID(), "files": []object{
		{"path": cpus, "cgroupId": in.Cgroup.ID, "old": "0-3", "new": "2-3"},
		{"path": mems, "cgroupId": in.Cgroup.ID, "old": "0-1", "new": "1-1"},
	}}})
	require.NoError(t, err)
	fakenode.Write(t, filepath.Join(a.cfg.StateDir, placement.PinsFile), string(record))
	fakenode.Write(t, cpus, "2-3\n")
	fakenode.Write(t, mems, "1-1\n")
	return cpus, mems
}

// fakeCpuset sets the effective cpuset of a cgroup directory.
type fakeCpuset struct {
	t   *testing.T
	dir string
}

// set makes the kernel report other CPUs and memory nodes.
func (k *fakeCpuset) set(cpus, mems string) {
	fakenode.Write(k.t, filepath.Join(k.dir, "cpuset.cpus.effective"), cpus+"\n")
	fakenode.Write(k.t, filepath.Join(k.dir, "cpuset.mems.effective"), mems+"\n")
}

// version1 is a pod's instance on node 0 of a machine with cgroup version 1, which an agent has
// pinned to its CPUs 0 and 1.
type version1 struct {
	*fixture
	t *testing.T
}

// has sets what a cgroup has, as the kernel or somebody else does.
func (v *version1) has(dir, cpus, mems string) {
	v.t.Helper()
	for file, list := range map[string]string{
		"cpuset.cpus":           cpus,
		"cpuset.effective_cpus": cpus,
		"cpuset.mems":           mems,
		"cpuset.effective_mems": mems,
	} {
		fakenode.Write(v.t, filepath.Join(v.Root, "cgroup/cpuset", dir, file), list+"\n")
	}
}

func fourNodes(t *testing.T, wants string) (*fixture, *state.Instance) {
	node, in := fakenode.FourNodes(t, wants)
	return &fixture{Node: *node}, in
}

// rereadTopology makes the next tick read the NUMA topology.
func (a *Agent) rereadTopology() {
	a.resources = collect.NewResources(a.host, a.kubelet, a.placement, a.cfg.Discover)
}

// inCluster replaces a with an agent in a Kubernetes cluster. Tests change the API server through f.API.
func (f *fixture) inCluster(t *testing.T, a *Agent, api fakenode.APIServer) *Agent {
	t.Helper()
	a.Close()
	f.API = &api
	f.Pods = &fakenode.Pods{}
	return f.agent(t)
}
