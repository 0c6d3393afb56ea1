package wording

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

func (t *Text) errorName(code string) string { return advice.ErrorName(t.view.Engine, code) }

// failure lists the codes, and the statement that fails the most.
func (t *Text) failure(f *symptom.Failure) {
	var codes []string
	for _, c := range f.Codes {
		codes = append(codes, t.errorName(c.Code)+" "+units.Times(c.Count))
	}
	if codes != nil {
		t.fact("by code: %s", strings.Join(codes, ", "))
	}
	if d := f.Now.Digest(f.Digest); d != nil {
		t.fact("digest %s fails in %d of %d calls", d.ID, d.Errors, d.Calls)
		t.statement(f.Now, d.ID)
	}
	t.shared = slices.Clip(t.facts)
}

// Errors words statements that fail.
func Errors(t *Text, f *symptom.Failure) {
	s := f.Now
	t.say("%s of statements fail", errorShare(s))
	t.consequence = ", so statements fail"
	if f.Mostly {
		t.say(", most of them %s", t.errorName(f.Top))
		t.consequence += " with " + f.Top
	}

	t.failure(f)
	if f.Class() == state.ErrorTimedOut || f.Class() == state.ErrorConflict {
		t.possibleBlocker(s)
	}

	t.figure("%d errors of %d statements over %s, and %d of %d before",
		s.Total.Errors, s.Total.Calls, units.Duration(s.Length), f.Before.Total.Errors, f.Before.Total.Calls)
	if t.view.HasReportedErrors(s) {
		t.fact("the server has counted these errors, because the agent cannot read the replies")
	} else if s.Unread.Paused > 0 {
		t.fact("the counts are estimates, because statements inside TLS are sampled")
	}
}

// Deadlocks words deadlocks.
func Deadlocks(t *Text, f *symptom.Failure) {
	t.say("transactions deadlock and are rolled back")
	t.consequence = ", so transactions deadlock"
	t.fact("%s within %s", units.Counted(symptom.Deadlocks(t.view, f.Now), "deadlock"), units.Duration(f.Now.Length))
	t.failure(f)
}

// RefusedLogins words logins that fail.
func RefusedLogins(t *Text, f *symptom.Failure) {
	a := f.Now.Activity
	t.say("logins are refused")
	if f.Top != "" {
		t.say(" with %s", t.errorName(f.Top))
	}

	t.consequence = ", so " + t.title
	t.fact("%d of %d logins failed within %s", a.FailedLogins, max(a.FailedLogins, a.Logins), units.Duration(f.Now.Length))
	t.failure(f)
	if f.Top == symptom.RedisError {
		t.say(", probably at the connection limit (maxclients)")
	} else if f.Class() == state.ErrorTooManyConnections {
		t.say(": the connection limit is reached")
		t.figure("%s on average", activeSessions(f.Now.Load(f.Now.Total.Active())))
	}
}

// Rollbacks words the rollbacks that stand in for unread errors.
func Rollbacks(t *Text, s *symptom.Symptom) {
	t.say("transactions fail or are rolled back: %s, normally %s",
		units.Rate(symptom.RollbackRate(s.Now)), units.Rate(symptom.RollbackRate(s.Before)))
	t.fact("this follows from the server's counters, for %d requests over %s", s.Now.Total.Calls, units.Duration(s.Now.Length))
}

// Restart words a restart.
func Restart(t *Text, s *symptom.Restart) {
	t.say("the server was restarted")
	if s.Downtime > 0 {
		t.say(" after it was down for %s", units.Duration(s.Downtime))
	}
	if s.Planned {
		t.say(" after its demotion")
	}
	t.fact("the main process changed %s within %s", units.Times(s.Now.Restarts), units.Duration(s.Now.Length))
}

// Silence words a server that does not respond.
func Silence(t *Text, s *symptom.Symptom) {
	t.say("the server does not respond: no statement finishes, and the active probe fails")
	t.fact("normally %s; the container uses %s", units.Rate(period.CallRate(s.Before)), Cores(symptom.UsedCores(s.Now)))
}

// errorShare formats the error ratio. If some replies were unreadable, it returns a lower bound or
// "unknown".
func errorShare(p *period.Step) string {
	switch {
	case !p.ErrorsUnknown():
		return units.Percent(period.ErrorShare(p))
	case p.Total.Errors == 0:
		return "unknown"
	case p.Unread.Paused > 0:
		return "about " + units.Percent(period.ErrorShare(p))
	}
	return "at least " + units.Percent(period.ErrorShare(p))
}
