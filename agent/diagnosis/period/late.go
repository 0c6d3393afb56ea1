package period

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// TransactionControl is the operation of COMMIT and similar statements.
const TransactionControl = "txn"

// Delay is the time of a usual statement, including its running calls.
type Delay struct {
	*trend.DigestSummary
	// Expected is how long its calls would usually have taken, and Lost is the rest by wait class.
	Expected time.Duration
	Lost     state.TimeSplit
}

// clock measures steps against a norm.
type clock struct {
	*Norm
	// mean and p99 are the usual seconds of a call. The mixed figures are those of the calls without a listed digest.
	rate, mean, p99, mixedMean, mixedRunning float64
	// schemaChanged is true if a change of the schema or of a plan makes a smaller slowdown credible.
	schemaChanged bool
}

func newClock(n *Norm) *clock {
	return &clock{
		Norm: n, rate: n.Rate(),
		mean:         n.Of(func(s *Step) float64 { return s.Total.Mean().Seconds() }),
		p99:          n.Of(func(s *Step) float64 { return s.P99.Seconds() }),
		mixedMean:    n.Of(func(s *Step) float64 { return mixed(s).Mean().Seconds() }),
		mixedRunning: n.Of(func(s *Step) float64 { return max(0, s.Load(mixed(s).Unfinished)) }),
	}
}

// mixed combines the calls that a step does not list by statement.
func mixed(s *Step) *trend.DigestSummary {
	rest := &trend.DigestSummary{Counts: s.Total}
	load := Waits(s)
	for i := range s.Digests {
		if d := &s.Digests[i]; !state.IsSpecialDigest(d.ID) {
			rest.Calls -= min(rest.Calls, d.Timed())
			rest.Busy -= min(rest.Busy, d.Busy)
			rest.Unfinished -= d.Unfinished
			load = load.Minus(d.Waits())
		} else if d.ID != state.DigestNone {
			rest.ID = cmp.Or(rest.ID, d.ID)
		}
	}

	rest.ID = cmp.Or(rest.ID, state.DigestOther)
	rest.Time = load
	return rest
}

// usualWork leaves out new statements, because their own time harms no client.
func (k *clock) usualWork(s *Step) (all []Delay) {
	for i := range s.Digests {
		d := &s.Digests[i]
		h := k.habit(d)
		mean := h.mean
		if h.young {
			mean = cmp.Or(k.standIn(s, d), mean)
		}
		if d.Operation == "insert" { // an import can have the digest of a single row
			mean *= max(1, Ratio(Ratio(d.Rows, d.Calls), h.rows))
		}

		if mean > 0 && !state.IsSpecialDigest(d.ID) {
			running := float64(countRunning(s, d.ID))
			all = append(all, Delay{DigestSummary: d, Expected: Seconds(mean * (float64(d.Timed()) + running))})
		}
	}

	// A few long calls raise the mean of a mix, and may be a new job or wait by design. They change neither the rate
	// nor the percentiles.
	if k.hasFewer(s) || s.P99.Seconds() > threshold.SlowFactor.Value()*k.p99 {
		rest := mixed(s)
		expected := max(k.mean, k.mixedMean)*float64(rest.Timed()) + k.mixedRunning*s.Length.Seconds()
		all = append(all, Delay{DigestSummary: rest, Expected: Seconds(expected)})
	}
	return all
}

func (k *clock) hasFewer(s *Step) bool { return CallRate(s) < threshold.StalledRate.Value()*k.rate }

func countRunning(s *Step, id string) (n int) {
	for _, r := range s.Running {
		if r.Digest == id {
			n++
		}
	}
	return n
}

// standIn returns the seconds that a call of a new statement may take if the usual clients wait for it, and otherwise
// 0. They do if it has replaced a usual statement, or has become part of their transactions.
func (k *clock) standIn(s *Step, d *trend.DigestSummary) float64 {
	isUsual := func(step state.TemplateStep) bool {
		x := Digest(s, step.Digest)
		return x.Operation != TransactionControl && k.habit(x).presence >= steadyShare
	}
	awaited := slices.ContainsFunc(s.Templates, func(t state.Template) bool {
		return IsCommon(s, t) && HasStep(t, d.ID) && slices.ContainsFunc(t.Steps, isUsual)
	})
	mean := k.mean
	for id, h := range k.allHabits() {
		gone := s.Digest(id) == nil && len(s.Digests) < trend.StepDigests
		if gone && !state.IsSpecialDigest(id) && h.presence > k.quantile && 2*h.rate >= s.Rate(d.Calls) {
			awaited = true
			mean = max(mean, h.mean)
		}
	}

	if awaited && s.Rate(d.Calls) >= 1 || k.holdsClients(s, d) {
		return mean + threshold.HeavyCall.Value()
	}
	return 0
}

// holdsClients reports whether several sessions are in a statement instead of their usual ones, or queue for it.
func (k *clock) holdsClients(s *Step, d *trend.DigestSummary) bool {
	const several = 1.5
	held := d.Waits().Queued
	if k.hasFewer(s) {
		held = d.Active()
	} else if IsWrite(d) {
		held += d.Waits().Asleep
	}
	return s.Load(held) >= several
}

// IsCommon tells the transactions of an application from those of a batch job.
func IsCommon(s *Step, t state.Template) bool {
	return Ratio(t.Calls, s.Activity.Transactions) >= threshold.CommonShare.Value()
}

// HasStep reports whether a transaction contains a statement.
func HasStep(t state.Template, id string) bool {
	return slices.ContainsFunc(t.Steps, func(s state.TemplateStep) bool { return s.Digest == id })
}

// lost returns the sessions that the usual statements lose in a step, or 0 if no client would notice.
func (k *clock) lost(s *Step) float64 {
	var lost, expected, doubled float64
	var noticed bool
	for _, d := range k.usualWork(s) {
		actual := s.Load(d.Active())
		usual := s.Load(d.Expected)
		lost += max(0, actual-usual)
		expected += usual
		if actual >= threshold.LateFactor.Value()*usual {
			doubled += actual - usual
		}

		// A busy node delays single statements at random, so a wait for a CPU must show in all of them together.
		own := actual - s.Load(d.Waits().RunQueue+d.Waits().Queued)
		noticed = noticed || own >= threshold.SlowFactor.Value()*usual && isNoticeable(own-usual, s.Rate(d.Timed()))
		// CPU time is not noisy, so less of it counts.
		least := max(threshold.WorkLoad.Value(), threshold.SlowExcess.Value()*s.Rate(d.Timed()))
		noticed = noticed || s.Load(d.Waits().CPU) >= max(least, threshold.ToleratedFactor.Value()*usual)
		noticed = noticed || k.isStillLate(d) || k.schemaChanged && hasWorsePlan(s, d)
	}

	crowded := lost >= max(threshold.BusyLoad.Value(), (threshold.BusyFactor.Value()-1)*expected)
	if noticed || crowded || isNoticeable(doubled, CallRate(s)) {
		return lost
	}
	return 0
}

// hasWorsePlan judges each call of a regular statement, however little load it causes.
func hasWorsePlan(s *Step, d Delay) bool {
	regular := s.Rate(d.Timed()) >= threshold.RegularRate.Value() && !state.IsSpecialDigest(d.ID)
	return regular && d.exceeds(d.Waits().CPU, threshold.SlowFactor, threshold.SlowExcess.Time())
}

// isStillLate judges each call of the statement of an incident, which does not end because fewer calls arrive. CPU time
// is steady enough for a lower threshold than the one that started the incident.
func (k *clock) isStillLate(d Delay) bool {
	if d.ID != k.watched || d.Timed() == 0 {
		return false
	}
	own := d.Active() - d.Waits().RunQueue - d.Waits().Queued
	return d.exceeds(own, threshold.SlowFactor, threshold.SlowExcess.Time()) ||
		d.exceeds(d.Waits().CPU, threshold.LateFactor, threshold.SlowExcess.Time()/2)
}

// exceeds reports whether a time is a multiple of the expected one, and longer by a minimum for each call.
func (d Delay) exceeds(actual time.Duration, factor threshold.Threshold, perCall time.Duration) bool {
	return actual.Seconds() >= factor.Value()*d.Expected.Seconds() && actual-d.Expected >= perCall*time.Duration(d.Timed())
}

// isNoticeable judges the sessions that a rate of calls loses.
func isNoticeable(lost, rate float64) bool {
	return lost >= max(threshold.AddedLoad.Value(), threshold.SlowExcess.Value()*rate)
}

func changesPlans(e state.Change) bool {
	return e.Kind == state.ChangeDDL || e.Kind == state.ChangePlan
}

// ChangesPlans reports whether a step has a change of the schema or of a plan.
func ChangesPlans(s *Step) bool { return slices.ContainsFunc(s.Changes, changesPlans) }

// startsWithNewPlans requires the change to be in the first step of the run, or just before. It takes effect immediately.
func (c *Comparison) startsWithNewPlans() bool {
	return slices.ContainsFunc(c.Events(), func(e state.Change) bool { return changesPlans(e) && c.Since.Sub(e.Time) < trendbook.MinStep })
}

// findLateRun returns the latest run in which the usual statements lose time, or nil, and the clock that shows it.
func (v *View) findLateRun(schemaChanged bool) (*Comparison, *clock) {
	clockOf := func(n *Norm) *clock {
		k := newClock(n)
		k.schemaChanged = schemaChanged
		return k
	}
	c := v.Change(func(n *Norm) Condition {
		k := clockOf(n)
		return func(s *Step) bool { return k.lost(s) > 0 }
	})
	if c == nil {
		return nil, nil
	}
	return c, clockOf(c.Norm)
}

func (v *View) findSlowdown() *Comparison {
	c, k := v.findLateRun(false)
	altered := slices.ContainsFunc(v.Steps, func(s Step) bool { return ChangesPlans(&s) })
	if altered && (c == nil || !c.Until.IsZero()) {
		smaller, itsClock := v.findLateRun(true)
		if smaller != nil && (c == nil || smaller.Run.To > c.Run.To) && smaller.startsWithNewPlans() {
			c = smaller
			k = itsClock
		}
	}

	if c == nil {
		return nil
	}

	// A far milder start, such as noise from the node, is not part of the incident.
	const mild = 0.1
	for typical := k.lost(c.Now); c.Run.From < c.Run.To && k.lost(&v.Steps[c.Run.From]) < mild*typical; {
		c.Run.From++
	}

	c.Run.From = k.firstWithCause(c)
	c.date()
	// While it lasts, its cause can change.
	from := max(c.Run.From, v.First)
	for c.Until.IsZero() && from < c.Run.To && v.Length(Run{from + 1, c.Run.To}) >= time.Minute {
		from++
	}

	c.Now = Merge(v.Steps[from : c.Run.To+1])
	for _, d := range k.usualWork(c.Now) {
		if d.Active() > d.Expected {
			usual := cmp.Or(Digest(c.Before, d.ID).Time, c.Before.Total.Time).Scaled(d.Expected)
			d.Lost = d.Waits().Minus(usual).Scaled(d.Active() - d.Expected)
			c.Late = append(c.Late, d)
		}
	}
	return c
}

// firstWithCause returns the first step of a run, or a slightly later one in which DDL has changed the table of the
// statement that needs the most CPU time. Milder steps before that have another cause, such as a busy node.
func (k *clock) firstWithCause(c *Comparison) int {
	v := c.View
	costliest := Largest(c.Now.Digests, func(d *trend.DigestSummary) float64 { return d.Waits().CPU.Seconds() })
	isCause := func(e state.Change) bool { return e.Kind == state.ChangeDDL && v.Touches(e, costliest.ID) }

	steps := c.Steps()
	at := slices.IndexFunc(steps, func(s Step) bool { return slices.ContainsFunc(s.Changes, isCause) })
	if at <= 0 || steps[at].Start.Sub(steps[0].Start) > trend.MaxGap || k.lost(Merge(steps[:at])) >= k.lost(Merge(steps[at:])) {
		return c.Run.From
	}
	return c.Run.From + at
}

// Lost returns the sessions that the usual statements lose in some wait classes. c may be nil.
func (c *Comparison) Lost(classes ...state.WaitClass) (sessions float64) {
	if c == nil {
		return 0
	}
	for _, d := range c.Late {
		for _, class := range classes {
			sessions += c.Now.Load(d.Lost.Of(class))
		}
	}
	return sessions
}

// Victim returns the statement that loses the most time in some wait classes or, without a slowdown, spends the most.
func (c *Comparison) Victim(classes ...state.WaitClass) *trend.DigestSummary {
	sum := func(t state.TimeSplit) (seconds float64) {
		for _, class := range classes {
			seconds += t.Of(class).Seconds()
		}
		return seconds
	}
	return cmp.Or(
		Largest(c.Late, func(d *Delay) float64 { return sum(d.Lost) }).DigestSummary,
		Largest(c.Now.Digests, func(d *trend.DigestSummary) float64 { return sum(d.Waits()) }))
}
