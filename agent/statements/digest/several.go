package digest

import (
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Splitter is a Lexer that finds the statements in a text.
type Splitter interface {
	// Split returns nil for a single statement.
	Split(text []byte) [][]byte
}

// script describes a text of several statements. The kernel counts the text as a whole, and each tick adds the
// calls of its statements.
type script struct {
	// parts has up to maxNamed different statements. The others count as "other".
	parts      []part
	statements uint32
}

type part struct {
	Kept
	calls uint64
}

// repeats reports whether all statements have one digest. They then share the time of the text.
func (s *script) repeats() bool { return len(s.parts) == 1 }

// split finds the statements in a complete text.
func (s *Server) split(text []byte) (found script) {
	splitter, ok := s.lexer(false).(Splitter)
	if !ok {
		return script{}
	}

	for _, statement := range splitter.Split(text) {
		found.statements++
		info, describe := s.identify(Text{Text: statement})
		if i := slices.IndexFunc(found.parts, func(p part) bool { return p.Key == info.key }); i >= 0 {
			found.parts[i].calls++
		} else if len(found.parts) < maxNamed {
			found.parts = append(found.parts, part{describe(), 1})
		}
	}
	return found
}

// setScript gives a digest its statements.
func (e *entry) setScript(s script) {
	e.script = script{parts: slices.Clone(s.parts), statements: s.statements}
	if len(e.parts) > 1 {
		e.operation = state.OperationBatch
	}
}

// expandScripts adds the pending executions of each script to the digests of its statements.
func (t *Table) expandScripts(in *instance) {
	for _, e := range in.byKey {
		if e.statements == 0 || e.pending.isZero() {
			continue
		}

		runs := e.pending.total() + e.pending.batched
		unnamed := uint64(e.statements)
		in.listed.ExtraStatements += runs * (unnamed - 1)
		for _, p := range e.parts {
			c := counts{batched: runs * p.calls}
			if e.repeats() {
				c = e.pending.shared(p.calls)
				e.pending = counts{}
			}
			t.countsOf(in, p.Kept).add(&c)
			unnamed -= p.calls
		}
		in.other.batched += runs * unnamed
	}
}

// countsOf returns where a statement of a script counts.
func (t *Table) countsOf(in *instance, k Kept) *counts {
	e, ok := in.byKey[k.Key]
	if !ok {
		e, ok = t.revive(in, k)
		if !ok {
			return &in.other
		}
	}
	e.active = t.now()
	return &e.pending
}

// shared turns each call into n calls that share its duration. The histogram is accurate to one bucket.
func (c *counts) shared(n uint64) counts {
	out := *c
	shift := int(math.Round(2 * math.Log2(float64(n))))
	out.batched = c.batched * n
	out.buckets = histogram{}
	for i, calls := range c.buckets.n {
		out.buckets.add(max(lowestBucket, c.buckets.low+i-shift), calls*n)
	}
	return out
}
