package wording

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

// SlowReader words clients that do not take their replies.
func SlowReader(t *Text, s *symptom.Symptom) {
	t.say("blocked on clients or the network: ")
	if symptom.IsHung(s.Now) {
		t.say("a client has not read its reply for %s", units.Duration(s.Now.OldestBlocked))
		t.fact("up to %d of %d requests in flight are waiting for their client", s.Now.Blocked, s.Now.InFlight)
	} else {
		t.say("%s of statement time is spent sending", units.Percent(symptom.BlockedShare(s.Now)))
		t.fact("%s blocked in send on average, with %s of replies",
			sessions(s.Load), byteRate(s.Now.Rate(s.Now.Activity.SentBytes)))
	}

	if symptom.HasLargerReplies(s.Comparison) {
		t.say(", and replies are larger: %s, normally %s", units.Bytes(symptom.ReplySize(s.Now)), units.Bytes(symptom.ReplySize(s.Before)))
	}
	t.waiter(s.Comparison, state.WaitClient)
}

// PacketLoss words retransmissions.
func PacketLoss(t *Text, s *symptom.Symptom) {
	n := s.Now.Activity.Retransmissions
	t.say("the network loses packets: %s TCP retransmissions per second", units.Digits(period.Ratio(n, s.Now.Length.Seconds())))
	t.fact("%d retransmissions for %d statements within %s", n, s.Now.Total.Calls, units.Duration(s.Now.Length))
	t.fact("a lost reply can delay its client by %s or more, which statement times do not show",
		units.Duration(symptom.RetransmissionTimeout))
}

// NetworkDelay words a longer round trip.
func NetworkDelay(t *Text, s *symptom.Symptom) {
	t.say("the network's round trip rose from %s to %s",
		units.Duration(s.Before.Activity.RoundTrip), units.Duration(s.Now.Activity.RoundTrip))
	t.fact("statements: %s, normally %s", units.Rate(period.CallRate(s.Now)), units.Rate(period.CallRate(s.Before)))
}

// LoginStorm words clients without a pool.
func LoginStorm(t *Text, s *symptom.Symptom) {
	logins := symptom.LoginRate(s.Now)
	t.say("logins rose from %s to %s: clients open new connections instead of reusing them",
		units.Rate(symptom.LoginRate(s.Before)), units.Rate(logins))
	t.fact("a login takes %s, and there is one for every %s statements",
		seconds(period.Ratio(s.Load, logins)), units.Digits(period.Ratio(period.CallRate(s.Now), logins)))
}

// Abandoned words statements whose clients gave up.
func Abandoned(t *Text, s *symptom.Symptom) {
	t.say("clients gave up on a statement %s", units.Times(s.Now.Total.Abandoned))
	t.fact("the client was gone before the reply %s within %s", units.Times(s.Now.Total.Abandoned), units.Duration(s.Now.Length))
	if d := s.Now.Digest(s.Digest); d != nil {
		t.fact("digest %s: %d of %d calls abandoned, mean %s", d.ID, d.Abandoned, d.Calls, units.Duration(d.Mean()))
		t.statement(s.Now, d.ID)
	}
}

var accessTitles = map[string]string{
	symptom.KindLogin:     "login by an unexpected user or from an unexpected network",
	symptom.KindDrop:      "DROP or TRUNCATE",
	symptom.KindPrivilege: "change of accounts or privileges",
	symptom.KindSensitive: "a statement that an audit rule covers",
}

// Access words unexpected access.
func Access(t *Text, s *symptom.Access) {
	var count uint64
	for _, e := range s.Seen {
		count += e.Count
		who := "other sessions"
		if e.Session != (state.Session{}) {
			who = t.session(e.Session)
		}
		if e.Rule != "" {
			who = "rule " + e.Rule + ", " + who
		}
		t.fact("%s, last at %s: %s", units.Times(e.Count), clock(e.Last), who)
	}
	t.say("%s, seen %s", accessTitles[s.Kind], units.Times(count))
}
