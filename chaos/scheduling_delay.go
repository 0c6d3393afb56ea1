package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// minStall is much longer than the time to freeze and thaw a server.
	minStall = 10 * time.Millisecond
	maxStall = time.Second
	maxEvery = 10 * time.Second
)

func schedulingDelay() Kind {
	return Kind{
		Name:        "scheduling-delay",
		Help:        "Pauses all threads of the instance briefly at regular intervals, to simulate an overcommitted host.",
		Family:      Process,
		Symptom:     UnreadRequests,
		Needs:       "freeze",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "delay", Help: "length of each pause, from 10ms to 1s", Required: true, Example: "50ms"},
			{
				Name:     "every",
				Help:     "interval between the starts of two pauses, from twice the delay to 10s",
				Required: true,
				Example:  "500ms",
			},
		},
		plan: planSchedulingDelay,
	}
}

func planSchedulingDelay(p *params) build {
	delay := p.duration("delay", minStall, maxStall)
	// If the delay is invalid, accept any interval that could be valid.
	every := p.duration("every", 2*max(delay, minStall), maxEvery)
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		if err := checkFreezer(t); err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Stall, Stall: &change.StallRule{File: t.Freezer, For: delay, Every: every}}}, nil
	}
}
