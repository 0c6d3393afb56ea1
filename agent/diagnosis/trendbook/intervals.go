package trendbook

import (
	"maps"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// maxTick is the longest time between two ticks whose counters still give meaningful rates.
const maxTick = 2 * time.Minute

// longStatement is the age from which state.Statements.Load counts a statement while it runs.
const longStatement = time.Second

// Intervals computes the Interval and the Changes of each instance and tick. The zero value is ready for use by one
// goroutine.
type Intervals struct {
	// Resizing reports whether the agent is resizing an instance, and CPUCapped whether a cap has lowered its CPU
	// limit. Both can be nil.
	Resizing, CPUCapped func(id string) bool

	previous map[string]*tick
}

// tick is an instance at its latest tick.
type tick struct {
	sample trend.Sample
	conditions
	lastDisturbed time.Time
	// lately is the interval between the latest two readings of the usage.
	lately   state.Interval
	readings [2]time.Time
}

// Report sets Interval and Changes in a snapshot that has its time, measurements, faults and isolation.
func (iv *Intervals) Report(next *state.Snapshot) {
	if iv.previous == nil {
		iv.previous = map[string]*tick{}
	}
	for i := range next.Instances {
		iv.report(next, &next.Instances[i])
	}
	maps.DeleteFunc(iv.previous, func(_ string, t *tick) bool { return next.Time.Sub(t.sample.Time) > absentRetention })
}

func (iv *Intervals) report(next *state.Snapshot, in *state.InstanceStatus) {
	now := trend.TotalsOf(next, in)
	t := iv.previous[in.ID]
	if t == nil {
		t = &tick{sample: now}
		iv.previous[in.ID] = t
	}
	sum := trend.Between(&t.sample, &now, 0)
	v := sum.Interval()
	if sum.Statements && max(t.sample.OldestInFlight, now.OldestInFlight) >= longStatement {
		v.HasLong = true
		v.Elapsed = sum.LoadSplit
	}
	if v.Length <= 0 || v.Length > maxTick || now.Cgroup != t.sample.Cgroup {
		v = state.Interval{OOMKills: v.OOMKills, Restarted: v.Restarted}
	}
	t.setSampledWaits(&v, in)

	log := changeLog{since: t.sample.Time, now: next.Time}
	if v.Restarted {
		log.add(log.now, state.ChangeRestart, "the server restarted")
	}
	t.observe(&log, next.Faults, in, iv.CPUCapped != nil && iv.CPUCapped(in.ID))

	v.Disturbance = log.disturbance
	if in.Moving || iv.Resizing != nil && iv.Resizing(in.ID) {
		v.Disturbance |= state.DisturbedByResize
	}

	if v.Disturbed() {
		t.lastDisturbed = next.Time
	}
	t.sample = now
	v.LastDisturbed = t.lastDisturbed
	in.Interval = v
	in.Changes = log.changes
}

// setSampledWaits extends the latest rates of the sampled waits over a tick.
func (t *tick) setSampledWaits(v *state.Interval, in *state.InstanceStatus) {
	if in.UsageBefore == nil || in.Usage == nil {
		return
	}
	if readings := [2]time.Time{in.UsageBefore.Time, in.Usage.Time}; readings != t.readings {
		sum := trend.UsageBetween(in.UsageBefore, in.Usage)
		t.readings = readings
		t.lately = sum.Interval()
	}

	lately := t.lately
	extend := func(d time.Duration) time.Duration { return time.Duration(lately.Load(d) * float64(v.Length)) }
	v.IOTime = extend(lately.IOTime)
	v.IOStall = extend(lately.IOStall)
	v.HasPressure = lately.HasPressure
	if v.Throttled() || !lately.Throttled() { // otherwise the delay is from throttling that has ended
		v.RunDelay = extend(lately.RunDelay)
	}
	// The small share of a busy period must not become the large share of a quiet tick.
	if v.HasCgroup && lately.CPU > 0 && lately.ContendedShare() < state.ContendedAbove {
		v.RunDelay = min(v.RunDelay, time.Duration(float64(v.CPU)*lately.RunDelay.Seconds()/lately.CPU.Seconds()))
	}
}
