package comparison

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// step is a step of a member's timeline.
type step struct {
	*agentpb.HistoryStep
	query.Span
	member   *Member
	timeline *agentpb.Timeline
	role     string
}

// stepsOf fills in the roles that are unknown, or that a server which has just started cannot have reported.
func stepsOf(m *Member, t *agentpb.Timeline) []step {
	steps := make([]step, len(t.GetSteps()))
	role := state.RolePrimary
	for _, s := range t.GetSteps() {
		role = cmp.Or(s.GetDetail().GetRole(), role)
	}

	for i, s := range slices.Backward(t.GetSteps()) {
		start := s.GetStart().AsTime()
		span := query.Span{From: start, To: start.Add(s.GetLength().AsDuration())}
		if s.GetRestarts() == 0 || span.Length() > trend.MaxGap {
			role = cmp.Or(s.GetDetail().GetRole(), role)
		}
		steps[i] = step{HistoryStep: s, Span: span, member: m, timeline: t, role: role}
	}
	return steps
}

func (s *step) group() query.Group {
	if s.member.Gateway {
		return query.Group{Role: query.RoleGateway}
	}
	return query.Group{Shard: s.member.Shard, Role: s.role}
}

// errorsUnknown reports whether neither the replies nor the server's counters show the errors.
func (s *step) errorsUnknown() bool {
	unread := state.Unread{Encrypted: s.GetUnread().GetEncrypted(), Compressed: s.GetUnread().GetCompressed()}
	return unread.HidesErrors(s.GetCalls()) && s.GetDetail().ReportedErrors == nil
}

// shardOf returns the key of all roles of a group's shard.
func shardOf(g query.Group) query.Group {
	if g.Role != query.RoleGateway {
		g.Role = "member"
	}
	return g
}

// period is what a database did in a span.
type period struct {
	span   query.Span
	groups map[query.Group]*activity
	shards map[query.Group]*activity
	// all has no statements.
	all *activity
	// statements describes the digests.
	statements map[string]*agentpb.CountedDigest
}

// newPeriod omits the steps that reach beyond the span, unless that is zero.
func newPeriod(members []*Member, span query.Span, timelineOf func(*Member) *agentpb.Timeline) *period {
	p := &period{
		span:       span,
		groups:     map[query.Group]*activity{},
		shards:     map[query.Group]*activity{},
		all:        &activity{},
		statements: map[string]*agentpb.CountedDigest{},
	}

	var steps []step
	width := trend.Step
	for _, m := range members {
		for _, s := range stepsOf(m, timelineOf(m)) {
			inside := span.To.IsZero() || !s.From.Before(span.From) && !s.To.After(span.To)
			if inside && s.GetDetail() != nil && s.Span.Length() > 0 {
				steps = append(steps, s)
				width = max(width, s.Span.Length().Round(trend.Step))
			}
		}
		for _, d := range timelineOf(m).GetStatements() {
			if p.statements[d.GetId()].GetText() == "" {
				p.statements[d.GetId()] = d
			}
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return a.From.Compare(b.From) })

	p.all.width = width
	for _, s := range steps {
		p.all.add(s)
		activityIn(p.shards, shardOf(s.group()), width).add(s)
		group := activityIn(p.groups, s.group(), width)
		group.add(s)
		group.addStatements(s)
	}
	return p
}

func activityIn(all map[query.Group]*activity, g query.Group, width time.Duration) *activity {
	if all[g] == nil {
		all[g] = &activity{width: width, statements: map[string]*usage{}}
	}
	return all[g]
}

// group returns an empty activity for a group that did not exist, and so does shard.
func (p *period) group(g query.Group) *activity { return cmp.Or(p.groups[g], &activity{}) }

func (p *period) shard(g query.Group) *activity { return cmp.Or(p.shards[shardOf(g)], &activity{}) }

// measured returns the part of the span that has steps.
func (p *period) measured() query.Span {
	if len(p.all.steps) == 0 {
		return p.span
	}
	last := slices.MaxFunc(p.all.steps, func(a, b step) int { return a.To.Compare(b.To) })
	return query.Span{From: p.all.steps[0].From, To: last.To}
}

// front returns the shards, or the gateways if no shard is timed. Their sum counts no call twice.
func (p *period) front() *activity {
	for _, gateways := range []bool{false, true} {
		sum := &activity{width: p.all.width}
		for _, s := range p.all.steps {
			if s.member.Gateway == gateways {
				sum.add(s)
			}
		}
		if sum.seconds() > 0 {
			return sum
		}
	}
	return p.all
}

// keysOf returns the keys of several maps. Shorter names come first, so that shard 2 precedes shard 10.
func keysOf(all ...map[query.Group]*activity) []query.Group {
	var keys []query.Group
	for _, groups := range all {
		keys = slices.AppendSeq(keys, maps.Keys(groups))
	}
	slices.SortFunc(keys, func(a, b query.Group) int {
		return cmp.Or(len(a.Shard)-len(b.Shard), cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Role, b.Role))
	})
	return slices.Compact(keys)
}

// activity is the sum of some members' steps. It is divided into slices of the clock that are as long as a step.
type activity struct {
	width time.Duration
	// steps are sorted by their start. timed is the time in which any of them had statements, up to timedUntil.
	steps      []step
	timed      time.Duration
	timedUntil time.Time

	total      usage
	statements map[string]*usage
	// failures has the failed connections as its errors.
	failures usage
	// blindCalls are those whose errors are unknown. reportedErrors are those that only the server has counted.
	blindCalls     float64
	reportedErrors usage
}

func (a *activity) sliceOf(s step) int64 {
	return s.From.Add(s.Span.Length()/2).UnixNano() / int64(a.width)
}

func (a *activity) add(s step) {
	a.steps = append(a.steps, s)
	if !s.GetStatements() {
		return
	}

	if s.To.After(a.timedUntil) {
		a.timed += min(s.Span.Length(), s.To.Sub(a.timedUntil))
		a.timedUntil = s.To
	}

	slice := a.sliceOf(s)
	detail := s.GetDetail()
	total := costOf(detail.GetTotal())
	unseen := max(0, float64(detail.GetReportedErrors())-total.errors)
	total.errors += unseen

	a.total.add(slice, total)
	a.reportedErrors.add(slice, cost{calls: total.calls, errors: unseen})
	a.failures.add(slice, cost{calls: s.Span.Length().Seconds(), errors: float64(detail.GetFailedConnections())})
	if s.errorsUnknown() {
		a.blindCalls += total.calls
	}
}

// addStatements counts what the step does not list as state.DigestOther.
func (a *activity) addStatements(s step) {
	// Totals and digests are not read at the same instant.
	const minUnlistedShare = 0.02

	add := func(digest string, c cost, earlierMean float64) {
		if a.statements[digest] == nil {
			a.statements[digest] = &usage{earlierMean: earlierMean}
		}
		a.statements[digest].add(a.sliceOf(s), c)
	}

	known := s.timeline.GetStatements()
	total := costOf(s.GetDetail().GetTotal())
	rest := total
	for _, listed := range s.GetDetail().GetStatements() {
		if int(listed.GetStatement()) >= len(known) {
			continue
		}

		c := costOf(listed)
		digest := known[listed.GetStatement()].GetId()
		if digest == state.DigestNone {
			rest = rest.minus(cost{seconds: c.seconds}) // the total has the time of logins, but not their number
			continue
		}
		rest = rest.minus(c)
		add(digest, c, float64(listed.GetEarlierMean()))
	}

	if rest.calls > minUnlistedShare*total.calls && rest.calls > 1 {
		add(state.DigestOther, rest, 0)
	}
}

// statement returns an empty usage for one that is not listed.
func (a *activity) statement(digest string) *usage { return cmp.Or(a.statements[digest], &usage{}) }

func (a *activity) seconds() float64 { return a.timed.Seconds() }

// timeInUse omits the slices without calls.
func (a *activity) timeInUse() time.Duration {
	var used time.Duration
	for _, c := range a.total.slices {
		if c.calls > 0 {
			used += a.width
		}
	}
	return used
}

func (a *activity) rate() float64 { return a.total.calls / max(1, a.seconds()) }

// minRate is the calls per second from which a member has clients. Monitoring alone sends fewer.
const minRate = 0.2

func (a *activity) isUsed() bool { return a.rate() >= minRate && a.total.calls >= minCalls }

func (a *activity) errorsKnown() bool { return a.blindCalls <= state.UnreadLimit*a.total.calls }

// slicesSince counts the slices from a statement's first one to the end of the period.
func (a *activity) slicesSince(u *usage) int {
	first := int64(math.MaxInt64)
	for slice := range u.slices {
		first = min(first, slice)
	}

	count := 0
	for slice := range a.total.slices {
		if slice >= first {
			count++
		}
	}
	return count
}

// isSteady reports whether a statement has run all the time since it started, unlike a job that has ended.
func (a *activity) isSteady(u *usage) bool {
	return u.suffices() && 4*len(u.slices) >= 3*a.slicesSince(u)
}

// rateOf is the calls per second of a statement since it started.
func (a *activity) rateOf(u *usage) float64 {
	share := float64(a.slicesSince(u)) / float64(max(1, len(a.total.slices)))
	return u.calls / max(1, share*a.seconds())
}

// finalRate is the higher of the rates of the period and of its last third.
func (a *activity) finalRate() float64 {
	var last usage
	all := slices.Sorted(maps.Keys(a.total.slices))
	for _, slice := range all[len(all)*2/3:] {
		last.add(slice, a.total.slices[slice])
	}
	return max(a.rate(), a.rateOf(&last))
}

// members returns their names, the busiest first.
func (a *activity) members() []string {
	calls := map[string]uint64{}
	for _, s := range a.steps {
		calls[s.member.Name] += s.GetCalls()
	}
	return slices.SortedFunc(maps.Keys(calls), func(x, y string) int {
		return cmp.Or(cmp.Compare(calls[y], calls[x]), cmp.Compare(x, y))
	})
}

// last returns a zero step if there is none.
func (a *activity) last() step {
	if len(a.steps) == 0 {
		return step{member: &Member{}}
	}
	return a.steps[len(a.steps)-1]
}
