package plans

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// One digest has the calls of all tenants, each of which can have other indexes. The sessions that are running at a tick
// show for which of them it spends its time. A short statement is rarely seen running, so it is also presumed to run for
// each tenant that has a session and the statement's tables.

const (
	// maxOtherTenants limits those for which a statement is examined besides that of its sample.
	maxOtherTenants = 8
	// maxKnownTenants limits those that are counted for a statement.
	maxKnownTenants = 32
	// enoughCalls is how many running calls must have been seen before they outweigh the costs of the plans.
	enoughCalls = 10
	// ownApplication is the name with which the agent logs in to PostgreSQL.
	ownApplication = "mooring"
)

// tenant determines the tables that the names in a statement stand for. Only PostgreSQL has a search path for each user.
type tenant struct{ database, user string }

func tenantOf(engine state.Engine, s *state.Session) tenant {
	if engine != state.PostgreSQL {
		return tenant{database: s.Database}
	}
	return tenant{database: s.Database, user: s.User}
}

// tenantUse is a statement of one tenant.
type tenantUse struct {
	tenant
	// seen counts the running calls. absent is true if none was seen, and the tenant lacks one of the tables.
	seen   int
	absent bool

	// planned is zero before the first examination. result is nil if that has failed.
	planned time.Time
	result  *planner.Result
	cost    float64
	gap     string
}

// observeTenants counts the calls that are running at a tick.
func (x *instance) observeTenants(in *state.InstanceStatus) {
	if in.Sessions == nil {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range in.Sessions.List {
		s := &in.Sessions.List[i]
		e := x.entries[s.Digest]
		if e != nil && s.State == state.SessionRunning && s.Database != "" {
			e.observe(tenantOf(in.Engine, s))
		}
	}
}

func (e *entry) observe(t tenant) {
	i := e.indexOf(t)
	if i < 0 {
		e.crowded = e.crowded || len(e.tenants) == maxKnownTenants
		i = min(len(e.tenants), maxKnownTenants-1)
		e.tenants = append(e.tenants[:i], tenantUse{tenant: t})
	}

	e.tenants[i].seen++
	e.tenants[i].absent = false
	slices.SortStableFunc(e.tenants, func(a, b tenantUse) int { return cmp.Compare(b.seen, a.seen) })
}

func (e *entry) indexOf(t tenant) int {
	return slices.IndexFunc(e.tenants, func(use tenantUse) bool { return use.tenant == t })
}

// readLogins finds the tenants that have sessions.
func (x *instance) readLogins(engine state.Engine) {
	var connected []tenant
	for _, s := range x.cfg.Logins(x.id) {
		if s.Database != "" && s.Application != ownApplication {
			connected = append(connected, tenantOf(engine, &s))
		}
	}
	slices.SortFunc(connected, func(a, b tenant) int { return cmp.Or(cmp.Compare(a.database, b.database), cmp.Compare(a.user, b.user)) })

	x.mu.Lock()
	defer x.mu.Unlock()
	x.connected = slices.Compact(connected)
}

// presume gives an entry with a result the tenants that have sessions. The caller must hold mu.
func (x *instance) presume(e *entry, now time.Time) {
	var candidates []tenant
	if len(e.result.SessionTables) > 0 {
		candidates = x.connected
	}
	e.tenants = slices.DeleteFunc(e.tenants, func(use tenantUse) bool { return use.seen == 0 && !slices.Contains(candidates, use.tenant) })
	e.crowded = e.crowded && len(e.tenants) == maxKnownTenants

	own := e.ownUse()
	for _, t := range candidates {
		switch {
		case own.covers(t) || e.indexOf(t) >= 0:
		case len(e.tenants) < maxKnownTenants:
			e.tenants = append(e.tenants, tenantUse{tenant: t})
		default:
			e.crowded = true
		}
	}

	for i := range e.tenants {
		use := &e.tenants[i]
		use.absent = use.seen == 0 && x.lacksAny(use.tenant, e.result.SessionTables, now)
	}
}

// ownUse is that of the entry's result.
func (e *entry) ownUse() tenantUse {
	return tenantUse{tenant: tenant{e.result.Plan.GetDatabase(), e.user}, result: e.result, cost: costOf(e.result)}
}

// covers reports whether another tenant has the same tables, as far as that is known.
func (use *tenantUse) covers(other tenant) bool {
	dependsOnUser := use.result != nil && len(use.result.OtherSchemas) > 0
	return use.database == other.database && (use.user == other.user || !dependsOnUser)
}

// examinedTenants returns that of the entry's result, and then the busiest others. The rest exceed the limit.
func (e *entry) examinedTenants() (examined, rest []tenantUse) {
	examined = []tenantUse{e.ownUse()}
	for _, use := range e.tenants {
		i := slices.IndexFunc(examined, func(other tenantUse) bool { return other.covers(use.tenant) })
		switch {
		case use.absent:
		case i >= 0:
			examined[i].seen += use.seen
		case len(examined) <= maxOtherTenants:
			examined = append(examined, use)
		default:
			rest = append(rest, use)
		}
	}
	return examined, rest
}

// sharesOf estimates which part of a statement's time each tenant has.
func sharesOf(uses []tenantUse) []float64 {
	calls := 0
	for _, use := range uses {
		calls += use.seen
	}

	shares := make([]float64, len(uses))
	var total float64
	for i, use := range uses {
		shares[i] = float64(1 + use.seen)
		if calls < enoughCalls {
			shares[i] *= cmp.Or(use.cost, uses[0].cost)
		}
		total += shares[i]
	}

	for i := range shares {
		shares[i] /= total
	}
	return shares
}

// costOf compares the plans of one statement on one server. It is positive.
func costOf(r *planner.Result) float64 {
	var rows float64
	for _, read := range r.Query.Reads {
		rows += read.Examined * max(1, read.Runs)
	}
	return max(1, cmp.Or(r.Plan.GetRoot().GetCost(), rows))
}
