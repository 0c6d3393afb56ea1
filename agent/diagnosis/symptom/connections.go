package symptom

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Connections is a way in which connections fail outside of statements and logins.
type Connections struct {
	Symptom
	// Result is the most frequent one, and Count its number.
	Result state.ConnectionResult
	Count  uint64
	// Clients counts the connections with that result by client and ender, as far as the history has them.
	Clients []state.ClientOutcome
	// EndedBy and Code are those of most of them, or empty.
	EndedBy state.ConnectionEnder
	Code    string
}

// FindFailedConnections finds a Connections.
func FindFailedConnections(v *period.View) *Connections {
	if !v.Window.Activity.Connections.Known {
		return nil
	}
	return cmp.Or(failedConnections(v), unusedConnections(v), droppedSubscribers(v))
}

func failedConnections(v *period.View) *Connections {
	count := func(s *period.Step) uint64 { return s.Activity.FailedConnections() }
	c, added := v.Recurring(count, func(*period.Step) float64 { return threshold.FailureRate.Value() })
	if c == nil {
		return nil
	}

	n := &c.Now.Activity.Connections
	f := newConnections(c, *period.Largest([]Connections{
		{Result: state.ResultTLSFailed, Count: n.TLSFailed, Symptom: Symptom{Advice: advice.CheckCertificate}},
		{Result: state.ResultDropped, Count: n.Dropped, Symptom: Symptom{Advice: advice.CheckDropped}},
		{Result: state.ResultIdleClosed, Count: n.IdleClosed, Symptom: Symptom{Advice: advice.RetireConnections}},
		{Result: state.ResultInterrupted, Count: n.Interrupted, Symptom: Symptom{Advice: advice.FindSessionKiller}},
	}, func(x *Connections) float64 { return float64(x.Count) }))
	f.Usual = added == 0
	f.Loss.Failures = added
	rate := c.Now.Rate(count(c.Now))
	beforeSession := f.Result == state.ResultTLSFailed || f.Result == state.ResultDropped
	switch {
	case beforeSession && added >= threshold.RefusedRate.Value(): // one connection stands for all the work of its session
		f.Loss = f.Loss.Plus(period.AtRisk(), 1)
	case !c.Norm.Known() && f.Result != state.ResultIdleClosed:
		f.Loss.Exposed = withoutBaseline(c, period.Share(rate, period.WorkRate(c.Now)))
		f.Usual = f.Loss.Exposed == 0
	}

	if f.Result == state.ResultInterrupted && v.Engine.ErrorCode(f.Code).Advice != "" {
		f.Advice = advice.FixError.With(f.Code)
	}
	return f
}

// unusedConnections finds clients that fail without a sign of it, as when they reject a certificate's name. They differ
// from health checks and scans only in that they are new, and that the work is missing.
func unusedConnections(v *period.View) *Connections {
	rate := func(s *period.Step) float64 { return s.Rate(s.Activity.Connections.Unused) }
	c := v.Change(func(n *period.Norm) period.Condition {
		more := risen(rate, threshold.RefusedRate.Value())(n)
		usual := n.Of(period.CallRate)
		return func(s *period.Step) bool {
			return period.CallRate(s) < (1-threshold.HarmCritical.Value())*usual && more(s)
		}
	})
	if c == nil {
		return nil
	}

	f := newConnections(c, Connections{
		Result: state.ResultUnused, Count: c.Now.Activity.Connections.Unused, Symptom: Symptom{Advice: advice.ReadClientErrors},
	})
	f.Loss.Exposed = period.Share(-c.Added(period.CallRate), period.CallRate(c.Before))
	f.Behind = timedOut(v).with(Server, Logins)
	return f
}

// droppedSubscribers finds streams that Redis ends, although none has an end of its own. The probe does not see a
// subscriber's QUIT, so they count as failures only if the server also has much more to send.
func droppedSubscribers(v *period.View) *Connections {
	if v.Engine.Wire() != state.WireRedis {
		return nil
	}
	c, added := v.Recurring((*period.Step).EndedStreams, func(*period.Step) float64 { return threshold.FailureRate.Value() })
	if added == 0 {
		return nil
	}

	f := newConnections(c, Connections{
		Result: state.ResultClosed, Count: c.Now.EndedStreams(), Symptom: Symptom{Advice: advice.CheckOutputBuffer},
	})
	if HasLargerReplies(c) {
		f.Loss = period.Loss{Failures: added}.Plus(period.AtRisk(), 1)
	}
	return f
}

// newConnections completes a symptom that has its result and advice.
func newConnections(c *period.Comparison, f Connections) *Connections {
	f.Comparison = c
	f.Kind = KindConnections
	f.Account = Sessions
	f.Behind = all(Server)
	enders := map[state.ConnectionEnder]uint64{}
	codes := map[string]uint64{}
	for _, o := range c.Now.Sessions.Ended {
		if o.Result != f.Result {
			continue
		}
		f.Clients = append(f.Clients, state.ClientOutcome{Client: o.Client, Outcome: state.Outcome{EndedBy: o.EndedBy}, Count: o.Count})
		enders[o.EndedBy] += o.Count
		codes[o.Code] += o.Count
	}

	f.Clients = state.TopOutcomes(len(f.Clients), f.Clients)
	f.EndedBy = majority(enders)
	f.Code = majority(codes)
	return &f
}

// majority returns the key with more than half of the counts, or the zero value.
func majority[K comparable](counts map[K]uint64) (key K) {
	var total uint64
	for _, n := range counts {
		total += n
	}
	for k, n := range counts {
		if 2*n > total {
			return k
		}
	}
	return key
}

// reconnectRate is the number of sessions per second that clients have to replace, because the server has closed them.
func reconnectRate(s *period.Step) float64 {
	return s.Rate(s.Activity.Connections.IdleClosed + s.Activity.Connections.Interrupted)
}
