package injector

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/system/systemd"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// fixture is a fake node on which a test starts agents.
type fixture struct {
	fakenode.Node
}

func newFixture(t testing.TB) *fixture { return &fixture{Node: *fakenode.NewNode(t)} }

func TestMain(m *testing.M) { fakenode.Main(m) }

// testAgent connects a Manager to the shared components as package daemon does.
type testAgent struct {
	faults       *Manager
	handlers     *Handlers
	inspector    *Inspector
	commands     *Commands
	load         *exhaust.Handler
	capabilities []state.Capability
	clock        func() time.Duration
	recoverErr   error

	host      *host.Host
	journal   *journal.Journal
	snapshots *snapshot.Store
	discovery *collect.Discovery
	resources *collect.Resources
}

func (f *fixture) agent(t testing.TB) *testAgent {
	t.Helper()
	return f.agentIn(t, filepath.Join(f.Root, "state"))
}

func (f *fixture) agentIn(t testing.TB, stateDir string) *testAgent {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	j, err := journal.Open(stateDir)
	require.NoError(t, err)
	a := &testAgent{
		capabilities: fakenode.Capabilities(), clock: kernel.BootTime, commands: NewCommands(""),
		journal: j, snapshots: snapshot.NewStore(), discovery: collect.NewDiscovery(f, 5*time.Second, log),
	}
	a.host = f.Host(t, stateDir, func() time.Duration { return a.clock() })
	a.resources = collect.NewResources(a.host, kubelet.NewMonitor(a.host, nil, log), fakenode.NoPlacements{}, 5*time.Second)
	a.load = NewLoads(a.host)
	a.handlers = NewHandlers(a.host, f.Files, a.load, systemd.New(), monitor.NewProbe(), log)
	a.faults = NewManager(a.host, a.snapshots, a.handlers, j, writer.New(a.host, j, f.Files, log).Executor(), log)
	records, err := j.Records()
	require.NoError(t, err)
	_, a.recoverErr = a.faults.Recover(records)
	a.attach(activeprobe.New(nil, nil))
	t.Cleanup(a.Close)
	a.tick(t.Context())
	return a
}

func (a *testAgent) attach(prober *activeprobe.Prober) {
	a.inspector = NewInspector(a.host, a.load, a.commands, prober, trendbook.NewBook())
	a.load.Logins = prober
	a.faults.Attach(a.inspector, prober)
}

func (a *testAgent) Snapshot() *state.Snapshot { return a.snapshots.Latest() }

func (a *testAgent) tick(ctx context.Context) {
	next := &state.Snapshot{Capabilities: a.capabilities, Unresolved: a.faults.Notes(), Time: time.Now()}
	collect.Timed(next, "instances", func() error { return a.discovery.Refresh(ctx) })
	collect.Timed(next, "topology", func() error { return a.resources.ReportNodes(next) })
	collect.Timed(next, "resources", func() error { return a.resources.ReportInstances(next, a.discovery.Result().Instances) })
	collect.Timed(next, "faults", func() error { return a.faults.Report(next) })
	a.snapshots.Publish(next)
}

func (a *testAgent) Close() {
	a.faults.Close()
	_ = errors.Join(a.handlers.Close(), a.journal.Close()) // tests close agents twice
}
