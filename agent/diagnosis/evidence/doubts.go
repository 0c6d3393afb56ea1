package evidence

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Each function in this file returns the zero value unless it has a reason not to call a step healthy.

func unanswered(s *period.Step) state.Verdict {
	if s.Replication.Down {
		return wasDown
	}
	return state.Verdict{}
}

// unmeasured finds the sources without which failures would go unnoticed.
func unmeasured(engine state.Engine, s *period.Step) state.Verdict {
	unread := s.Unread
	unread.Encrypted -= min(unread.Encrypted, unread.Paused) // samples show their errors
	if countsMemberErrors(engine, s) {
		unread.Compressed = 0
	}

	switch doubt := threshold.DoubtShare.Value(); {
	case !s.Statements:
		return noStatements(s)
	case unread.Share(s.Total.Calls) >= doubt && !countsErrors(engine, s):
		return unreadReplies(engine, s, unread)
	case s.UnseenShare() >= doubt && s.Rate(max(s.SocketBytes, s.Activity.Connections.UnaccountedBytes)) >= threshold.DoubtBytes.Value():
		return unseenTraffic(s.UnseenShare())
	case s.Replication.SeemsReplica && s.Replication.Role == "":
		return noReplication(s)
	}
	return state.Verdict{}
}

// countsErrors reports whether the server has reported its failed statements.
func countsErrors(engine state.Engine, s *period.Step) bool {
	return s.Reported.Known && period.ReportsAllErrors(engine)
}

// countsMemberErrors reports whether MongoDB has reported its failed commands. Its members and routers compress their
// messages by default. The count lacks write errors, but a router passes those on to its client.
func countsMemberErrors(engine state.Engine, s *period.Step) bool {
	return s.Reported.Known && engine.Wire() == state.WireMongoDB && s.Unread.Compressed > 0
}

// impaired finds a network in which a reply that the server has sent may not reach its client in time.
func impaired(s *period.Step) state.Verdict {
	a := &s.Activity
	repeated := s.Rate(uint64(max(0, a.Retransmissions)))
	share := period.Share(repeated, max(repeated, s.Rate(max(uint64(max(0, a.Segments)), s.Total.Calls))))
	switch {
	case repeated >= 1 && share >= threshold.DoubtShare.Value():
		return retransmitting(share)
	case a.RoundTrip >= threshold.DoubtRoundTrip.Time():
		return distant(a.RoundTrip)
	}
	return state.Verdict{}
}

// delays finds that most statements, or the common transactions, take longer than clients are assumed to tolerate.
func (l *Log) delays(s *period.Step) (v state.Verdict) {
	if period.CallRate(s) < threshold.ServingRate.Value() {
		return v
	}

	check := func(what string, latencies *series, took time.Duration) {
		usual, _ := latencies.quartiles()
		if usual > 0 && took.Seconds() > threshold.ToleratedFactor.Value()*usual+threshold.ToleratedDelay.Value() {
			v = slower(what, period.Seconds(usual), took)
		}
		latencies.add(took.Seconds())
	}
	a := &s.Activity
	if s.Rate(a.Transactions) >= threshold.ServingRate.Value() {
		others := max(0, a.TransactionTime-s.OldestTransaction) // the longest can be a batch job
		check("mean transaction", &l.transactions, others/time.Duration(a.Transactions))
	}

	check("median statement", &l.medians, s.P50)
	// Only digests tell a new report from usual statements that have become slow.
	if slices.ContainsFunc(s.Digests, func(d trend.DigestSummary) bool { return !state.IsSpecialDigest(d.ID) }) {
		l.means.add(s.Total.Mean().Seconds())
	} else {
		v = cmp.Or(v, l.slowerAfterSchemaChange(s))
		check("mean statement", &l.means, s.Total.Mean())
	}
	return v
}

// slowerAfterSchemaChange has the lower thresholds with which digests would show a worse plan.
func (l *Log) slowerAfterSchemaChange(s *period.Step) state.Verdict {
	usual, _ := l.means.quartiles()
	least := max(threshold.SlowFactor.Value()*usual, usual+threshold.SlowExcess.Value())
	if usual == 0 || s.End().Sub(l.altered) > keptSteps*trend.Step || s.Total.Mean().Seconds() < least {
		return state.Verdict{}
	}
	return slower("mean statement", period.Seconds(usual), s.Total.Mean())
}
