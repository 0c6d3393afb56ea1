package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// growthStep is one load of a series in which each has ten times the distinct statements or connections of the last.
type growthStep struct {
	size        int
	server      *dbserver.Server
	run         load
	connections int
}

// growth measures how the agent's time and memory depend on the number of distinct statements and of connections.
func (b *bench) growth(ctx context.Context) (err error) {
	var distinct, connections []growthStep
	for _, n := range []int{100, 1000, 10_000, 100_000} {
		// With the simple protocol, pgbench substitutes variables even inside a name.
		run, err := b.scripted(fmt.Sprint("distinct-", n), fmt.Sprintf(
			"\\set aid random(1, %d)\n\\set n random(1, %d)\nSELECT abalance AS of%[2]d_:n FROM pgbench_accounts WHERE aid = :aid;\n",
			accounts, n))
		if err != nil {
			return err
		}
		distinct = append(distinct, growthStep{n, b.postgres, run, busy})
	}
	for _, n := range []int{10, 100, 1000} {
		connections = append(connections, growthStep{n, b.redis, timedGet, n})
	}

	measuring, err := probe.MeasureRunTime()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, measuring.Close(), b.programs.Stop()) }()
	agent, err := b.startAgent(ctx)
	if err != nil {
		return err
	}
	var peak expense
	for _, s := range []struct {
		unit  string
		steps []growthStep
	}{{"distinct statements", distinct}, {"connections", connections}} {
		var previous float64
		for i, step := range s.steps {
			expenses, err := charge([]*rig.Process{agent}, func() (outcome, error) {
				return step.run(ctx, step.server, request{connections: step.connections, seconds: b.seconds})
			})
			if err != nil {
				return fmt.Errorf("%d %s: %w", step.size, s.unit, err)
			}
			e := expenses[0]
			each := float64(e.bpfTime+e.agentTime) / float64(e.statements)
			fmt.Printf("%6d %-19s  %6.0f statements/s  %5.0f ns per statement (%.0f in BPF)  %.1f MiB  %.1f MB of maps\n",
				step.size, s.unit, e.rate, each, e.bpfNanosecondsPerStatement(), e.residentMiB, float64(e.mapBytes)/1e6)
			if i > 0 {
				name := fmt.Sprintf("%d %s: time per statement, relative to %d", step.size, s.unit, s.steps[i-1].size)
				b.figures.AtMost(name, each/previous, "", 10)
			}
			previous = each
			peak.rate = max(peak.rate, e.rate)
			peak.residentMiB = max(peak.residentMiB, e.residentMiB)
			peak.mapBytes = max(peak.mapBytes, e.mapBytes)
		}
	}
	b.figures.Noted("highest rate", "statements/s", peak.rate)
	b.figures.AtMost("largest resident memory of the agent", peak.residentMiB, "MiB", 100)
	b.figures.AtMost("largest memory of the BPF maps", float64(peak.mapBytes)/1e6, "MB", 80)
	return nil
}
