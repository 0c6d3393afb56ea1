package placement

import (
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/pages"
)

// Faults reports the active faults. fault.Manager implements it.
type Faults interface {
	ActiveOn(instance string) (uid string, ok bool)
}

// Resizes reports the resizes in progress. resize.Manager implements it.
type Resizes interface {
	Resizing(instance string) bool
}

// Policy provides the node's thresholds. policy.Store implements it.
type Policy interface {
	Rules() pool.Rules
}

// Config holds the dependencies of a Manager.
type Config struct {
	Store       *Store
	Host        *host.Host
	Snapshots   *snapshot.Store
	Kubelet     *kubelet.Monitor
	Writer      *writer.Writer
	RuntimeSync *writer.RuntimeSync
	Watcher     *writer.Watcher
	Policy      Policy
	Capacity    *admission.Ledger
	Profiles    *admission.Profiles
	Faults      Faults
	Log         *slog.Logger
	Runtime     *cri.Runtime
	Trends      *trendbook.Book
	Resizes     Resizes
}

// Manager combines the parts of this package. Its methods are safe for concurrent use unless noted otherwise.
type Manager struct {
	*placer
	*reconciler
	*rebalancer
	*planner
	*reporter
	*restorer
	*guard
}

// New returns a Manager. Unfinished pins resume at the first Reconcile.
func New(c Config) *Manager {
	assignments := c.Store.assignments
	pins := c.Store.pins
	moves := c.Store.moves
	migrations := newMigrations(assignments)
	tracker := &tracker{watcher: c.Watcher, byInstance: map[string]*tracked{}}
	migrator := &migrator{
		host: c.Host, snapshots: c.Snapshots, writer: c.Writer, migrations: migrations, log: c.Log,
		huge: pages.Huge, untouched: pages.Untouched,
	}
	estimator := &estimator{
		host: c.Host, moves: moves, migrator: migrator, log: c.Log, locate: pages.Measure, measureSpeed: pages.MeasureSpeed,
	}
	cpus := &cpuAllocator{
		host: c.Host, kubelet: c.Kubelet, faults: c.Faults, pins: pins, assignments: assignments,
		tracker: tracker,
	}
	scheduler := &scheduler{
		host: c.Host, policy: c.Policy, capacity: c.Capacity, cpus: cpus, assignments: assignments,
		migrator: migrator,
	}
	rebalancer := &rebalancer{
		host: c.Host, writer: c.Writer, policy: c.Policy, capacity: c.Capacity, profiles: c.Profiles,
		faults: c.Faults, moves: moves, assignments: assignments, migrations: migrations, resizes: c.Resizes,
	}
	placer := &placer{
		host: c.Host, snapshots: c.Snapshots, kubelet: c.Kubelet, writer: c.Writer, runtimeSync: c.RuntimeSync,
		policy: c.Policy, pins: pins, moves: moves, cpus: cpus, scheduler: scheduler, assignments: assignments,
		migrations: migrations, migrator: migrator, estimator: estimator, rebalancer: rebalancer, log: c.Log, runtime: c.Runtime,
	}
	c.Capacity.Attach(scheduler)
	c.Runtime.AdmitRestarts(placer.admitRestart)
	return &Manager{
		placer: placer, rebalancer: rebalancer, guard: &guard{placer: placer},
		reconciler: &reconciler{
			host: c.Host, snapshots: c.Snapshots, kubelet: c.Kubelet, writer: c.Writer, watcher: c.Watcher,
			faults: c.Faults, pins: pins, cpus: cpus, placer: placer, scheduler: scheduler,
			assignments: assignments, migrations: migrations, migrator: migrator, tracker: tracker, log: c.Log,
			pinner: placer, resizes: c.Resizes, estimator: estimator,
		},
		planner: &planner{
			host: c.Host, kubelet: c.Kubelet, policy: c.Policy, capacity: c.Capacity, profiles: c.Profiles,
			estimator: estimator, scheduler: scheduler, assignments: assignments, migrator: migrator,
		},
		reporter: &reporter{
			snapshots: c.Snapshots, assignments: assignments, migrations: migrations, tracker: tracker,
			trends: c.Trends,
		},
		restorer: &restorer{
			host: c.Host, writer: c.Writer, runtimeSync: c.RuntimeSync, pins: pins, migrator: migrator,
			runtime: c.Runtime,
		},
	}
}

// Interrupt cancels all memory migrations without waiting. The next agent resumes them.
func (m *Manager) Interrupt() { m.placer.migrations.end(errStopping) }

// Close cancels all memory migrations and waits for them. Close the writer first, so that no new one starts.
func (m *Manager) Close() { m.placer.migrations.close() }

// Store holds the saved placement state. It is separate from Manager because admission.Ledger reads it.
type Store struct {
	assignments *assignments
	pins        *pinStore
	moves       *moveLog
	profiles    *admission.Profiles
}

// OpenStore loads the pins and the last move.
func OpenStore(
	h *host.Host, k *kubelet.Monitor, w *writer.Writer, runtime *cri.Runtime, profiles *admission.Profiles, log *slog.Logger,
) *Store {
	st := &Store{assignments: newAssignments(), moves: &moveLog{host: h, writer: w, log: log}, profiles: profiles}
	st.pins = &pinStore{host: h, kubelet: k, writer: w, runtime: runtime, assignments: st.assignments, log: log}
	st.moves.load()
	st.pins.load()
	return st
}

// MoveOrder ranks an instance for rebalancing: replicas first, then primaries, then instances that cannot move.
func (st *Store) MoveOrder(in *state.InstanceStatus) int {
	now := time.Now()
	_, quiet := st.profiles.Book().QuietFrom(in.ID, now)
	switch {
	case !quiet, st.assignments.whyImmovable(in) != "", st.moves.last.Load().cooldown(in.ID, now) != "":
		return 2
	case in.Declared.Role == state.RolePrimary:
		return 1
	}
	return 0
}
