package autoscale

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

// sampleOf converts the interval between two statuses of an instance.
func sampleOf(v state.Interval, before, in *state.InstanceStatus) sizing.Sample {
	s := sizing.Sample{
		Fault: v.Disturbance&state.DisturbedByFault != 0, Resizing: v.Disturbance&state.DisturbedByResize != 0,
	}
	if !v.Measured() || in.Resources.CPUUsage == 0 { // usage stays 0 without CPU accounting
		return s
	}

	r := &in.Resources
	s.Length = v.Length
	s.Isolation = isolationOf(before.Isolation, in.Isolation)
	s.CPULimit = r.CPUMillicores
	s.CPUUsed = int64(1000 * v.Load(v.CPU))
	s.CPUThrottled = int64(1000 * v.Load(v.ThrottledTime))
	s.MemoryLimit = r.MemoryLimitBytes
	s.MemoryUsed = r.MemoryUsageBytes
	s.Memory = sizing.Memory{Unreclaimable: r.MemoryInUseBytes, WorkingSet: r.MemoryUsageBytes, Cache: sizing.CacheSize(in)}
	if in.Usage != nil && in.Usage.Group != nil {
		s.WorkingSet = in.Usage.Group.WorkingSetBytes
	}

	if in.Active != nil && in.Active.Cache != nil {
		s.Server = *in.Active.Cache
	}

	// Distributed engines also work for the statements of other servers.
	s.StatementsKnown = v.HasStatements && in.Engine != state.OceanBase && in.Engine != state.TiKV
	s.Statements = v.Calls
	s.Finished = v.Finished().Waits()
	s.Waits = waitsOf(v, before.Statements, in.Statements)
	blocked := min(s.Waits.Unknown, reportedWaiters(in.Sessions))
	s.Waits.Asleep += blocked
	s.Waits.Unknown -= blocked
	return s
}

// reportedWaiters returns the number of sessions that wait for a lock according to the server.
func reportedWaiters(s *state.Sessions) float64 {
	if s == nil || s.Blocking == nil || s.Blocking.Guess {
		return 0
	}
	return float64(s.Blocking.Waiting)
}

// waitsOf omits maintenance statements, because only their effect on the others is a reason to grow.
func waitsOf(v state.Interval, before, now *state.Statements) sizing.Waits {
	v = withoutMaintenance(v, before, now)
	t := v.Waits()
	var unknown time.Duration
	if v.HasLong {
		unknown = t.Unattributed // the counters show neither CPU nor disk time for it
	}
	return sizing.Waits{
		OnCPU: v.Load(t.CPU), ForCPU: v.Load(t.RunQueue),
		Disk: v.Load(t.Disk), Client: v.Load(t.Client), Asleep: v.Load(t.Asleep), Unknown: v.Load(unknown),
	}
}

// isolationOf returns how neighbors, caps and I/O limits affected an instance between two statuses.
func isolationOf(was, is *state.Isolation) sizing.Isolation {
	if is == nil {
		return sizing.Isolation{}
	}

	i := sizing.Isolation{
		Capped:    is.Capped || was != nil && was.Capped,
		AtIOLimit: was != nil && timeAtLimits(is) > timeAtLimits(was),
	}
	for _, n := range is.Neighbors {
		if n.Until.IsZero() && !n.Suspected {
			i.CPUNeighbor = i.CPUNeighbor || n.Resource == state.SharedCPU
			i.NoisyNeighbor = i.NoisyNeighbor || n.Resource != state.SharedCPU
		}
	}
	return i
}

func timeAtLimits(i *state.Isolation) (total time.Duration) {
	for _, limit := range i.Limits {
		total += limit.AtLimit
	}
	return total
}
