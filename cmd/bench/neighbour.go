package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// neighbour has PostgreSQL serve beside an agent that is ready for faults, and while faults are on
// Redis, and takes what its clients notice. Redis does nothing meanwhile: what it would use is no
// price of a fault. The probe of statements is off, which has its own figures.
func (b *bench) neighbour(ctx context.Context) error {
	const alone = "--probe=off"
	ready := b.noticed(ctx, "an agent that is ready for faults", func(_ int, load func() (outcome, error)) (o outcome, err error) {
		err = b.onRedis(ctx, func(*breaker, int) error {
			time.Sleep(3 * time.Second) // its start, and its first look at everything, are no price of that
			o, err = load()
			return err
		}, alone)
		return o, err
	})
	return errors.Join(ready, b.onRedis(ctx, func(f *breaker, _ int) error {
		return b.noticed(ctx, "a server with faults", func(round int, load func() (outcome, error)) (outcome, error) {
			return f.beside(ctx, round, load)
		})
	}, alone))
}

// noticed compares a load by itself with the same one beside something, in turns.
func (b *bench) noticed(ctx context.Context, what string, beside func(round int, load func() (outcome, error)) (outcome, error)) error {
	if _, err := selectOnly(ctx, b.postgres, request{connections: busy, seconds: 1}); err != nil { // warms the caches
		return err
	}
	load := func() (outcome, error) {
		return selectOnly(ctx, b.postgres, request{connections: busy, seconds: b.seconds})
	}
	var throughput, cpu []float64
	for i := range b.pairs {
		var rounds [2]outcome
		for _, n := range [][2]int{{0, 1}, {1, 0}}[i%2] {
			var err error
			if n == 0 {
				rounds[n], err = load()
			} else {
				rounds[n], err = beside(i, load)
			}
			if err != nil {
				return err
			}
			time.Sleep(rest)
		}
		each := func(o outcome) float64 { return o.cpu.Seconds() / float64(o.statements) }
		throughput, cpu = append(throughput, rounds[1].rate/rounds[0].rate), append(cpu, each(rounds[1])/each(rounds[0]))
		fmt.Printf("pgbench -S %d:  without %.0f/s %.2f us  beside %s %.0f/s %.2f us\n", i+1,
			rounds[0].rate, 1e6*each(rounds[0]), what, rounds[1].rate, 1e6*each(rounds[1]))
	}
	b.figures.MedianAtLeast("pgbench -S: throughput beside "+what+", of without", throughput, "", 0.995)
	b.figures.MedianAtMost("pgbench -S: processor time a statement beside "+what+", of without", cpu, "", 1.005)
	return nil
}

// beside runs a load while a fault of each row is in force.
func (f *breaker) beside(ctx context.Context, round int, load func() (outcome, error)) (o outcome, err error) {
	var uids []string
	defer func() {
		for _, uid := range uids {
			err = errors.Join(err, f.end(ctx, uid))
		}
	}()
	for _, row := range breakages() {
		uid := fmt.Sprintf("%s-beside-%d", row[0].kind, round)
		began, err := f.begin(ctx, uid, row[0])
		if err != nil {
			return o, err
		}
		if !began {
			return o, fmt.Errorf("begin %s: %s", uid, f.why)
		}
		uids = append(uids, uid)
	}
	return load()
}
