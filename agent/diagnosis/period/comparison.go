package period

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// referencePeriod is how much of the time before a problem it is compared with.
const referencePeriod = 10 * time.Minute

// Span is when a problem occurred. Its fields are as in a finding.
type Span struct {
	Since, Until time.Time
	SinceAtLeast bool
}

// Comparison sets a run of steps beside the calm time before it.
type Comparison struct {
	View *View
	Run  Run
	Span
	// Now merges the steps of the run that are in the window. Before is empty if there was no earlier load.
	Before, Now *Step
	Norm        *Norm
	// Late lists the usual statements that have lost time in Now. It is set only for View.Slowdown and View.Creep.
	Late []Delay
	// Changed is true if only the difference from Norm makes the run a problem. Departed is then the end of Norm's steps.
	Changed  bool
	Departed time.Time
	// Crept is true if the run is compared with an earlier day. Before and Norm are then empty.
	Crept bool
}

// normBefore leaves out the step before a run, because the problem may have started within it.
func (v *View) normBefore(r Run) *Norm {
	end := max(0, r.From-1)
	n := newNorm(v.Steps[:end], median)
	n.adopt(v.Steps[end:])
	return n
}

// Compare returns the comparison for a run that reaches the window.
func (v *View) Compare(r Run) *Comparison {
	if v.kept != nil && r.From >= v.kept.first {
		return v.compare(r, v.kept.norm)
	}
	return v.compare(r, v.normBefore(r))
}

// AsChange marks the run as one that only its baseline shows to be a problem.
func (c *Comparison) AsChange() *Comparison {
	c.Changed = true
	c.Departed = c.View.Steps[c.Run.From].Start
	c.date()
	return c
}

// date sets the span of the run.
func (c *Comparison) date() {
	c.Span = c.View.span(c.Run)
	if c.hasLostOnset() {
		c.Since = c.View.kept.Onset
		c.SinceAtLeast = false
	}
}

func (v *View) compare(r Run, n *Norm) *Comparison {
	c := &Comparison{View: v, Run: r, Span: v.span(r), Norm: n, Now: Merge(v.Steps[max(r.From, v.First) : r.To+1])}
	// Earlier incidents and batch jobs would distort the averages.
	busy := func(s *Step) float64 { return Ratio(s.Total.Active(), s.Total.Calls) }
	limit := threshold.SlowFactor.Value() * n.Of(busy)
	var calm []Step
	var length time.Duration
	for _, s := range slices.Backward(n.steps) {
		if length < referencePeriod && busy(s) <= limit {
			calm = append(calm, *s)
			length += s.Length
		}
	}

	slices.Reverse(calm)
	c.Before = Merge(calm)
	return c
}

// Whole returns the window, for facts that are not compared and may be older.
func (v *View) Whole() *Comparison {
	return &Comparison{
		View: v, Run: Run{v.First, v.Last()}, Span: Span{Since: v.Steps[v.First].Start, SinceAtLeast: true},
		Before: &Step{}, Now: &v.Window, Norm: &Norm{},
	}
}

func (v *View) span(r Run) Span {
	s := Span{Since: v.Steps[r.From].Start, SinceAtLeast: v.afterGap(r.From)}
	// One fine step without the problem does not end it.
	if end := v.Steps[r.To].End(); v.Steps[v.Last()].End().Sub(end) > trend.Step*3/2 {
		s.Until = end
	}
	return s
}

// Steps returns the steps of the run.
func (c *Comparison) Steps() []Step { return c.View.Steps[c.Run.From : c.Run.To+1] }

// End returns the last step of the run.
func (c *Comparison) End() *Step { return &c.View.Steps[c.Run.To] }

// Prior returns the last step in which the problem cannot have started yet.
func (c *Comparison) Prior() *Step {
	steps, first := c.onset()
	return &steps[max(0, first-2)]
}

// IsOld reports whether the run has lasted too long to be an incident during which the agent started.
func (c *Comparison) IsOld() bool { return c.View.Length(c.Run) >= threshold.UsualAfter.Time() }

// Added returns the increase of a metric.
func (c *Comparison) Added(metric Metric) float64 { return metric(c.Now) - metric(c.Before) }

// Rose reports whether a metric has reached a minimum, and a multiple of its earlier value.
func (c *Comparison) Rose(metric Metric, least float64) bool {
	return c.Norm.Known() && metric(c.Now) >= max(least, threshold.SlowFactor.Value()*metric(c.Before))
}

// Events returns what happened shortly before the run started, the latest first.
func (c *Comparison) Events() (all []state.Change) {
	// Applications run some DDL all the time, such as for temporary tables.
	seen := map[state.Change]int{}
	steps, first := c.onset()
	for i := range steps[:first+1] {
		for _, e := range steps[i].Changes {
			seen[state.Change{Detail: e.Detail, Digest: e.Digest}]++
			if age := c.Since.Sub(e.Time); age < threshold.EventAge.Time() && -age <= trend.MaxGap {
				all = append(all, e)
			}
		}
	}

	slices.Reverse(all)
	// A new plan is noticed only after it has slowed its statement, and settings are read once a minute.
	const noticedWithin = time.Minute
	for i := first + 1; i < len(steps) && steps[i].Start.Sub(c.Since) < noticedWithin; i++ {
		for _, e := range steps[i].Changes {
			if e.Kind == state.ChangePlan || e.Kind == state.ChangeSetting {
				all = append(all, e)
			}
		}
	}

	return slices.DeleteFunc(all, func(e state.Change) bool {
		return e.Kind == state.ChangeDDL && seen[state.Change{Detail: e.Detail, Digest: e.Digest}] > routine
	})
}

// Sender returns the user and application with most of the added samples of some digests or logins, and their share.
// The share is 0 if several are responsible.
func (c *Comparison) Sender(of ...string) (state.Session, float64) {
	var added []state.Sender
	count := func(s *Step, weight float64) {
		for _, x := range s.Sessions.Senders {
			if slices.Contains(of, x.Of) {
				x.Of = ""
				x.Count = int(weight * float64(x.Count))
				added = state.AddSender(added, x)
			}
		}
	}
	count(c.Now, 1)
	count(c.Before, -Ratio(c.Now.Length, c.Before.Length))
	var total int
	for _, x := range added {
		total += max(0, x.Count)
	}

	top := Largest(added, func(x *state.Sender) float64 { return float64(x.Count - 1) }) // one sample is chance
	if share := Ratio(top.Count, total); share >= threshold.SenderShare.Value() && top.User+top.Application != "" {
		return state.Session{User: top.User, Application: top.Application}, share
	}
	return state.Session{}, 0
}
