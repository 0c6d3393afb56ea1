package placement

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/numa"
)

// fixture is a fake node on which a test starts agents.
type fixture struct {
	fakenode.Node
	// journal replaces the journal on disk.
	journal executor.Journal
}

func newFixture(t testing.TB) *fixture { return &fixture{Node: *fakenode.NewNode(t)} }

// testAgent connects a Manager to the shared components as package daemon does. Faults and resizes are fakes.
type testAgent struct {
	*Manager
	cfg          testConfig
	capabilities []state.Capability
	faults       fakenode.Faults
	resizes      resizes
	// place is what the reconciler calls to pin an instance.
	place func(ctx context.Context, in *state.InstanceStatus, node *int) (result, error)

	host      *host.Host
	journal   *journal.Journal
	snapshots *snapshot.Store
	kubelet   *kubelet.Monitor
	writer    *writer.Writer
	runtime   *cri.Runtime
	policy    *policy.Store
	profiles  *admission.Profiles
	capacity  *admission.Ledger
	trends    *trendbook.Book
	discovery *collect.Discovery
	resources *collect.Resources
	usage     *collect.Usage

	assignments *assignments
	pins        *pinStore
	moves       *moveLog
	migrations  *migrations
	migrator    *migrator
	scheduler   *scheduler
	tracker     *tracker
}

type testConfig struct {
	StateDir       string
	Pool           pool.Rules
	Tick, Discover time.Duration
}

// resizes holds the instances that are being resized.
type resizes map[string]bool

func (r resizes) Resizing(id string) bool { return r[id] }

func (f *fixture) agent(t testing.TB) *testAgent {
	t.Helper()
	cfg := testConfig{StateDir: filepath.Join(f.Root, "state"), Pool: pool.Default(), Tick: time.Second, Discover: 5 * time.Second}
	return f.agentOn(t, f.Host(t, cfg.StateDir, func() time.Duration { return 0 }), cfg, slog.New(slog.DiscardHandler))
}

func (f *fixture) agentOn(t testing.TB, h *host.Host, cfg testConfig, log *slog.Logger) *testAgent {
	t.Helper()
	j, err := journal.Open(cfg.StateDir)
	require.NoError(t, err)
	a := &testAgent{
		cfg: cfg, capabilities: fakenode.Capabilities(), faults: fakenode.Faults{}, resizes: resizes{},
		host: h, journal: j, snapshots: snapshot.NewStore(), kubelet: kubelet.NewMonitor(h, nil, log), trends: trendbook.NewBook(),
		writer:    writer.New(h, cmp.Or[executor.Journal](f.journal, j), f.Files, log),
		runtime:   cri.New(cri.Auto, fakenode.RuntimeSocket, filepath.Join(h.ProcRoot(), "1/root"), log),
		profiles:  admission.OpenProfiles(cfg.StateDir, log),
		discovery: collect.NewDiscovery(f, cfg.Discover, log),
		usage:     collect.NewUsage(h, cfg.Discover),
	}
	a.policy = policy.Open(h, nil, &a.cfg.Pool, log)
	store := OpenStore(h, a.kubelet, a.writer, a.runtime, a.profiles, log)
	a.capacity = admission.NewLedger(admission.Config{
		Host: h, Snapshots: a.snapshots, Writer: a.writer, Policy: a.policy, Profiles: a.profiles, Placements: store, Log: log,
	})
	a.Manager = New(Config{
		Host: h, Snapshots: a.snapshots, Kubelet: a.kubelet, Writer: a.writer, Watcher: &writer.Watcher{}, Log: log,
		Runtime: a.runtime, RuntimeSync: writer.NewRuntimeSync(a.writer, a.runtime, a.faults, a.kubelet), Capacity: a.capacity,
		Profiles: a.profiles, Store: store, Policy: a.policy, Trends: a.trends, Faults: a.faults, Resizes: a.resizes,
	})
	a.assignments = store.assignments
	a.pins = store.pins
	a.moves = store.moves
	a.migrations = a.placer.migrations
	a.migrator = a.placer.migrator
	a.scheduler = a.placer.scheduler
	a.tracker = a.reconciler.tracker
	a.reconciler.pinner = a
	a.place = a.placer.enforce
	if h.ProcRoot() != "/proc" {
		a.placer.estimator.measureSpeed = func(int, int) (pages.Speed, error) { return pages.Speed{}, nil }
	}

	a.rereadTopology()
	t.Cleanup(a.Close)
	a.tick(t.Context())
	return a
}

func (a *testAgent) enforce(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {
	return a.place(ctx, in, node)
}

func (a *testAgent) Snapshot() *state.Snapshot { return a.snapshots.Latest() }

func (a *testAgent) SetPolicy(ctx context.Context, all policy.Declarations, dryRun bool) error {
	return a.policy.Set(ctx, all, dryRun)
}

func (a *testAgent) tick(ctx context.Context) {
	next := &state.Snapshot{Capabilities: a.capabilities}
	if a.policy.TakeChanged() {
		a.discovery.Invalidate()
	}

	collect.Timed(next, "instances", func() error { return a.discovery.Refresh(ctx) })
	collect.Timed(next, "topology", func() error { return a.resources.ReportNodes(next) })
	collect.Timed(next, "resources", func() error { return a.resources.ReportInstances(next, a.discovery.Result().Instances) })
	a.usage.Report(a.Snapshot(), next) // migrations slow down under the memory pressure that it reads
	next.Time = time.Now()
	a.trends.Add(next)
	a.ReportImpact(next)
	a.profiles.Report(next)
	collect.Timed(next, "profile", func() error { return a.capacity.Report(next) })
	if next.Pool != nil {
		a.ReportMoves(next)
	}
	a.snapshots.Publish(next)
}

func (a *testAgent) reconcile(ctx context.Context) {
	a.snapshots.Watch(ctx, func(ctx context.Context, snap *state.Snapshot) {
		a.ConcludeMove()
		a.Reconcile(ctx, snap)
	})
}

func (a *testAgent) Close() {
	a.writer.Close()
	a.capacity.Close()
	a.Manager.Close()
	_ = a.journal.Close() // tests close agents twice
}

// uninstall unpins everything with a new agent, and returns its output.
func (f *fixture) uninstall(t *testing.T) (string, error) {
	t.Helper()
	var out bytes.Buffer
	err := f.agent(t).UnpinAll(t.Context(), &out)
	return out.String(), err
}

// planOf returns the moves that are proposed after a new scan.
func planOf(t *testing.T, a *testAgent) []*agentpb.PlannedMove {
	t.Helper()
	a.discovery.Invalidate()
	a.tick(t.Context())
	moves, err := a.Plan(a.Snapshot())
	require.NoError(t, err)
	return moves
}

func setOf(node *int) numa.CPUSet {
	if node == nil {
		return numa.CPUSet{}
	}
	return numa.NewCPUSet(*node)
}

// want sets the target node of an unfinished pin. nil clears it.
func (as *assignments) want(cgroupID uint64, node *int) { as.setGoal(cgroupID, setOf(node)) }

// noteUnfinished is want, and saves the result.
func (a *testAgent) noteUnfinished(in *state.Instance, node *int) error {
	return a.pins.recordGoal(in, setOf(node))
}

// ended returns what ends a pin that a test has begun and carries out by itself. A test that fails
// before ends it, too: its agent waits for that when it closes.
func (p *pinning) ended(t *testing.T, a *testAgent) (finish func()) {
	finish = sync.OnceFunc(func() { a.migrations.finish(&p.in.Instance, p.migration) })
	t.Cleanup(finish)
	return finish
}

func fourNodes(t *testing.T, wants string) (*fixture, *state.Instance) {
	node, in := fakenode.FourNodes(t, wants)
	return &fixture{Node: *node}, in
}

// rereadTopology makes the next tick read the NUMA topology.
func (a *testAgent) rereadTopology() {
	a.resources = collect.NewResources(a.host, a.kubelet, a.Manager, a.cfg.Discover)
}
