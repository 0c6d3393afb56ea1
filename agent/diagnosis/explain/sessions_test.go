package explain

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var privateSession = state.Session{
	ID: 4711, State: state.SessionIdleInTransaction, User: "private", Database: "private", Application: "private",
	Client: "private:1", Text: "delete from private",
}

// sessionHistory passes one snapshot per second through a book, starting at now.
func sessionHistory(t *testing.T, length time.Duration, at func(time.Duration) state.Sessions) trendbook.History {
	b := trendbook.NewBook()
	for d := time.Duration(0); d <= length; d += time.Second {
		in := state.InstanceStatus{Statements: &state.Statements{}, Sessions: new(at(d))}
		b.Add(&state.Snapshot{Time: now.Add(d), Instances: []state.InstanceStatus{in}})
	}
	h, err := b.History("")
	require.NoError(t, err)
	return h
}

// onlyFinding also checks that names appear only on request, and never in the title.
func onlyFinding(t *testing.T, h trendbook.History, at time.Duration) Finding {
	require.NotRegexp(t, "private|4711", fmt.Sprint(Explain(h, Options{Now: now.Add(at)})))
	all := Explain(h, Options{Now: now.Add(at), Identify: true}).Findings
	require.Len(t, all, 1)
	require.NotRegexp(t, "private|4711", all[0].Title)
	return all[0]
}

func TestLockFindingNamesTheBlocker(t *testing.T) {
	incident := func(d time.Duration) (s state.Sessions) {
		if d >= time.Minute && d < 2*time.Minute {
			chain := []state.ChainLink{{Session: privateSession, EndCommand: "KILL 4711;"}}
			s.Blocking = &state.Blocking{Time: now.Add(d), Chain: chain, Waiting: 3, Longest: d - time.Minute}
		}
		return s
	}
	require.Empty(t, Explain(sessionHistory(t, 63*time.Second, incident), Options{Now: now.Add(63 * time.Second)}).Findings)
	for _, at := range []time.Duration{66 * time.Second, 70 * time.Second, 105 * time.Second} {
		f := onlyFinding(t, sessionHistory(t, at, incident), at)
		require.Equal(t, "3 statements blocked on a lock held by a session that is idle in transaction", f.Title)
		require.Equal(t, now.Add(time.Minute), f.Since)
		require.Contains(t, f.Next, "KILL 4711;")
	}
	require.Equal(t, now.Add(2*time.Minute), onlyFinding(t, sessionHistory(t, 3*time.Minute, incident), 3*time.Minute).Until)

	h := sessionHistory(t, time.Hour, incident)
	h.Current = trend.Summary{}
	h.Points = slices.DeleteFunc(h.Points, func(p trend.Summary) bool { return p.Start.After(now.Add(2 * time.Minute)) })
	past := onlyFinding(t, h, 2*time.Minute)
	require.Contains(t, past.Evidence[0], `blocker at 12:01:59 UTC: session 4711, user "private"`)
	require.NotContains(t, past.Next, "KILL", "the ID may have been reused")
}

// Incidents are recorded without the live chain, so the history alone must show that the wait continues.
func TestLockFindingLastsAsLongAsItsChain(t *testing.T) {
	for free, until := range map[int]time.Time{0: {}, 2: now.Add(-2*step + time.Second)} {
		h := calm(0)
		points := h.Points[len(h.Points)-10 : len(h.Points)-free]
		for i := range points {
			p := &points[i]
			if i < 5 {
				sleeping(p)
			}
			p.Sessions.Blocking = &state.Blocking{
				Time: p.End(), Chain: []state.ChainLink{{Session: privateSession}}, Waiting: 1, Longest: time.Duration(i+1) * step,
			}
		}

		all := warnings(h)
		require.Equal(t, []string{KindLock}, kinds(Page{Findings: all}))
		require.Equal(t, until, all[0].Until)
	}
}

func TestOneUnexpectedAccessIsAFinding(t *testing.T) {
	for access, kind := range map[string]string{"login": KindLogin, "drop": KindDrop, "privilege": KindPrivilege, "rule": KindSensitive} {
		once := func(d time.Duration) (s state.Sessions) {
			if d == 0 {
				s.Access = []state.AccessEvent{{Kind: access, Session: privateSession, First: now, Last: now, Count: 1}}
			}
			return s
		}
		f := onlyFinding(t, sessionHistory(t, time.Minute, once), time.Minute)
		require.Equal(t, kind, f.Kind)
		require.Zero(t, f.Until)
		require.Contains(t, f.Evidence[0], `user "private"`)
		require.Empty(t, Explain(sessionHistory(t, 6*time.Minute, once), Options{Now: now.Add(6 * time.Minute)}).Findings)
	}
}

func TestSessionsOlderThanTheAgentAreUnknown(t *testing.T) {
	h := sessionHistory(t, step, func(time.Duration) state.Sessions { return state.Sessions{Silent: 2} })
	require.Equal(t, "the state of 2 sessions is unknown", onlyFinding(t, h, step).Title)
	require.Contains(t, fmt.Sprint(Explain(h, Options{Now: now.Add(step)}).Checked), "open transactions unknown")
}
