package main

import (
	"context"
	"time"
)

// nothingHappens measures what the controller costs while agents only say that they are there.
func (m *measurement) nothingHappens(ctx context.Context) error {
	c := m.leader

	// What the start left to do is not what is measured.
	if err := rest(ctx, m.quiet/4); err != nil {
		return err
	}
	before, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := rest(ctx, m.quiet); err != nil {
		return err
	}
	after, err := m.costs(ctx, c)
	if err != nil {
		return err
	}
	seconds := time.Since(begun).Seconds()
	m.most("CPU time of the idle controller", (after.cpu-before.cpu)/seconds, "cores", 0.3)
	m.most("resident memory of the controller", after.memory/(1<<20), "MiB", 300)
	m.most("writes to the API server by anybody", (after.writes-before.writes)/seconds, "per s", 20)
	return nil
}

type costs struct{ cpu, memory, writes float64 }

func (m *measurement) costs(ctx context.Context, c *instance) (costs, error) {
	own, err := scrape(ctx, c.metrics)
	if err != nil {
		return costs{}, err
	}

	server, err := m.api.Kubectl(ctx, "get", "--raw", "/metrics")
	if err != nil {
		return costs{}, err
	}

	out := costs{cpu: sum(own, "process_cpu_seconds_total"), memory: sum(own, "process_resident_memory_bytes")}
	for _, verb := range []string{"POST", "PUT", "PATCH", "APPLY", "DELETE"} {
		out.writes += sum(server, "apiserver_request_total", `verb="`+verb+`"`)
	}
	return out, nil
}
