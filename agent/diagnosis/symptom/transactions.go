package symptom

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// TransactionMean is the mean duration of a transaction, in seconds.
func TransactionMean(s *period.Step) float64 {
	return period.Ratio(s.Activity.TransactionTime.Seconds(), s.Activity.Transactions)
}

// IdlePerTransaction is the part of TransactionMean that passes between statements.
func IdlePerTransaction(s *period.Step) float64 {
	return period.Ratio(s.Total.Idle.Seconds(), s.Activity.Transactions)
}

// HadTransactions reports whether the baseline shows how long a transaction usually takes. In autocommit mode and
// inside unread TLS, the time between statements is not measured.
func HadTransactions(c *period.Comparison) bool { return c.Before.Activity.Transactions > 0 }

// lostPerTransaction converts the increase of a transaction's seconds to sessions.
func lostPerTransaction(c *period.Comparison, seconds period.Metric) float64 {
	return max(0, c.Added(seconds)) * c.Now.Rate(c.Now.Activity.Transactions)
}

// Loop is a statement that common transactions have started to repeat (N+1).
type Loop struct {
	Symptom
	Repeats float64
}

// minRoundTrip is less than any client needs between a reply and its next request.
const minRoundTrip = 5 * time.Microsecond

// loopOf returns the statement that transactions repeat the most, and how often each does.
func loopOf(s *period.Step) (digest string, repeats float64) {
	for _, t := range s.Templates {
		for _, step := range t.Steps {
			n := period.Ratio(step.Calls, t.Calls)
			pipelined := step.Idle < time.Duration(step.Calls)*minRoundTrip
			if n > repeats && period.IsCommon(s, t) && !pipelined && !state.IsSpecialDigest(step.Digest) &&
				period.Digest(s, step.Digest).Operation != period.TransactionControl {
				digest = step.Digest
				repeats = n
			}
		}
	}

	if s.Templates == nil && s.Length > trend.MaxGap { // a coarse step in memory has no templates
		d := period.Largest(s.Digests, func(d *trend.DigestSummary) float64 { return d.Idle.Seconds() })
		return d.ID, period.Ratio(d.Calls, s.Activity.Transactions)
	}
	return digest, repeats
}

// FindLoop finds a Loop.
func FindLoop(v *period.View) *Loop {
	repeats := func(s *period.Step) float64 {
		_, n := loopOf(s)
		return n
	}
	c := v.Change(risen(repeats, threshold.LoopRepeats.Value()))
	if c == nil || period.Ratio(TransactionMean(c.Now), TransactionMean(c.Before)) < threshold.LateFactor.Value() {
		return nil
	}

	l := &Loop{Symptom: Symptom{
		Comparison: c, Kind: KindLoop, Holder: byTransaction, Holds: all(Calls, Application), Advice: advice.ReplaceLoop,
		Loss: period.AtRisk(),
	}}
	l.Digest, l.Repeats = loopOf(c.Now)
	d := period.Digest(c.Now, l.Digest)
	others := c.Now.Rate(c.Now.Activity.Transactions) - period.Ratio(c.Now.Rate(d.Calls), l.Repeats)
	if period.IsWrite(d) && others >= c.Before.Rate(c.Before.Activity.Transactions)/2 {
		return nil // an import beside the usual transactions
	}

	l.Loss.Seconds = lostPerTransaction(c, TransactionMean)
	l.findSender(l.Digest)
	return l
}

// risen is for View.Change. It requires a multiple of a metric's usual value, and a minimum.
func risen(metric period.Metric, least float64) func(*period.Norm) period.Condition {
	return func(n *period.Norm) period.Condition {
		limit := sync.OnceValue(func() float64 { return threshold.SlowFactor.Value() * n.Of(metric) })
		return func(s *period.Step) bool { return metric(s) >= least && metric(s) >= limit() }
	}
}

// Idle is time that transactions have started to spend in their application.
type Idle struct {
	Symptom
	// Share is the part of it that follows the symptom's digest. There is no digest if it follows all statements.
	Share float64
}

// FindIdle finds an Idle.
func FindIdle(v *period.View) *Idle {
	c := v.Change(risen(IdlePerTransaction, threshold.IdleExcess.Value()))
	if c == nil {
		return nil
	}

	d := period.Largest(c.Now.Digests, func(d *trend.DigestSummary) float64 { return d.Idle.Seconds() })
	s := &Idle{Share: period.Share(d.Idle, c.Now.Total.Idle), Symptom: Symptom{
		Comparison: c, Kind: KindIdle, Account: Application, Holder: byTransaction, Holds: all(Pool),
		Load: lostPerTransaction(c, IdlePerTransaction), Advice: advice.CheckApplication,
	}}
	if 2*s.Share >= 1 {
		s.Digest = d.ID
		s.Advice = advice.MoveWorkOut
		s.findSender(d.ID)
	}

	// A new or rare job may take its time, unless it turns out to block others.
	t := period.Largest(c.Now.Templates, func(t *state.Template) float64 { return t.Idle.Seconds() })
	rare := t.Calls > 0 && !period.IsCommon(c.Now, *t)
	pause := func(s *period.Step) float64 {
		return period.Ratio(period.Digest(s, d.ID).Idle, period.Digest(s, d.ID).Calls)
	}
	if HadTransactions(c) && c.Norm.Mean(d) > 0 && c.Rose(pause, 0) && !rare && s.Load >= threshold.SecondLoad.Value() {
		s.Loss.Seconds = s.Load
	}
	return s
}

// FindOldTransaction finds a transaction that has kept its locks and its snapshot for long.
func FindOldTransaction(v *period.View) *Symptom {
	c := v.Event(func(s *period.Step) bool { return s.OldestTransaction >= threshold.OldTransaction.Time() })
	if c == nil {
		return nil
	}

	s := &Symptom{
		Comparison: c, Kind: KindTransaction, Account: Transaction, Holder: bySession, Advice: advice.FinishTransaction,
	}
	s.blame(*cmp.Or(c.End().Sessions.Oldest, &state.Session{}))
	if s.Digest == "" || !v.StandingDigests[s.Digest] { // the winner of an election by a row lock never commits
		s.Loss = period.AtRisk()
	}
	return s
}

// Snapshot is an old snapshot whose row versions a statement must skip.
type Snapshot struct {
	Symptom
	Keeper state.Holder
	Shift  Shift
}

// holderOf falls back to the oldest transaction if the server names no holder.
func holderOf(s *period.Step, of state.Held) *state.Holder {
	h := s.Sessions.Holder(of)
	if h == nil && s.Sessions.Oldest != nil {
		return &state.Holder{Of: of, Kind: state.HolderSession, Session: *s.Sessions.Oldest}
	}
	return h
}

// FindSnapshot finds a Snapshot. Row versions pile up, so the cost keeps growing, whereas a new plan changes it once.
func FindSnapshot(v *period.View) *Snapshot {
	const growing = 1.15
	if holderOf(&v.Window, state.HeldSnapshot) == nil {
		return nil
	}

	w := FindWork(v)
	if w == nil || w.Account != Cost {
		return nil
	}

	h := holderOf(w.End(), state.HeldSnapshot)
	steps := w.Steps()
	cost := func(s *period.Step) time.Duration { return costOf(s, period.Digest(s, w.Digest)).CPU }
	early := &steps[min(1, len(steps)-1)] // the first step may be partial
	migrated := slices.ContainsFunc(w.Events(), func(e state.Change) bool { return e.Kind == state.ChangeDDL })
	if h == nil || migrated || period.Ratio(cost(w.End()), cost(early)) < growing {
		return nil
	}

	s := &Snapshot{Keeper: *h, Shift: w.Shifts[0], Symptom: Symptom{
		Comparison: w.Comparison, Kind: KindTransaction, Holder: bySnapshot, Holds: all(Cost, Transaction),
		Advice: advice.ForHolder(h),
	}}
	s.blame(h.Session)
	return s
}
