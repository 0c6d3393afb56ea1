package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// bench is one run of the command.
type bench struct {
	pairs      int
	seconds    int
	statements int
	// agent is the build to measure, and baseline the path of the one that the part cost compares it with.
	agent    *rig.Agent
	baseline string
	// together attaches both at the same time.
	together bool

	dir      string
	figures  *lab.Figures
	programs *rig.Group
	servers
}

// part is a group of figures that can be taken without the others.
type part struct {
	name string
	take func(*bench, context.Context) error
}

func parts() []part {
	return []part{
		{"hooks", (*bench).hooks},
		{"cost", (*bench).cost},
		{"growth", (*bench).growth},
		{"counts", (*bench).counts},
		{"latency", (*bench).latency},
		{"tax", (*bench).tax},
		{"neighbour", (*bench).neighbour},
		{"resize", (*bench).resize},
		{"code", (*bench).code},
	}
}

func main() { os.Exit(run()) }

func run() int {
	b := &bench{}
	var names []string
	for _, p := range parts() {
		names = append(names, p.name)
	}

	flag.IntVar(&b.pairs, "pairs", 9,
		"pairs of runs, one with and one without the probe, and runs of each benchmark of code; fewer than 9 meet no goal")
	flag.IntVar(&b.seconds, "seconds", 4, "length of a run")
	flag.IntVar(&b.statements, "statements", 10_000_000, "how many statements are counted and compared")
	self, err := os.Executable()
	if err != nil {
		fmt.Fprintf(os.Stderr, "bench: find own binary: %v\n", err)
		return 1
	}

	program := flag.String("agent", filepath.Join(filepath.Dir(self), "mooring-agent"), "the agent to measure")
	flag.StringVar(&b.baseline, "baseline", "",
		"the agent that the parts hooks and cost compare with; make bench-cost builds the last release's")
	flag.BoolVar(&b.together, "together", false, "in the part cost, attach both agents to the same load; for profiling on a busy machine")
	only := flag.String("only", "", "the parts to run, of "+strings.Join(names, ",")+" (default: all, but cost only with -baseline)")
	flag.Parse()
	chosen := strings.Split(*only, ",")
	if *only == "" {
		chosen = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "cost" && b.baseline == "" })
	}

	if slices.Contains(chosen, "cost") && b.baseline == "" {
		fmt.Fprintln(os.Stderr, "bench: the part cost needs an agent to compare with: pass -baseline PATH, or run make bench-cost")
		return 2
	}

	for _, name := range chosen {
		if !slices.Contains(names, name) {
			fmt.Fprintf(os.Stderr, "bench: no part %q: there are %s\n", name, strings.Join(names, ", "))
			return 2
		}
	}
	if b.pairs < 1 || b.seconds < 1 || b.statements < leastStatements {
		fmt.Fprintf(os.Stderr, "bench: at least one pair of runs of a second, and %d statements\n", leastStatements)
		return 2
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return lab.Run(ctx, "bench", func(ctx context.Context, dir string, figures *lab.Figures) error {
		agent, err := rig.NewAgent(*program, dir)
		if err != nil {
			return err
		}
		b.agent = agent
		b.dir = dir
		b.figures = figures
		b.programs = &rig.Group{Dir: dir}
		return b.measure(ctx, chosen)
	})
}

// measure starts the servers and takes the chosen parts, the others too when one
// fails.
func (b *bench) measure(ctx context.Context, chosen []string) (err error) {
	defer func() { err = errors.Join(err, b.stopServers()) }()
	all := slices.ContainsFunc(chosen, func(name string) bool { return name != "hooks" && name != "cost" && name != "growth" })
	if err := b.startServers(ctx, all); err != nil {
		return err
	}

	var errs []error
	for _, p := range parts() {
		if !slices.Contains(chosen, p.name) || ctx.Err() != nil {
			continue
		}
		fmt.Printf("\n== %s\n", p.name)
		if err := p.take(b, ctx); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", p.name, err))
		}
	}
	return errors.Join(append(errs, ctx.Err())...)
}
