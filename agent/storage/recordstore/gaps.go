package recordstore

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/statements/record"
)

// Gap is a period in which records are missing.
type Gap struct {
	// Kind is the category of those records, or "" for any.
	Kind, Reason string
	// Count is 0 if it is unknown.
	Count        uint64
	Since, Until time.Time
}

type gapCause struct{ kind, reason string }

func (g *Gap) join(other Gap) {
	g.Count += other.Count
	if other.Since.Before(g.Since) {
		g.Since = other.Since
	}
	if other.Until.After(g.Until) {
		g.Until = other.Until
	}
}

func (in *instance) miss(g Gap) {
	if known := in.missed[gapCause{g.Kind, g.Reason}]; known != nil {
		known.join(g)
	} else {
		in.missed[gapCause{g.Kind, g.Reason}] = new(g)
	}
}

func (g *Gap) record() *record.Record {
	return &record.Record{
		Kind:            record.KindGap,
		Class:           g.Kind,
		Reason:          g.Reason,
		Rows:            g.Count,
		Time:            g.Until,
		DurationSeconds: g.Until.Sub(g.Since).Seconds(),
	}
}

func gapOf(r record.Record) Gap {
	length := time.Duration(microseconds(r.DurationSeconds)) * time.Microsecond
	return Gap{Kind: r.Class, Reason: r.Reason, Count: r.Rows, Since: r.Time.Add(-length), Until: r.Time}
}

// gapList collects the gaps that overlap a period. It joins those of one cause that are close, so that they are few.
type gapList struct {
	since, until time.Time
	omits        func(Gap) bool
	all          []Gap
}

// maxGaps limits the gaps of a search. Only corrupt files can have so many causes.
const maxGaps = 256

func (l *gapList) add(g Gap) {
	if g.Until.Before(l.since) || !g.Since.Before(l.until) {
		return
	}
	if l.omits != nil && l.omits(g) {
		return
	}

	if g.Count == 0 && g.Since.Before(l.since) {
		g.Since = l.since
	}
	if g.Count == 0 && g.Until.After(l.until) {
		g.Until = l.until
	}

	if n := len(l.all); n > 0 && l.areClose(l.all[n-1], g) {
		l.all[n-1].join(g)
		return
	}
	if len(l.all) >= 2*maxGaps {
		l.all = l.list()
	}
	l.all = append(l.all, g)
}

func (l *gapList) areClose(a, b Gap) bool {
	const maxOfCause = 5
	nearby := l.until.Sub(l.since) / maxOfCause
	return a.Kind == b.Kind && a.Reason == b.Reason && b.Since.Sub(a.Until) <= nearby && a.Since.Sub(b.Until) <= nearby
}

// list returns the joined gaps, and invalidates l.all.
func (l *gapList) list() []Gap {
	slices.SortFunc(l.all, func(a, b Gap) int {
		return cmp.Or(cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Kind, b.Kind), a.Since.Compare(b.Since))
	})

	joined := l.all[:0]
	for _, g := range l.all {
		if len(joined) == 0 {
			joined = append(joined, g)
			continue
		}

		last := &joined[len(joined)-1]
		switch {
		case l.areClose(*last, g):
			last.join(g)
		case len(joined) >= maxGaps:
			last.join(g)
			last.Kind = ""
		default:
			joined = append(joined, g)
		}
	}
	return joined
}
