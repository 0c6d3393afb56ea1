package recordstore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// maxCandidates limits the records that wait to be ranked.
const maxCandidates = 8192

// Query is a search of one instance. Its fields are as in agentpb.SearchRecordsRequest.
type Query struct {
	Key              string
	Since, Until     time.Time
	Running, Slowest bool
	NoText           bool
	Filter           *agentpb.RecordFilter
	Limit            int
	GroupBy          []string
	// MemoryOnly leaves out the files, for a disk that does not respond.
	MemoryOnly bool
}

// Result has either records or groups. The records lack their instance.
type Result struct {
	Records []record.Record
	Groups  []*agentpb.RecordGroup
	Matched uint64
	// Gaps has all that the result lacks, also because of an error.
	Gaps []Gap
}

// search is the state of one Search.
type search struct {
	Query
	reader
	filter       filter
	since, until int64
	matched      uint64
	gaps         gapList
	// These have the results for the definitions of the current segment, by their numbers.
	statementMatches, sessionMatches [maxNumber]match
	// best has the first records in the requested order, and candidates those of the segment that may join them.
	best       []ranked
	candidates []head
	groups     groups
}

// match is whether a definition passes the filter.
type match struct {
	evaluated, passes bool
	// lost is the reason if the search needs a text that is missing.
	lost string
}

type ranked struct {
	head
	// record is nil while the head refers to the current segment.
	record *record.Record
	// textGap has a reason if the record lacks its text.
	textGap Gap
}

// Search returns what it could read before ctx ended. An error is one of the file system.
func (s *Store) Search(ctx context.Context, q Query) (Result, error) {
	x := newSearch(q)
	views, missed, err := s.views(s.dirOf(q.Key), !q.MemoryOnly)
	if err != nil || q.MemoryOnly {
		x.gaps.add(Gap{Reason: agentpb.GapUnreadable, Since: q.Since, Until: q.Until})
	}
	for _, g := range missed {
		x.gaps.add(g)
	}

	for _, v := range views {
		if !x.needs(v) {
			continue
		}
		if ctx.Err() != nil || !x.read(ctx, v) {
			x.gaps.add(Gap{Reason: agentpb.GapUnsearched, Since: q.Since, Until: v.end})
		}
	}
	return x.result(), cmp.Or(err, x.err)
}

func newSearch(q Query) *search {
	x := &search{
		Query:  q,
		filter: newFilter(q.Filter),
		since:  q.Since.UnixMicro(),
		until:  q.Until.UnixMicro(),
		gaps:   gapList{since: q.Since, until: q.Until},
		groups: groups{by: q.GroupBy},
	}
	x.reader = reader{noText: q.NoText, miss: x.gaps.add}
	return x
}

// needs reports whether a segment can have a part of the answer.
func (x *search) needs(v view) bool {
	start := time.UnixMicro(v.start)
	switch {
	case start.Add(segmentSpan).Before(x.Since):
		return false
	case v.category == gap: // a gap is recorded after it has ended
		return true
	case !x.Running && start.Add(-lateness).After(x.Until):
		return false
	}
	return x.Filter.MayMatch(string(v.category))
}

// read returns false if ctx has ended first.
func (x *search) read(ctx context.Context, v view) bool {
	if v.category == gap {
		return x.each(ctx, v, x.visitGap)
	}

	complete := x.each(ctx, v, x.visit)
	x.rank()
	clear(x.statementMatches[:len(x.statements.all)])
	clear(x.sessionMatches[:len(x.sessions.all)])
	x.groups.endSegment()
	return complete
}

func (x *search) visitGap(h head) {
	r, _ := x.record(h) // it has no text
	if x.statements.at(h.statement) == nil {
		r.Reason = agentpb.GapDamaged
	}
	x.gaps.add(gapOf(r))
}

func (x *search) visit(h head) {
	if h.end < x.since || h.end >= x.until && (!x.Running || h.end-h.duration >= x.until) {
		return
	}
	if !x.filter.matchesRecord(h) || !x.matchesDefinitions(h) {
		return
	}

	x.matched++
	switch {
	case len(x.GroupBy) > 0:
		if lost := x.groups.add(h, &x.reader); lost != "" {
			x.gaps.add(x.gapAt(h, lost))
		}
	case len(x.best) < x.Limit || x.Limit > 0 && x.compare(h, x.best[x.Limit-1].head) < 0:
		x.candidates = append(x.candidates, h)
		if len(x.candidates) >= maxCandidates {
			x.rank()
		}
	}
}

// matchesDefinitions adds a gap for a record that may match, but lacks a part that the search needs.
func (x *search) matchesDefinitions(h head) bool {
	who := x.sessionMatch(h)
	if !who.passes && who.lost == "" {
		return false
	}

	what := x.statementMatch(h)
	if !what.passes && what.lost == "" {
		return false
	}

	if lost := cmp.Or(who.lost, what.lost); lost != "" {
		x.gaps.add(x.gapAt(h, lost))
	}
	return who.passes && what.passes
}

func (x *search) sessionMatch(h head) match {
	who := x.sessions.at(h.session)
	if who == nil {
		return match{passes: x.filter.matchesSession(&session{}), lost: agentpb.GapDamaged}
	}

	m := &x.sessionMatches[h.session]
	if !m.evaluated {
		*m = match{evaluated: true, passes: x.filter.matchesSession(who)}
	}
	return *m
}

func (x *search) statementMatch(h head) match {
	s := x.statements.at(h.statement)
	if s == nil {
		standIn, _ := x.definitionsOf(h)
		passes, _ := x.filter.matchesStatement(standIn, &x.reader) // it has no text
		return match{passes: passes, lost: agentpb.GapDamaged}
	}

	m := &x.statementMatches[h.statement]
	if !m.evaluated {
		m.evaluated = true
		m.passes, m.lost = x.filter.matchesStatement(s, &x.reader)
	}
	return *m
}

func (x *search) gapAt(h head, reason string) Gap {
	end := time.UnixMicro(min(h.end, x.until-1)) // a running statement ends later
	return Gap{Kind: string(x.view.category), Reason: reason, Since: end, Until: end}
}

// compare is negative if a comes first.
func (x *search) compare(a, b head) int {
	if x.Slowest && a.duration != b.duration {
		return cmp.Compare(b.duration, a.duration)
	}
	return cmp.Compare(b.end, a.end)
}

// rank decodes the candidates that rank high enough. It must run before the reader moves on.
func (x *search) rank() {
	if len(x.candidates) == 0 {
		return
	}

	slices.SortFunc(x.candidates, x.compare)
	for _, h := range x.candidates[:min(len(x.candidates), x.Limit)] {
		x.best = append(x.best, ranked{head: h})
	}
	x.candidates = x.candidates[:0]

	slices.SortFunc(x.best, func(a, b ranked) int { return x.compare(a.head, b.head) })
	x.best = slices.Delete(x.best, min(len(x.best), x.Limit), len(x.best))

	for i := range x.best {
		r := &x.best[i]
		if r.record != nil {
			continue
		}
		decoded, lost := x.record(r.head)
		r.record = &decoded
		r.textGap = x.gapAt(r.head, lost)
	}
}

func (x *search) result() Result {
	result := Result{Matched: x.matched, Groups: x.groups.list()}
	for _, r := range x.best {
		result.Records = append(result.Records, *r.record)
		// A record whose text the policy has removed is as complete as it can be.
		if reason := r.textGap.Reason; reason != "" && reason != agentpb.GapTextless {
			x.gaps.add(r.textGap)
		}
	}
	result.Gaps = x.gaps.list()
	return result
}
