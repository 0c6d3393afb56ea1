package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// aftermath is how long a start is still watched after its first pass, because periodic work begins then.
const aftermath = 10 * time.Second

// A startCost is what a controller used from its start until the end of its first pass.
type startCost struct {
	lists   string
	cpuTime time.Duration
	// peakBytes is that of the cgroup. residentBytes also has the pages of the program, which the machine had cached.
	peakBytes, residentBytes float64
	untilAgents, untilCalm   time.Duration
}

// start replaces the leader with a new controller, while jobs come and go.
func (m *measurement) start(ctx context.Context, streaming bool) (startCost, error) {
	cost := startCost{lists: "without streaming lists"}
	if streaming {
		cost.lists = "with streaming lists"
	}

	if m.leader != nil {
		err := m.leader.Stop(patience)
		if err != nil {
			return cost, err
		}
	}

	m.bank.front.Streaming.Store(streaming)
	stopJobs := m.bank.runJobs(ctx)
	defer stopJobs()

	err := m.firstPass(ctx, &cost)
	if err != nil {
		return cost, err
	}

	err = rest(ctx, aftermath)
	if err != nil {
		return cost, err
	}

	cost.peakBytes, err = m.leader.peakBytes()
	if err != nil {
		return cost, err
	}

	cost.residentBytes, err = highest(m.leader.PID())
	m.say("started %s in %.0f s: %.1f s of CPU time, %.0f MiB", cost.lists, cost.untilCalm.Seconds(), cost.cpuTime.Seconds(),
		cost.peakBytes/mebibyte)
	return cost, err
}

func (m *measurement) firstPass(ctx context.Context, cost *startCost) (err error) {
	// Otherwise chance decides whether the cgroup is charged for the program's pages.
	_, err = os.ReadFile(filepath.Join(m.bin, controllerName))
	if err != nil {
		return err
	}

	begun := time.Now()
	epoch := m.epoch()

	m.leader, err = m.controller(fmt.Sprint("controller-", len(m.containers)))
	if err != nil {
		return err
	}

	err = m.awaitAgents(ctx, epoch)
	if err != nil {
		return err
	}
	cost.untilAgents = time.Since(begun)

	err = m.awaitCalm(ctx, m.leader)
	if err != nil {
		return err
	}
	cost.untilCalm = time.Since(begun)

	cost.cpuTime, err = m.leader.cpuTime()
	return err
}

// restart adds a start with streaming lists to the first one, and records both.
func (m *measurement) restart(ctx context.Context, goalMiB float64) error {
	cost, err := m.start(ctx, true)
	if err != nil {
		return err
	}

	m.starts = append(m.starts, cost)
	for _, s := range m.starts {
		m.most("peak memory at a start "+s.lists, s.peakBytes/mebibyte, "MiB", goalMiB)
		m.note("the same with the program's cached pages", s.residentBytes/mebibyte, "MiB")
		m.note("CPU time of that start", s.cpuTime.Seconds(), "s")
		m.note("until each agent had its policy", s.untilAgents.Seconds(), "s")
		m.note("until the end of the first pass", s.untilCalm.Seconds(), "s")
	}
	return nil
}

func (m *measurement) usualStart(ctx context.Context) error {
	err := m.restart(ctx, 300)
	if err != nil {
		return err
	}

	*m.usualStarts = m.starts
	m.most("from the first start until each agent had its policy", m.starts[0].untilAgents.Seconds(), "s", 10)
	return nil
}

func (m *measurement) largeStart(ctx context.Context) error {
	err := m.restart(ctx, 1024)
	if err != nil {
		return err
	}

	for i, usual := range *m.usualStarts {
		ratio := m.starts[i].cpuTime.Seconds() / usual.cpuTime.Seconds()
		m.most("CPU time of a start "+usual.lists+", against a fifth of the nodes", ratio, "times", 6)
	}
	return nil
}
