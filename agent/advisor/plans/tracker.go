// Package plans tracks the execution plans of a node's statements, and serves them with index advice.
//
// A statement is planned when it is first seen, when its mean time doubles or halves, after DDL, while a finding names
// it, and every few minutes while it is among the heaviest. A plan with another fingerprint is a change of the
// instance. Each instance has at most one connection for plans, which is open only during a round. All work is within the
// server's budget, and a failure is remembered, so that a statement that cannot be planned does not fill the server's log.
package plans

import (
	"context"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/statements/sample"
)

const (
	// These pace the plans of an instance that the agent makes by itself, each of which can be a login and a logged error.
	trackedEvery = 5 * time.Second
	trackedBurst = 30
	// routineReserve is the server's time that routine plans leave to incidents and users.
	routineReserve = time.Second
	// maxRounds limits the instances that are planned concurrently, and roundTime how long one round starts new plans.
	maxRounds = 4
	roundTime = 5 * time.Second
)

// Steps has the recent history of instances, as trendbook.Book does.
type Steps interface {
	Last(id string) (trend.Summary, bool)
	Since(id string, t time.Time) []trend.Summary
	Texts(id string) map[string]string
}

// Planner is planner.Planner.
type Planner interface {
	Plan(s planner.Statement, advise bool) (*planner.Result, error)
	Close()
}

// Config holds the sources of a Tracker.
type Config struct {
	Samples *sample.Store
	Steps   Steps
	Budgets *budget.Ledger
	// Text returns the normalized text of a digest, or "".
	Text func(id, digest string) string
	// Logins returns the databases, users and applications of an instance's open sessions.
	Logins func(id string) []state.Session
	// Open returns a planner whose connection ends with ctx.
	Open func(ctx context.Context, in *state.Instance) Planner
	// Stored returns the plans of an instance that are on disk, oldest first.
	Stored func(ctx context.Context, id string) []*agentpb.ExecutionPlan
}

// Tracker has the plans of a node's instances. It is safe for concurrent use.
type Tracker struct {
	cfg    Config
	slots  chan struct{}
	rounds sync.WaitGroup

	mu        sync.Mutex
	instances map[string]*instance
}

// New returns a Tracker without plans.
func New(c Config) *Tracker {
	return &Tracker{cfg: c, slots: make(chan struct{}, maxRounds), instances: map[string]*instance{}}
}

// Enabled reports whether the statements of an instance are planned.
func (t *Tracker) Enabled(in *state.Instance) bool {
	return t.cfg.Samples.Enabled(in.ID) && planner.Supports(in.Engine)
}

// instance returns nil for one that is not tracked.
func (t *Tracker) instance(id string) *instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.cfg.Samples.Enabled(id) {
		return nil
	}
	return t.instances[id]
}

func (t *Tracker) track(in *state.Instance) *instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.instances[in.ID]; x == nil || x.podUID != in.PodUID {
		t.instances[in.ID] = &instance{
			id: in.ID, podUID: in.PodUID, cfg: &t.cfg, busy: make(chan struct{}, 1), entries: map[string]*entry{},
			tracked: rate.NewLimiter(rate.Every(trackedEvery), trackedBurst),
		}
	}
	return t.instances[in.ID]
}

// Update starts a round for each instance that has a new step or a new finding. It does not wait for any server.
func (t *Tracker) Update(ctx context.Context, snap *state.Snapshot) {
	t.mu.Lock()
	maps.DeleteFunc(t.instances, func(id string, _ *instance) bool { return !t.cfg.Samples.Enabled(id) })
	t.mu.Unlock()
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if !t.Enabled(&in.Instance) || in.Active == nil || in.Active.Up == nil || !*in.Active.Up {
			continue
		}
		x := t.track(&in.Instance)
		x.observeTenants(in)
		if x.startExamination(in, snap.Time) {
			t.rounds.Go(func() { x.examine(ctx, in, t.slots) })
		}

		step, ok := t.cfg.Steps.Last(in.ID)
		if !ok || !x.start(&step, snap.Time) {
			continue
		}
		t.rounds.Go(func() {
			defer x.release()
			select {
			case t.slots <- struct{}{}:
				defer func() { <-t.slots }()
				x.round(ctx, in, &step)
			case <-ctx.Done():
			}
		})
	}
}

// Wait returns when all rounds have ended. Call it after the last Update.
func (t *Tracker) Wait() { t.rounds.Wait() }

// Report adds the plans that have changed since the last call to the changes in a snapshot.
func (t *Tracker) Report(next *state.Snapshot) {
	for i := range next.Instances {
		in := &next.Instances[i]
		if x := t.instance(in.ID); x != nil {
			x.mu.Lock()
			in.Changes = append(in.Changes, x.changes...)
			x.changes = nil
			x.mu.Unlock()
		}
	}
}

// Plans returns the plans of an instance's heaviest statements for the history. They are read-only.
func (t *Tracker) Plans(id string) (all []*agentpb.ExecutionPlan) {
	x := t.instance(id)
	if x == nil {
		return nil
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.entries {
		if e.heavy {
			all = append(all, e.plans...)
		}
	}
	return all
}
