package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// neighbour has PostgreSQL serve beside an agent that is ready for faults, and while faults are on
// Redis, and takes what its clients notice. Redis does nothing meanwhile: what it would use is no
// price of a fault. The probe of statements is off, which has its own figures.
func (b *bench) neighbour(ctx context.Context) error {
	const (
		alone = "--probe=off"
		load  = "pgbench -S"
		short = 100 * time.Millisecond
	)
	noticed := func(a arm) error {
		ratios, err := b.inTurns(ctx, load, a)
		if err != nil {
			return err
		}

		b.figures.MedianAtLeast(load+": throughput beside "+a.name+", of without", ratios, "", 0.995)
		// Turns are too short for what is done every few seconds, and the machine too restless for a thousandth.
		return a.around(func() error {
			share, err := mooringUses(ctx, 20*time.Second)
			if err == nil {
				b.figures.AtMost("agent and keepers beside it, "+a.name+": processor time", 100*share, "% of the machine's", 0.5)
			}
			return err
		})
	}
	return underLoad(ctx, b.postgres, steadySelects, func() error {
		ratios, err := b.inTurns(ctx, load, arm{"nothing", short, 0, func(during func() error) error { return during() }})
		if err != nil {
			return err
		}

		b.figures.Noted(load+": throughput beside nothing, of without: the error of the method", "", ratios...)
		return errors.Join(
			noticed(arm{"an agent that is ready for faults", 2 * time.Second, rest, func(during func() error) error {
				return b.onRedis(ctx, func(*breaker) error { return during() }, alone)
			}}),
			b.onRedis(ctx, func(f *breaker) error {
				return noticed(arm{"a server with faults", short, short, func(during func() error) error { return f.beside(ctx, during) }})
			}, alone))
	})
}

// mooringUses returns the share of all processors' time that processes of the agent's program take in
// so much time, by the scheduler's own count (Documentation/scheduler/sched-stats.rst).
func mooringUses(ctx context.Context, d time.Duration) (float64, error) {
	ran := func() (sum time.Duration) {
		programs, _ := filepath.Glob("/proc/[0-9]*/exe") // both patterns are sound
		for _, exe := range programs {
			if path, _ := os.Readlink(exe); filepath.Base(path) != "mooring-agent" {
				continue
			}
			threads, _ := filepath.Glob(filepath.Dir(exe) + "/task/*/schedstat")
			for _, file := range threads {
				ns, _ := firstNumber(file) // none of one that has just ended
				sum += time.Duration(ns)
			}
		}
		return sum
	}
	if err := pause(ctx, time.Second); err != nil { // they have just begun
		return 0, err
	}

	before := ran()
	begun := time.Now()
	if err := pause(ctx, d); err != nil {
		return 0, err
	}

	used := ran() - before
	if used <= 0 {
		return 0, errors.New("the kernel tells of no time that the agent has run")
	}
	return float64(used) / float64(time.Since(begun)) / float64(runtime.NumCPU()), nil
}

// beside calls during while all faults are active.
func (f *breaker) beside(ctx context.Context, during func() error) (err error) {
	var uids []string
	defer func() {
		for _, uid := range uids {
			err = errors.Join(err, f.end(ctx, uid))
		}
	}()
	for _, x := range breakages {
		uid, err := f.begin(ctx, x)
		if err != nil {
			return err
		}
		uids = append(uids, uid)
	}
	return during()
}
