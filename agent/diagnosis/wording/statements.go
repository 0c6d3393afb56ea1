package wording

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Work words an increase in work.
func Work(t *Text, w *symptom.Work) {
	if w.Account == symptom.Background {
		t.say("background work outside statements uses %s more than before", Cores(w.Load))
		t.tasks(w.Comparison)
		t.fact("the container uses %s, normally %s, and statements account for %s",
			Cores(symptom.UsedCores(w.Now)), Cores(symptom.UsedCores(w.Before)), Cores(symptom.StatementCores(w.Now)))
		return
	}

	top := w.Shifts[0]
	switch {
	case w.Digest == "":
		t.say("calls rose from %s to %s", units.Rate(period.CallRate(w.Before)), units.Rate(period.CallRate(w.Now)))
	case w.Account == symptom.Calls && w.New:
		t.say("calls of a new statement rose to %s", units.Rate(top.Now.Rate))
	case w.Account == symptom.Calls && top.Usual.Rate == 0:
		t.say("calls of one statement rose to %s", units.Rate(top.Now.Rate))
	case w.Account == symptom.Calls:
		t.say("calls of one statement rose from %s to %s", units.Rate(top.Usual.Rate), units.Rate(top.Now.Rate))
	case state.IsSpecialDigest(top.ID):
		t.say("a heavy statement whose text is unknown %s", occupies(w))
	case w.MoreRows:
		t.say("a statement became %sx more expensive, returns more rows or larger values, and %s", units.Digits(top.Growth()), occupies(w))
	case w.Account == symptom.Cost:
		t.say("a statement became %sx more expensive and %s", units.Digits(top.Growth()), occupies(w))
	case w.New:
		t.say("a new heavy statement %s", occupies(w))
	case t.view.History.Recurs(top.ID, w.Since):
		t.say("a heavy statement that also ran at this time on earlier days %s", occupies(w))
	default:
		t.say("a heavy statement %s", occupies(w))
	}

	t.digest = w.Digest
	t.statement(w.Now, top.ID)
	// The server describes only the unread statements that last for a second.
	if source, share := w.UnreadSource(); share > 0 && top.ID == state.DigestTLS && t.view.Identify {
		t.fact("%s of the added load, including waits: %s", units.Percent(share), t.session(source))
	}

	t.fact("%s", shift(top))
	for _, s := range w.Shifts[1:min(len(w.Shifts), maxItems)] {
		if share := s.Added / w.Load; share >= threshold.HolderShare.Value() {
			t.figure("%s of the added work is from %s", units.Percent(share), t.digestWithText(s.ID))
		}
	}
	t.figure("time of digest %s: %s", top.ID, split(top.Waits()))
}

func occupies(w *symptom.Work) string {
	text := fmt.Sprintf("keeps %s busy on CPU", Cores(w.Shifts[0].Cores))
	if w.OnDisk {
		text = "keeps the disk busy"
	} else if w.Shifts[0].Added < w.Load/2 {
		text = fmt.Sprintf("keeps %s busy on CPU together with %s", Cores(w.Load), units.Counted(len(w.Shifts)-1, "other"))
	}
	if w.Spills {
		text += ", with spills to temporary files"
	}
	return text
}

func shift(s symptom.Shift) string {
	text := "digest " + s.ID + ": no call has finished"
	if s.Calls > 0 {
		text = "digest " + s.ID + ": " + cost(s.Now)
	}
	if s.Usual.CPU > 0 {
		text += ", normally " + cost(s.Usual)
	}
	return text
}

func cost(c trend.Cost) string {
	text := units.Duration(c.CPU) + " of CPU"
	if c.Rate > 0 {
		text = units.Rate(c.Rate) + " with " + text
	}
	if c.Rows > 0 { // not every protocol reports them
		text += " and " + amount(c.Rows, "row", "rows")
	}
	return text + " each"
}

// Slower words a statement that spends longer on a CPU.
func Slower(t *Text, s *symptom.Slower) {
	d := s.Delay
	if s.Kind == symptom.KindNewDigest {
		t.say("a new statement is slower than the usual ones")
	} else {
		t.say("a statement became %sx slower", units.Digits(period.Ratio(d.Active(), d.Expected)))
	}
	t.digest = d.ID
	t.statement(s.Now, d.ID)
	t.fact("mean %s, %s; its time: %s", units.Duration(d.Mean()), units.Rate(s.Now.Rate(d.Calls)), split(d.Waits()))
}

// Drift words a slow growth of a statement's cost.
func Drift(t *Text, s *symptom.Drift) {
	d := s.Change
	t.say("a statement became %sx more expensive over time", units.Digits(period.Ratio(d.Now.Mean, d.Then.Mean)))
	t.digest = d.Digest
	t.statement(s.Now, d.Digest)
	t.fact("mean %s in the last hour, and %s before %s UTC; it occupies %s",
		units.Duration(d.Now.Mean), units.Duration(d.Then.Mean), d.Since.UTC().Format(time.DateTime), sessions(d.Load))
}

// LongRunning words the oldest running statement.
func LongRunning(t *Text, s *symptom.Symptom) {
	all := t.view.Running()
	t.say("a statement has been running for %s", units.Duration(all[0].Age))
	t.digest = s.Digest
	t.statement(s.Now, s.Digest)
	if waited := period.Digest(s.Now, s.Digest).Waits(); waited.Total() > 0 {
		t.fact("its recent time: %s", split(waited))
	}
	for _, r := range all[:min(len(all), maxItems)] {
		t.figure("%s", t.running(r))
	}
}

func (t *Text) running(r state.RunningStatement) string {
	text := "running for " + units.Duration(r.Age)
	if r.Blocked {
		text += ", blocked on the client"
	}
	return text + ": " + t.digestWithText(r.Digest)
}

func (t *Text) transactionTime(c *period.Comparison) {
	if !symptom.HadTransactions(c) {
		t.fact("a transaction takes %s; none was measured before", seconds(symptom.TransactionMean(c.Now)))
		return
	}
	t.fact("a transaction takes %s, normally %s",
		seconds(symptom.TransactionMean(c.Now)), seconds(symptom.TransactionMean(c.Before)))
}

// Loop words an N+1 loop.
func Loop(t *Text, s *symptom.Loop) {
	t.say("a statement repeats %s times per transaction (N+1)", units.Digits(s.Repeats))
	t.digest = s.Digest
	t.statement(s.Now, s.Digest)
	t.transactionTime(s.Comparison)
}

// Idle words time between the statements of transactions.
func Idle(t *Text, s *symptom.Idle) {
	idle := seconds(symptom.IdlePerTransaction(s.Now))
	var conclusion string
	if symptom.HadTransactions(s.Comparison) {
		// One long pause can raise the earlier mean above the present one. The detector has compared with the usual step.
		usual := symptom.IdlePerTransaction(s.Before)
		if usual >= symptom.IdlePerTransaction(s.Now) {
			usual = s.Norm.Of(symptom.IdlePerTransaction)
		}
		idle += ", normally " + seconds(usual)
		conclusion = ": the application or the network is slower"
	}

	if s.Digest == "" {
		t.say("transactions are idle between all statements for %s%s", idle, conclusion)
	} else {
		t.say("transactions stay idle in the application for %s, and keep their locks", idle)
		t.fact("%s of the time between statements follows digest %s", units.Percent(s.Share), s.Digest)
		t.statement(s.Now, s.Digest)
	}
	t.transactionTime(s.Comparison)
}

func (t *Text) openTransactions(s *period.Step) {
	t.fact("up to %s open, the oldest for %s", units.Counted(int(s.OpenTransactions), "transaction"), units.Duration(s.OldestTransaction))
}

// OldTransaction words a long transaction.
func OldTransaction(t *Text, s *symptom.Symptom) {
	t.say("a transaction has been open for %s", units.Duration(s.Now.OldestTransaction))
	t.openTransactions(s.Now)
	if s.Session.TransactionAge > 0 {
		t.fact("%s", t.session(s.Session))
	}
}

// Snapshot words an old snapshot that makes a statement more expensive.
func Snapshot(t *Text, s *symptom.Snapshot) {
	t.say("a long transaction prevents the cleanup of old row versions (%s), so a statement became %sx more expensive",
		holderText(&s.Keeper, false), units.Digits(s.Shift.Growth()))
	t.digest = s.Shift.ID
	t.keeper(&s.Keeper)
	t.statement(s.Now, s.Shift.ID)
	t.fact("%s", shift(s.Shift))
}

func (t *Text) keeper(h *state.Holder) {
	if h.Kind == state.HolderSession {
		t.fact("held by %s", t.session(h.Session))
	} else {
		t.fact("%s", holderText(h, t.view.Identify))
	}
}
