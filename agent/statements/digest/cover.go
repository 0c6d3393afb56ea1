package digest

import "github.com/mooring-dev/mooring/agent/sql/sqltext"

// Evidence is what a server has shown about the validity of a text. It decides how much of the text is published.
type Evidence uint8

// A text never returns to less evidence.
const (
	// Pending means that no result is known.
	Pending Evidence = iota
	// Undisputed means that the server has worked on the statement without finding a fault in its text.
	Undisputed
	// Rejected means that the server could not parse the text, or resolve its names.
	Rejected
	// Accepted means that it could.
	Accepted
)

// cover has what is published of a normalized text until a server accepts it. The zero value publishes nothing.
type cover struct {
	// parts is shared between copies, and keeps the many covers without a text small.
	parts    *textParts
	evidence Evidence
}

// textParts are the shortened forms of a text.
type textParts struct {
	outline, guarded string
	// guardedTables are the tables in guarded, if that is not the whole text.
	guardedTables sqltext.TableUses
}

// shortened returns a copy of the parts, which are empty once a text is accepted.
func (c cover) shortened() textParts {
	if c.parts == nil {
		return textParts{}
	}

	return *c.parts
}

// show returns what may be published of the text.
func (c cover) show(text string) string {
	switch {
	case text == "" || c.evidence == Accepted:
		return text
	case c.evidence == Undisputed:
		return c.shortened().guarded
	}
	return c.shortened().outline
}

// with returns the cover after further evidence.
func (c cover) with(e Evidence) cover {
	if e == Accepted {
		return cover{evidence: Accepted}
	}
	c.evidence = max(c.evidence, e)
	return c
}

// evidenceOf returns what the result of a request shows. several is true if it can have more than one statement.
func (s *Server) evidenceOf(x *Statement, several bool) Evidence {
	switch {
	case x.Batched:
		return Pending // its result is that of the batch
	case x.Failed:
		evidence := s.Lexer.Evidence(x.Code)
		if evidence == Accepted && several {
			return Undisputed // the server has not reached those after the error
		}
		return evidence
	case x.Aborted || x.Abandoned:
		return Undisputed
	}
	return Accepted
}

// learn adds evidence to a digest, and to the statements that it consists of.
func (in *instance) learn(e *entry, evidence Evidence) {
	if evidence <= e.cover.evidence {
		return
	}
	e.cover = e.cover.with(evidence)
	in.setText(e, e.whole)
	in.changed = true

	if evidence == Rejected {
		return // the fault can be in any one of them
	}
	for i := range e.parts {
		e.parts[i].cover = e.parts[i].cover.with(evidence)
		in.learnKeys(evidence, e.parts[i].Key)
	}
	in.learnKeys(evidence, e.members...)
}

func (in *instance) learnKeys(evidence Evidence, keys ...uint64) {
	for _, key := range keys {
		if e := in.byKey[key]; e != nil {
			in.learn(e, evidence)
		}
	}
}

// succeeded reports whether the kernel's counters prove a call without an error. Several calls can share one error,
// and a reading can fall between the updates of two counters, so both the increase and the total must show it.
func succeeded(increase, total *counts) bool {
	return increase.total() > 0 && increase.errors+increase.abandoned == 0 && total.total() > total.errors+total.abandoned
}

// setText sets a digest's normalized text, and publishes as much of it as the evidence and the settings allow.
func (s *Server) setText(e *entry, text string) {
	e.whole = text
	e.text = s.publishable(text, e.cover)
}

func (s *Server) publishable(text string, c cover) string {
	if s.NoText || s.Off {
		return ""
	}
	return c.show(text)
}
