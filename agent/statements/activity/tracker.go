// Package activity determines who uses an instance: its sessions, their blockers, their load and unexpected access.
// It combines the statement probe's view with the server's own, and only reports the result.
package activity

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

const (
	// MaxListed limits the sessions that an instance lists.
	MaxListed = 200
	// WaitingAfter is the age from which a sleeping statement may be waiting for a lock.
	WaitingAfter = time.Second
	// blockingGap is how long a chain can be absent and still be the same one, because waiters wake up briefly.
	blockingGap = 3 * time.Second
	// retryPeriod is how long silent sessions alone cause queries that fail.
	retryPeriod = 5 * time.Minute
	// unreadGap is how long the server is queried after an unread request that matters. The answer takes a tick, so it often
	// describes only the next request of a series.
	unreadGap = 10 * time.Second
)

// Session is a session as the statement probe sees it.
type Session struct {
	state.Session
	Operation string
	// InFlight is true if a request is unanswered. Inside unread TLS, it may need no answer.
	InFlight bool
	// Class is the wait class of a request that is older than WaitingAfter.
	Class state.WaitClass
	// Tags are those of the request in flight.
	Tags state.Tags
}

func (s Session) mayBeBlocked() bool {
	return s.Class == state.WaitAsleep || s.Class == state.WaitUnattributed
}

// isUnread reports whether only the server can say what a request is.
func (s Session) isUnread() bool { return s.InFlight && s.Digest == "" }

// Server provides the lock waits that servers report. See active.Prober.Waits.
type Server interface {
	Waits(id string, wanted bool) (*locktree.Graph, string)
}

// Sample is the input of one tick.
type Sample struct {
	Time     time.Time
	Instance *state.Instance
	Policy   state.SessionsPolicy
	NoText   bool
	// Load is state.Statements.Load.
	Load state.TimeSplit
	// Sessions are in the order in which to list them. The counts are as in state.Sessions, but neither
	// Sessions nor Omitted includes the silent ones.
	Sessions                    []Session
	Omitted, Silent, Unreadable int
	// ListSilent can be nil. It is called only if the server has told what the silent sessions do.
	ListSilent func(limit int) []Session
	// ApplicationAt can be nil. It names the application of an idle connection, which Sessions omits.
	ApplicationAt func(user string, client netip.AddrPort) string
}

func (s *Sample) listed() []Session { return s.Sessions[:min(len(s.Sessions), MaxListed)] }

// Tracker follows one instance from tick to tick. The zero value is ready for use.
type Tracker struct {
	load         loadSampler
	sleep, work  surgeWatch
	applications applications
	// cleared is true once the server has reported no blocker. Until then, a silent session could be waiting.
	cleared     bool
	firstAnswer time.Time
	// lastUnread is when a request was last seen that only the server can describe.
	lastUnread time.Time
	// blockedSince and blockedUntil delimit the latest period with a blocker.
	blockedSince, blockedUntil time.Time
}

// Update returns the sessions of a sample, which it modifies. server can be nil.
func (t *Tracker) Update(s Sample, server Server) *state.Sessions {
	total := len(s.Sessions) + s.Omitted + s.Silent
	out := &state.Sessions{Silent: s.Silent, Unreadable: s.Unreadable}
	if hasLocks(s.Instance.Engine) {
		out.Blocking, out.Notes = t.blockers(&s, server)
		t.limitWait(s.Time, out.Blocking)
		t.applications.complete(s.Time, s.Sessions)
	}

	out.Omitted = total - len(s.listed())
	for _, x := range s.listed() {
		out.List = append(out.List, x.Session)
	}

	t.load.add(s.Time, s.Sessions, s.Policy.LoadMetrics)
	t.load.report(out)
	out.NoText = s.NoText
	return out
}

func hasLocks(e state.Engine) bool { return e.Wire() != state.WireRedis && !e.Gateway() }

// blockers prefers the server's answer, and guesses only if that is missing or incomplete.
func (t *Tracker) blockers(s *Sample, server Server) (b *state.Blocking, notes []string) {
	asleep := slices.ContainsFunc(s.Sessions, Session.mayBeBlocked)
	var answer *locktree.Graph
	var reason string
	suspected := asleep || s.Silent > 0 && !t.cleared
	if server != nil {
		sleep := s.Load.Asleep + s.Load.Unattributed
		busy := t.work.unusual(s.Time, s.Load.Total()-sleep)
		if slices.ContainsFunc(s.Sessions, func(x Session) bool { return x.isUnread() && (busy || x.Age >= WaitingAfter) }) {
			t.lastUnread = s.Time
		}
		wanted := t.sleep.unusual(s.Time, sleep) || suspected || s.Time.Sub(t.lastUnread) < unreadGap
		answer, reason = server.Waits(s.Instance.ID, wanted)
	}

	t.load.answer = answer
	if answer != nil {
		if room := MaxListed - len(s.Sessions); room > 0 && s.ListSilent != nil {
			s.Sessions = append(s.Sessions, s.ListSilent(room)...)
		}
		b = join(answer, *s, s.Sessions).Blocking()
		notes = slices.Clone(answer.Notes)
		// Short waits have a different blocker every time. An age of 0 is either unknown or rounded down.
		if b != nil && b.Longest < WaitingAfter && (b.Longest > 0 || !suspected) {
			b = nil
		}
		t.firstAnswer = cmp.Or(t.firstAnswer, s.Time)
		t.cleared = t.cleared || b == nil && (len(notes) == 0 || s.Time.Sub(t.firstAnswer) > retryPeriod)
		if b == nil && len(notes) == 0 && slices.ContainsFunc(slices.Collect(maps.Values(answer.Nodes)), isStuck) {
			notes = []string{"the server reports a lock wait, but not its blocker"}
		}
	} else if asleep {
		limit := "blockers are unknown: "
		if slices.ContainsFunc(s.Sessions, Session.isWaiting) {
			limit = "blockers can only be guessed: "
		}
		notes = []string{limit + cmp.Or(reason, "the server is not queried")}
	}

	if b == nil && len(notes) > 0 {
		b = guess(s.Time, s.Instance.Engine, s.Sessions).Blocking()
	}
	return b, notes
}

func isStuck(n locktree.Node) bool { return n.Blocked && n.Age >= WaitingAfter }

// limitWait limits the longest wait to the observed period, because an old statement may have just started to wait.
func (t *Tracker) limitWait(now time.Time, b *state.Blocking) {
	if b == nil {
		return
	}
	if t.wasFree(now) {
		t.blockedSince = b.Time
	}
	t.blockedUntil = now
	observed := max(0, b.Time.Sub(t.blockedSince))
	b.Longest = min(cmp.Or(b.Longest, observed), observed)
}

// wasFree reports whether the ticks before now have seen no blocker for blockingGap.
func (t *Tracker) wasFree(now time.Time) bool {
	return t.blockedUntil.IsZero() || now.Sub(t.blockedUntil) > blockingGap && t.load.last.After(t.blockedUntil)
}
