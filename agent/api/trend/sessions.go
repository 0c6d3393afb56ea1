package trend

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// SessionSummary is the evidence about sessions in an interval. It identifies users and clients.
type SessionSummary struct {
	// Blocking is the chain with the longest wait, or nil.
	Blocking *state.Blocking
	// Oldest is the session with the oldest transaction, or nil.
	Oldest *state.Session
	// Unread is the session with the oldest statement that is known to be running but was not read, or nil. Its text
	// and wait event come from the server.
	Unread *state.Session
	// Silent and Unreadable are as in state.Sessions, at the end of the interval.
	Silent, Unreadable int
	// Notes are the latest that the interval had.
	Notes  []string
	Access []state.AccessEvent
	// Senders says who was seen to run a digest, or to log in.
	Senders []state.Sender
	// Advisory has the digest of each session that waited for an advisory lock, or "" where that is unknown.
	Advisory []string
	// Standby is the latest state.Active.AwaitedStandby.
	Standby string
	// Holders has the latest holder of each thing. It is shared.
	Holders []state.Holder
	// Tasks lists the maintenance that the server was seen to perform. It is shared.
	Tasks []state.Task
	// Ended has the connections that ended, by client. It is shared.
	Ended []state.ClientOutcome
}

// OlderUnread returns the session with the older statement. Either can be nil. If their ages are similar, it prefers
// the one that the server has described.
func OlderUnread(a, b *state.Session) *state.Session {
	const similar = 500 * time.Millisecond
	rank := func(x *state.Session) time.Duration {
		if x.Text != "" {
			return x.Age + similar
		}
		return x.Age
	}
	if a == nil || b != nil && rank(b) >= rank(a) {
		return b
	}
	return a
}

// outweighs prefers a lasting wait that the server has confirmed, and otherwise the longer one.
func outweighs(a, b *state.Blocking) bool {
	confirmed := func(x *state.Blocking) bool { return !x.Guess && x.Longest >= Step/2 }
	if confirmed(a) != confirmed(b) {
		return confirmed(a)
	}
	return a.Longest >= b.Longest
}

// Plus combines s with the next interval.
func (s SessionSummary) Plus(next SessionSummary) SessionSummary {
	if a, b := s.Blocking, next.Blocking; a == nil || b != nil && outweighs(b, a) {
		s.Blocking = b
	}
	if a, b := s.Oldest, next.Oldest; a == nil || b != nil && b.TransactionAge >= a.TransactionAge {
		s.Oldest = b
	}

	s.Unread = OlderUnread(s.Unread, next.Unread)
	if len(next.Advisory) >= len(s.Advisory) {
		s.Advisory = next.Advisory
	}

	s.Standby = cmp.Or(next.Standby, s.Standby)
	s.Senders = slices.Clone(s.Senders)
	for _, x := range next.Senders {
		s.Senders = state.AddSender(s.Senders, x)
	}

	s.Holders = s.joinHolders(next)
	if len(next.Ended) > 0 {
		s.Ended = state.TopOutcomes(maxOutcomes, s.Ended, next.Ended)
	}

	for _, task := range next.Tasks {
		if !slices.Contains(s.Tasks, task) {
			s.Tasks = append(slices.Clip(s.Tasks), task)
		}
	}
	if len(next.Notes) > 0 {
		s.Notes = next.Notes
	}

	s.Silent = next.Silent
	s.Unreadable = next.Unreadable
	s.Access = slices.Clone(s.Access)
	for _, e := range next.Access {
		s.Access = state.AddAccess(s.Access, e)
	}
	return s
}

// listedGauges returns the open transactions of sessions that only the server has listed. s can be nil.
func listedGauges(s *state.Sessions) (g Gauges) {
	if s == nil {
		return g
	}
	for _, x := range s.List {
		if x.TransactionAge > 0 {
			g.OpenTransactions++
			g.OldestTransaction = max(g.OldestTransaction, x.TransactionAge)
		}
	}
	return g
}
