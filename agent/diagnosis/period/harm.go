package period

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Loss is what a symptom costs the clients, beyond what is usual.
type Loss struct {
	// Seconds is the time that they lose in each second, which is a number of sessions.
	Seconds float64
	// Failures is the number of requests that fail in each second.
	Failures float64
	// Exposed is the share of the work that is affected in a way that statements do not show, as by a kill, by stale
	// data or by a limit that is about to be reached.
	Exposed float64
}

// AtRisk is the loss from a condition that will cause harm if it continues.
func AtRisk() Loss { return Loss{Exposed: threshold.HarmWarning.Value()} }

// Plus adds a share of another loss.
func (l Loss) Plus(o Loss, share float64) Loss {
	return Loss{l.Seconds + share*o.Seconds, l.Failures + share*o.Failures, max(l.Exposed, share*o.Exposed)}
}

// Weight ranks losses. A failure counts as one lost second.
func (l Loss) Weight() float64 { return l.Seconds + l.Failures }

// Harm has the shares of the usual work that a loss affects.
type Harm struct{ Failed, Late, Missing, Exposed float64 }

// Share is the one figure from which every severity follows. The parts overlap, so they are not added.
func (h Harm) Share() float64 { return max(h.Failed, h.Late, h.Missing, h.Exposed) }

// Harm relates a loss to the work of the period.
func (c *Comparison) Harm(l Loss) Harm {
	h := Harm{Failed: Share(l.Failures, WorkRate(c.Now)), Exposed: l.Exposed}
	// Late work counts in part: by half when it has lost all the time that clients are assumed to tolerate.
	tolerated := threshold.ToleratedFactor.Value()*c.usualMean() + threshold.ToleratedDelay.Value()
	h.Late = Share(l.Seconds, l.Seconds+tolerated*CallRate(c.Now))
	// Unless many clients wait or fail, they have only stopped asking.
	if l.Seconds >= threshold.BusyLoad.Value() || h.Failed >= threshold.AddedShare.Value() {
		h.Missing = Share(l.Failures-c.Added(CallRate), CallRate(c.Before))
	}
	return h
}

// WorkRate counts transactions, statements outside them, refused logins and failed connections per second. One error
// fails a whole transaction.
func WorkRate(s *Step) float64 {
	rate := CallRate(s)
	for _, t := range s.Templates {
		rate -= max(0, s.Rate(t.Statements)-s.Rate(t.Calls))
	}
	return max(rate, s.Rate(s.Activity.Transactions)) + s.Rate(s.Activity.FailedLogins+s.Activity.FailedConnections())
}

// IsWrite reports whether a digest changes rows.
func IsWrite(d *trend.DigestSummary) bool {
	return slices.Contains([]string{"insert", "update", "delete", "write"}, d.Operation)
}

// Errors counts the errors of a class.
func (v *View) Errors(s *Step, class state.ErrorClass) (n uint64) {
	for _, c := range s.Codes {
		if v.Engine.ErrorCode(c.Code).Class == class {
			n += c.Count
		}
	}
	return n
}

// ErrorShare is the share of the statements that fail.
func ErrorShare(s *Step) float64 { return Ratio(s.Total.Errors, s.Total.Calls) }

// duplicateKeys has the codes with which applications routinely find out that a row exists.
var duplicateKeys = []string{"23505", "1062", "11000"}

// UnexpectedErrors returns a count of errors without the duplicate keys among their codes.
func UnexpectedErrors(all uint64, codes []trend.Code) uint64 {
	for _, c := range codes {
		if slices.Contains(duplicateKeys, c.Code) {
			all -= min(all, c.Count)
		}
	}
	return all
}

// Failures returns a metric: the errors per second beyond those that each statement usually has.
func (n *Norm) Failures() Metric {
	usual := n.Of(ErrorShare)
	beyond := func(errors, expected float64) float64 {
		if errors < threshold.ErrorFactor.Value()*expected {
			return 0
		}
		return errors - expected
	}
	return func(s *Step) float64 {
		duplicates := len(s.Codes) > 0 && slices.Contains(duplicateKeys, s.Codes[0].Code)
		added := 0.0
		unlisted := s.Rate(s.Total.Errors)
		for i := range s.Digests {
			d := &s.Digests[i]
			if state.IsSpecialDigest(d.ID) {
				continue
			}
			unlisted -= s.Rate(d.Errors)
			if h := n.habit(d); !duplicates || h.mean > 0 {
				added += beyond(s.Rate(d.Errors), h.errors*s.Rate(d.Calls))
			}
		}

		expected := usual * CallRate(s)
		return min(added+beyond(unlisted, expected), s.Rate(s.Total.Errors)-expected)
	}
}
