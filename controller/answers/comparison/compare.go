// Package comparison decides whether a database is as good as it was in an earlier period. It is a pure function of
// the members' stored history.
//
// Members are grouped by shard and role, so a switchover compares the new primary with the previous one. Within a
// group, each statement is compared with itself, so more traffic or another mix is no regression.
package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// Input is all that a comparison depends on.
type Input struct {
	Periods
	Members []*Member
	Guards  []crdtypes.GuardLimit
	// Addresses are those of the members. Their connections are not those of clients.
	Addresses []string
	// Client describes the pod that had an address at a time. It can be nil.
	Client func(address string, at time.Time) Client
}

// Client is the pod behind an address. It is zero if there is none.
type Client struct {
	Workload string
	Running  bool
	// Completed is true if the pod has finished its work.
	Completed bool
}

// Member is the history of one server on one node. Any timeline can be nil.
type Member struct {
	// Name is equal for the histories of a pod on several nodes.
	Name  string
	Node  string
	Shard string
	// Gateway is also true for a server without data.
	Gateway bool
	// Running is true if its agent reports the server now.
	Running bool
	// Gap says why a part of the history is missing.
	Gap string
	// Lost is why the controller does not count the member as a copy, which it has not done since LostSince.
	Lost      string
	LostSince time.Time

	// Course covers both periods and the time between them, and Transition only the latter. They have no statements.
	Course     *agentpb.Timeline
	Transition *agentpb.Timeline
	Pair
	// Earlier has the same periods of earlier days, by their age in days.
	Earlier map[int]Pair
}

// Pair is a member's history in both periods.
type Pair struct {
	Before *agentpb.Timeline
	After  *agentpb.Timeline
}

// The names of the checks, in the order in which they give the reason.
const (
	checkLatency     = "latency"
	checkErrors      = "errors"
	checkClients     = "clients"
	checkConnections = "connections"
	checkCopies      = "copies"
	checkRestarts    = "restarts"
	checkHistory     = "history"
	checkTraffic     = "traffic"
)

// comparison is the state of one call of Compare.
type comparison struct {
	Input
	periodPair
	earlier []periodPair
	changes []query.Change
	report  *query.Comparison
}

// periodPair is what the database did in both periods of one day.
type periodPair struct {
	before *period
	after  *period
}

// Compare returns the report without its names and plans.
func Compare(in Input) *query.Comparison {
	c := &comparison{Input: in, changes: Changes(in.Members)}
	c.before = newPeriod(in.Members, in.Before, func(m *Member) *agentpb.Timeline { return m.Before })
	c.after = newPeriod(in.Members, in.After, func(m *Member) *agentpb.Timeline { return m.After })
	c.report = &query.Comparison{
		Change:   in.Change,
		Before:   c.before.measured(),
		After:    c.after.measured(),
		Complete: in.Complete,
	}
	c.addEarlierDays()

	c.checkLatency()
	c.checkErrors()
	c.checkClients()
	c.checkConnections()
	c.checkCopies()
	c.checkRestarts()
	c.checkGuards()
	c.checkHistory()
	c.checkTraffic()
	c.decide()

	c.addChanges()
	c.addDifferences()
	c.addTransition()
	return c.report
}

func (c *comparison) addEarlierDays() {
	ages := map[int]bool{}
	for _, m := range c.Members {
		for age := range m.Earlier {
			ages[age] = true
		}
	}

	for _, age := range slices.Sorted(maps.Keys(ages)) {
		day := periodPair{
			before: newPeriod(c.Members, query.Span{}, func(m *Member) *agentpb.Timeline { return m.Earlier[age].Before }),
			after:  newPeriod(c.Members, query.Span{}, func(m *Member) *agentpb.Timeline { return m.Earlier[age].After }),
		}
		if day.before.all.seconds() > 0 && day.after.all.seconds() > 0 {
			c.earlier = append(c.earlier, day)
			c.report.EarlierDays = append(c.report.EarlierDays, age)
		}
	}
}

// onEarlierDays turns a "worse" into "as good" if most earlier days were alike, and into "unknown" if some were. known
// is false for a day that has no evidence.
func (c *comparison) onEarlierDays(wasAlike func(day periodPair) (alike, known bool)) query.Verdict {
	var days, alikeDays int
	for _, day := range c.earlier {
		alike, known := wasAlike(day)
		if known {
			days++
		}
		if known && alike {
			alikeDays++
		}
	}

	switch {
	case 2*alikeDays > days:
		return query.AsGood
	case alikeDays > 0:
		return query.Unknown
	}
	return query.Worse
}

// findings are the results of one check that are not "as good", with the most important first.
type findings []query.Check

func (f *findings) add(verdict query.Verdict, format string, args ...any) {
	if verdict != query.AsGood {
		*f = append(*f, query.Check{Verdict: verdict, Message: fmt.Sprintf(format, args...)})
	}
}

// worseFirst sorts checks by their verdicts.
func worseFirst(a, b query.Check) int {
	order := []query.Verdict{query.Worse, query.Unknown, query.AsGood}
	return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
}

// addCheck adds the worst finding, or the evidence if there is none.
func (c *comparison) addCheck(name string, found findings, evidence string) {
	check := query.Check{Verdict: query.AsGood, Message: evidence}
	if len(found) > 0 {
		check = slices.MinFunc(found, worseFirst)
	}

	alike := slices.DeleteFunc(found, func(f query.Check) bool { return f.Verdict != check.Verdict })
	if len(alike) > 1 {
		check.Message += fmt.Sprintf(" (and %d more)", len(alike)-1)
	}

	check.Name = name
	c.report.Checks = append(c.report.Checks, check)
}

func (c *comparison) decide() {
	r := c.report
	decisive := slices.MinFunc(r.Checks, worseFirst)

	// Without history or traffic, the other checks are unknown as a consequence.
	for _, check := range slices.Backward(r.Checks) {
		isBasis := check.Name == checkHistory || check.Name == checkTraffic
		if isBasis && check.Verdict == query.Unknown && decisive.Verdict == query.Unknown {
			decisive = check
		}
	}

	r.Verdict = decisive.Verdict
	r.Reason = decisive.Message
	if r.Verdict == query.AsGood {
		r.Reason = "no frequent statement is much slower, and no new errors, missing clients or lost copies were found"
	}

	// In a rolling restart, the next member may be about to return.
	mayReturn := c.After.Length() < maxPause && !slices.ContainsFunc(r.Checks, func(check query.Check) bool {
		return check.Verdict == query.Worse && check.Name != checkCopies
	})
	early := c.after.all.timed < minMeasured && c.After.Length() < maxPause
	r.Pending = !r.Complete && (r.Verdict == query.Unknown || r.Verdict == query.Worse && (mayReturn || early))
}

func (c *comparison) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.Contains(c.report.Notes, text) && len(c.report.Notes) < maxListed {
		c.report.Notes = append(c.report.Notes, text)
	}
}

// maxListed limits the lists of a report whose length depends on the clients.
const maxListed = 50

func limited[T any](all []T, limit int) []T { return all[:min(len(all), limit)] }
