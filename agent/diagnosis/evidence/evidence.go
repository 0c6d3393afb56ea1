// Package evidence decides whether the measurements of an instance show that it serves its clients.
//
// A finding needs a cause and 30 seconds of harm. Health needs the opposite: one step in which clients may have failed,
// or in which the agent could not have seen them fail, makes it unknown. This package never raises an alarm.
package evidence

import (
	"cmp"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Log follows the steps of one instance in constant memory. The zero value is ready for use.
type Log struct {
	// first and end delimit the steps so far.
	first, end time.Time
	latest     state.Verdict
	// altered is the end of the latest step that may have changed plans.
	altered time.Time
	// doubted is for how long the steps have not been healthy.
	doubted time.Duration
	traffic traffic
	// These have the latencies of statements and transactions in seconds.
	medians, means, transactions series
	// served is the end of the latest step in which a call succeeded.
	served   time.Time
	failures failures
}

// End returns the end of the latest step.
func (l *Log) End() time.Time { return l.end }

// Add takes the next step.
func (l *Log) Add(engine state.Engine, s *period.Step) {
	if s.Length <= 0 {
		return
	}
	l.first = cmp.Or(l.first, s.Start)
	l.end = s.End()
	if s.Total.Calls > s.Total.Errors {
		l.served = l.end
	}
	if period.ChangesPlans(s) {
		l.altered = l.end
	}
	l.latest = cmp.Or(
		unanswered(s), unmeasured(engine, s), l.failures.add(engine, s), impaired(s), l.delays(s), l.traffic.change(s), l.service(s))
	// A client that restarts closes its connections too, and returns within seconds.
	if l.latest.Value == state.VerdictHealthy && l.traffic.left && isLasting(l.end.Sub(l.traffic.since)) {
		l.latest = ClientsLeft
	}

	l.doubted += s.Length
	if l.latest.Value == state.VerdictHealthy {
		l.doubted = 0
	}
}

// isLasting reports whether a doubt has lasted as long as a finding must.
func isLasting(d time.Duration) bool { return d >= threshold.MinDuration.Time()-trend.Step/10 }

// Judgment returns what the latest step shows. kept is as in WithBaseline.
func (l *Log) Judgment(kept *trend.Baseline) trend.Judgment {
	if WithBaseline(l.latest, kept, l.end) == noBaseline {
		return trend.Judgment{Evidence: noBaseline, Lasting: true}
	}

	j := trend.Judgment{Evidence: l.latest, Lasting: isLasting(l.doubted) || l.latest == ClientsLeft}
	if j.Evidence.Value == state.VerdictHealthy {
		j.Evidence.Measured = "" // a period has its own figures
	}
	return j
}

// At returns what the steps show about a moment after their end.
func (l *Log) At(now time.Time) state.Verdict {
	answers := l.latest.Value == state.VerdictHealthy || l.latest == ClientsLeft
	switch {
	case l.end.IsZero(), now.Sub(l.end) > trend.MaxGap:
		return NoData
	case answers && now.Sub(l.first) < threshold.FirstVerdict.Time():
		return tooEarly
	case l.latest.Value == state.VerdictHealthy && l.traffic.left:
		v := l.latest
		v.Basis = BasisClientsLeft
		return v
	}
	return l.latest
}

// Present returns what a history shows about its end.
func Present(h *trendbook.History, now time.Time) state.Verdict {
	var l Log
	for i := range h.Points {
		l.Add(state.Engine(h.Engine), &h.Points[i])
	}
	return WithBaseline(l.At(now), h.Baseline, now)
}

// WithBaseline withholds health while a moved server awaits its baseline, because a slowdown would look usual. kept
// can be nil.
func WithBaseline(v state.Verdict, kept *trend.Baseline, at time.Time) state.Verdict {
	if kept.IsAwaitedAt(at) && (v.Value == state.VerdictHealthy || v == ClientsLeft) {
		return noBaseline
	}
	return v
}

// Period returns what a history shows about a window. It judges only the steps that were not judged at the time.
func Period(h *trendbook.History, from, to time.Time) state.Verdict {
	var l Log
	var sum period.Step
	covered := from
	for i := range h.Points {
		s := &h.Points[i]
		l.Add(state.Engine(h.Engine), s)
		if !s.End().After(from) {
			continue
		}
		if i > 0 && s.Start.Sub(covered) > trend.MaxGap {
			return gap
		}
		covered = s.End()

		j := s.Judgment
		if !j.Known() {
			j = l.Judgment(h.Baseline)
		}
		sum = trend.Merge([]period.Step{sum, {Length: s.Length, Total: s.Total, Judgment: j}}, 0)
	}

	switch v := sum.Judgment.Evidence; {
	case sum.Judgment.Lasting:
		return v
	case to.Sub(covered) > trend.MaxGap, !sum.Judgment.Known():
		return gap
	case v.Value == state.VerdictHealthy && sum.Total.Calls > sum.Total.Errors:
		return served(&sum)
	default:
		return v
	}
}

// service returns the positive evidence, or says that there is none.
func (l *Log) service(s *period.Step) state.Verdict {
	// The candidates of a leader election wait by design.
	stuck := s.OldestAtWork >= threshold.LockAge.Time() && s.InFlight > len(s.Sessions.Advisory)
	switch {
	case stuck && period.CallRate(s) < threshold.ServingRate.Value(): // so few calls can be those of probes
		return unfinished(s)
	case s.Total.Calls > s.Total.Errors:
		return served(s)
	case s.Replication.Answers:
		return idle
	case s.End().Sub(l.served) <= threshold.ServedWithin.Time():
		return served(s)
	}
	return untested
}
