package guard

import (
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// continuousDemand is the CPU demand, in cores, from which work may never have paused in a step. Such work can be
	// replication, which falls behind without delaying a statement here.
	continuousDemand = 0.8
	// noticeableLag is the seconds from which a replica is behind.
	noticeableLag = 1

	// jobShare of a step's CPU usage must be new and unrelated to statements to count as a background job.
	jobShare = 0.08
	// maxJobSteps cover the 20 seconds for which autoscaling also lets such a job delay statements.
	maxJobSteps = 3
	// A step can hold just the start or the end of a job, which is too little to show. Its statements then use at most
	// usualGrowth times their usual CPU time, and it is throttled for less than briefThrottling of its length.
	usualGrowth     = 1.25
	briefThrottling = 0.25
)

// withoutBackgroundBursts returns the steps without the throttling that is no reason to reject or undo a resize.
func (p Plan) withoutBackgroundBursts(steps []measure.Measured) []measure.Measured {
	steps = slices.Clone(steps)
	for i := range steps {
		if f := steps[i].Figures; f[measure.Waiting+"throttled"] > 0 && sparedStatements(&steps[i].Step) && p.sparedReplication(f) {
			steps[i].Figures = maps.Clone(f)
			steps[i].Figures[measure.Waiting+"throttled"] = 0
		}
	}
	return steps
}

// sparedStatements reports whether no statement is known to have lacked the CPU. One that waits for a lock does not.
func sparedStatements(s *measure.Step) bool {
	f := s.Figures
	v := f.Interval()
	_, hasWaits := f[measure.Load+measure.Figure(state.WaitRunQueue)]
	if !hasWaits || !v.Measured() || v.Estimated() && f[measure.Rate] >= minRateForP99 {
		return false
	}
	if f[measure.OldestRunning] >= measure.LongStatement {
		v.HasLong = s.Elapsed != nil
		if v.HasLong {
			v.Elapsed = s.Elapsed.Scaled(time.Duration(float64(s.Elapsed.Total()) / s.Seconds))
		}

		if !v.HasLong || v.Estimated() { // whatever it waits for, the limit has cost it at most the throttled time
			return !state.StatementsNeedCPU(0, v.Load(v.ThrottledTime), f[measure.CPU])
		}
	}
	t := v.Waits()
	return !state.StatementsNeedCPU(v.Load(t.CPU), v.Load(t.RunQueue), f[measure.CPU])
}

// sparedReplication reports whether a step's throttling cannot have left the instance behind its primary.
func (p Plan) sparedReplication(f measure.Figures) bool {
	if lag, known := f[measure.Lag]; known {
		return lag < noticeableLag
	}
	return p.NoUpstream || f[measure.CPU]+f[measure.Waiting+"throttled"] < continuousDemand
}

// withoutShortJobs omits the steps in which a short job, such as autovacuum, has throttled the instance beyond its
// guards. They neither pass nor fail a size: the next step decides. steps must start with some from before the change.
func withoutShortJobs(guards []crdtypes.GuardStatus, steps []measure.Measured) []measure.Measured {
	usual, known := usualCPU(steps)
	if !known {
		return steps
	}
	var kept []measure.Measured
	for len(steps) > 0 {
		n := slices.IndexFunc(steps, func(m measure.Measured) bool { return !throttledBeyond(guards, &m) })
		if n < 0 {
			n = len(steps)
		}

		n = max(n, 1)
		if !throttledBeyond(guards, &steps[0]) || !usual.isShortJob(steps[:n]) {
			kept = append(kept, steps[:n]...)
		}

		steps = steps[n:]
	}
	return kept
}

func throttledBeyond(guards []crdtypes.GuardStatus, m *measure.Measured) bool {
	return m.Figures[measure.Waiting+"throttled"] > 0 && slices.ContainsFunc(guards, func(g crdtypes.GuardStatus) bool {
		limit, err := value(&g) // Evaluate reports an invalid one
		x, known, silent := read(&g, m)
		return err == nil && known && !silent && worse(&g, x, limit)
	})
}

// cpuSplit has the cores that a step used in and outside statements. Some are always outside, as for the log.
type cpuSplit struct{ inside, outside float64 }

func cpuSplitOf(m *measure.Measured) (_ cpuSplit, known bool) {
	v := m.Figures.Interval()
	inside, hasWaits := m.Figures[measure.Load+measure.Figure(state.WaitCPU)]
	return cpuSplit{inside, max(0, m.Figures[measure.CPU]-inside)}, hasWaits && v.Measured() && !v.Estimated()
}

// usualCPU returns the medians of the steps.
func usualCPU(steps []measure.Measured) (_ cpuSplit, known bool) {
	var inside, outside []float64
	for i := range steps {
		if c, known := cpuSplitOf(&steps[i]); known {
			inside = append(inside, c.inside)
			outside = append(outside, c.outside)
		}
	}
	if len(inside) < 2 {
		return cpuSplit{}, false
	}

	slices.Sort(inside)
	slices.Sort(outside)
	middle := (len(inside) - 1) / 2
	return cpuSplit{inside[middle], outside[middle]}, true
}

// isShortJob reports whether a job explains consecutive steps. One of them may hold only its edge.
func (usual cpuSplit) isShortJob(run []measure.Measured) bool {
	edges := 0
	for i := range run {
		c, known := cpuSplitOf(&run[i])
		f := run[i].Figures
		explained := usual.outside
		if usual.inside > 0 {
			explained *= max(1, c.inside/usual.inside)
		}

		switch {
		case !known || f[measure.Lag] >= noticeableLag:
			return false
		case c.outside-explained >= jobShare*f[measure.CPU]:
		case c.inside <= usualGrowth*usual.inside && f[measure.Waiting+"throttled"] < briefThrottling:
			edges++
		default:
			return false
		}
	}
	return len(run) <= maxJobSteps && edges <= 1
}
