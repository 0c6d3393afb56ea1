package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// floorRatioGoals has the most CPU that the hooks may take relative to the floor, by the name of the load.
var floorRatioGoals = map[string]float64{"PostgreSQL": 1.8, "Redis": 1.4}

// hookLoad is a server at full speed.
type hookLoad struct {
	name   string
	server *dbserver.Server
	client steady
}

// hooks measures the share of each server's CPU that it spends in the agent's hooks, and compares that with the floor.
func (b *bench) hooks(ctx context.Context) error {
	if b.baseline != "" {
		older, err := b.withBaseline()
		if err != nil {
			return err
		}
		err = older.hookShares(ctx, func(l hookLoad, shares []float64) {
			b.figures.Noted(l.name+": CPU in the hooks, baseline", "%", shares...)
		})
		if err != nil {
			return err
		}
	}

	ours := map[string][]float64{}
	err := b.hookShares(ctx, func(l hookLoad, shares []float64) {
		ours[l.name] = shares
		b.figures.Noted(l.name+": CPU in the hooks", "%", shares...)
	})
	if err != nil {
		return err
	}

	for _, l := range b.floorLoads() {
		p, err := b.floorProfile(ctx, l)
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		fmt.Printf("%s with the floor: %s", l.name, p)
		b.figures.Noted(l.name+": CPU in the floor's hooks", "%", p.shares(b.pairs)...)
		var ratios []float64
		for _, share := range ours[l.name] {
			ratios = append(ratios, share/p.shares(1)[0])
		}
		b.figures.MedianAtMost(l.name+": CPU in the hooks, relative to the floor", ratios, "x", floorRatioGoals[l.name])
	}
	return nil
}

// floorLoads returns the servers whose protocols the floor knows.
func (b *bench) floorLoads() []hookLoad {
	return []hookLoad{{"PostgreSQL", b.postgres, steadySelects}, {"Redis", b.redis, steadyGets}}
}

func (b *bench) hookShares(ctx context.Context, report func(hookLoad, []float64)) (err error) {
	loads := b.floorLoads()
	if b.mariadb != nil {
		loads = append(loads, hookLoad{"MariaDB", b.mariadb, steadyPointSelects})
	}
	defer func() { err = errors.Join(err, b.programs.Stop()) }()
	if _, err := b.startAgent(ctx); err != nil {
		return err
	}

	for _, l := range loads {
		p, err := b.profileUnder(ctx, l, func(least int) error { return b.awaitCounted(ctx, l.server, least) })
		if err != nil {
			return fmt.Errorf("%s with %s: %w", l.name, b.agent.Program, err)
		}
		fmt.Printf("%s with %s: %s", l.name, b.agent.Program, p)
		report(l, p.shares(b.pairs))
	}
	return nil
}

// profileUnder profiles a server under load. counted checks that the probe has seen its statements.
func (b *bench) profileUnder(ctx context.Context, l hookLoad, counted func(least int) error) (profile, error) {
	const leastRate = 1000 // statements per second
	path := filepath.Join(b.dir, "perf.data")
	seconds := b.pairs * b.seconds
	var children []int
	err := underLoad(ctx, l.server, l.client, func() (err error) {
		if err := recordProfile(ctx, path, seconds); err != nil {
			return err
		}
		children, err = childrenOf(l.server.PID)
		return err
	})
	if err != nil {
		return nil, err
	}

	if err := counted(seconds * leastRate); err != nil {
		return nil, err
	}
	return readProfile(ctx, path, append(children, l.server.PID))
}
