package recordstore

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/statements/record"
)

// maxCandidates limits the records that wait to be ranked.
const maxCandidates = 8192

// page collects the first records after a position. Records that compare equal stay in the order in which they were
// read, which is the same in every search.
type page struct {
	slowest bool
	limit   int
	// after is where the previous page has ended, or nil.
	after *head
	// ties is the number of records equal to after that are still to be skipped.
	ties uint32
	// best has one record more than limit, to show whether another page follows.
	best []ranked
	// candidates are the records of the current segment that may join best.
	candidates []candidate
	// offered counts the candidates so far.
	offered int
}

type candidate struct {
	head
	// order is that of reading.
	order int
}

type ranked struct {
	candidate
	// record is nil while the head refers to the current segment.
	record *record.Record
	// textGap has a reason if the record lacks its text.
	textGap Gap
}

func newPage(q Query) page {
	p := page{slowest: q.Slowest, limit: q.Limit}
	if q.After != nil {
		p.after = &head{end: q.After.GetEnd().AsTime().UnixMicro(), duration: q.After.GetDuration().AsDuration().Microseconds()}
		p.ties = q.After.GetTies()
	}

	return p
}

// compare is negative if a comes first.
func (p *page) compare(a, b head) int {
	if p.slowest && a.duration != b.duration {
		return cmp.Compare(b.duration, a.duration)
	}
	return cmp.Compare(b.end, a.end)
}

// isBeyond reports whether the page is full, and a record would come after it.
func (p *page) isBeyond(h head) bool {
	return len(p.best) > p.limit && p.compare(h, p.best[p.limit].head) >= 0
}

// overlaps reports whether a record of the span can be on the page.
func (p *page) overlaps(s span) bool {
	first := head{end: s.lastEnd, duration: s.longest}
	last := head{end: s.firstEnd, duration: s.shortest}

	return !p.isBeyond(first) && (p.after == nil || p.compare(last, *p.after) >= 0)
}

// offer considers a matching record.
func (p *page) offer(h head, decode func(*ranked)) {
	if p.after != nil {
		order := p.compare(h, *p.after)
		if order < 0 {
			return
		}
		if order == 0 && p.ties > 0 {
			p.ties--
			return
		}
	}
	if p.isBeyond(h) {
		return
	}

	p.offered++
	p.candidates = append(p.candidates, candidate{head: h, order: p.offered})
	if len(p.candidates) >= maxCandidates {
		p.rank(decode)
	}
}

// rank decodes the candidates that rank high enough. It must run before the reader moves on.
func (p *page) rank(decode func(*ranked)) {
	if len(p.candidates) == 0 {
		return
	}

	compare := func(a, b candidate) int { return cmp.Or(p.compare(a.head, b.head), a.order-b.order) }

	slices.SortFunc(p.candidates, compare)
	for _, c := range p.candidates[:min(len(p.candidates), p.limit+1)] {
		p.best = append(p.best, ranked{candidate: c})
	}
	p.candidates = p.candidates[:0]

	slices.SortFunc(p.best, func(a, b ranked) int { return compare(a.candidate, b.candidate) })
	p.best = slices.Delete(p.best, min(len(p.best), p.limit+1), len(p.best))

	for i := range p.best {
		if p.best[i].record == nil {
			decode(&p.best[i])
		}
	}
}

func (p *page) records() (records []ranked, more bool) {
	return p.best[:min(len(p.best), p.limit)], len(p.best) > p.limit
}
