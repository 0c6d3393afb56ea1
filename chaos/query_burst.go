package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// maxSessions and maxRate limit the cost of generating the load on the node.
	maxSessions = 100
	maxRate     = 5_000
)

func queryBurst() Kind {
	return Kind{
		Name: "query-burst",
		Help: "Runs one small statement repeatedly, in addition to the client load. The statement reads no user data and changes nothing. " +
			"The sessions log in with the active probe's account, which must allow that many sessions plus one.",
		Family:      Connections,
		Symptom:     MeasuredSymptom,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "rate", Help: "maximum statements per second across all sessions, from 1 to 5000", Default: "100", Example: "1000"},
			{Name: "sessions", Help: "number of concurrent sessions, from 1 to 100", Default: "1", Example: "8"},
			{Name: "weight", Default: "light", Example: "heavy", Help: "light reads one row of a system table (Redis: PING); heavy " +
				"computes 10,000 hashes (Redis: INFO) and requires a CPU limit on the instance"},
		},
		plan: planQueryBurst,
	}
}

func planQueryBurst(p *params) build {
	rate := p.integer("rate", 1, maxRate)
	sessions := p.integer("sessions", 1, maxSessions)
	heavy := p.choice("weight", "light", "heavy") == "heavy"
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := checkLogin(t); err != nil {
			return nil, err
		}
		if heavy && t.CPUMillicores == 0 {
			return nil, fmt.Errorf("instance %q has no CPU limit, so heavy statements would take CPU time from the rest of the node: set a CPU limit, or use weight=light", t.Instance.ID)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Statements,
			PID:      t.Instance.MainPID, Life: t.Instance.MainPID,
			Count: sessions, Rate: rate, Heavy: heavy,
			Deadline: deadline,
		}}}, nil
	}
}
