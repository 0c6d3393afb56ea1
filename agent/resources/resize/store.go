package resize

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// OperationsFile holds the last stepwise resize of each instance.
	OperationsFile = "resizes.json"
	// Retention is how long the result of a resize is reported.
	Retention = 24 * time.Hour
)

// operationStore holds the last stepwise resize of each instance, by instance ID.
type operationStore struct {
	host *host.Host
	log  *slog.Logger

	// steps locks an instance while its resize starts or advances, which can block on the server. file
	// serializes writes of the state file.
	steps writer.KeyedMutex
	file  sync.Mutex
	// now and write are replaced in tests.
	now   func() time.Time
	write func(path string, data []byte) error

	mu    sync.Mutex
	by    map[string]*Operation
	tally tally
	// interrupts holds the cancel function of each instance's running step.
	interrupts map[string]context.CancelFunc
}

// of returns an instance's last resize, or nil if there is no recent one.
func (st *operationStore) of(id string) *Operation {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.by[id]
}

func (st *operationStore) put(r *Operation) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.by[r.Instance] = r
}

// interruptible returns a context for a long step, which interrupt can cancel.
func (st *operationStore) interruptible(ctx context.Context, id string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.interrupts == nil {
		st.interrupts = map[string]context.CancelFunc{}
	}

	st.interrupts[id] = cancel
	return ctx, func() {
		st.mu.Lock()
		defer st.mu.Unlock()
		delete(st.interrupts, id)
		cancel()
	}
}

// interrupt cancels an instance's running step, unless it is a rollback.
func (st *operationStore) interrupt(id string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if r, stop := st.by[id], st.interrupts[id]; stop != nil && r.open() && r.State != crdtypes.TargetRollingBack {
		stop()
	}
}

// inProgress lists the instances with an unfinished resize.
func (st *operationStore) inProgress() []string {
	st.mu.Lock()
	defer st.mu.Unlock()
	var ids []string
	for _, id := range slices.Sorted(maps.Keys(st.by)) {
		if st.by[id].open() {
			ids = append(ids, id)
		}
	}
	return ids
}

func (st *operationStore) path() string { return filepath.Join(st.host.StateDir(), OperationsFile) }

// load reads the saved resizes.
func (st *operationStore) load() {
	all, err := host.LoadState[[]Operation]("the resize file", st.path())
	if err != nil {
		st.log.Error("cannot resume earlier resizes; the instances keep their current size", "component", "agent", "err", err)
		return
	}

	now := time.Now()
	for i := range all {
		r := &all[i]
		r.trackedSince = now
		r.seen = now
		st.put(r)
		if r.open() {
			st.log.Info("resize resumed", "component", "agent", "uid", r.UID, "instance", r.Instance, "step", r.Step)
		}
	}
}

// save stores r as the instance's last resize, first on disk and then in memory. The caller holds the
// instance's lock in steps.
func (st *operationStore) save(r *Operation) error {
	st.file.Lock()
	defer st.file.Unlock()
	all := []*Operation{r}
	st.mu.Lock()
	for id, o := range st.by {
		switch {
		case id == r.Instance:
		case !o.open() && st.now().Sub(o.Ended) > Retention:
			delete(st.by, id)
		default:
			all = append(all, o)
		}
	}

	st.mu.Unlock()
	b, err := json.Marshal(all)
	if err != nil {
		return fmt.Errorf("encode resizes: %w", err)
	}
	if err := st.write(st.path(), b); err != nil {
		return fmt.Errorf("save resize progress: %w", err)
	}

	st.put(r)
	return nil
}

// trySave is like save, but only logs a write error. Use it for state that the next agent can derive
// from the previous record.
func (st *operationStore) trySave(r *Operation) {
	if err := st.save(r); err != nil {
		st.log.Warn("cannot save resize progress", "component", "agent", "instance", r.Instance, "err", err)
		st.put(r)
	}
}

// checkIdle rejects a resize while a stepwise resize of the instance is in progress. A rollback by the
// controller is allowed; the stepwise resize then detects the change and stops.
func (st *operationStore) checkIdle(in *state.Instance, o Options) error {
	r := st.of(in.ID)
	if !r.open() || o.step || o.GivesBack {
		return nil
	}
	return reject.Refused(fmt.Errorf("resize %q: a resize from %s to %s is already in progress (%d%% done): wait for it, or roll it back with `mooringctl resize %s --abort`",
		in.ID, host.DescribeSize(r.Original()), host.DescribeSize(r.Asked.Size), r.Percent, in.ID))
}

// hasExpectedSize reports whether the instance still has a size that its resize expects. The last check can
// be stale, because shrinking the cache or querying the server takes time.
func (st *operationStore) hasExpectedSize(nodes []state.Node, id string, now cgroup.Stat) bool {
	r := st.of(id)
	has := host.ResourcesOf(now)
	size, err := effectiveSize(nodes, &has, r.Asked.Size)
	return err == nil && r.expectsSize(size, limitsIn(&has, r.Asked.Size))
}

// tally counts resizes by result. The main results start at 0, because Prometheus detects no increase in
// a series that first appears with the value 1.
type tally map[state.ResizeEnd]state.ResizeCount

func newTally() tally {
	return tally{
		{Phase: string(crdtypes.TargetVerified)}:   {},
		{Phase: string(crdtypes.TargetRolledBack)}: {},
		{Phase: string(crdtypes.TargetFailed)}:     {},
	}
}

func (st *operationStore) count(how state.ResizeEnd, took time.Duration) {
	st.mu.Lock()
	defer st.mu.Unlock()
	c := st.tally[how]
	st.tally[how] = state.ResizeCount{Count: c.Count + 1, Took: c.Took + took}
}

// countRequest counts a resize that was complete or rejected when its request returned.
func (st *operationStore) countRequest(began time.Time, err error) {
	how := state.ResizeEnd{Phase: string(crdtypes.TargetRefused)}
	switch {
	case err == nil:
		how.Phase = string(crdtypes.TargetVerified)
	case errors.Is(err, reject.ErrInvalid):
		how.Reason = "invalid"
	case errors.Is(err, reject.ErrNoRoom):
		how.Reason = "no_room"
	case errors.Is(err, reject.ErrRefused):
		how.Reason = "not_allowed"
	case errors.Is(err, reject.ErrLater), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded): // see reject.IfCanceled
		how.Reason = "later"
	default:
		how.Phase = string(crdtypes.TargetFailed)
	}
	st.count(how, time.Since(began))
}

// stats returns the resize counters and the resizes in progress.
func (st *operationStore) stats() state.Resizes {
	st.mu.Lock()
	defer st.mu.Unlock()
	out := state.Resizes{Ended: maps.Clone(st.tally)}
	for _, r := range st.by {
		if r.open() {
			out.UnderWay = append(out.UnderWay, state.Resize{Instance: r.Instance, Phase: string(r.State), Percent: r.percent(st.now())})
		}
	}
	return out
}
