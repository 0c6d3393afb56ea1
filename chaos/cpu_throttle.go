package chaos

import (
	"fmt"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func cpuThrottle() Kind {
	return Kind{
		Name:        "cpu-throttle",
		Help:        "Lowers the instance's CPU limit to simulate a noisy neighbor.",
		Family:      CPU,
		Symptom:     MeasuredSymptom,
		actions:     []action{lowerCPU},
		Needs:       "resize",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "cpu", Help: "CPU limit during the fault, from 0.1 to 1024 and below the current limit", Required: true, Example: "0.5"},
			{
				Name:    "period",
				Help:    "CPU quota period, which must be 100ms; use scheduling-delay for longer pauses",
				Default: "100ms",
				Example: "100ms",
			},
		},
		plan: planCPUThrottle,
	}
}

// quotaPeriod is the CPU quota period, and minMillicores is the lowest allowed limit in millicores.
//
// Before Linux 6.18, a process can be throttled inside the kernel. During a fork or an exit, it holds
// cgroup_threadgroup_rwsem. A container runtime that moves a process between cgroups then waits for that
// lock, and every fork on the node waits for the runtime. A fault must therefore not throttle for longer
// than ordinary pod limits do.
//
// A shorter period is also unsafe. If its timer falls behind, the kernel increases the period and the
// quota (sched_cfs_period_timer in kernel/sched/fair.c). The agent would take that for a change by
// another program and would not roll the limit back.
const (
	quotaPeriod   = 100 * time.Millisecond
	minMillicores = 100
)

func planCPUThrottle(p *params) build {
	millicores := p.thousandths("cpu", minMillicores, 1_024_000)
	if d, err := time.ParseDuration(p.values["period"]); err != nil || d != quotaPeriod {
		p.malformed("period", "100ms, because longer throttling can stall the whole node; use scheduling-delay for longer pauses that affect only the instance")
	}

	return func(t Target, _ time.Duration) ([]change.Change, error) {
		c := t.Controls.CPU
		if c.Err != nil {
			return nil, fmt.Errorf("cannot limit the CPU time of instance %q: %w", t.Instance.ID, c.Err)
		}
		if millicores >= c.Millicores {
			return nil, fmt.Errorf("instance %q is already limited to %dm CPU, so a limit of %dm has no effect: specify a lower value",
				t.Instance.ID, c.Millicores, millicores)
		}

		c.File.New = strconv.FormatInt(millicores*quotaPeriod.Microseconds()/1000, 10)
		switch {
		case t.Instance.Cgroup.Version == 2:
			c.File.New += " " + strconv.FormatInt(quotaPeriod.Microseconds(), 10)
		case c.PeriodMicros != quotaPeriod.Microseconds():
			return nil, fmt.Errorf("the CPU quota period of instance %q is %v, but this fault requires %v and cannot change the period on cgroup v1: change it where the instance's limits are configured",
				t.Instance.ID, time.Duration(c.PeriodMicros)*time.Microsecond, quotaPeriod)
		}
		return []change.Change{{Class: change.File, File: &c.File}}, nil
	}
}
