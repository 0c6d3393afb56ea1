package digest

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	maxTemplates = 32
	// templateHalfLife is short, so that the transactions of an incident soon replace those of a past peak.
	templateHalfLife = 30 * time.Second
)

// Transactions are finished transactions of one template. Numbers has the digest number of each step, from which
// the table derives the template's ID and the digests and texts of the steps.
type Transactions struct {
	state.Template
	Numbers []uint32
}

// templateList has the heaviest templates of an instance. Like a digest, one that leaves it loses its counts.
type templateList struct {
	ranked    []rankedTemplate
	other     state.Template
	decayedAt time.Time
}

type rankedTemplate struct {
	state.Template
	// score is a decaying maximum of its time per tick.
	score float64
}

// Templates counts an instance's new transactions, and returns all of its templates.
func (t *Table) Templates(id string, finished []Transactions) (all []state.Template) {
	t.mu.Lock()
	defer t.mu.Unlock()
	in := t.instances[id]
	if in == nil {
		return nil
	}
	l := &in.templates
	now := t.now()
	decay := math.Exp2(-float64(now.Sub(l.decayedAt)) / float64(templateHalfLife))
	for i := range l.ranked {
		l.ranked[i].score *= decay
	}
	l.decayedAt = now
	// The heaviest come first, so that none is admitted and replaced before it is published.
	slices.SortFunc(finished, func(a, b Transactions) int { return cmp.Compare(b.Busy+b.Idle, a.Busy+a.Idle) })
	counted := map[string]bool{}
	for _, x := range finished {
		l.add(in.nameTemplate(x, now), counted)
	}
	for _, r := range l.ranked {
		all = append(all, r.Template)
	}

	l.other.ID = state.DigestOther
	if l.other.Calls > 0 {
		all = append(all, l.other)
	}

	return all
}

// nameTemplate leaves the ID empty if no statement is known.
func (in *instance) nameTemplate(x Transactions, now time.Time) state.Template {
	h := fnv.New64a()
	known := false
	for i, number := range x.Numbers {
		step := &x.Steps[i]
		step.Digest = fixedName(number)
		if e := in.byNumber[number]; e != nil {
			step.Digest = digestID(e.key)
			step.Text = e.text
			known = true
		}
		fmt.Fprintln(h, step.Digest)
	}

	if known {
		x.ID = digestID(h.Sum64())
		x.Since = now
	}
	return x.Template
}

// add counts x under its own template or under "other". counted has the templates with unpublished counts.
func (l *templateList) add(x state.Template, counted map[string]bool) {
	weight := float64(x.Busy + x.Idle)
	lightest := -1
	counted[x.ID] = true
	for i := range l.ranked {
		r := &l.ranked[i]
		if r.ID == x.ID {
			r.Template = r.Plus(x)
			r.score = max(r.score, weight)
			return
		}
		if !counted[r.ID] && (lightest < 0 || r.score < l.ranked[lightest].score) {
			lightest = i
		}
	}

	switch {
	case x.ID != "" && len(l.ranked) < maxTemplates:
		l.ranked = append(l.ranked, rankedTemplate{x, weight})
	case x.ID != "" && lightest >= 0 && l.ranked[lightest].score < weight:
		l.ranked[lightest] = rankedTemplate{x, weight}
	default:
		l.other = l.other.Plus(x)
	}
}
