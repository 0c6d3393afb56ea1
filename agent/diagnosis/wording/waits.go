package wording

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

var reasonTitles = map[symptom.Reason]string{
	symptom.ForStandby:    "commits wait for a synchronous standby",
	symptom.ForLatch:      "sessions contend for the server's internal structures",
	symptom.ForSleep:      "statements sleep because they, or their triggers, ask to",
	symptom.ForBackupLock: "writes are blocked on a lock that fsyncLock has taken, as for a backup",
	symptom.ForPrepared:   "statements are blocked on a lock without a session, probably of a prepared transaction",
	symptom.ForCommit:     "commits wait, probably for a synchronous standby or the log writer",
	symptom.ForLog:        "commits wait for the server's log",
	symptom.ForPause:      "commands wait while the server is paused or blocked",
	symptom.ForDataNode:   "statements became slower, and wait for the data nodes or for a connection to them",
	symptom.ForLikelyLock: "statements are waiting, probably on a lock",
	symptom.ForLockOrDisk: "statements are waiting, and the cause is unknown because disk waits are not fully measured",
	symptom.ForUnknown:    "statements are delayed inside the server, and the cause is unknown",
}

var lockNames = map[locktree.Family]string{
	locktree.RowLock: "row locks", locktree.TableLock: "a table or metadata lock", locktree.Advisory: "advisory locks",
}

// Sleeping words a wait for another session, thread or server.
func Sleeping(t *Text, s *symptom.Sleeping) {
	t.title = cmp.Or(reasonTitles[s.Reason], "statements wait for "+lockNames[s.Waits.Family])
	autocommit := s.Template.Calls == 0 && period.IsWrite(period.Digest(s.Now, s.Digest))
	if s.NewHolder {
		t.say("; the likely holder is a new statement or its transaction")
		t.digest = s.Digest
		t.fact("likely holder: %s", t.digestWithText(s.Digest))
	} else if s.Reason == symptom.ForLikelyLock && autocommit && !s.Now.Replication.Asynchronous {
		t.say(" or for a synchronous replica")
	}

	t.standby(&s.Symptom)
	asleep := []state.WaitClass{state.WaitAsleep, state.WaitUnattributed}
	// A combined digest can contain the cause as well, so it says nothing next to one.
	if d := victim(s.Comparison, asleep...); d != nil && !state.IsSpecialDigest(d.ID) {
		t.shared = []string{"waiting the most: " + t.digestWithText(d.ID)}
	}
	if s.NewHolder {
		t.figures = append(t.figures, t.shared...)
	} else {
		t.waiter(s.Comparison, asleep...)
	}

	active := activeSessions(s.Now.Load(s.Now.Total.Active()))
	if s.Before.Length > 0 {
		active += ", normally " + units.Digits(s.Before.Load(s.Before.Total.Active()))
	}

	t.figure("%s", active)
	if s.Reason == symptom.ForLock {
		t.consequence = ", so others wait for " + lockNames[s.Waits.Family]
	} else if s.Reason == symptom.ForLikelyLock {
		t.consequence = ", so others wait, probably for a lock held by it"
	}
	if s.Kind == symptom.KindLock {
		// A waiter is no second suspect.
		if x := s.Now.Sessions.Oldest; !s.NewHolder || x == nil || x.Digest != s.Victim(asleep...).ID {
			t.possibleBlocker(s.Now)
		}
		if x := s.Template; x.Calls > 0 {
			t.figure("its transaction (template %s) runs %s, and is idle in the application for %s", x.ID,
				units.Rate(s.Now.Rate(x.Calls)), seconds(period.Ratio(x.Idle.Seconds(), x.Calls)))
		}
	}

	for _, l := range s.Waits.Events[:min(len(s.Waits.Events), maxItems)] {
		t.figure("the server reports %s in the wait %q", sessions(s.Now.Load(l.Time)), l.Name)
	}
}

func (t *Text) standby(s *symptom.Symptom) {
	name := cmp.Or(s.Now.Sessions.Standby, t.view.Current.Sessions.Standby)
	if s.Kind == symptom.KindCommit && t.view.Identify && name != "" {
		t.fact("%s", name)
	}
}

// possibleBlocker says who may hold the locks when no wait lasts, for example because statements time out.
func (t *Text) possibleBlocker(s *period.Step) {
	if x := s.Sessions.Oldest; x != nil {
		t.say(", while a transaction has been open for %s (%s)", units.Duration(x.TransactionAge), x.State)
	}
	if b := s.Sessions.Blocking; b != nil {
		t.root(b, false)
	} else if x := s.Sessions.Oldest; x != nil {
		t.fact("possible blocker, as the oldest transaction: %s", t.session(*x))
	}
}

func (t *Text) root(b *state.Blocking, live bool) {
	label := "blocker"
	if b.Guess {
		label = "likely blocker (a guess)"
	}
	if !live {
		label += " at " + clock(b.Time)
	}
	t.fact("%s: %s", label, t.session(b.Chain[0].Session))
}

// Blocker words a chain of waits. It omits waiters with the same statement.
func Blocker(t *Text, s *symptom.Blocker) {
	b := s.Chain
	root := s.Chain.Chain[0]
	t.title = units.Counted(b.Waiting, "statement") + " blocked on a lock"
	if b.Guess {
		t.title = units.Counted(b.Waiting, "statement") + " waiting, probably on a lock"
	}
	if root.State != state.SessionUnknown {
		t.say(" held by a session that is %s", root.State)
	}

	if s.Reason != 0 {
		t.title = reasonTitles[s.Reason]
	} else if root.State == state.SessionRunning && root.Digest != "" {
		t.say(" %s", cmp.Or(operationNames[s.Statement(root.Digest).Operation], "a statement"))
		if s.Statement(root.Digest).Blocked {
			t.say(" whose client does not read the reply")
		}
		t.digest = root.Digest
	}

	t.root(b, s.Live)
	shown := map[string]bool{}
	for _, l := range locktree.Trees(b.Chain)[0][1:] {
		if key := l.Digest + l.Text; !shown[key] && len(t.facts) < maxItems {
			shown[key] = true
			t.fact("%s waiting: %s", strings.Repeat(">", l.Depth), t.session(l.Session))
		}
	}

	t.ChainLines = len(t.facts)
	t.standby(&s.Symptom)
}

var operationNames = map[string]string{
	"ddl": "a DDL statement", "admin": "a maintenance statement",
	"select": "a query", "update": "an UPDATE", "delete": "a DELETE", "insert": "an INSERT",
}

// Standing words deliberate waits.
func Standing(t *Text, _ *symptom.Symptom) {
	t.say("a wait of %s looks deliberate, as in a leader election", units.Counted(t.view.StandingSessions, "session"))
	t.fact("its statement only asks for a lock or has always waited, and it delays none that is usually fast")
}

// FullPool words a gateway's exhausted pool.
func FullPool(t *Text, s *symptom.Symptom) {
	now := s.Now
	t.say("the connection pool is exhausted (server connections: %d, waiting clients: %d)",
		now.PoolSize, now.PoolWaiting+now.Unaccepted)
	t.consequence = ", so the connection pool is exhausted"
	t.fact("%s in progress on average, mean %s, over %s",
		amount(now.Load(now.Total.Active()), "statement", "statements"), units.Duration(now.Total.Mean()), units.Duration(now.Length))
	if now.OpenTransactions > 0 {
		t.openTransactions(now)
	}

	if int(now.PoolUnused) > now.OpenTransactions {
		t.fact("server connections that are idle, but belong to other pools or sessions: %d", now.PoolUnused)
	}
	if now.Unaccepted > 0 {
		t.fact("clients wait in the listen queue, which is not part of any statement's time")
	}
}

// session describes a session. Its names are quoted, because clients choose them.
func (t *Text) session(s state.Session) string {
	var parts []string
	add := func(ok bool, format string, value any) {
		if ok {
			parts = append(parts, fmt.Sprintf(format, value))
		}
	}
	if t.view.Identify {
		add(s.ID != 0, "session %d", s.ID)
		add(s.User != "", "user %q", s.User)
		add(s.Database != "", "database %q", s.Database)
		add(s.Application != "", "application %q", s.Application)
		add(s.Client != "", "from %s", s.Client)
	}

	add(s == state.Session{State: state.SessionUnknown}, "%s", "no known session")
	add(len(parts) == 0, "%s", "a session")
	known := s.State != "" && s.State != state.SessionUnknown
	add(known && s.Age == 0, "%s", s.State)
	add(known && s.Age > 0, "%s", s.State+" for "+units.Duration(s.Age))
	add(s.TransactionAge > s.Age+time.Second, "transaction open for %s", units.Duration(s.TransactionAge))
	add(t.view.Identify && s.Wait != "", "wait %s", s.Wait)
	add(s.Digest != "", "digest %s", s.Digest)
	if t.view.Identify && s.Text != "" {
		return strings.Join(parts, ", ") + ": " + s.Text
	}
	return strings.Join(parts, ", ")
}
