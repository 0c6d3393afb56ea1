package activity

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

const noteListed = "statements are not monitored, so only the server lists these sessions: short statements can be missing"

// answered is a Server that has been asked already.
type answered struct{ graph *locktree.Graph }

func (a answered) Waits(string, bool) (*locktree.Graph, string) { return a.graph, "" }

// UpdateFromServer is like Update for an instance without the statement probe, so the sample has no sessions. It
// returns nil unless the server has listed them.
func (t *Tracker) UpdateFromServer(s Sample, server Server) *state.Sessions {
	if !hasLocks(s.Instance.Engine) {
		return nil
	}

	answer, _ := server.Waits(s.Instance.ID, true)
	if answer == nil {
		return nil
	}

	s.Sessions = sessionsOf(answer, &s)
	out := t.Update(s, answered{answer})
	out.Notes = append(out.Notes, noteListed)
	// The server omits short statements, which are most of the load.
	out.Load = nil
	out.Totals = nil
	out.Sampled = slices.DeleteFunc(out.Sampled, func(l state.NamedLoad) bool { return l.Dimension != state.LoadByWait })
	return out
}

// sessionsOf returns the sessions of an answer as they would be at the time of a sample, oldest first.
func sessionsOf(answer *locktree.Graph, s *Sample) (all []Session) {
	elapsed := max(0, s.Time.Sub(answer.Time))
	for _, n := range answer.Nodes {
		if n.Own || n.Remote || n.State == state.SessionIdle {
			continue
		}
		x := Session{Session: n.Session}

		x.State = cmp.Or(x.State, state.SessionUnknown)
		if s.NoText {
			x.Text = ""
		}

		if n.Blocked && (n.Age >= WaitingAfter || n.WaitHidden) {
			x.Class = state.WaitAsleep
		}
		// A shorter statement has probably ended since.
		if x.Age >= WaitingAfter {
			x.Age += elapsed
		}
		if x.TransactionAge >= WaitingAfter {
			x.TransactionAge += elapsed
		}
		all = append(all, x)
	}
	slices.SortFunc(all, func(a, b Session) int {
		return cmp.Or(cmp.Compare(max(b.Age, b.TransactionAge), max(a.Age, a.TransactionAge)), cmp.Compare(a.ID, b.ID))
	})
	return all
}
