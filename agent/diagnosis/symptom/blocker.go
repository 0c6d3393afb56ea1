package symptom

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Blocker is a session for which others have waited for long.
type Blocker struct {
	Symptom
	// Live is true if the chain exists now.
	Live bool
	// Reason is set if the blocker is a commit that waits itself.
	Reason Reason
}

func isLongWait(b *state.Blocking) bool { return b != nil && b.Longest >= threshold.LockAge.Time() }

// FindBlocker finds the latest Blocker.
func FindBlocker(v *period.View) *Blocker {
	c := v.Event(func(s *period.Step) bool { return isLongWait(s.Sessions.Blocking) })
	chain := v.Current.Sessions.Blocking
	switch {
	case v.Engine.Gateway() || c == nil && !isLongWait(chain):
		return nil
	case !isLongWait(chain):
		chain = c.End().Sessions.Blocking
	case c == nil || c.Run.To < v.Last():
		c = v.Compare(period.Run{From: v.Last(), To: v.Last()})
	}

	b := &Blocker{Live: isLongWait(v.Blocking) && v.To.Sub(v.Current.End()).Abs() <= trend.Step}
	if b.Live {
		chain = v.Blocking
		c.Until = time.Time{}
	}

	b.Symptom = Symptom{
		Comparison: c, Kind: KindLock, Account: Lock, Holder: bySession, Chain: chain,
		Holds: all(Statement, Transaction), Advice: advice.ForBlocker(chain, b.Live, v.Identify),
	}
	b.blame(chain.Chain[0].Session)
	b.date()
	b.measure()
	b.followRoot()
	return b
}

// date replaces the times of steps by those of the waits.
func (b *Blocker) date() {
	first := b.Steps()[0].Sessions.Blocking
	if !isLongWait(first) {
		first = b.Chain // the wait is in the current step
	}

	waited := first.Longest
	for _, l := range first.Chain {
		// Longest counts from when the wait was noticed. A much older statement may have been working.
		if l.Depth > 0 && l.Age < first.Longest+trend.Step {
			waited = max(waited, l.Age)
		}
	}

	start := first.Time.Add(-waited)
	b.SinceAtLeast = b.SinceAtLeast && start.Sub(b.Since) < threshold.LockAge.Time()
	b.Since = start
	if !b.Until.IsZero() {
		b.Until = b.Chain.Time.Add(time.Second) // the next tick found no wait
	}
}

// measure counts blocked statements even if they are not usual ones, because another session delays them. Their share
// of the sessions counts fully once clients would time out.
func (b *Blocker) measure() {
	const fewSessions = 2
	waiting := float64(b.Chain.Waiting)
	share := period.Share(waiting, waiting+max(fewSessions, b.Before.Load(b.Before.Total.Active())))
	stalled := period.CallRate(b.End()) < threshold.StalledRate.Value()*b.View.Norm().Rate()
	unconfirmed := b.Chain.Guess && !stalled
	if unconfirmed || b.Chain.Longest < threshold.RunningLong.Time() {
		share *= threshold.HarmCritical.Value()
	}

	b.Load = waiting
	if b.onlyBuildsIndex() {
		b.Advice = advice.ReviewUsualWait
	} else if !unconfirmed || !period.IsMostlyEncrypted(b.Now) { // unread requests may wait by design
		b.Loss.Exposed = max(share, threshold.HarmWarning.Value())
	}
}

// onlyBuildsIndex reports whether the only waiter is an online schema change, which outwaits older transactions by
// design. Without the server's word, that is any DDL behind which nothing queues.
func (b *Blocker) onlyBuildsIndex() bool {
	waiter := b.Chain.Chain[len(b.Chain.Chain)-1]
	ddl := b.Chain.Guess && b.Statement(waiter.Digest).Operation == "ddl"
	return b.Chain.Waiting == 1 && (ddl || waiter.Wait == "Lock:virtualxid")
}

// Statement returns what is known about a running statement of the chain.
func (b *Blocker) Statement(digest string) state.RunningStatement {
	for _, r := range slices.Concat(b.View.Running(), b.End().Running) {
		if r.Digest == digest {
			return r
		}
	}
	return state.RunningStatement{}
}

// preparedViews shows the transactions that keep their locks without a session.
var preparedViews = map[state.Engine]string{state.PostgreSQL: "pg_prepared_xacts", state.MySQL: "XA RECOVER"}

// followRoot continues the chain if its root waits too, or is only the head of a queue that moves.
func (b *Blocker) followRoot() {
	const moving = 3
	roots := map[state.Session]bool{}
	for _, s := range b.Steps() {
		if x := s.Sessions.Blocking; x != nil && x.Chain[0].Age < threshold.LockAge.Time() {
			roots[state.Session{ID: x.Chain[0].ID, Client: x.Chain[0].Client}] = true
		}
	}

	root := b.Session
	prepared := preparedViews[supply.Family(b.View.Engine)]
	commits := root.State == state.SessionRunning && period.Digest(b.Now, root.Digest).Operation == period.TransactionControl
	switch family := locktree.FamilyOf(root.Wait); {
	case family == locktree.Standby || b.Chain.Guess && serverWaits(b.Comparison).Family == locktree.Standby:
		b.Reason = ForStandby
	case commits || family == locktree.Commit:
		b.Reason = commitReason(b.Now)
		b.Behind = Shares{Disk: period.Share(lostToDisk(b.View.Slowdown), 1)}
	case root.Application == "fsyncLockWorker": // MongoDB's own thread
		b.Reason = ForBackupLock
	case root == state.Session{State: state.SessionUnknown} && !b.Chain.Guess && prepared != "":
		b.Reason = ForPrepared
	case len(roots) >= moving && root.Age < threshold.LockAge.Time():
		b.Behind = all(Sleep)
		return
	}

	b.Holds.with(Sleep)
	if b.Statement(root.Digest).Blocked {
		b.Holds.with(Replies)
	}
	if r, ok := reasons[b.Reason]; ok {
		b.Kind = r.Kind
		b.Holder = r.Holder
		b.Advice = r.Advice
		b.Session = state.Session{}
	}

	if b.Reason == ForPrepared {
		b.Advice = b.Advice.With(prepared)
	}
}
