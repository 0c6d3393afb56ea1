package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/agent/state"
)

// Clock is what time it is for an instance.
const Clock Family = "clock"

// maxSkew bounds for how long a server can still wait, after the fault, for a moment that it has
// reckoned by the wrong clock.
const maxSkew = time.Hour

func clockSkew() Kind {
	return Kind{
		Name:        "clock-skew",
		Help:        "The wall clock of a PostgreSQL or Redis server jumps by an offset, and back at the end; that of its node, and of other programs in its pod, stays right.",
		Damage:      "Times that it stores stay wrong, also those of commits in its log; keys that expire early are gone; and what it waits for when its clock jumps back comes later by the offset.",
		Family:      Clock,
		Needs:       "clock-skew",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			acceptParam(),
			{Name: "offset", Help: "how far the clock is ahead, or with a minus behind, from 1ms to 1h", Required: true, Example: "5m"},
		},
		plan: planClockSkew,
	}
}

func planClockSkew(p *params) build {
	p.choice("accept", damage)
	value, given := p.values["offset"]
	offset, err := time.ParseDuration(value)
	if given && (err != nil || offset.Abs() < time.Millisecond || offset.Abs() > maxSkew) {
		p.malformed("offset", "a duration such as 5m or -30s, from 1ms to 1h either way")
	}
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		// Of the others it is the program that tells, on the node.
		if wire := in.Engine.Wire(); wire != state.WirePostgreSQL && wire != state.WireRedis {
			return nil, fmt.Errorf("instance %q is a server of %s, whose clock cannot be wrong alone: such servers have the kernel wake their threads at a time of day, "+
				"so that these would sleep beyond the end of the fault, or they read the time without libc; it is for PostgreSQL and Redis", in.ID, in.Engine)
		}
		if err := knowsServer(in); err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Clock, Clock: &change.ClockRule{
			PID: in.MainPID, Started: in.MainStarted, Offset: offset.Truncate(time.Microsecond), Deadline: deadline,
		}}}, nil
	}
}
