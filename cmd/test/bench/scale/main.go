package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
)

// options is what the command line asks for.
type options struct {
	// nodes are the sizes that are measured, one after another.
	nodes []int
	// perNode is how many instances each node has.
	perNode int
	// others is how many other pods each node has: a controller watches them all.
	others int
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
	f.Func("nodes", "how many nodes, several sizes with commas (default 100,1000)", func(s string) error {
		o.nodes = nil
		for part := range strings.SplitSeq(s, ",") {
			n, err := strconv.Atoi(part)
			if err != nil || n < clusterSize || n > 20000 {
				return fmt.Errorf("%q is no number of nodes from %d to 20000", part, clusterSize)
			}
			o.nodes = append(o.nodes, n)
		}
		return nil
	})
	f.IntVar(&o.perNode, "instances", 5, "database instances on each node")
	f.IntVar(&o.others, "others", 20, "other pods on each node")
	f.DurationVar(&o.quiet, "quiet", time.Minute, "for how long the controller is watched while nothing happens")
	f.IntVar(&o.events, "events", 100000, "how many events a storm has, in which databases fail and return; 0 for none")
	f.IntVar(&o.kills, "kills", 0, "kill the controller so many times while databases are broken and resized, instead of measuring its costs")
	f.StringVar(&o.bin, "bin", "bin", "folder of mooring-controller and mooringctl")
	f.StringVar(&o.crds, "crds", "deploy/crds", "folder of the custom resource definitions")
	f.BoolVar(&o.keep, "keep", false, "keep logs and data, and say where they are")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	switch {
	case len(o.nodes) == 0 && o.kills > 0:
		o.nodes = []int{20}
	case len(o.nodes) == 0:
		o.nodes = []int{100, 1000}
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("there is nothing to do with %q", f.Args())
	case o.perNode < 1 || o.perNode > 100:
		return o, fmt.Errorf("%d instances on a node are not from 1 to 100", o.perNode)
	case o.others < 0 || o.others > 200:
		return o, fmt.Errorf("%d other pods on a node are not from 0 to 200", o.others)
	case o.events < 0 || o.events > 10_000_000:
		return o, fmt.Errorf("a storm cannot have %d events, only 0 to 10000000", o.events)
	case o.kills < 0 || o.kills > 10000:
		return o, fmt.Errorf("the controller cannot be killed %d times, only 0 to 10000", o.kills)
	case o.quiet < time.Second:
		return o, fmt.Errorf("%v is too short to measure anything", o.quiet)
	}
	return o, nil
}

// measureAll measures one size after another, each in a cluster of its own.
func measureAll(ctx context.Context, o options, figures *lab.Figures, say func(string, ...any)) error {
	for _, n := range o.nodes {
		if err := measureOne(ctx, o, n, figures, say); err != nil {
			return fmt.Errorf("with %d nodes: %w", n, err)
		}
	}
	return nil
}

func measureOne(ctx context.Context, o options, nodes int, figures *lab.Figures, say func(string, ...any)) (err error) {
	dir, err := os.MkdirTemp("", "mooring-scale")
	if err != nil {
		return fmt.Errorf("make folder: %w", err)
	}
	defer func() {
		if o.keep {
			say("logs and data of %d nodes are in %s", nodes, dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	c, err := startControlPlane(ctx, dir, o.crds)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Kill()) }()
	m := &measurement{api: c, bin: o.bin, quiet: o.quiet, kills: o.kills, events: o.events, figures: figures, say: say, crowd: newCrowd(nodes, o.perNode, o.others)}
	return m.run(ctx)
}
