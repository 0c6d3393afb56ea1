package symptom

import (
	"cmp"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// BlockedShare is the share of statement time that is spent waiting for clients to read replies.
func BlockedShare(s *period.Step) float64 {
	return period.Share(max(s.Waits[trend.Client].Total, period.Waits(s).Client), s.Total.Active())
}

// ReplySize is the mean number of bytes in a reply.
func ReplySize(s *period.Step) float64 { return period.Ratio(s.Activity.SentBytes, s.Total.Calls) }

// HasLargerReplies reports whether replies have grown to a size that takes time to send.
func HasLargerReplies(c *period.Comparison) bool {
	const large = 8 << 10
	return c.Rose(ReplySize, large)
}

// IsHung reports whether a client has stopped reading.
func IsHung(s *period.Step) bool { return s.OldestBlocked >= threshold.ClientHung.Time() }

// FindSlowReader finds clients that read their replies slowly, or not at all.
func FindSlowReader(v *period.View) *Symptom {
	blocked := func(s *period.Step) float64 { return BlockedShare(s) * s.Load(s.Total.Active()) }
	s := waitFor(v, Replies, lostTo(state.WaitClient), func(s *period.Step) bool {
		return IsHung(s) || BlockedShare(s) >= threshold.ClientShare.Value() && blocked(s) >= threshold.AddedLoad.Value()
	}, func(*period.Step) float64 { return 0 })
	if s == nil {
		return nil
	}

	s.Load = blocked(s.Now)
	s.Kind = KindClient
	s.Advice = advice.ReadFaster
	s.Digest = s.Victim(state.WaitClient).ID
	s.findSender(s.Digest)
	if IsHung(s.Now) {
		s.Advice = advice.FindHungClient
	}
	return s
}

// RetransmissionTimeout is TCP_RTO_MIN (include/net/tcp.h).
const RetransmissionTimeout = 200 * time.Millisecond

func networkSymptom(c *period.Comparison, lost float64) *Symptom {
	s := &Symptom{Comparison: c, Kind: KindNetwork, Advice: advice.CheckNetwork}
	if lost > 0 {
		s.Loss.Seconds = lost
		s.Holds = all(Application, Replies)
	}
	return s
}

// FindPacketLoss finds retransmissions, which statement times do not show.
func FindPacketLoss(v *period.View) *Symptom {
	const jumboFrame = 9000
	count := func(s *period.Step) uint64 { return uint64(max(0, s.Activity.Retransmissions)) }
	c, added := v.Recurring(count, func(s *period.Step) float64 {
		segments := max(uint64(max(0, s.Activity.Segments)), s.Total.Calls, s.Activity.SentBytes/jumboFrame)
		return max(1, threshold.LossShare.Value()*s.Rate(segments))
	})
	if c == nil {
		return nil
	}

	// The packets can also be for a standby or a dead peer. Transactions show whether clients are delayed.
	lost := added * RetransmissionTimeout.Seconds()
	common := c.Now.Rate(c.Now.Activity.Transactions) >= threshold.CommonShare.Value()*period.WorkRate(c.Now)
	if common && TransactionMean(c.Now) < threshold.BusyFactor.Value()*TransactionMean(c.Before) {
		lost = 0
	}

	s := networkSymptom(c, lost)
	s.Usual = added == 0
	return s
}

// FindNetworkDelay requires clients to have slowed down, because a few distant ones also raise the mean round trip.
func FindNetworkDelay(v *period.View) *Symptom {
	roundTrip := func(s *period.Step) float64 { return cmp.Or(s.Activity.RoundTrip.Seconds(), -1) }
	c := v.Change(risen(roundTrip, threshold.DelayExcess.Value()))
	if c == nil {
		return nil
	}
	fewer := period.CallRate(c.Now) < threshold.StalledRate.Value()*period.CallRate(c.Before)
	if !fewer && TransactionMean(c.Now) <= threshold.LateFactor.Value()*TransactionMean(c.Before) {
		return nil
	}
	return networkSymptom(c, (c.Now.Activity.RoundTrip-c.Before.Activity.RoundTrip).Seconds()*period.CallRate(c.Now))
}

// LoginRate is the number of accepted logins per second.
func LoginRate(s *period.Step) float64 {
	return s.Rate(s.Activity.Logins) - s.Rate(s.Activity.FailedLogins)
}

// FindLoginStorm finds clients that have started to connect for little work, such as after losing their pool.
func FindLoginStorm(v *period.View) *Symptom {
	c := v.Change(func(n *period.Norm) period.Condition {
		chosen := func(s *period.Step) float64 { return max(0, LoginRate(s)-reconnectRate(s)) }
		more := risen(func(s *period.Step) float64 { return period.Ratio(chosen(s), period.CallRate(s)) }, 0)(n)
		return func(s *period.Step) bool { return chosen(s) >= threshold.LoginRate.Value() && more(s) }
	})
	if c == nil {
		return nil
	}

	s := &Symptom{Comparison: c, Kind: KindLoginStorm, Holder: byClients, Advice: advice.PoolConnections}
	s.Load = c.Now.Load(c.Now.Activity.LoginTime)
	s.findSender(state.SentLogin)
	// On a fast CPU, logins occupy few sessions even though they delay every request.
	usual := max(threshold.SlowExcess.Value()*LoginRate(c.Now), c.Before.Load(c.Before.Total.Active()))
	if s.Load >= min(threshold.AddedLoad.Value(), usual) {
		s.Loss.Seconds = s.Load
		s.Holds = all(Background)
		// The first statements of a session are more expensive, because its caches are empty.
		share := period.Share(threshold.LateFactor.Value()*s.Load, s.Load+max(0, c.Added(StatementCores)))
		for _, a := range []Account{CPU, Execution, Cost, Calls} {
			s.Holds[a] = share
		}
	}
	return s
}

// FindAbandoned finds statements whose clients were gone before the reply. They are harm if that keeps happening.
func FindAbandoned(v *period.View) *Symptom {
	count := func(s *period.Step) uint64 { return s.Total.Abandoned }
	c, added := v.Recurring(count, func(*period.Step) float64 { return threshold.FailureRate.Value() })
	if c == nil {
		c = v.Event(func(s *period.Step) bool { return count(s) > 0 })
	}
	if c == nil {
		return nil
	}

	s := &Symptom{
		Comparison: c, Kind: KindAbandoned, Account: Patience, Loss: period.Loss{Failures: added},
		Behind: timedOut(v), Advice: advice.CompareTimeout,
	}
	s.Digest = period.Largest(c.Now.Digests, func(d *trend.DigestSummary) float64 { return float64(d.Abandoned) }).ID
	s.findSender(s.Digest)
	return s
}

// timedOut passes failures on to whatever delays statements.
func timedOut(v *period.View) Shares { return delays(v.Slowdown).with(Lock, Threads) }
