package comparison

import (
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// cause is a kind of statement time. Those before ownCauses are the server's own.
type cause int

const (
	onCPU cause = iota
	onDisk
	asleep
	queued
	throttled
	unattributed
	contended
	onClient
	causes

	ownCauses = contended
)

func (c cause) String() string {
	return [causes]string{"cpu", "disk", "asleep", "queued", "throttled", "unattributed", "contended", "client"}[c]
}

// cost is a sum of calls.
type cost struct {
	calls   float64
	timed   float64
	errors  float64
	rows    float64
	seconds [causes]float64
}

func costOf(s *agentpb.StepCost) cost {
	return cost{
		calls:  float64(s.GetCalls()),
		timed:  float64(s.GetTimed()),
		errors: float64(s.GetErrors()),
		rows:   float64(s.GetRows()),
		seconds: [causes]float64{
			onCPU:        float64(s.GetCpu()),
			onDisk:       float64(s.GetDisk()),
			asleep:       float64(s.GetAsleep()),
			queued:       float64(s.GetQueued()),
			throttled:    float64(s.GetThrottled()),
			unattributed: float64(s.GetUnattributed()),
			contended:    float64(s.GetContended()),
			onClient:     float64(s.GetClient()),
		},
	}
}

func (c cost) combine(o cost, f func(a, b float64) float64) cost {
	c.calls = f(c.calls, o.calls)
	c.timed = f(c.timed, o.timed)
	c.errors = f(c.errors, o.errors)
	c.rows = f(c.rows, o.rows)
	for i := range c.seconds {
		c.seconds[i] = f(c.seconds[i], o.seconds[i])
	}
	return c
}

func (c cost) plus(o cost) cost {
	return c.combine(o, func(a, b float64) float64 { return a + b })
}

func (c cost) minus(o cost) cost {
	return c.combine(o, func(a, b float64) float64 { return max(0, a-b) })
}

// perCall counts a call that has not ended as one, so that a hang is slow and not absent.
func (c cost) perCall(of ...cause) float64 {
	var seconds float64
	for _, x := range of {
		seconds += c.seconds[x]
	}
	return seconds / max(1, c.timed)
}

// A callTime returns the seconds of a call.
type callTime func(cost) float64

func (c cost) own() float64 { return c.awake() + c.perCall(asleep) }

func (c cost) awake() float64 { return c.work() + c.perCall(queued, throttled) }

// work omits the waits that grow with the load.
func (c cost) work() float64 { return c.perCall(onCPU, onDisk, unattributed) }

func (c cost) outside() float64 { return c.perCall(contended, onClient) }

// describe converts the calls of a period of the given seconds.
func (c cost) describe(seconds float64, errorsKnown bool) query.Cost {
	described := query.Cost{
		Calls:          uint64(c.calls),
		CallsPerSecond: c.calls / max(1, seconds),
		OwnSeconds:     c.own(),
		OutsideSeconds: c.outside(),
		RowsPerCall:    c.rows / max(1, c.timed),
	}
	if errorsKnown {
		described.Errors = new(uint64(c.errors))
	}
	return described
}

// usage is the cost of a statement in each slice of a period. The zero value is ready for use.
type usage struct {
	cost
	slices map[int64]cost
	// earlierMean is the mean of its calls before the first slice, or 0.
	earlierMean float64
}

func (u *usage) add(slice int64, c cost) {
	if u.slices == nil {
		u.slices = map[int64]cost{}
	}
	u.slices[slice] = u.slices[slice].plus(c)
	u.cost = u.plus(c)
}

func (u *usage) addAll(o *usage) {
	for slice, c := range o.slices {
		u.add(slice, c)
	}
}

// series returns the slices that have timed or running calls, in order.
func (u *usage) series() []cost {
	var all []cost
	for _, slice := range slices.Sorted(maps.Keys(u.slices)) {
		c := u.slices[slice]
		if c.timed > 0 || c.own() >= 1 {
			all = append(all, c)
		}
	}
	return all
}

const (
	// A mean needs minSlices, and either minCalls or minBusySeconds.
	minSlices      = 3
	minCalls       = 20
	minBusySeconds = 10
)

// suffices reports whether the mean is meaningful.
func (u *usage) suffices() bool {
	return len(u.slices) >= minSlices && (u.timed >= minCalls || u.own()*max(1, u.timed) >= minBusySeconds)
}
