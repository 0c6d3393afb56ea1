package chaos

import (
	"fmt"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func threadLimit() Kind {
	return Kind{
		Name:        "thread-limit",
		Help:        "Prevents the instance from starting more threads or processes. For many servers, this blocks new connections.",
		Family:      Threads,
		Symptom:     FailedLogins,
		Needs:       "thread-limit",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "spare",
				Help:    "number of additional threads allowed, from 0 to 100000; each exec probe in the container needs a few",
				Default: "0",
				Example: "5",
			},
			exitParam(),
		},
		plan: planThreadLimit,
	}
}

func planThreadLimit(p *params) build {
	spare := p.integer("spare", 0, 100_000)
	p.choice("accept", none, damage)
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		c := t.Controls.Threads
		if c.Err != nil {
			return nil, fmt.Errorf("cannot limit the threads of instance %q: %w", t.Instance.ID, c.Err)
		}
		if c.Limit > 0 && c.Used+spare >= c.Limit {
			return nil, fmt.Errorf("instance %q has %d threads and a limit of %d, so allowing %d more has no effect: specify a lower value for spare",
				t.Instance.ID, c.Used, c.Limit, spare)
		}
		c.File.New = strconv.FormatInt(c.Used+spare, 10)
		return []change.Change{{Class: change.File, File: &c.File}}, nil
	}
}
