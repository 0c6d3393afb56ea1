package placement

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/numa"
)

// Causes for canceling a migration.
var (
	errUnpinned = errors.New("the instance was unpinned during the migration")
	errStopping = errors.New("the agent is shutting down; the migration resumes after it restarts")
)

// migration is the migration of one instance's memory to one or more NUMA nodes.
type migration struct {
	nodes numa.CPUSet
	ctx   context.Context
	stop  context.CancelCauseFunc
	done  chan struct{}
	began time.Time
	// The total bytes to migrate, and the bytes that remain.
	all, left atomic.Int64
	// remaining is the duration that was expected when the progress last changed.
	remaining atomic.Int64
	// long is set if the progress is reported in fine steps.
	long atomic.Bool
	// These belong to the goroutine that migrates. halfway is nil, or called repeatedly once at most half is remote.
	half, migrated int64
	halfway        func() error
	// rollingBack is set while the migration is rolled back because the target nodes are full.
	rollingBack atomic.Bool
}

func (m *migration) moved() int64 { return max(0, m.all.Load()-m.left.Load()) }

// expect sets the size of the migration before it starts.
func (m *migration) expect(e estimate) {
	m.half = e.total / 2
	m.all.Store(e.bytes)
	m.left.Store(e.bytes)
	m.remaining.Store(int64(e.takes))
	m.long.Store(e.takes > maxMoveTime)
}

// advance records the bytes that remain.
func (m *migration) advance(left int64, now time.Time) error {
	was := m.percent()
	m.left.Store(max(0, left))
	if m.percent() > was {
		m.remaining.Store(int64(float64(now.Sub(m.began)) * float64(m.left.Load()) / float64(m.moved())))
	}
	if m.halfway != nil && left <= m.half {
		return m.halfway()
	}
	return nil
}

// percent returns the progress in steps of 10%, or of 1% for a long migration, to avoid frequent status updates.
func (m *migration) percent() int64 {
	step := int64(10)
	if m.long.Load() {
		step = 1
	}
	return min(99, 100*m.moved()/max(1, m.all.Load())) / step * step
}

// String describes the progress.
func (m *migration) String() string {
	if m.rollingBack.Load() {
		are := "is"
		if m.nodes.Len() > 1 {
			are = "are"
		}
		return fmt.Sprintf("%s %s full, so its memory is migrating back", host.DescribeNodes(m.nodes), are)
	}

	progress := fmt.Sprintf("%d%% done", m.percent())
	if remaining := time.Duration(m.remaining.Load()); remaining >= 10*time.Second {
		progress += ", about " + units.Estimate(remaining) + " left"
	}
	return fmt.Sprintf("its memory is migrating to %s (%s)", host.DescribeNodes(m.nodes), progress)
}

// migrations holds the memory migrations in progress, by cgroup ID. It is safe for concurrent use.
type migrations struct {
	assignments *assignments
	// ctx ends when the agent shuts down.
	ctx  context.Context
	end  context.CancelCauseFunc
	busy sync.WaitGroup

	mu      sync.Mutex
	by      map[uint64]*migration
	impacts map[uint64]*impact
}

func newMigrations(a *assignments) *migrations {
	m := &migrations{assignments: a, by: map[uint64]*migration{}, impacts: map[uint64]*impact{}}
	m.ctx, m.end = context.WithCancelCause(context.Background())
	return m
}

// begin registers a migration. The caller must call finish when it ends.
func (ms *migrations) begin(in *state.Instance, nodes numa.CPUSet) (*migration, error) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if now := ms.by[in.Cgroup.ID]; now != nil {
		return nil, reject.Refused(
			fmt.Errorf("%q is already being pinned: %v; wait for that, or cancel it with `mooringctl pin --node all`", in.ID, now))
	}

	m := &migration{nodes: nodes, began: time.Now(), done: make(chan struct{})}
	m.ctx, m.stop = context.WithCancelCause(ms.ctx)
	ms.by[in.Cgroup.ID] = m
	ms.busy.Add(1)
	goal, _ := ms.assignments.unfinished(in.Cgroup.ID)
	if f := ms.impacts[in.Cgroup.ID]; f != nil && nodes.Equal(goal) {
		f.Ended = time.Time{}
		f.After = state.StatementTimes{} // this resumes the previous migration
	} else {
		ms.impacts[in.Cgroup.ID] = newImpact(nodes, time.Now())
	}
	return m, nil
}

func (ms *migrations) finish(in *state.Instance, m *migration) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	delete(ms.by, in.Cgroup.ID)
	if f := ms.impacts[in.Cgroup.ID]; f != nil {
		f.Ended = time.Now()
		f.moved = f.moved || m.all.Load() >= minReportedBytes
		if !f.moved || m.rollingBack.Load() || context.Cause(m.ctx) == errUnpinned { // the instance did not move
			delete(ms.impacts, in.Cgroup.ID)
		}
	}

	m.stop(nil)
	close(m.done)
	ms.busy.Done()
}

// of returns a cgroup's migration in progress, or nil.
func (ms *migrations) of(cgroupID uint64) *migration {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.by[cgroupID]
}

// close cancels all migrations and waits for them. No migration may start afterwards.
func (ms *migrations) close() {
	ms.end(errStopping)
	ms.busy.Wait()
}

// interrupt cancels an instance's migration and waits for it to end.
func (ms *migrations) interrupt(ctx context.Context, in *state.Instance) {
	m := ms.of(in.Cgroup.ID)
	if m == nil {
		return
	}
	m.stop(errUnpinned)
	select {
	case <-m.done:
	case <-ctx.Done():
	}
}

const (
	// impactWindow is how long statement latency is measured before and after a migration.
	impactWindow = time.Minute
	// minReportedBytes is the size in bytes below which a migration is not reported.
	minReportedBytes = 1 << 20
)

// impact measures statement latency before, during and after a migration.
type impact struct {
	state.LastMove
	// lastStep is the start time of the last history step that was added.
	lastStep time.Time
	// moved is set if memory has moved.
	moved bool
}

func newImpact(to numa.CPUSet, now time.Time) *impact {
	return &impact{LastMove: state.LastMove{To: to.String(), Began: now}, lastStep: now.Add(-impactWindow)}
}

// add adds one step of the instance's history. A step that overlaps the migration counts as During.
func (f *impact) add(s *trend.Summary) {
	f.lastStep = s.Start
	when := &f.During
	switch {
	case !s.End().After(f.Began):
		when = &f.Before
	case f.Ended.IsZero() || s.Start.Before(f.Ended):
	case s.End().Sub(f.Ended) <= impactWindow:
		when = &f.After
	default:
		return
	}

	if s.Total.Calls == 0 || s.Length <= 0 {
		return
	}

	when.Measured += s.Length
	part := float64(s.Length) / float64(when.Measured)
	when.P50 += time.Duration(part * float64(s.P50-when.P50))
	when.P99 += time.Duration(part * float64(s.P99-when.P99))
}
