package trend

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/state"
)

// maxChain is the number of sessions that a step keeps of a blocking chain.
const maxChain = 6

// SessionSummary is the evidence about sessions in an interval. It identifies users and clients.
type SessionSummary struct {
	// Blocking is the chain with the longest wait, or nil.
	Blocking *state.Blocking
	// Oldest is the session with the oldest transaction, or nil.
	Oldest *state.Session
	// Silent and Unreadable are as in state.Sessions, at the end of the interval.
	Silent, Unreadable int
	// Notes are the latest that the interval had.
	Notes  []string
	Access []state.AccessEvent
}

func sessionSummaryOf(s *state.Sessions) SessionSummary {
	if s == nil {
		return SessionSummary{}
	}
	out := SessionSummary{Silent: s.Silent, Unreadable: s.Unreadable, Notes: s.Notes, Access: s.Access}
	if s.Blocking != nil {
		b := *s.Blocking
		b.Chain = slices.Clone(b.Chain[:min(len(b.Chain), maxChain)])
		for i := range b.Chain {
			b.Chain[i].EndCommand = "" // the ID may belong to another session by the time it is read
		}
		out.Blocking = &b
	}
	for _, x := range s.List {
		if x.TransactionAge >= Step && (out.Oldest == nil || x.TransactionAge > out.Oldest.TransactionAge) {
			out.Oldest = new(x)
		}
	}
	return out
}

// Plus combines s with the next interval. An answer from the server replaces a guess.
func (s SessionSummary) Plus(next SessionSummary) SessionSummary {
	if a, b := s.Blocking, next.Blocking; a == nil || b != nil && (b.Longest >= a.Longest || a.Guess && !b.Guess) {
		s.Blocking = b
	}
	if a, b := s.Oldest, next.Oldest; a == nil || b != nil && b.TransactionAge >= a.TransactionAge {
		s.Oldest = b
	}
	if len(next.Notes) > 0 {
		s.Notes = next.Notes
	}
	s.Silent, s.Unreadable, s.Access = next.Silent, next.Unreadable, slices.Clone(s.Access)
	for _, e := range next.Access {
		s.Access = state.AddAccess(s.Access, e)
	}
	return s
}
