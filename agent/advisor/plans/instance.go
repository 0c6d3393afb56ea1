package plans

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

const (
	// maxEntries has room for the default top list, and for statements that users request.
	maxEntries = 160
	// unusedAfter is when the entry of a statement that has left the top list can go to a light one.
	unusedAfter = 2 * trend.Step
	// maxFailures ends a round, because each failure counts as an error of the instance.
	maxFailures = 2
	// Tracking pauses after the server was unreachable, and after consecutive denials, which mean that grants are missing.
	unreachablePause = 30 * time.Second
	deniedPause      = 10 * time.Minute
	maxDenials       = 3
)

// instance has the plans of one server.
type instance struct {
	id, podUID string
	cfg        *Config
	tracked    *rate.Limiter
	// busy is held while the connection for plans may be open. It also guards restored.
	busy     chan struct{}
	restored bool

	mu      sync.Mutex
	entries map[string]*entry
	changes []state.Change
	// stepEnd is that of the latest round's step. urgent asks for a round before the next one.
	stepEnd time.Time
	urgent  bool
	// paused is when tracking continues, and ddl when the latest DDL was seen.
	paused, ddl time.Time
	denials     int
	baselines   baselines
	examination examination
	// connected has the tenants with open sessions, as of the last readLogins.
	connected []tenant
	obstacles map[obstacleKey]obstacle
}

// start reports whether a round is due, and then holds busy.
func (x *instance) start(step *trend.Summary, now time.Time) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, c := range step.Changes {
		if c.Kind == state.ChangeDDL {
			x.ddl = c.Time
		}
	}
	if step.End().Equal(x.stepEnd) && !x.urgent || now.Before(x.paused) {
		return false
	}

	select {
	case x.busy <- struct{}{}:
		x.stepEnd = step.End()
		x.urgent = false
		return true
	default:
		return false
	}
}

func (x *instance) release() { <-x.busy }

// restore loads the stored plans once, so that a change across a restart is noticed. The caller must hold busy.
func (x *instance) restore(ctx context.Context) {
	if x.restored {
		return
	}

	x.restored = true
	stored := x.cfg.Stored(ctx, x.id)
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range stored {
		e := x.entry(p.GetDigest(), p.GetLastSeen().AsTime())
		e.heavy = true
		e.push(p)
	}
}

// entry returns the entry of a digest that is in use. A new one can replace the least recently used. The caller must hold mu.
func (x *instance) entry(digest string, now time.Time) *entry {
	e := x.entries[digest]
	if e == nil {
		if len(x.entries) >= maxEntries {
			oldest := slices.MinFunc(slices.Collect(maps.Values(x.entries)), func(a, b *entry) int { return a.used.Compare(b.used) })
			delete(x.entries, oldest.digest)
		}
		e = &entry{digest: digest}
		x.entries[digest] = e
	}
	e.used = now

	// A text with its literals can succeed where the normalized one has failed.
	if e.failure != nil && e.lackedSample && x.cfg.Samples.Get(x.id, digest, now).Text != "" {
		e.pause = 0
	}
	return e
}

// hasRoom reports whether a new entry would replace none that is in use. The caller must hold mu.
func (x *instance) hasRoom(now time.Time) bool {
	for _, e := range x.entries {
		if now.Sub(e.used) > unusedAfter {
			return true
		}
	}
	return len(x.entries) < maxEntries
}

// job is a statement to plan.
type job struct {
	*entry
	reason reason
	mean   time.Duration
}

// due returns the statements to plan, the most urgent first.
func (x *instance) due(in *state.InstanceStatus, step *trend.Summary, now time.Time) (jobs []job) {
	x.mu.Lock()
	defer x.mu.Unlock()
	listed := map[string]bool{}
	add := func(digest string, mean time.Duration, heavy bool) {
		if listed[digest] || !agentpb.IsStatement(digest) || x.cfg.Samples.Get(x.id, digest, now).Own {
			return
		}
		listed[digest] = true
		e := x.entry(digest, now)
		e.heavy = e.heavy || heavy

		// A routine plan would take time from an examination, and replace the advice that it has already found.
		r := e.reasonToPlan(now, mean, heavy, x.ddl)
		if r >= changedSpeed || r != notDue && !x.examination.running {
			jobs = append(jobs, job{e, r, mean})
		}
	}
	heaviest := slices.SortedFunc(slices.Values(step.Digests), func(a, b trend.DigestSummary) int {
		return cmp.Compare(b.Active(), a.Active())
	})
	for _, d := range heaviest {
		add(d.ID, d.Mean(), true)
	}
	for digest, e := range maps.Clone(x.entries) {
		if e.isNamed(now) {
			add(digest, 0, true)
		}
	}
	// A statement is light until its plan changes, and by then the good plan is gone.
	if in.Statements != nil && in.Engine != state.MongoDB {
		for _, d := range in.Statements.Digests {
			if x.entries[d.ID] != nil {
				add(d.ID, 0, false)
			}
		}
		for _, d := range in.Statements.Digests {
			if !listed[d.ID] && x.hasRoom(now) {
				add(d.ID, 0, false)
			}
		}
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(b.reason, a.reason) })
	return jobs
}

// round plans what is due. The caller must hold busy.
func (x *instance) round(ctx context.Context, in *state.InstanceStatus, step *trend.Summary) {
	x.restore(ctx)
	p := x.cfg.Open(ctx, &in.Instance)
	defer p.Close()
	start := time.Now()
	failures := 0
	for _, j := range x.due(in, step, start) {
		// Routine plans leave some of the rate to those that an incident needs.
		reserve := float64(trackedBurst / 6)
		serverTime := routineReserve
		if j.reason >= changedSpeed {
			reserve = 1
			serverTime = 0
		}
		if x.cfg.Budgets.Of(x.id).Afford(serverTime) != nil {
			return
		}

		if x.tracked.Tokens() < reserve || time.Since(start) > roundTime || failures == maxFailures || ctx.Err() != nil {
			return
		}

		f := x.plan(p, j.entry, j.reason >= changedSpeed, j.mean)
		if f == nil || f.Kind != planner.Permanent {
			x.tracked.Allow()
		}
		if f == nil && j.reason == namedByFinding {
			x.readLogins(in.Engine)
			x.planTenants(ctx, p, j.entry, olderThan(heavyPeriod))
		}
		if f != nil && f.Kind == planner.Unreachable {
			return
		}

		if f != nil && f.Kind != planner.Permanent {
			failures++
		}
	}
}

// textOf returns "" for a digest whose text is unknown.
func (x *instance) textOf(digest string) string {
	if text := x.cfg.Text(x.id, digest); text != "" {
		return text
	}
	return x.cfg.Steps.Texts(x.id)[digest]
}

// plan updates an entry. The caller must hold busy.
func (x *instance) plan(p Planner, e *entry, advise bool, mean time.Duration) *planner.Failure {
	one := x.cfg.Samples.Get(x.id, e.digest, time.Now())
	result, err := planSafely(p, x.toPlan(e.digest, one), advise)

	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	e.mean = cmp.Or(mean, e.mean)
	e.lackedSample = one.Text == ""
	if err != nil {
		f := err.(*planner.Failure)
		x.failed(f, now)
		e.failed(f, now)
		return f
	}
	x.denials = 0
	x.paused = time.Time{}
	result.Plan.PodUid = x.podUID

	e.sampled = one.Time
	e.user = one.User
	if e.succeeded(result, advise, now) {
		x.changes = append(x.changes, state.Change{Time: now.Round(0), Kind: state.ChangePlan, Detail: "digest " + e.digest})
	}

	return nil
}

func (x *instance) toPlan(digest string, one sample.Sample) planner.Statement {
	return planner.Statement{
		Normalized: x.textOf(digest),
		Sample:     one.Text,
		Types:      one.Types,
		Database:   one.Database,
		User:       one.User,
		Usage:      x.usage(digest),
	}
}

// planSafely lets a parser that fails on a text or a reply cost only this statement.
func planSafely(p Planner, s planner.Statement, advise bool) (_ *planner.Result, err error) {
	defer func() {
		if errors.Is(err, panics.ErrRecovered) {
			p.Close()
			err = &planner.Failure{Reason: err.Error()}
		}
	}()
	defer panics.Recover(&err)
	return p.Plan(s, advise)
}

func (x *instance) failed(f *planner.Failure, now time.Time) {
	switch f.Kind {
	case planner.Unreachable:
		x.paused = now.Add(unreachablePause)
	case planner.Denied:
		x.denials++
		if x.denials >= maxDenials && !x.hasPlans() {
			x.paused = now.Add(deniedPause)
		}
	}
}

func (x *instance) hasPlans() bool {
	for _, e := range x.entries {
		if e.result != nil && len(e.result.Query.Reads) > 0 {
			return true
		}
	}
	return false
}
