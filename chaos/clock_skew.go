package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// Clock faults change the time that an instance reads.
const Clock Family = "clock"

// maxSkew limits the offset, because a timer that was set during the fault can fire late by that much.
const maxSkew = time.Hour

func clockSkew() Kind {
	return Kind{
		Name:        "clock-skew",
		Help:        "Shifts the wall clock of a PostgreSQL or Redis server by an offset and restores it at the end. The node and other programs in the pod keep the correct time.",
		Damage:      "Stored timestamps stay incorrect, including commit times in the log. Keys that expire early are lost. Timers that are pending when the clock jumps back fire late by the offset.",
		Family:      Clock,
		Symptom:     WrongResults,
		Needs:       "clock-skew",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			acceptParam(),
			{Name: "offset", Help: "clock offset, from 1ms to 1h; a negative value sets the clock back", Required: true, Example: "5m"},
		},
		plan: planClockSkew,
	}
}

func planClockSkew(p *params) build {
	p.choice("accept", damage)
	value, given := p.values["offset"]
	offset, err := time.ParseDuration(value)
	if given && (err != nil || offset.Abs() < time.Millisecond || offset.Abs() > maxSkew) {
		p.malformed("offset", "a duration such as 5m or -30s, from 1ms to 1h in either direction")
	}

	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		// For these protocols, the agent also inspects the server's executable.
		if wire := in.Engine.Wire(); wire != state.WirePostgreSQL && wire != state.WireRedis {
			return nil, fmt.Errorf("instance %q runs %s, but clock-skew supports only PostgreSQL and Redis: other servers read the time without libc, "+
				"or use wall-clock timers that would make their threads sleep past the end of the fault", in.ID, in.Engine)
		}
		if err := checkMainProcess(in); err != nil {
			return nil, err
		}

		return []change.Change{{Class: change.Clock, Clock: &change.ClockRule{
			PID: in.MainPID, Started: in.MainStarted, Offset: offset.Truncate(time.Microsecond), Deadline: deadline,
		}}}, nil
	}
}
