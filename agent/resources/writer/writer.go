package writer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

// Writer serializes and journals changes to limits and cpusets. It is safe for concurrent use.
type Writer struct {
	host    *host.Host
	log     *slog.Logger
	journal executor.Journal
	units   *Units
	faults  Faults // nil until NewRuntimeSync
	// thawing holds the functions that finish recent freezes, by cgroup.
	thawing sync.Map

	// executor applies changes. rollback reverts interrupted ones, unless another process has changed the value since.
	executor, rollback *executor.Executor
	instances          KeyedMutex

	// mu is the node lock. It guards closed and interrupted, and also state in the packages placement,
	// resize and admission.
	mu     sync.Mutex
	closed bool
	// interrupted holds the operations whose rollback is being retried, by ID.
	interrupted map[string]*change.Operation

	notesMu sync.Mutex
	notes   map[string]string
}

// New returns a Writer. Call Recover before the first change.
func New(h *host.Host, j executor.Journal, files cgroup.Files, log *slog.Logger) *Writer {
	systemd := systemd.NewUnits(filepath.Join(h.ProcRoot(), "1/root"))
	units := &Units{systemd: systemd, cgroups: h.Cgroups(), stale: map[string]staleRecord{}}
	forward := executor.New(map[change.Class]change.Handler{change.File: growFirst{files, units}}, j)
	wr := &Writer{
		host: h, journal: j, log: log, executor: forward, units: units,
		rollback:    executor.New(map[change.Class]change.Handler{change.File: revertIfUnchanged{files}}, j, forward),
		interrupted: map[string]*change.Operation{}, notes: map[string]string{},
	}
	systemd.Protect = wr.protectDevices
	return wr
}

// Executor returns the executor of changes. Executors that are linked to it cannot change the same file concurrently.
func (wr *Writer) Executor() *executor.Executor { return wr.executor }

// Close waits for the change in progress. Afterwards every Tx reports Closed.
func (wr *Writer) Close() {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	wr.closed = true
	for _, finish := range wr.thawing.Range {
		finish.(func())()
	}
}

// Lock takes the node lock, which serializes all placement and resize decisions and the state that records them.
func (wr *Writer) Lock() *Tx {
	wr.mu.Lock()
	return &Tx{writer: wr}
}

// LockInstance takes the lock of an instance and then the node lock. In this order, a container runtime or systemd
// that does not respond delays only changes to that instance.
func (wr *Writer) LockInstance(id string) *Tx {
	release := wr.instances.Lock(id)
	tx := wr.Lock()
	tx.release = release
	return tx
}

// Hold takes only the lock of an instance, for the time that another process rewrites its limits.
func (wr *Writer) Hold(id string) (release func()) { return wr.instances.Lock(id) }

// Tx represents the node lock while it is held.
type Tx struct {
	writer  *Writer
	release func() // releases the instance lock; nil if none is held
}

// Unlock releases the locks of tx.
func (tx *Tx) Unlock() {
	tx.writer.mu.Unlock()
	if tx.release != nil {
		tx.release()
	}
}

// Closed reports whether the agent is shutting down. No new change may start then.
func (tx *Tx) Closed() bool { return tx.writer.closed }

// Outcome is the result of a placement or resize.
type Outcome struct {
	Instance  string
	Changes   []string
	Reasons   []string
	Resources state.Resources
}

// Apply writes all of files or none of them, and reads the instance back. A dry run only checks them.
func (tx *Tx) Apply(ctx context.Context, kind string, in *state.InstanceStatus, files []change.FileChange, dryRun bool) (*Outcome, error) {
	op := &change.Operation{
		ID:       fmt.Sprintf("%s-%s-%d", kind, in.ID, time.Now().UnixNano()),
		Kind:     kind,
		Instance: in.ID,
		BootID:   tx.writer.host.BootID(),
	}
	scopes, err := cgroup.PlanScopeCpusets(files)
	if err != nil {
		return nil, fmt.Errorf("%s %q: %w", kind, in.ID, err)
	}

	for _, part := range [][]change.FileChange{scopes, files} {
		for i := range part {
			op.Changes = append(op.Changes, change.Change{Class: change.File, File: &part[i]})
		}
	}

	op.InsteadOf = tx.writer.superseded(op)
	out := &Outcome{Instance: in.ID, Resources: in.Resources}
	if err := tx.writer.execute(ctx, op, dryRun); err != nil {
		return nil, fmt.Errorf("%s %q: %w", kind, in.ID, reject.Conflict(err))
	}

	for _, c := range op.Changes {
		out.Changes = append(out.Changes, c.String())
		if !dryRun {
			tx.writer.log.Info("change applied", "component", "agent", "kind", kind, "instance", in.ID, "change", c.String())
		}
	}
	if dryRun {
		return out, nil
	}

	if err := errors.Join(tx.writer.abandon(op.InsteadOf), tx.writer.executor.GiveUp(op.ID)); err != nil {
		return nil, fmt.Errorf("%s %q: %w", kind, in.ID, err)
	}

	now, err := tx.writer.host.Stat(&in.Instance)
	if err != nil {
		return nil, fmt.Errorf("read back %q: %w", in.ID, err)
	}

	out.Resources = now
	return out, nil
}

// Repair raises limits that the instance already relies on. Unlike Apply, it does not wait for systemd, whose record
// follows later.
func (tx *Tx) Repair(ctx context.Context, id string, files []change.FileChange) error {
	wr := tx.writer
	op := &change.Operation{
		ID:       fmt.Sprintf("repair-%s-%d", id, time.Now().UnixNano()),
		Kind:     "resize",
		Instance: id,
		BootID:   wr.host.BootID(),
	}
	for i := range files {
		op.Changes = append(op.Changes, change.Change{Class: change.File, File: &files[i]})
	}
	defer wr.units.Invalidate(id)
	if err := wr.rollback.Apply(ctx, op, false); err != nil {
		return err
	}

	for _, c := range op.Changes {
		wr.log.Info("limit repaired", "component", "agent", "instance", id, "change", c.String())
	}
	return nil
}

// WithInterrupted adds to files those writes of an interrupted resize that the new size keeps, so that they are no
// longer rolled back.
func (tx *Tx) WithInterrupted(files []change.FileChange, in *state.Instance, want cgroup.Size) []change.FileChange {
	for _, op := range tx.writer.interrupted {
		for _, c := range op.Changes {
			file := filepath.Base(c.File.Path)
			asked := want.MemoryBytes != nil && strings.HasPrefix(file, "memory.") ||
				want.CPUMillicores != nil && strings.HasPrefix(file, "cpu.")
			if op.Instance == in.ID && asked && needsRollback(c.File) &&
				!slices.ContainsFunc(files, func(f change.FileChange) bool { return f.Path == c.File.Path }) {
				files = append(files, change.FileChange{Path: c.File.Path, CgroupID: c.File.CgroupID, New: c.File.New})
			}
		}
	}
	return files
}

// execute applies op, or only validates it if dryRun is set. An empty operation succeeds. If op
// supersedes interrupted operations, its journal record stays open until they are abandoned. Otherwise a
// restarted agent would roll them back.
func (wr *Writer) execute(ctx context.Context, op *change.Operation, dryRun bool) error {
	if len(op.Changes) == 0 {
		return nil
	}
	if dryRun {
		return wr.executor.Prepare(op)
	}
	defer wr.units.Invalidate(op.Instance) // also after a rollback
	if wr.faults != nil {
		_, wr.units.duringFault = wr.faults.ActiveOn(op.Instance)
		defer func() { wr.units.duringFault = false }()
	}
	return wr.executor.Apply(ctx, op, len(op.InsteadOf) > 0)
}

// kindReclaim is the kind of an operation that briefly lowers memory.high.
const kindReclaim = "reclaim"

// Reclaim reclaims page cache like Group.Reclaim. On older kernels it lowers memory.high briefly, and journals that.
// The caller must not hold the node lock.
func (wr *Writer) Reclaim(g *cgroup.Group, bytes int64, limit time.Duration) error {
	unable := g.Reclaim(bytes, limit)
	if !errors.Is(unable, cgroup.ErrByHigh) {
		return unable
	}

	file, high, charged, err := g.HighControl()
	if err != nil {
		return unable
	}
	if high > 0 {
		charged = min(charged, high)
	}

	file.New = strconv.FormatInt(charged-bytes, 10)
	op := &change.Operation{
		ID:       fmt.Sprintf("%s-%d-%d", kindReclaim, g.ID(), time.Now().UnixNano()),
		Kind:     kindReclaim,
		Instance: g.Path(),
		BootID:   wr.host.BootID(),
		Changes:  []change.Change{{Class: change.File, File: &file}},
	}
	// Use the rollback executor, which preserves a value that another process writes meanwhile.
	if err = wr.rollback.Apply(context.Background(), op, true); err == nil {
		err = wr.rollback.Undo(op)
	}

	if errors.Is(err, executor.ErrOpen) {
		wr.mu.Lock()
		defer wr.mu.Unlock()
		wr.retryRollback(op, err)
	}
	return reject.Conflict(err)
}
