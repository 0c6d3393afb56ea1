package evidence

import (
	"math"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

const (
	// spreads is the usual variation below the lower quartile, in its distances from the median. Random arrivals exceed it
	// in one of 300 steps.
	spreads = 3
	// deviations is that variation in standard deviations, while there are too few steps to measure it.
	deviations = 2
	// minMissing is the number of calls by which the edges of a step can change its count.
	minMissing = 2
	// straySegments is how many segments a second the probe and health checks may cause.
	straySegments = 1
)

// traffic notices calls that no longer arrive. While their connections stay open, the server cannot tell clients that
// have no work from clients that cannot reach it.
type traffic struct {
	calls, connections, segments series
	// previous is not in the series yet, because a drop may have started within it.
	previous level
	started  bool
	// since is when calls started to be missing, or zero. usual is from before that.
	since time.Time
	usual level
	// left is true if the missing calls are those of clients that have closed their connections.
	left bool
}

// level is the traffic of a calm step. floor is the lowest rate of calls that its variation explains.
type level struct{ calls, floor, connections, segments float64 }

// change takes the next step, and returns a verdict while calls are missing.
func (t *traffic) change(s *period.Step) state.Verdict {
	if !s.Statements {
		return state.Verdict{}
	}

	now := level{
		calls: period.CallRate(s), connections: float64(s.Connections), segments: s.Rate(uint64(max(0, s.Activity.Segments))),
	}
	if t.since.IsZero() || now.calls >= t.usual.floor || s.End().Sub(t.since) > t.patience(now) {
		t.usual = t.baseline(s)
		t.since = time.Time{}
		// A coarse step is not comparable with the variation of fine ones.
		if now.calls < t.usual.floor && (s.Length <= trend.MaxGap || t.silent(now)) {
			t.since = s.Start
		}
	}

	t.learn(now)
	t.left = !t.since.IsZero() && t.clientsLeft(now)
	if t.since.IsZero() || t.left {
		return state.Verdict{}
	}
	return fewerCalls(t.usual.calls, now.calls, t.since)
}

// learn extends the baseline. A short one starts again with the load, because the steps before that are not variation.
func (t *traffic) learn(now level) {
	if t.calls.added < keptSteps/2 && now.calls > 2*max(t.calls.highest(), t.previous.calls) {
		*t = traffic{}
	} else if t.started {
		t.calls.add(t.previous.calls)
		t.connections.add(t.previous.connections)
		t.segments.add(t.previous.segments)
	}
	t.previous = now
	t.started = true
}

func (t *traffic) baseline(s *period.Step) (usual level) {
	low, median := t.calls.quartiles()
	usual.calls = median
	usual.floor = low - max(spreads*(median-low), threshold.DoubtDrop.Value()*low, minMissing/s.Length.Seconds())
	if t.calls.added < keptSteps/3 { // a few steps can be similar by chance, so assume that work arrives at random
		perWork := max(1, period.Ratio(period.CallRate(s), period.WorkRate(s)))
		usual.floor = min(usual.floor, median-deviations*math.Sqrt(median*perWork/s.Length.Seconds()))
	}
	_, usual.connections = t.connections.quartiles()
	_, usual.segments = t.segments.quartiles()
	return usual
}

// clientsLeft reports whether connections have closed along with the missing calls, and nobody tries to open others.
// A client that is cut off cannot close its connection. One that only cannot open another looks the same, and just the
// controller can tell it from one that has finished.
func (t *traffic) clientsLeft(now level) bool {
	if t.usual.segments == 0 {
		return false // with host networking, attempts to connect are not measured
	}
	remaining := period.Share(now.calls, t.usual.calls)
	closed := period.Share(t.usual.connections-now.connections, t.usual.connections)
	return 2*closed >= 1-remaining && now.segments <= 2*remaining*t.usual.segments+straySegments
}

// silent reports whether at most health checks are left.
func (t *traffic) silent(now level) bool {
	return now.calls < min(threshold.ServingRate.Value(), t.usual.calls/2)
}

// patience returns how long it takes for a lower rate to become the usual one.
func (t *traffic) patience(now level) time.Duration {
	if t.silent(now) {
		return threshold.UsualAfter.Time()
	}
	return keptSteps * trend.Step
}
