package plans

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// One digest has the calls in all databases, each of which can have other indexes. The sessions that are running at a
// tick show in which of them it spends its time.

const (
	// maxOtherDatabases limits those in which a statement is examined besides that of its plan.
	maxOtherDatabases = 8
	// maxSeenDatabases limits those that are counted for a statement.
	maxSeenDatabases = 32
)

// databaseUse is a statement in one database.
type databaseUse struct {
	name string
	// user is that of a call there, and seen counts the running calls.
	user string
	seen int

	// planned is zero before the first examination. result is nil unless it has advice.
	planned time.Time
	result  *planner.Result
	gap     string
}

// observeDatabases takes the sessions of a tick, which may be nil.
func (x *instance) observeDatabases(sessions *state.Sessions) {
	if sessions == nil {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range sessions.List {
		e := x.entries[s.Digest]
		if e == nil || s.State != state.SessionRunning || s.Database == "" {
			continue
		}

		e.updateDatabase(s.Database, func(use *databaseUse) {
			use.user = s.User
			use.seen++
		})
	}
}

func (e *entry) updateDatabase(name string, update func(*databaseUse)) {
	all := slices.Clone(e.databases)
	i := slices.IndexFunc(all, func(use databaseUse) bool { return use.name == name })
	if i < 0 {
		i = min(len(all), maxSeenDatabases-1)
		all = append(all[:i], databaseUse{name: name})
	}

	update(&all[i])
	slices.SortStableFunc(all, func(a, b databaseUse) int { return cmp.Compare(b.seen, a.seen) })
	e.databases = all
}

// otherDatabases returns the busiest besides that of the entry's result.
func (e *entry) otherDatabases() (others []databaseUse) {
	for _, use := range e.databases {
		if use.name != e.result.Plan.GetDatabase() && len(others) < maxOtherDatabases {
			others = append(others, use)
		}
	}
	return others
}

// shareOf estimates the part of the statement's time in a database. The sample counts as one call.
func (e *entry) shareOf(database string) float64 {
	own := 0
	if database == e.result.Plan.GetDatabase() {
		own = 1
	}

	total := 1
	for _, use := range e.databases {
		total += use.seen
		if use.name == database {
			own += use.seen
		}
	}
	return float64(own) / float64(total)
}

// dueDatabases returns the other databases that lack recent advice. The caller must hold mu.
func (x *instance) dueDatabases(e *entry, now time.Time) []databaseUse {
	if e.result == nil || e.failure != nil {
		return nil
	}
	return slices.DeleteFunc(e.otherDatabases(), func(use databaseUse) bool { return !x.isStale(use.planned, now) })
}

// planElsewhere gets the advice for an entry in another database. The caller must hold busy.
func (x *instance) planElsewhere(p Planner, e *entry, at databaseUse) (failure *planner.Failure) {
	one := x.cfg.Samples.Get(x.id, e.digest, time.Now())
	one.Database = at.name
	one.User = at.user

	var gap string
	result, err := planSafely(p, x.toPlan(e.digest, one), true)
	if err != nil {
		failure = err.(*planner.Failure)
		gap = failure.Reason
	} else {
		gap = strings.Join(result.Gaps, "; ")
	}
	if err != nil || len(result.Advice) == 0 {
		result = nil
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	e.updateDatabase(at.name, func(use *databaseUse) {
		use.planned = time.Now()
		use.result = result
		use.gap = gap
	})
	return failure
}

// gapsElsewhere says why the other databases can lack an index that is not advised.
func (e *entry) gapsElsewhere() (gaps []string) {
	own := strings.Join(e.result.Gaps, "; ")
	others := e.otherDatabases()
	for _, use := range others {
		switch {
		case use.planned.IsZero():
			gaps = append(gaps, fmt.Sprintf("it has not been planned in database %q yet", use.name))
		case use.gap != "" && use.gap != own:
			gaps = append(gaps, fmt.Sprintf("in database %q, %s", use.name, use.gap))
		}
	}

	if len(e.databases) > 1+len(others) {
		gaps = append(gaps, fmt.Sprintf("it runs in more databases than the %d that are examined, which can need the same indexes", 1+len(others)))
	}
	return gaps
}
