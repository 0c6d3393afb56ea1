package symptom

import (
	"cmp"
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Failure is a kind of request that fails.
type Failure struct {
	Symptom
	// Codes lists its errors. Top is the one that has increased the most, and Mostly is true if it is the majority.
	Codes  []trend.Code
	Top    string
	Mostly bool
}

// Class returns the class of the top error.
func (f *Failure) Class() state.ErrorClass { return f.View.Engine.ErrorCode(f.Top).Class }

// refusedAtLimit counts the logins that a connection limit has refused. Gateways return the same codes for statements
// that get no connection to a data node.
func refusedAtLimit(v *period.View, s *period.Step) uint64 {
	failed := s.Activity.FailedLogins
	return min(v.Errors(s, state.ErrorTooManyConnections), failed-min(failed, v.Errors(s, state.ErrorBadLogin)))
}

// isOfLogins reports whether most errors with a code were those of logins. Codes are counted together with those of
// statements, so the numbers of failed logins and statements decide.
func isOfLogins(v *period.View, s *period.Step, code trend.Code) bool {
	switch v.Engine.ErrorCode(code.Code).Class {
	case state.ErrorTooManyConnections:
		return 2*refusedAtLimit(v, s) > code.Count
	case state.ErrorBadLogin:
		return 2*s.Activity.FailedLogins > code.Count || code.Count > 2*s.Total.Errors
	}
	return code.Count > 2*s.Total.Errors
}

func countOf(codes []trend.Code, code string) uint64 {
	if i := slices.IndexFunc(codes, func(c trend.Code) bool { return c.Code == code }); i >= 0 {
		return codes[i].Count
	}
	return 0
}

// newFailure describes the errors of logins, or those of statements. added is their unusual rate.
func newFailure(c *period.Comparison, kind string, account Account, added float64) *Failure {
	f := &Failure{Symptom: Symptom{Comparison: c, Kind: kind, Account: account, Usual: added <= 0}}
	f.Loss.Failures = max(0, added)
	most := math.Inf(-1)
	for _, code := range c.Now.Codes {
		if isOfLogins(c.View, c.Now, code) != (account == Logins) {
			continue
		}
		f.Codes = append(f.Codes, code)
		rise := c.Now.Rate(code.Count) - c.Before.Rate(countOf(c.Before.Codes, code.Code))
		if rise > most && c.View.Engine.ErrorCode(code.Code).Class != state.ErrorAborted {
			f.Top = code.Code
			most = rise
		}
	}

	causes := c.Added(func(s *period.Step) float64 {
		return s.Rate(s.Total.Errors) - s.Rate(c.View.Errors(s, state.ErrorAborted))
	})
	f.Mostly = 2*most > causes
	f.Advice = advice.FixError.With(f.Top)
	if account != Logins {
		f.Digest = period.Largest(c.Now.Digests, func(d *trend.DigestSummary) float64 {
			if state.IsSpecialDigest(d.ID) {
				return 0
			}
			return c.Now.Rate(d.Errors) - c.Before.Rate(period.Digest(c.Before, d.ID).Errors)
		}).ID
		f.findSender(f.Digest)
	}
	return f
}

// neverExpected lists the errors that no application provokes by design.
var neverExpected = []state.ErrorClass{
	state.ErrorTooManyConnections, state.ErrorReadOnly, state.ErrorNoSpace, state.ErrorNoMemory,
}

// FindErrors finds statements that fail.
func FindErrors(v *period.View) *Failure {
	if v.Window.Total.Errors == 0 {
		return nil
	}

	f := cmp.Or(addedErrors(v), steadyErrors(v))
	if f == nil {
		return nil
	}
	if f.Class() == state.ErrorTimedOut {
		f.Behind = timedOut(v)
	} else if c := v.Slowdown; c != nil && isBroken(*c.Victim(state.WaitCPU)) { // its error says more than its cost
		f.Holds = all(Cost)
	}

	if v.Engine.Gateway() && f.Class() == state.ErrorTooManyConnections {
		f.Advice = advice.RaisePool
	}
	return f
}

func addedErrors(v *period.View) *Failure {
	c := v.Change(func(n *period.Norm) period.Condition {
		failures := n.Failures()
		return func(s *period.Step) bool {
			least := threshold.HarmWarning.Value() * period.WorkRate(s)
			if slices.ContainsFunc(s.Digests, isBroken) { // one statement among many others
				least = min(least, 1)
			}
			return failures(s) >= max(least, threshold.RefusedRate.Value())
		}
	})
	if c == nil {
		return nil
	}

	f := newFailure(c, KindErrors, Errors, c.Norm.Failures()(c.Now))
	// A database that takes no writes or commits no transaction is down, however many reads it serves.
	var writes trend.Counts
	for i := range c.Now.Digests {
		if d := &c.Now.Digests[i]; period.IsWrite(d) {
			writes.Calls += d.Calls
			writes.Errors += d.Errors
		}
	}

	f.Loss.Exposed = max(threshold.HarmWarning.Value(), period.Share(writes.Errors, writes.Calls))
	if rollbacks := c.Now.Activity.Rollbacks; c.Harm(f.Loss).Failed >= threshold.SecondShare.Value() {
		f.Loss.Exposed = max(f.Loss.Exposed, period.Share(min(rollbacks, c.Now.Total.Errors), c.Now.Activity.Transactions))
	}
	return f
}

func isBroken(d trend.DigestSummary) bool { return 2*d.Errors > d.Calls }

func steadyErrors(v *period.View) *Failure {
	c := v.Episode(func(s *period.Step) bool { return period.ErrorShare(s) >= threshold.HarmWarning.Value() })
	if c == nil {
		return nil
	}
	f := newFailure(c, KindErrors, Errors, 0)
	if slices.Contains(neverExpected, f.Class()) {
		f.Loss.Failures = c.Now.Rate(countOf(f.Codes, f.Top))
	} else if !c.Norm.Known() {
		f.Loss.Exposed = withoutBaseline(c, steadyErrorShare(c))
	}
	return f
}

// steadyErrorShare leaves out duplicate keys once they have lasted, because applications provoke them by design.
func steadyErrorShare(c *period.Comparison) float64 {
	if !c.IsOld() {
		return period.ErrorShare(c.Now)
	}
	return period.Ratio(period.UnexpectedErrors(c.Now.Total.Errors, c.Now.Codes), c.Now.Total.Calls)
}

// Deadlocks counts deadlocks. Inside TLS, only the server does.
func Deadlocks(v *period.View, s *period.Step) uint64 {
	return max(v.Errors(s, state.ErrorDeadlock), s.Activity.Deadlocks)
}

// FindDeadlocks finds deadlocks, which keep others waiting until the server resolves them.
func FindDeadlocks(v *period.View) *Failure {
	c, added := v.Recurring(
		func(s *period.Step) uint64 { return Deadlocks(v, s) },
		func(*period.Step) float64 { return threshold.FailureRate.Value() })
	if c == nil {
		return nil
	}

	f := newFailure(c, KindDeadlock, Deadlock, added)
	f.Holder = byTransaction
	f.Holds = Shares{}
	if f.Class() != state.ErrorDeadlock {
		f.Advice = advice.OrderLocks
	}
	if f.Class() == state.ErrorDeadlock || f.Top == "" {
		f.Holds.with(Errors)
	}

	b := c.Now.Sessions.Blocking
	if added > 0 && (b == nil || max(b.Chain[0].Age, b.Chain[0].TransactionAge) < threshold.RunningLong.Time()) {
		f.Holds.with(Sleep, Lock, Application)
	}
	return f
}

// FindRefusedLogins finds logins that fail.
func FindRefusedLogins(v *period.View) *Failure {
	c, added := v.Recurring(func(s *period.Step) uint64 { return s.Activity.FailedLogins }, func(s *period.Step) float64 {
		if refusedAtLimit(v, s) > 0 {
			return threshold.FailureRate.Value()
		}
		return threshold.RefusedRate.Value()
	})
	if c == nil {
		return nil
	}

	f := newFailure(c, KindRefused, Logins, added)
	f.Holder = byClients
	f.findSender(state.SentRefusedLogin)
	switch {
	case f.Class() == state.ErrorTooManyConnections: // it keeps out every new client, so it is never usual
		f.Loss.Exposed = 1
		f.findSender(state.SentConnection)
		if 2*c.Now.InFlight > c.Now.Connections {
			f.Behind = timedOut(v)
		}
	case added > 0 || c.Now.Total.Calls == 0 && !c.IsOld(): // one login stands for all the work of its session
		f.Loss = f.Loss.Plus(period.AtRisk(), 1)
	}

	if f.Top == RedisError {
		f.Advice = advice.CheckClientLimit
	}
	return f
}

// RedisError is also the code with which Redis refuses a connection at its limit.
const RedisError = "ERR"

// RollbackRate is the number of rollbacks per second that the server has counted.
func RollbackRate(s *period.Step) float64 { return s.Rate(s.Reported.Count) }

// FindRollbacks stands in for PostgreSQL's unread errors. Only a rise counts, because many pools roll back routinely.
func FindRollbacks(v *period.View) *Symptom {
	share := func(s *period.Step) float64 {
		if !s.Reported.Known || !s.ErrorsUnknown() || v.HasReportedErrors(s) {
			return -1
		}
		return period.Share(RollbackRate(s), period.CallRate(s))
	}
	c := v.Change(risen(share, threshold.HarmWarning.Value()))
	if c == nil || !c.Before.Reported.Known || !c.Rose(RollbackRate, 0) || period.ErrorShare(c.Now) >= share(c.Now)/2 {
		return nil
	}

	return &Symptom{
		Comparison: c, Kind: KindErrors, Account: Errors, Advice: advice.ReadErrorLog, Behind: timedOut(v),
		Loss: period.Loss{Failures: c.Added(RollbackRate)},
	}
}
