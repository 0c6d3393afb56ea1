package resize

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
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
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// fixture is a fake node on which a test starts agents.
type fixture struct {
	fakenode.Node
	// journal replaces the journal on disk.
	journal executor.Journal
}

func newFixture(t testing.TB) *fixture { return &fixture{Node: *fakenode.NewNode(t)} }

// testAgent connects a Manager to the shared components as package daemon does. Faults are fakes.
type testAgent struct {
	// backups is nil if the probe does not follow sessions.
	backups []session.Backup
	*Manager
	cfg          struct{ Pool pool.Rules }
	capabilities []state.Capability
	faults       fakenode.Faults
	// The following fields replace what the Manager would get from the node.
	clock    func() time.Duration
	fit      func(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error)
	measured func(id string, since, until time.Time) []measure.Measured
	digests  *digest.Table

	host      *host.Host
	journal   *journal.Journal
	snapshots *snapshot.Store
	kubelet   *kubelet.Monitor
	writer    *writer.Writer
	capacity  *admission.Ledger
	discovery *collect.Discovery
	resources *collect.Resources

	sizes      *sizeStore
	operations *operationStore
	servers    *serverInspector
	caches     *cacheKeeper
}

// fakeFitter is the agent's fitter with a Fit that tests replace.
type fakeFitter struct {
	*fitter
	agent *testAgent
}

func (f fakeFitter) Fit(ctx context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
	return f.agent.fit(ctx, ref, want, o)
}

func (f *fixture) agent(t testing.TB) *testAgent {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	dir := filepath.Join(f.Root, "state")
	j, err := journal.Open(dir)
	require.NoError(t, err)
	a := &testAgent{
		capabilities: fakenode.Capabilities(), faults: fakenode.Faults{}, clock: func() time.Duration { return time.Hour },
		journal: j, snapshots: snapshot.NewStore(), discovery: collect.NewDiscovery(f, 5*time.Second, log),
	}
	a.cfg.Pool = pool.Default()
	h := f.Host(t, dir, func() time.Duration { return a.clock() })
	var api kubelet.APIServer
	if f.API != nil {
		api = f.API
	}
	a.host = h
	a.kubelet = kubelet.NewMonitor(h, api, log)
	a.writer = writer.New(h, cmp.Or[executor.Journal](f.journal, j), f.Files, log)
	records, err := j.Records()
	require.NoError(t, err)
	var interrupted [][]byte
	for _, r := range records {
		interrupted = append(interrupted, r.Data)
	}
	require.NoError(t, a.writer.Recover(interrupted))

	runtime := cri.New(cri.Off, "", f.Root, log)
	profiles := admission.OpenProfiles(dir, log)
	a.capacity = admission.NewLedger(admission.Config{
		Host: h, Snapshots: a.snapshots, Writer: a.writer, Policy: policy.Open(h, nil, &a.cfg.Pool, log), Profiles: profiles,
		Placements: fakenode.NoPlacements{}, Log: log,
	})
	a.Manager = New(Config{
		Host: h, Snapshots: a.snapshots, Kubelet: a.kubelet, Writer: a.writer, Watcher: &writer.Watcher{}, Log: log,
		Runtime: runtime, RuntimeSync: writer.NewRuntimeSync(a.writer, runtime, a.faults, a.kubelet), Capacity: a.capacity,
		Profiles: profiles, Faults: a.faults, Logins: activeprobe.New(nil, nil), Statements: a, History: a,
		MemoryLowered: func(string) time.Time { return time.Time{} },
	})
	a.sizes = a.resizer.sizes
	a.operations = a.resizer.operations
	a.servers = a.resizer.servers
	a.caches = a.cacheKeeper
	a.stepper.fitter = fakeFitter{a.fitter, a}
	a.fit = a.Fit
	a.resources = collect.NewResources(h, a.kubelet, fakenode.NoPlacements{}, 5*time.Second)
	t.Cleanup(a.Close)
	a.tick(t.Context())
	return a
}

func (a *testAgent) Snapshot() *state.Snapshot { return a.snapshots.Latest() }
func (a *testAgent) Digests() *digest.Table    { return a.digests }

func (a *testAgent) Backups(string) ([]session.Backup, bool) { return a.backups, a.backups != nil }

func (a *testAgent) Measured(id string, since, until time.Time) []measure.Measured {
	return a.measured(id, since, until)
}

func (a *testAgent) tick(ctx context.Context) {
	next := &state.Snapshot{Capabilities: a.capabilities, Unresolved: a.Notes(), LimitsWriter: a.kubelet.LimitsWriter()}
	collect.Timed(next, "instances", func() error { return a.discovery.Refresh(ctx) })
	collect.Timed(next, "topology", func() error { return a.resources.ReportNodes(next) })
	collect.Timed(next, "resources", func() error { return a.resources.ReportInstances(next, a.discovery.Result().Instances) })
	next.Time = time.Now()
	collect.Timed(next, "profile", func() error { return a.capacity.Report(next) })
	a.snapshots.Publish(next)
}

func (a *testAgent) Close() {
	a.writer.Close()
	a.Manager.Close()
	a.capacity.Close()
	_ = a.journal.Close() // tests close agents twice
}

// mysqlLexer reads statements for the digest table.
type mysqlLexer struct{}

func (mysqlLexer) Key(text []byte) uint64      { return sqltext.Key(sqltext.MySQL, text) }
func (mysqlLexer) Sensitive(text []byte) bool  { return sqltext.Sensitive(sqltext.MySQL, text) }
func (mysqlLexer) Privileges(text []byte) bool { return sqltext.Privileges(sqltext.MySQL, text) }
func (mysqlLexer) Holds([]byte) state.Audit    { return 0 }

func (mysqlLexer) Unterminated([]byte) bool        { return false }
func (mysqlLexer) Evidence(string) digest.Evidence { return digest.Pending }

func (mysqlLexer) Redact(normalized string) (outline, guarded string) { return normalized, normalized }

func (mysqlLexer) AppendNormalized(dst, text []byte, limit int) []byte {
	return sqltext.AppendNormalized(dst, sqltext.MySQL, text, limit)
}

// suffering is an agent whose ticks show one instance with this mean of statements and
// this share of time in which it waited for memory.
type suffering struct {
	*testAgent
	mean     time.Duration
	pressure float64
	next     state.InstanceStatus
}

func (s *suffering) look() {
	const turn = time.Second
	s.next.Operations = []state.Operation{
		{Name: "select", Count: s.next.Operations[0].Count + 100, Sum: s.next.Operations[0].Sum + 100*s.mean},
	}
	some := s.next.Usage.Group.Pressure.Memory.Some + time.Duration(s.pressure*float64(turn))
	s.next.Usage = &state.Usage{Group: &state.GroupUsage{Pressure: &state.Pressure{Memory: state.Stall{Some: some}}}}
	s.snapshots.Publish(&state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{s.next}})
}

func (f *fixture) limits(t *testing.T) (cpu, memory string) {
	t.Helper()
	var out [2]string
	for i, file := range []string{"cpu.max", "memory.max"} {
		b, err := os.ReadFile(filepath.Join(f.Root, "cgroup/db/orders", file))
		require.NoError(t, err)
		out[i] = string(b)
	}
	return out[0], out[1]
}

// inCluster replaces a with an agent in a Kubernetes cluster. Tests change the API server through f.API.
func (f *fixture) inCluster(t *testing.T, a *testAgent, api fakenode.APIServer) *testAgent {
	t.Helper()
	a.Close()
	f.API = &api
	f.Pods = &fakenode.Pods{}
	return f.agent(t)
}
