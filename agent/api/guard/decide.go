package guard

import (
	"errors"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/ordering"
)

const (
	// Baseline is the period before a change from which relative guard limits are computed.
	Baseline = time.Minute
	// Lookback is how long agents keep individual steps.
	Lookback = 8 * time.Minute
	// StepEstimate is the typical time from a change until a complete step has been measured.
	StepEstimate = 15 * time.Second
	// maxGap is how long a soak may have no measurements before the resize is rolled back.
	maxGap = 2 * time.Minute
	// maxUnmeasuredEnd is how much of the end of a soak may lack measurements, because the last step is
	// still incomplete.
	maxUnmeasuredEnd = 2 * MinWindow
)

// Plan describes how the resize of one instance is monitored.
type Plan struct {
	// Soak is the user's soak, or nil for the defaults.
	Soak *crdtypes.Soak
	// LowersCPU and LowersMemory are set for gradual decreases.
	LowersCPU, LowersMemory bool
	// NoUpstream is set if the instance replicates from no other, so that work outside statements is never urgent.
	NoUpstream bool
}

// Monitored reports whether the new size must be verified with measurements.
func (p Plan) Monitored() bool { return p.Soak != nil || p.LowersCPU || p.LowersMemory }

// Duration is the minimum time for which the instance is monitored at its final size.
func (p Plan) Duration() (time.Duration, error) {
	switch {
	case p.Soak != nil:
		return p.Soak.Duration.Parse()
	case p.LowersMemory:
		return MemoryDuration, nil
	}
	return 0, nil
}

// ErrNoBaseline means that the instance has no measurements from the Baseline period.
var ErrNoBaseline = errors.New("no measurements from the last minute are available to check the guards")

// BaselineViolation means that the instance violates a guard before it is resized.
type BaselineViolation struct {
	Figure  crdtypes.GuardFigure
	Message string
	// Default is set if the guard is one of the DefaultLimits.
	Default bool
}

func (v *BaselineViolation) Error() string { return v.Message }

// Guards resolves the user's limits against the baseline. If none applies to the instance, a decrease gets the
// DefaultLimits. The error is ErrNoBaseline, a *BaselineViolation, or the reason why a limit cannot be monitored.
func (p Plan) Guards(baseline []measure.Measured, now time.Time) ([]crdtypes.GuardStatus, error) {
	if p.Monitored() && len(baseline) == 0 {
		return nil, ErrNoBaseline
	}
	if p.Soak != nil {
		if guards, err := p.resolve(p.Soak.Limits, false, baseline, now); err != nil || len(guards) > 0 {
			return guards, err
		}
	}
	if !p.LowersCPU && !p.LowersMemory {
		return nil, nil
	}
	return p.resolve(DefaultLimits(baseline, p.LowersCPU, p.LowersMemory), true, baseline, now)
}

func (p Plan) resolve(
	limits []crdtypes.GuardLimit, defaults bool, baseline []measure.Measured, now time.Time,
) ([]crdtypes.GuardStatus, error) {
	var guards []crdtypes.GuardStatus
	start := now.Add(-Baseline)
	for i := range limits {
		g, applies, err := NewGuard(&limits[i], baseline)
		if err != nil {
			return nil, err
		}
		if !applies {
			continue
		}

		v, err := Evaluate(&g, p.withoutBackgroundBursts(baseline), start, start, now)
		if err != nil {
			return nil, err
		}
		if v.Broken != "" {
			return nil, &BaselineViolation{Figure: g.Figure, Message: v.Broken, Default: defaults}
		}
		guards = append(guards, g)
	}
	return guards, nil
}

// Observation contains the inputs of Decide for an instance at its current size.
type Observation struct {
	Plan Plan
	// Guards come from Plan.Guards. Decide records the worst values and the violations in them.
	Guards []crdtypes.GuardStatus
	// Since is when the instance got this size, and Final is set if no further step follows.
	Since time.Time
	Final bool
	// MinDuration extends the soak of the final size. If the Plan is not monitored, only this time has to pass.
	MinDuration time.Duration
	// Steps are the measurements since From, in order. Those of the Baseline before it show what is usual.
	Steps []measure.Measured
	// HistoryStart is when the agent started measuring, so that a restarted agent has time to measure again. It is
	// zero if the agent could not be queried: the length of a gap is then unknown, and the caller's timeout applies.
	HistoryStart time.Time
	// FaultEnded is the end of the last fault on the instance, if any.
	FaultEnded time.Time
}

// From is the start of the period for which Decide needs measurements.
func (o *Observation) From(now time.Time) time.Time {
	return ordering.Latest(o.Since, now.Add(-Lookback))
}

// Action is what a resize does next.
type Action string

// The results of Decide.
const (
	Wait     Action = "Wait"
	NextStep Action = "NextStep"
	Verified Action = "Verified"
	RollBack Action = "RollBack"
)

// Decision is an Action with its reasons.
type Decision struct {
	Action Action
	// Violation describes the violated guards. A RollBack without one is due to missing measurements.
	Violation string
	// Gap is how long there have been no measurements.
	Gap time.Duration
	// Duration is the minimum time at this size.
	Duration time.Duration
}

// Decide returns the next action for an instance that is being monitored. It fails only for an invalid soak or guard.
func Decide(o *Observation, now time.Time) (Decision, error) {
	d := Decision{Action: Wait}
	if o.Final {
		duration, err := o.Plan.Duration()
		if err != nil {
			return d, err
		}
		d.Duration = max(duration, o.MinDuration)
	}

	// A step that overlaps a fault, or the cache shrink before a memory decrease, is slow for another reason.
	start := o.FaultEnded
	if o.Plan.LowersMemory {
		start = ordering.Latest(start, o.Since)
	}

	steps := o.Plan.withoutBackgroundBursts(o.Steps)
	if o.Plan.LowersCPU && o.Plan.Soak == nil {
		steps = withoutShortJobs(o.Guards, steps)
	}

	steps = slices.DeleteFunc(steps, func(m measure.Measured) bool { return m.Start.Before(start) })
	a, err := Assess(o.Guards, steps, o.Since, now)
	if err != nil {
		return d, err
	}

	d.Violation = a.Broken
	timeOnly := !o.Plan.Monitored()
	if !timeOnly {
		d.Gap = now.Sub(ordering.Latest(a.Until, o.HistoryStart))
	}

	measured := a.Enough && a.Until.Sub(o.Since) >= d.Duration-maxUnmeasuredEnd
	switch {
	case d.Violation != "", d.Gap > maxGap && !o.HistoryStart.IsZero():
		d.Action = RollBack
	case now.Sub(o.Since) < d.Duration, !timeOnly && !measured:
	case o.Final:
		d.Action = Verified
	default:
		d.Action = NextStep
	}
	return d, nil
}
