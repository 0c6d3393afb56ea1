package isolation

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/journal"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestMain(m *testing.M) { fakenode.Main(m) }

// fixture is a Manager and its surroundings, with one Core database in the pod "db".
type fixture struct {
	*Manager
	t       testing.TB
	host    *host.Host
	files   cgroup.Files
	journal *journal.Journal
	// faults shares its claims with the Manager.
	faults *executor.Executor

	rules    state.IsolationRules
	declared []state.Declared
	running  []discovery.Running
	snap     state.Snapshot
	db       *state.InstanceStatus
	faulted  bool
	users    map[state.Device]string
	units    map[string]uint64
	passes   int
	api      kubelet.APIServer
}

func newFixture(t testing.TB, h *host.Host, files cgroup.Files, pod string) *fixture {
	j, err := journal.Open(h.StateDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, j.Close()) })
	f := &fixture{
		t: t, host: h, files: files, journal: j, users: map[state.Device]string{}, units: map[string]uint64{},
		faults:   executor.New(map[change.Class]change.Handler{change.File: files}, j),
		rules:    state.IsolationRules{NodePool: "pool", Grades: map[string]state.Grade{"db": state.GradeCore}},
		declared: []state.Declared{{PodUID: "db", Cluster: "db"}},
		snap: state.Snapshot{Instances: []state.InstanceStatus{{
			Instance:  state.Instance{ID: "db", PodUID: "db", Cgroup: state.Cgroup{Path: pod + "/main"}},
			Resources: state.Resources{MemoryLimitBytes: 64 << 20}, Statements: &state.Statements{},
		}}},
	}
	f.db = &f.snap.Instances[0]
	f.addPod("db", pod)
	f.restart()
	return f
}

func (f *fixture) addPod(name, dir string) {
	f.running = append(f.running,
		discovery.Running{Namespace: name, Name: name, UID: name, Cgroups: func() []string { return []string{dir} }})
}

func (f *fixture) restart() {
	f.Manager = New(Config{
		Host: f.host, Log: slog.New(slog.NewTextHandler(f.t.Output(), nil)), Files: f.files, Journal: f.journal,
		Executor: f.faults, Policy: f, Faults: f, Volumes: f, Systemd: f,
		Kubelet:   kubelet.NewMonitor(f.host, f.api, slog.New(slog.DiscardHandler)),
		StaleUnit: func(string) bool { return false },
		Resizing:  func(string) bool { return false }, Pods: func() []discovery.Running { return f.running },
	})
}

func (f *fixture) Digest() string                                       { return fmt.Sprint(f.passes) }
func (f *fixture) Isolation() (*state.IsolationRules, []state.Declared) { return &f.rules, f.declared }
func (f *fixture) ActiveOn(string) (string, bool)                       { return "", f.faulted }

func (f *fixture) VolumeUsers(*state.Instance, state.Device) map[state.Device]string { return f.users }

func (f *fixture) Set(unit, property string, value uint64) error {
	f.units[unit+" "+property] = value
	return nil
}

// apply enforces the settings, and returns what is not enforced.
func (f *fixture) apply() string {
	f.t.Helper()
	f.passes = f.passes + 1
	f.snap.Time = time.Now()
	f.enforce(f.t.Context(), &f.snap)
	f.Report(&f.snap)
	require.Empty(f.t, f.snap.Unresolved)
	return strings.Join(f.db.Isolation.Unenforced, "\n")
}

func (f *fixture) path(dir, file string) string {
	controller, _, _ := strings.Cut(file, ".")
	return f.host.Cgroups().Dir(controller, dir) + "/" + file
}

func (f *fixture) read(dir, file string) string { return fakenode.Read(f.t, f.path(dir, file)) }

func (f *fixture) write(dir, file, value string) { fakenode.Write(f.t, f.path(dir, file), value+"\n") }
