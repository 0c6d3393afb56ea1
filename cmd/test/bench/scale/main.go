package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

// options is what the command line asks for.
type options struct {
	// nodes is the size of the usual cluster.
	nodes int
	rows  map[shape][]row
	// quiet is for how long nothing happens while the controller's cost is measured.
	quiet time.Duration
	// events is how many of them a storm has.
	events int
	// kills is how often the controller is killed instead.
	kills int
	// bin holds the programs that are measured, crds the definitions.
	bin, crds string
	keep      bool
}

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run returns the exit status: 0 all goals are met, 1 not, 2 wrong usage.
func run(args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(stderr, "scale:", err)
		return 2
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var figures lab.Figures
	err = measureAll(ctx, o, &figures, func(format string, a ...any) { fmt.Fprintf(stdout, format+"\n", a...) })
	fmt.Fprintln(stdout)
	if err := errors.Join(err, figures.Print(stdout)); err != nil {
		fmt.Fprintln(stderr, "scale:", err)
		return 1
	}

	if !figures.OK() {
		return 1
	}
	return 0
}

func parse(args []string, w io.Writer) (options, error) {
	o := options{}
	f := flag.NewFlagSet("scale", flag.ContinueOnError)
	f.SetOutput(w)
	f.IntVar(&o.nodes, "nodes", 0, "how many nodes; large-start has five times as many (default 1000, or 20 with --kills)")
	selected := f.String("rows", rowNames(), "what to measure, with commas")
	f.DurationVar(&o.quiet, "quiet", time.Minute, "for how long the controller is watched while nothing happens")
	f.IntVar(&o.events, "events", 100000, "how many events a storm has, in which databases fail and return")
	f.IntVar(&o.kills, "kills", 0,
		"kill the controller so many times while databases are broken and resized, instead of measuring its costs")
	f.StringVar(&o.bin, "bin", "bin", "folder of mooring-controller and mooringctl")
	f.StringVar(&o.crds, "crds", "deploy/crds", "folder of the custom resource definitions")
	f.BoolVar(&o.keep, "keep", false, "keep logs and data, and say where they are")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	switch {
	case o.nodes == 0 && o.kills > 0:
		o.nodes = 20
	case o.nodes == 0:
		o.nodes = 1000
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("there is nothing to do with %q", f.Args())
	case o.nodes < clusterSize || o.nodes > 4000:
		return o, fmt.Errorf("%d nodes are not from %d to 4000", o.nodes, clusterSize)
	case o.events < 1 || o.events > 10_000_000:
		return o, fmt.Errorf("a storm cannot have %d events, only 1 to 10000000", o.events)
	case o.kills < 0 || o.kills > 10000:
		return o, fmt.Errorf("the controller cannot be killed %d times, only 0 to 10000", o.kills)
	case o.quiet < time.Second:
		return o, fmt.Errorf("%v is too short to measure anything", o.quiet)
	}

	var err error
	o.rows, err = selectRows(*selected)
	return o, err
}

// measureAll measures one shape after another, each in a cluster of its own.
func measureAll(ctx context.Context, o options, figures *lab.Figures, say func(string, ...any)) error {
	var usualStarts []startCost
	fresh := func() *measurement {
		return &measurement{bin: o.bin, quiet: o.quiet, events: o.events, figures: figures, say: say, usualStarts: &usualStarts}
	}

	if o.kills > 0 {
		m := fresh()
		return m.withControlPlane(ctx, o, func() error { return m.measureKills(ctx, o.nodes, o.kills) })
	}

	var failures []error
	for _, s := range []shape{usual, large, dense} {
		if len(o.rows[s]) == 0 {
			continue
		}

		m := fresh()
		err := m.withControlPlane(ctx, o, func() error { return m.measureBank(ctx, s.at(o.nodes), o.rows[s]) })
		if err != nil {
			failures = append(failures, fmt.Errorf("with %s: %w", m.size, err))
		}
	}
	return errors.Join(failures...)
}

func (m *measurement) withControlPlane(ctx context.Context, o options, measure func() error) (err error) {
	dir, err := os.MkdirTemp("", "mooring-scale")
	if err != nil {
		return fmt.Errorf("make folder: %w", err)
	}
	defer func() {
		if o.keep {
			m.say("logs and data are in %s", dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()

	m.api, err = startControlPlane(ctx, dir, o.crds)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.api.Kill()) }()

	return measure()
}
