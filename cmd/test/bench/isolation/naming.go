package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// withoutNeighbor runs steady load, alongside pods that read a little.
func (b *bench) withoutNeighbor(ctx context.Context, r row) error {
	stop, err := b.startNoise("light reads", jobs...)
	if err != nil {
		return err
	}
	defer stop()
	quiet, err := b.measure(ctx, r, 0, b.quiet)
	b.Figures.Equal(fmt.Sprintf("findings in %v of steady load", b.quiet), float64(len(quiet.findings)), "", 0)
	return err
}

// naming has three pods read a little, and in each trial a random one of them as much as it can.
func (b *bench) naming(ctx context.Context, r row) error {
	stop, err := b.startNoise("light reads", jobs...)
	if err != nil {
		return err
	}
	defer stop()
	_, err = b.measure(ctx, r, 0, b.phase)
	if err := errors.Join(err, b.configure(ctx, remedy{throttle: true})); err != nil {
		return err
	}

	var right, wronglyCapped float64
	for range b.trials {
		culprit := jobs[rand.N(len(jobs))]
		named, capped, err := b.trial(ctx, culprit)
		if err := errors.Join(err, evict(b.table)); err != nil {
			return err
		}
		b.Logf("naming: %s was noisy; named %v; capped %v", culprit.Name, named, capped)
		delete(capped, culprit.Name)
		right += bed.Bit(len(named) == 1 && named[culprit.Namespace+"/"+culprit.Name])
		wronglyCapped += float64(len(capped))
	}

	b.Figures.AtLeast(fmt.Sprintf("right neighbor named in %d trials", b.trials), 100*right/float64(b.trials), "%", 95)
	b.Figures.Equal("innocent neighbors capped", wronglyCapped, "", 0)
	return nil
}

// trial makes noise until a neighbor is capped, and then waits until all findings have ended.
func (b *bench) trial(ctx context.Context, culprit bed.Pod) (named, capped map[string]bool, err error) {
	stop, err := b.startNoise("reads", culprit)
	if err != nil {
		return nil, nil, err
	}
	defer stop()
	named = map[string]bool{}
	capped = map[string]bool{}
	started := time.Now()
	noisy := true
	return named, capped, bed.Await(ctx, "the findings to end", func() (bool, error) {
		time.Sleep(300 * time.Millisecond)
		findings, err := b.node.Findings(ctx)
		for _, f := range findings {
			named[f.GetPod()] = true
		}

		for _, p := range append(jobs, victim, archive) {
			if p.File("", "io.max") != "" || p.File("", "cpu.max") != "max 100000" {
				capped[p.Name] = true
			}
		}
		if noisy && (slices.ContainsFunc(findings, (*agentpb.NoisyNeighbor).GetCapped) || time.Since(started) > 20*time.Second) {
			noisy = false
			stop()
		}
		return !noisy && len(findings) == 0, err
	})
}
