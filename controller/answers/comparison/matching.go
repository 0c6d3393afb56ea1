package comparison

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// A statement replaces another on the same tables if they share minSimilarity of their terms, or if their rates
	// differ by less than similarRates. On other tables, they must differ by less than equalRates.
	minSimilarity = 0.5
	similarRates  = 3
	equalRates    = 1.25
)

// match is a statement of a group with its counterpart in the earlier period. Either usage can be empty.
type match struct {
	group  query.Group
	digest string
	// former is the digest of the counterpart, if that is another.
	former string
	before *usage
	after  *usage
	// pooled is true if it has statements that may be new.
	pooled bool
}

func (m *match) isComparable() bool { return m.before.suffices() && m.after.suffices() }

// matchesOf returns a match for each statement that a group ran in the later period.
func (c *comparison) matchesOf(g query.Group) []*match {
	before := c.before.group(g)
	after := c.after.group(g)

	var all, unmatched []*match
	for _, digest := range slices.Sorted(maps.Keys(after.statements)) {
		m := &match{group: g, digest: digest, before: before.statement(digest), after: after.statement(digest)}
		if !m.before.suffices() {
			m.before = c.before.elsewhere(g, digest)
		}
		if !m.before.suffices() && m.after.suffices() && agentpb.IsStatement(digest) {
			unmatched = append(unmatched, m)
		}
		all = append(all, m)
	}

	faded := c.fadedIn(g)
	for _, m := range unmatched {
		m.former = c.predecessorOf(m, faded, unmatched)
		if m.former != "" {
			m.before = before.statement(m.former)
		}
	}

	if before.statement(state.DigestOther).calls > 0 {
		all = append(all, matchUnlisted(g, before, after, unmatched)...)
	}
	return all
}

// elsewhere returns a statement's calls on the other groups, from which its clients may have moved.
func (p *period) elsewhere(g query.Group, digest string) *usage {
	var inShard, anywhere usage
	for other, a := range p.groups {
		u := a.statements[digest]
		if u == nil || (other.Role == query.RoleGateway) != (g.Role == query.RoleGateway) {
			continue
		}

		anywhere.addAll(u)
		if other.Shard == g.Shard {
			inShard.addAll(u)
		}
	}

	if inShard.suffices() {
		return &inShard
	}
	return &anywhere
}

// fadedIn returns the statements that have lost more than half of their rate in a group.
func (c *comparison) fadedIn(g query.Group) []string {
	before := c.before.group(g)
	after := c.after.group(g)

	var faded []string
	for digest, u := range before.statements {
		if agentpb.IsStatement(digest) && u.suffices() && 2*after.rateOf(after.statement(digest)) < before.rateOf(u) {
			faded = append(faded, digest)
		}
	}
	slices.Sort(faded)
	return faded
}

// predecessorOf returns the faded statement that a new one has replaced, or "".
func (c *comparison) predecessorOf(m *match, faded []string, unmatched []*match) string {
	before := c.before.group(m.group)
	after := c.after.group(m.group)

	lostRate := func(digest string) float64 {
		return before.rateOf(before.statement(digest)) - after.rateOf(after.statement(digest))
	}
	hasRateOf := func(x *match, digest string, factor float64) bool {
		rate := after.rateOf(x.after)
		return rate < factor*lostRate(digest) && lostRate(digest) < factor*rate
	}

	var best string
	var bestScore float64
	var byRate []string
	for _, digest := range faded {
		score, related := explain.Similarity(c.before.statements[digest], c.after.statements[m.digest])
		if hasRateOf(m, digest, similarRates) {
			score += minSimilarity
		}
		if related && score >= minSimilarity && score > bestScore {
			best = digest
			bestScore = score
		}
		if hasRateOf(m, digest, equalRates) && before.isSteady(before.statement(digest)) {
			byRate = append(byRate, digest)
		}
	}

	if best != "" || len(byRate) != 1 || !after.isSteady(m.after) {
		return best
	}
	hasRival := slices.ContainsFunc(unmatched, func(x *match) bool { return x != m && hasRateOf(x, byRate[0], equalRates) })
	if hasRival {
		return ""
	}
	return byRate[0]
}

// matchUnlisted handles the statements that may have been too light to be listed. One that has its earlier mean is
// compared with that. The result compares the others together with the unlisted calls.
func matchUnlisted(g query.Group, before, after *activity, unmatched []*match) []*match {
	pool := &match{group: g, digest: state.DigestOther, before: before.statement(state.DigestOther), after: &usage{}, pooled: true}
	for _, m := range unmatched {
		switch {
		case m.former != "":
		case m.after.earlierMean > 0:
			m.before = constantUsage(m.after.earlierMean)
		default:
			pool.after.addAll(m.after)
		}
	}

	if pool.after.calls == 0 {
		return nil
	}
	pool.after.addAll(after.statement(state.DigestOther))
	return []*match{pool}
}

// constantUsage stands for calls of which only the mean is known.
func constantUsage(mean float64) *usage {
	u := &usage{}
	for slice := range int64(minSlices) {
		c := cost{timed: minCalls}
		c.seconds[onCPU] = minCalls * mean
		u.add(slice, c)
	}
	return u
}
