package evidence

import (
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

const (
	// quietSteps is how many steps are judged together if one has too little work to show a share.
	quietSteps = 3
	// quietFailures is how many failures those steps must have, unless nothing has succeeded.
	quietFailures = 3
	// localChecks is how many logins a second the pod's own health checks may have refused. Tools such as pg_isready and
	// mysqladmin ping take a refusal as an answer.
	localChecks = 0.5
)

// attempts counts the work of a step, and the part of it that failed.
type attempts struct{ all, failed float64 }

// failures finds requests that failed, whether or not that is usual.
type failures struct {
	// quiet has the latest steps since the last busy one.
	quiet []attempts
	// latest is the last evidence of failures, which is valid until the given time.
	latest state.Verdict
	until  time.Time
}

// add takes the next step.
func (f *failures) add(engine state.Engine, s *period.Step) state.Verdict {
	doubt := threshold.DoubtShare.Value()
	seconds := s.Length.Seconds()
	now := attemptsOf(engine, s)
	if share := period.Share(now.failed, now.all); share >= doubt && now.failed >= threshold.RefusedRate.Value()*seconds {
		// The next reading of the server's counters, or the next sample of TLS, can be several steps away.
		f.latest = failing(share)
		f.until = s.End().Add(trend.MaxGap)
		f.quiet = nil
		return f.latest
	}

	if s.ErrorsUnknown() && s.End().Before(f.until) {
		return f.latest
	}
	if doubt*now.all >= threshold.RefusedRate.Value()*seconds {
		f.quiet = nil
		return state.Verdict{}
	}

	f.quiet = append(f.quiet[max(0, len(f.quiet)+1-quietSteps):], now)
	var sum attempts
	for _, a := range f.quiet {
		sum.all += a.all
		sum.failed += a.failed
	}
	if share := period.Share(sum.failed, sum.all); share >= doubt && sum.failed >= min(quietFailures, sum.all) {
		return failing(share)
	}
	return state.Verdict{}
}

func attemptsOf(engine state.Engine, s *period.Step) attempts {
	errors := period.UnexpectedErrors(s.Total.Errors, s.Codes)
	if s.ErrorsUnknown() && countsErrors(engine, s) || countsMemberErrors(engine, s) {
		errors = max(errors, period.UnexpectedErrors(s.Reported.Count, s.Reported.Codes))
	}
	checks := refusedChecks(s)
	failed := float64(errors+s.Total.Abandoned+s.Activity.FailedLogins+s.Activity.FailedConnections()) - checks
	all := period.WorkRate(s)*s.Length.Seconds() - float64(s.Unread.Paused) - checks
	return attempts{all: max(all, failed), failed: failed}
}

// refusedChecks returns the failed logins that may be health checks: a few, from loopback or a Unix socket.
func refusedChecks(s *period.Step) float64 {
	if !s.Activity.Connections.Known {
		return 0
	}
	remote := s.Activity.Connections.Refused
	for _, o := range s.Sessions.Ended {
		if client, err := netip.ParseAddr(o.Client); err == nil && client.IsLoopback() && o.Result == state.ResultRefused {
			remote -= min(remote, o.Count)
		}
	}
	local := s.Activity.FailedLogins - min(s.Activity.FailedLogins, remote)
	return min(float64(local), localChecks*s.Length.Seconds())
}
