package plans

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
)

const (
	// tenantsTime is how long a request or a finding starts plans for the other tenants of its statement.
	tenantsTime = 2 * time.Second
	// maxObstacles limits instance.obstacles.
	maxObstacles = 4096
)

// obstacleKey names a table that a tenant lacks. With only a database, it stands for the login.
type obstacleKey struct {
	tenant
	table string
}

// obstacle spares the server the same question for each statement.
type obstacle struct {
	found   time.Time
	failure *planner.Failure
}

// obstacleAt returns nil unless one was found recently. The caller must hold mu.
func (x *instance) obstacleAt(key obstacleKey, now time.Time) *planner.Failure {
	o, found := x.obstacles[key]
	if !found || x.isStale(o.found, now) {
		return nil
	}
	return o.failure
}

func (x *instance) lacksAny(t tenant, tables []string, now time.Time) bool {
	return slices.ContainsFunc(tables, func(table string) bool { return x.obstacleAt(obstacleKey{t, table}, now) != nil })
}

func loginTo(t tenant) obstacleKey { return obstacleKey{tenant: tenant{database: t.database}} }

// addObstacles remembers what a failure shows about other statements. The caller must hold mu.
func (x *instance) addObstacles(t tenant, f *planner.Failure, now time.Time) {
	if x.obstacles == nil || len(x.obstacles) >= maxObstacles {
		x.obstacles = map[obstacleKey]obstacle{}
	}

	for _, table := range f.Missing {
		x.obstacles[obstacleKey{t, table}] = obstacle{now, f}
	}
	if f.NoLogin {
		x.obstacles[loginTo(t)] = obstacle{now, f}
	}
}

// dueTenant returns the first of the other tenants that isDue selects, or nil. The caller must hold mu.
func (x *instance) dueTenant(e *entry, isDue func(tenantUse) bool) *tenantUse {
	if e.result == nil || e.failure != nil {
		return nil
	}

	x.presume(e, time.Now())
	examined, _ := e.examinedTenants()
	others := examined[1:]
	i := slices.IndexFunc(others, isDue)
	if i < 0 {
		return nil
	}
	return &others[i]
}

// planTenants plans an entry for the other tenants that isDue selects, as far as the budget allows. The caller must hold busy.
func (x *instance) planTenants(ctx context.Context, p Planner, e *entry, isDue func(tenantUse) bool) {
	start := time.Now()
	failures := 0
	for failures < maxFailures && ctx.Err() == nil && time.Since(start) < tenantsTime && x.cfg.Budgets.Of(x.id).Afford(0) == nil {
		x.mu.Lock()
		use := x.dueTenant(e, func(use tenantUse) bool { return use.planned.Before(start) && isDue(use) })
		x.mu.Unlock()
		if use == nil {
			return
		}

		failure := x.planElsewhere(p, e, *use)
		if failure != nil && failure.Kind != planner.Permanent {
			failures++
		}
	}
}

// olderThan selects the tenants whose plans have some age. A failure, which the server logs, counts for longer.
func olderThan(age time.Duration) func(tenantUse) bool {
	return func(use tenantUse) bool {
		if use.result == nil {
			return time.Since(use.planned) >= max(requestedRetry, 10*age)
		}
		return time.Since(use.planned) >= age
	}
}

// planElsewhere gets the advice for an entry of another tenant. It returns a failure only if the server has had one. The
// caller must hold busy.
func (x *instance) planElsewhere(p Planner, e *entry, at tenantUse) (failure *planner.Failure) {
	x.mu.Lock()
	own := e.result
	refusal := x.obstacleAt(loginTo(at.tenant), time.Now())
	x.mu.Unlock()

	var result *planner.Result
	if refusal == nil {
		result, failure = x.planFor(p, e.digest, at, own)
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	if failure != nil {
		x.addObstacles(at.tenant, failure, now)
		refusal = failure
	}

	i := e.indexOf(at.tenant)
	if i >= 0 {
		e.tenants[i].setPlan(result, refusal, own, now)
	}
	return failure
}

func (x *instance) planFor(p Planner, digest string, at tenantUse, own *planner.Result) (*planner.Result, *planner.Failure) {
	s := x.toPlan(digest, x.cfg.Samples.Get(x.id, digest, time.Now()))
	s.Database = at.database
	s.User = at.user
	if at.seen == 0 {
		s.Requires = own.SessionTables
	}

	result, err := planSafely(p, s, true)
	if err != nil {
		return nil, err.(*planner.Failure)
	}
	return result, nil
}

// setPlan takes either a result or a failure. Of a result that adds nothing to the entry's own, it keeps only a summary.
func (use *tenantUse) setPlan(result *planner.Result, failure *planner.Failure, own *planner.Result, now time.Time) {
	*use = tenantUse{tenant: use.tenant, seen: use.seen, planned: now}
	if failure != nil {
		if use.seen > 0 || !failure.IsForeign() {
			use.gap = failure.Reason
		}
		return
	}

	use.result = result
	use.cost = costOf(result)
	use.gap = strings.Join(result.Gaps, "; ")
	if len(result.Advice) == 0 && result.Plan.GetFingerprint() == own.Plan.GetFingerprint() {
		use.result = &planner.Result{Plan: result.Plan, Reach: result.Reach}
	}
}
