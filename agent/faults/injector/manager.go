package injector

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// keepEnded is how many ended faults stay in the snapshot.
	keepEnded = 64
	// keepWithdrawn is how many stop requests for unknown faults are remembered.
	keepWithdrawn = 256
	// startFailed is the reason of a fault that never became active.
	startFailed = "start failed"
	// nodeStarted is the reason of a fault that restarted or powered off the node.
	nodeStarted = "node started"
	// reasonEndedEarly is the reason of a fault that the kernel or the instance ended before the
	// deadline.
	reasonEndedEarly = "ended early"
	// retryUndo is the delay before a failed rollback is retried.
	retryUndo = 5 * time.Second
)

// activeFault is a fault together with the state that is needed to end it.
type activeFault struct {
	state.Fault
	request requestKey
	// op is nil if the fault ended before this agent started, or if its journal record cannot be
	// decoded.
	op *change.Operation
	// target is the instance at the time of injection. The fault does not apply to a restarted container.
	target state.Instance
	// lock is the lock of the instance's cgroup, shared by all its faults. It is nil after the fault
	// ends.
	lock *cgroup.Lock
	// before is the state of the target before the fault.
	before baseline
	// initialCounters holds the kernel's limit-hit counters at the start of the fault. It is nil if a previous
	// agent started the fault.
	initialCounters map[string]uint64
	// leaseUntil is when the lease expires (CLOCK_BOOTTIME), or 0 without a lease.
	leaseUntil time.Duration
	// endedEarlyAt is when the agent noticed that the fault had ended by itself (CLOCK_BOOTTIME), or 0.
	endedEarlyAt time.Duration
	// order is the fault's sequence number among the ended faults.
	order int
	// timer triggers the next expiry check or rollback attempt. It is nil after the fault ends.
	timer *time.Timer
}

// Options modifies how a fault starts.
type Options struct {
	// NotAfter, if set, is the latest time at which the fault ends. It keeps a delayed request from starting it.
	NotAfter time.Time
	// Lease ends the fault unless the request is repeated within this time. With 0 it lasts until its deadline.
	Lease time.Duration
	// DryRun plans and checks the request without changing anything.
	DryRun bool
	// PodUID, if set, must match the instance's pod.
	PodUID string
	// Controller marks a request from the controller, which has checked the impact on database clusters.
	Controller bool
	// pages is the result of the checksum check, which runs before the lock is taken.
	pages checksumResult
	// persistence is chaos.Target.Persistence, which is read at the same time.
	persistence error
}

// Prober checks an instance again after a fault ends. active.Prober implements it.
type Prober interface {
	Soon(id string)
}

// Manager starts, renews and ends faults. It is safe for concurrent use.
type Manager struct {
	// RequireVerified is chaos.Target.RequireVerified. Set it before the first Start.
	RequireVerified bool
	// Pods is nil outside Kubernetes. Set it before the first Start.
	Pods func() []discovery.Running

	host      *host.Host
	snapshots *snapshot.Store
	handlers  *Handlers
	inspector *Inspector
	log       *slog.Logger
	prober    Prober

	executor *executor.Executor

	// mu guards the following fields and the faults, and serializes their start and end.
	mu     tableLock
	faults map[string]*activeFault
	// endedCount counts the faults that have ended, including those in the saved history.
	endedCount int
	// withdrawn holds the UIDs that were stopped before they started.
	withdrawn []string
	// skipped describes the journal records that this version cannot decode.
	skipped []string
	closing bool
}

// NewManager returns a Manager. Its faults cannot change a file while the executor of settings changes it.
// Call Recover next, and Attach before the first Start.
func NewManager(
	h *host.Host, snapshots *snapshot.Store, handlers *Handlers, j executor.Journal, settings *executor.Executor, log *slog.Logger,
) *Manager {
	ma := &Manager{
		host: h, snapshots: snapshots, handlers: handlers, log: log,
		executor: executor.New(handlers.byClass, j, settings), faults: map[string]*activeFault{},
	}
	ma.mu.describe = ma.describeTable
	return ma
}

// Attach adds the dependencies whose creation can fail, and therefore comes after recovery.
func (ma *Manager) Attach(inspector *Inspector, prober Prober) {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	ma.inspector = inspector
	ma.prober = prober
}

// Close rejects new faults and ends the active ones.
func (ma *Manager) Close() {
	ma.mu.Lock()
	ma.closing = true
	ma.mu.Unlock()
	ma.endAll("agent stopped")
}

// ActiveOn returns a fault on the instance that has not ended.
func (ma *Manager) ActiveOn(id string) (uid string, ok bool) {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	for uid, f := range ma.faults {
		if f.Instance == id && f.Phase != state.FaultEnded {
			return uid, true
		}
	}
	return "", false
}

// LastEnded returns when the last fault on the instance ended, or the zero time if none is known.
func (ma *Manager) LastEnded(id string) (over time.Time) {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	for _, f := range ma.faults {
		if f.Instance == id && f.Ended.After(over) {
			over = f.Ended
		}
	}
	return over
}

// Unfinished lists the faults that have not ended, sorted by UID.
func (ma *Manager) Unfinished() []state.Fault {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	return ma.activeFaults()
}

// activeFaults lists the faults that have not ended, sorted by UID. The caller holds mu.
func (ma *Manager) activeFaults() []state.Fault {
	var out []state.Fault
	for _, uid := range slices.Sorted(maps.Keys(ma.faults)) {
		if f := ma.faults[uid]; f.Phase != state.FaultEnded {
			out = append(out, f.Fault)
		}
	}
	return out
}

// planLines describes the changes of the fault, with deadlines as times of day.
func (f *activeFault) planLines() []string {
	boot := f.Deadline.Add(-f.op.Deadline)
	var out []string
	for _, c := range f.op.Changes {
		out = append(out, c.Describe(boot))
	}
	return out
}

// lasts reports whether f stays active until it is rolled back.
func (f *activeFault) lasts() bool {
	return slices.ContainsFunc(f.op.Changes, func(c change.Change) bool { return c.Class.Lasts() })
}
