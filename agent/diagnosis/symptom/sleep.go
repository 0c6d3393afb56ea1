package symptom

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

var sleepClasses = []state.WaitClass{state.WaitAsleep, state.WaitUnattributed}

func asleep(t state.TimeSplit) time.Duration { return t.Asleep + t.Unattributed }

func lostAsleep(c *period.Comparison) float64 { return c.Lost(sleepClasses...) - delegated(c) }

// serverWaits ignores a family that has only a few samples.
func serverWaits(c *period.Comparison) period.ServerWaits {
	const few = 0.1
	w := period.ServerWaitsOf(c.Now)
	if w.Load < few*c.Now.Load(asleep(period.Waits(c.Now))) {
		w.Family = locktree.NoFamily
	}
	return w
}

// Reason is what sleeping statements wait for.
type Reason int

// The reasons. Those before ForCommit come from the server.
const (
	ForLock Reason = iota + 1
	ForStandby
	ForLatch
	ForSleep
	ForBackupLock
	ForPrepared
	ForCommit
	ForLog
	ForPause
	ForDataNode
	ForLikelyLock
	// ForLockOrDisk means that disk waits are not measured, and ForUnknown that the time has no wait class.
	ForLockOrDisk
	ForUnknown
)

var reasons = map[Reason]Symptom{
	ForLock:       {Kind: KindLock, Holder: byTransaction, Advice: advice.ShortenLockHolders},
	ForStandby:    {Kind: KindCommit, Holder: byStandby, Advice: advice.RestoreStandby},
	ForLatch:      {Kind: KindServerWait, Advice: advice.ReduceConcurrency},
	ForSleep:      {Kind: KindServerWait, Holder: byStatement, Advice: advice.RemoveSleep},
	ForBackupLock: {Kind: KindLock, Holder: byBackground, Advice: advice.UnlockBackup},
	ForPrepared:   {Kind: KindLock, Holder: byTransaction, Advice: advice.FindPrepared},
	ForCommit:     {Kind: KindCommit, Advice: advice.CheckCommitPath},
	ForLog:        {Kind: KindCommit, Advice: advice.CheckLogDisk},
	ForPause:      {Kind: KindServerWait, Advice: advice.CheckPause},
	ForDataNode:   {Kind: KindSlowDigest, Vague: true, Advice: advice.CompareDataNodes},
	ForLikelyLock: {Kind: KindLock, Advice: advice.FindBlockerOrStandby},
	ForLockOrDisk: {Kind: KindLock, Vague: true, Advice: advice.CheckWorkersOrLocks},
	ForUnknown:    {Kind: KindServerWait, Vague: true, Advice: advice.CheckServerViews},
}

var familyReasons = map[locktree.Family]Reason{
	locktree.RowLock: ForLock, locktree.TableLock: ForLock, locktree.Advisory: ForLock,
	locktree.Standby: ForStandby, locktree.Latch: ForLatch, locktree.Sleep: ForSleep,
}

func commitReason(s *period.Step) Reason {
	if s.Replication.Asynchronous {
		return ForLog
	}
	return ForCommit
}

func sleepReason(c *period.Comparison, family locktree.Family) Reason {
	switch s := c.Now; {
	case c.View.Engine.Gateway():
		return ForDataNode
	case familyReasons[family] != 0:
		return familyReasons[family]
	case c.View.Engine.Wire() == state.WireRedis:
		return ForPause
	case family == locktree.Commit || lostByCommits(c) >= min(threshold.BusyLoad.Value(), c.Lost(sleepClasses...)/2):
		return commitReason(s)
	case c.Lost(state.WaitAsleep) < c.Lost(state.WaitUnattributed)/10:
		return ForUnknown
	case !s.Waits[trend.IO].Known && !s.Block.Known:
		return ForLockOrDisk
	}
	return ForLikelyLock
}

// lostByCommits returns the lost sleep of commits. They wait for no row lock, but keep theirs.
func lostByCommits(c *period.Comparison) (commits float64) {
	for _, d := range c.Late {
		if d.Operation == period.TransactionControl {
			commits += c.Now.Load(d.Lost.Asleep)
		}
	}
	return commits
}

// Sleeping is a wait of statements for another session, thread or server.
type Sleeping struct {
	Symptom
	Reason Reason
	Waits  period.ServerWaits
	// Template is the transaction that holds the locks for the longest, if that is known.
	Template *state.Template
	// NewHolder is true if the digest is that of the likely holder, and not of a waiter.
	NewHolder bool
}

// FindSleeping finds a Sleeping.
func FindSleeping(v *period.View) *Sleeping {
	c, lost := delayBy(v, lostAsleep)
	if !matters(c, lost) {
		// A stalled standby is never usual, so it needs no baseline.
		c = v.Episode(func(s *period.Step) bool {
			return period.Waiters(s) > 0 && period.ServerWaitsOf(s).Family == locktree.Standby
		})
		if c == nil {
			return nil
		}
		lost = period.Waiters(c.Now)
	}

	s := &Sleeping{Waits: serverWaits(c)}
	s.Reason = sleepReason(c, s.Waits.Family)
	s.Symptom = reasons[s.Reason]
	s.Comparison = c
	s.Account = Sleep
	s.Loss.Seconds = lost
	s.Holds = Shares{}
	s.Digest = c.Victim(sleepClasses...).ID
	s.Advice = s.Advice.ForLock(s.Waits.Family)
	s.findSender(s.Digest)
	s.Template = period.Largest(c.Now.Templates, func(t *state.Template) float64 {
		if !period.HasStep(*t, s.Digest) {
			return 0
		}
		return (t.Busy + t.Idle).Seconds()
	})
	if s.Kind == KindLock {
		s.findHolder()
	}

	if s.Reason >= ForCommit && 2*lost < c.Lost(state.WaitClasses()...)-c.Lost(state.WaitQueued) {
		s.Behind = delays(c) // a guess does not stand beside a larger, measured wait
	} else if s.Reason != ForStandby && s.Reason != ForSleep {
		s.Behind = s.holding()
	}
	return s
}

// findHolder looks for a new statement that takes long, after which its transaction pauses, or that can lock a table
// beyond its own end.
func (s *Sleeping) findHolder() {
	id := period.Largest(s.Now.Digests, func(d *trend.DigestSummary) float64 {
		load := s.Now.Load(d.Active() + d.Idle)
		locks := d.Operation == "admin" && s.Waits.Family != locktree.RowLock
		if d.ID == s.Digest || load < threshold.HeavyLoad.Value() && !locks || !s.View.History.IsNew(d.ID, s.Since) {
			return 0
		}
		return load
	}).ID
	if id == "" || s.Now.Sessions.Blocking != nil || !canHold(period.Digest(s.Now, id), s.Waits.Family) {
		return
	}

	s.NewHolder = true
	s.Digest = id
	s.Holder = byStatement
	s.Holds = all(Statement)
	s.Advice = advice.ShortenLockHolders.ForLock(s.Waits.Family)
	s.findSender(id)
}

// canHold excludes a query outside a transaction as the holder of row locks.
func canHold(d *trend.DigestSummary, lock locktree.Family) bool {
	return d.Operation != "select" || d.Idle > 0 || lock != locktree.RowLock
}

// holding charges a wait to whatever makes the holders keep their locks for longer than before. If they are as fast
// as ever, more of them want the same lock, and the wait is its own cause.
func (s *Sleeping) holding() Shares {
	c := s.Comparison
	added := Shares{Disk: min(delegated(c), lostByCommits(c))}
	var usual float64
	holds := func(id string) bool { return s.Template.Calls == 0 || period.HasStep(*s.Template, id) }
	for _, d := range c.Late {
		if holds(d.ID) {
			added[CPU] += c.Now.Load(d.Lost.RunQueue)
			added[Execution] += c.Now.Load(d.Lost.CPU)
			added[Disk] += c.Now.Load(d.Lost.Disk)
			added[Replies] += c.Now.Load(d.Lost.Client)
			usual += c.Now.Load(d.Expected)
		}
	}

	// A wait for a CPU or the disk under which there was no queue yet does not explain one.
	prior := c.Prior()
	for a, class := range map[Account]state.WaitClass{CPU: state.WaitRunQueue, Disk: state.WaitDisk} {
		added[a] = max(0, added[a]-prior.Load(period.Waits(prior).Of(class)))
	}

	usualIdle := IdlePerTransaction(c.Before) * c.Now.Rate(c.Now.Activity.Transactions)
	added[Application] = max(0, c.Now.Load(c.Now.Total.Idle)-usualIdle)
	if !matters(c, added.sum()) {
		return nil
	}
	// Waking and sleeping make every holder somewhat slower.
	return added.scaled(period.Share(added.sum(), added.sum()+threshold.LateFactor.Value()*(usual+usualIdle)))
}

// FindStanding finds the waits that the view has removed as deliberate.
func FindStanding(v *period.View) *Symptom {
	if v.Standing.To < v.First {
		return nil
	}
	return &Symptom{Comparison: v.Compare(v.Standing), Kind: KindStanding, Advice: advice.ReviewUsualWait}
}

// poolQueue estimates the average number of statements that wait for one of a gateway's connections.
func poolQueue(s *period.Step) float64 {
	if min(s.PoolSize, s.PoolWaiting) == 0 {
		return 0
	}
	usable := max(0, int(s.PoolSize)-max(s.OpenTransactions, int(s.PoolUnused)))
	return s.Load(s.Total.Active()-s.LoadSplit.Queued-s.LoadSplit.Client) - float64(usable)
}

// FindFullPool finds a gateway whose clients wait for a connection to a data node.
func FindFullPool(v *period.View) *Symptom {
	full := func(s *period.Step) bool {
		// Pgpool-II has one process for each client, and leaves further clients in the listen queue.
		return poolQueue(s) >= threshold.PoolQueue.Value() || v.Engine == state.Pgpool && s.Unaccepted > 0
	}
	c := v.Event(full)
	if c == nil {
		return nil
	}

	s := &Symptom{Comparison: c, Kind: KindPool, Account: Pool, Holds: all(Sleep), Advice: advice.RaisePool}
	if v.Episode(full) != nil {
		s.Loss = period.AtRisk()
	}
	return s
}
