package period

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	lowerQuartile = 0.25
	median        = 0.5
	// minBaseline is the shortest history that shows what is usual: three steps.
	minBaseline = trend.Step * 5 / 2
	idleRate    = trend.MinUsualRate
	// fewCalls is the number of calls from which a digest's cumulative mean is used.
	fewCalls = 5
	// jobCall is the duration from which a statement that has just appeared is a job, whose calls vary.
	jobCall = 20 * time.Millisecond
	// pollingShare is the part of its time that a query sleeps if it waits for work.
	pollingShare = 0.95
	// steadyShare is the part of the history in which a regular statement is listed.
	steadyShare = 0.75
)

// Metric is a figure of one step, or of merged steps.
type Metric func(*Step) float64

// CallRate is the number of finished calls per second.
func CallRate(s *Step) float64 { return s.Rate(s.Total.Calls) }

// Norm is what is usual: one quantile of each figure, over the steps that had load.
type Norm struct {
	steps    []*Step
	length   time.Duration
	quantile float64
	habits   map[string]*habit
	// watched is as trend.Baseline.Digest.
	watched string
}

// habit is what is usual for one digest.
type habit struct {
	// mean is the seconds of a call, and 0 if that is unknown. errors is the share of its calls that fail.
	mean, errors float64
	// rows is the number of rows of a call.
	rows float64
	// presence is the share of the history in which it is listed, and rate its calls per second in that time.
	presence, rate float64
	// young is true if its first call is recent.
	young bool
}

type sample struct{ value, weight float64 }

func quantile(all []sample, q float64) float64 {
	slices.SortFunc(all, func(a, b sample) int { return cmp.Compare(a.value, b.value) })
	var rest float64
	for _, s := range all {
		rest += q * s.weight
	}

	for _, s := range all {
		rest -= s.weight
		if rest <= 0 {
			return s.value
		}
	}
	return 0
}

func newNorm(steps []Step, q float64) *Norm {
	n := &Norm{quantile: q}
	for i := range steps {
		if s := &steps[i]; CallRate(s) >= idleRate {
			n.steps = append(n.steps, s)
			n.length += s.Length
		}
	}
	return n
}

// Known reports whether there was enough load to tell what is usual.
func (n *Norm) Known() bool { return n.length >= minBaseline }

// Of returns the usual value of a metric. A negative value means that a step has none.
func (n *Norm) Of(metric Metric) float64 { return n.at(n.quantile, metric) }

// Rate returns the usual number of calls per second.
func (n *Norm) Rate() float64 { return n.at(1-n.quantile, CallRate) }

func (n *Norm) at(q float64, metric Metric) float64 {
	all := make([]sample, 0, len(n.steps))
	for _, s := range n.steps {
		if value := metric(s); value >= 0 {
			all = append(all, sample{value, s.Length.Seconds()})
		}
	}
	return quantile(all, q)
}

// Mean returns the usual seconds of a digest's call, or 0 if it is not part of the usual work.
func (n *Norm) Mean(d *trend.DigestSummary) float64 { return n.habit(d).mean }

// habit uses the cumulative counters for a digest that is usually too cheap to be listed.
func (n *Norm) habit(d *trend.DigestSummary) *habit {
	if h := n.allHabits()[d.ID]; h != nil {
		return h
	}
	return &habit{mean: earlierMean(d), young: d.BeforeCalls == 0}
}

func earlierMean(d *trend.DigestSummary) float64 {
	if d.BeforeCalls < fewCalls {
		return 0
	}
	return Ratio(d.BeforeBusy.Seconds(), d.BeforeCalls)
}

// adopt fixes the habits of digests at their first appearance in later steps, whose calls would otherwise count as usual.
func (n *Norm) adopt(later []Step) {
	for i := range later {
		for j := range later[i].Digests {
			d := &later[i].Digests[j]
			n.allHabits()[d.ID] = n.habit(d)
		}
	}
}

func (n *Norm) allHabits() map[string]*habit {
	if n.habits == nil {
		n.habits = map[string]*habit{}
		for i, s := range n.steps {
			for j := range s.Digests {
				if d := &s.Digests[j]; n.habits[d.ID] == nil {
					n.habits[d.ID] = n.learn(d, i)
				}
			}
		}
	}
	return n.habits
}

// learn returns the habit of a digest that is first listed in the given step.
func (n *Norm) learn(first *trend.DigestSummary, from int) *habit {
	means := make([]sample, 0, len(n.steps)-from)
	errors := make([]sample, 0, len(n.steps)-from)
	var listed Step
	for _, s := range n.steps[from:] {
		if d := s.Digest(first.ID); d != nil && d.Timed() > 0 {
			means = append(means, sample{d.Mean().Seconds(), s.Length.Seconds()})
			errors = append(errors, sample{Ratio(d.Errors, d.Calls), s.Length.Seconds()})
			listed.Length += s.Length
			listed.Total.Calls += d.Calls
			listed.Total.Rows += d.Rows
		}
	}

	h := &habit{presence: Ratio(listed.Length, n.length), rate: CallRate(&listed)}
	h.rows = Ratio(listed.Total.Rows, listed.Total.Calls)
	if listed.Length >= minBaseline {
		h.mean = quantile(means, n.quantile)
		h.errors = quantile(errors, n.quantile)
	}
	if h.presence < steadyShare { // it may be listed only when it is slow or fails
		h.mean = cmp.Or(earlierMean(first), h.mean)
		h.young = first.BeforeCalls == 0
		if n.quantile < median {
			h.errors = 0
		}
	}

	job := h.young && h.presence < median && listed.Length < referencePeriod
	if h.mean >= jobCall.Seconds() && (job || polls(first)) {
		h.mean = 0
	}
	return h
}

// polls reports whether a query sleeps as one does that waits for work.
func polls(d *trend.DigestSummary) bool {
	return d.Operation == "select" && d.Time.Share(state.WaitAsleep) >= pollingShare
}
