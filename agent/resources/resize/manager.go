package resize

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/serverconfig"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

// Faults reports the faults on an instance. fault.Manager implements it.
type Faults interface {
	ActiveOn(instance string) (uid string, ok bool)
	LastEnded(instance string) time.Time
}

// Logins provides the credentials of active probes. active.Prober implements it.
type Logins interface {
	activeprobe.Logins
	Asks(pid int) bool
}

// Statements provides the digests and sessions that reveal a remote backup. statement.Probe implements it.
type Statements interface {
	// Digests returns nil while the statement probe is off.
	Digests() *digest.Table
	Backups(id string) (open []session.Backup, followed bool)
}

// History provides the measurements that guards are checked against.
type History interface {
	Measured(instance string, since, until time.Time) []measure.Measured
}

// Systemd stores the limits of services. service.Handler implements it.
type Systemd interface {
	Keep(l systemd.Limits) error
}

// Config holds the dependencies of a Manager.
type Config struct {
	Host        *host.Host
	Snapshots   *snapshot.Store
	Kubelet     *kubelet.Monitor
	Writer      *writer.Writer
	RuntimeSync *writer.RuntimeSync
	Watcher     *writer.Watcher
	Capacity    *admission.Ledger
	Profiles    *admission.Profiles
	Statements  Statements
	Faults      Faults
	Log         *slog.Logger
	Runtime     *cri.Runtime
	Logins      Logins
	History     History
	Systemd     Systemd
	// MemoryLowered returns when the memory limit of a server with a delay was last lowered. See usable.Monitor.
	MemoryLowered func(instance string) time.Time
	// Pods is nil outside Kubernetes.
	Pods func() []discovery.Running
}

// Manager combines the parts of this package. Its methods are safe for concurrent use unless noted otherwise.
type Manager struct {
	*resizer
	*fitter
	*cacheKeeper
	*cacheMonitor
	*backupMonitor
	*stepper
	*enforcer
	*unitSync
	*startSizer
}

// New loads the saved sizes, caches and resizes in progress, and returns a Manager.
func New(c Config) *Manager {
	sizes := &sizeStore{
		host: c.Host, kubelet: c.Kubelet, writer: c.Writer, log: c.Log, pods: c.Pods,
	}
	sizes.load()
	operations := &operationStore{
		host: c.Host, log: c.Log,
		now: time.Now, write: host.WriteState, by: map[string]*Operation{}, tally: newTally(),
	}
	operations.load()
	servers := &serverInspector{
		host: c.Host, snapshots: c.Snapshots, statements: c.Statements, logins: c.Logins, faults: c.Faults,
		settings: serverconfig.Reader{Host: c.Host, Pods: c.Pods},
	}
	resizer := &resizer{
		host: c.Host, snapshots: c.Snapshots, kubelet: c.Kubelet, writer: c.Writer, runtimeSync: c.RuntimeSync,
		capacity: c.Capacity, faults: c.Faults, servers: servers, sizes: sizes, operations: operations,
		runtime: c.Runtime,
	}
	fitter := &fitter{
		host: c.Host, snapshots: c.Snapshots, servers: servers, operations: operations, log: c.Log,
		reclaim: c.Writer.Reclaim, memoryLowered: c.MemoryLowered, hold: c.Writer.Hold,
	}
	caches := &cacheKeeper{
		host: c.Host, snapshots: c.Snapshots, faults: c.Faults, servers: servers, fitter: fitter, sizes: sizes,
		operations: operations, log: c.Log,
	}
	caches.load()
	return &Manager{
		resizer: resizer, fitter: fitter, cacheKeeper: caches, cacheMonitor: &cacheMonitor{keeper: caches},
		backupMonitor: &backupMonitor{servers: servers},
		stepper: &stepper{
			host: c.Host, snapshots: c.Snapshots, kubelet: c.Kubelet, capacity: c.Capacity, profiles: c.Profiles,
			faults: c.Faults, resizer: resizer, fitter: fitter, caches: caches, sizes: sizes,
			operations: operations, log: c.Log, history: c.History,
		},
		enforcer: &enforcer{
			host: c.Host, kubelet: c.Kubelet, writer: c.Writer, watcher: c.Watcher, faults: c.Faults,
			resizer: resizer, caches: caches, sizes: sizes, operations: operations, log: c.Log,
		},
		startSizer: &startSizer{
			host: c.Host, snapshots: c.Snapshots, kubelet: c.Kubelet, writer: c.Writer, capacity: c.Capacity, sizes: sizes,
			log: c.Log, pods: c.Pods,
		},
		unitSync: &unitSync{
			host: c.Host, writer: c.Writer, faults: c.Faults, sizes: sizes, log: c.Log, systemd: c.Systemd,
		},
	}
}

// Run advances resizes, updates systemd units and restores cache sizes after each tick, until ctx ends.
// Each has its own goroutine, because each can wait for a process that does not respond.
func (m *Manager) Run(ctx context.Context) {
	var wg sync.WaitGroup
	snapshots := m.stepper.snapshots
	wg.Go(func() { snapshots.Watch(ctx, m.syncUnits) })
	wg.Go(func() { snapshots.Watch(ctx, m.RestoreCaches) })
	wg.Go(func() { snapshots.Watch(ctx, m.readCaches) })
	wg.Go(func() { snapshots.Watch(ctx, m.findBackups) })
	wg.Go(func() { snapshots.Watch(ctx, m.awaitStarts) })
	snapshots.Watch(ctx, func(ctx context.Context, _ *state.Snapshot) {
		for _, id := range m.InProgress() {
			wg.Go(func() { m.Advance(ctx, id) })
		}
	})
	wg.Wait()
}

// InProgress lists the instances with an unfinished stepwise resize.
func (m *Manager) InProgress() []string { return m.stepper.operations.inProgress() }

// Resizing reports whether an instance has an unfinished stepwise resize.
func (m *Manager) Resizing(id string) bool { return m.stepper.operations.of(id).open() }

// OwnRequests returns at least as many requests as the agent has sent to a server in a period, to check or resize it.
func (m *Manager) OwnRequests(id string, from, to time.Time) uint64 {
	return m.resizer.servers.requests.between(id, from, to)
}

// CountRequest counts a resize that was complete or rejected when its request returned.
func (m *Manager) CountRequest(start time.Time, err error) {
	m.stepper.operations.countRequest(start, err)
}

// Stats returns the resize counters and the resizes in progress.
func (m *Manager) Stats() state.Resizes { return m.stepper.operations.stats() }
