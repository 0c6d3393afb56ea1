package main

import (
	"cmp"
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

	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
	"github.com/mooring-dev/mooring/cmd/test/e2e/witness"
)

// options is what the command line asks for.
type options struct {
	command string
	profile node.Profile
	cpus    int
	memory  string
	limit   time.Duration
	outage  time.Duration
	from    string
	acts    string
	skip    string
	run     string
	keep    bool
	logs    string
	args    []string
}

const usage = `usage: e2e [flags] [run | up | check | kubectl ARG... | shell [ARG...] | sh SCRIPT | load | env | drill NAMES]
  run      the whole story (the default)
  up       bring the cluster and the databases up and keep them until Ctrl-C
  check    bring the cluster up and try what the story needs of it: stops, starts, images, tools
  kubectl  run kubectl as cluster-admin on the cluster that is up
  shell    start bash with kubectl, kubectl mooring and $REGISTRY set up for the cluster that is up
  sh       run a shell script as root in the guest
  load     import bin/mooring-agent and bin/mooring-controller as images into the running node
  env      print what to set and run to enter the cluster's network namespace
  drill    run failover drills on a cluster that is up with -profile failover
flags:
`

func main() { os.Exit(run()) }

func run() int {
	o, err := parse(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 2
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	code, err := dispatch(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return max(code, 1)
	}
	return code
}

func parse(arguments []string, w io.Writer) (options, error) {
	o := options{command: "run"}
	f := flag.NewFlagSet("e2e", flag.ContinueOnError)
	f.SetOutput(w)
	f.Usage = func() {
		fmt.Fprint(w, usage)
		f.PrintDefaults()
	}
	profile := f.String("profile", node.Profiles()[0].Name,
		"kind of node: current, middle, legacy or docker; failover runs the failover drills on two nodes")
	kernel := f.String("kernel", "", "absolute path of a kernel folder to boot instead of the profile's kernel")
	f.IntVar(&o.cpus, "cpus", 2, "processors of the guest, half of them on each of its two NUMA nodes")
	f.StringVar(&o.memory, "memory", "3G", "memory of the guest, in M or G")
	f.DurationVar(&o.limit, "timeout", 0, "time limit; 0 is 2 hours for run and 24 hours for up")
	f.DurationVar(&o.outage, "outage", 0, "add an act in which the API server is away for so long, from 1m on, in the middle of two faults")
	f.StringVar(&o.from, "from", "",
		"a shorter story: install the last release from this git revision, and upgrade from it and back in the middle of faults and a resize")
	f.StringVar(&o.acts, "acts", "", "play only these acts, and what they go on from: "+strings.Join(names((&stage{}).acts()), ","))
	f.StringVar(&o.skip, "skip", "", "leave out these acts")
	f.StringVar(&o.run, "run", "", "the run to act on, if several are up")
	f.BoolVar(&o.keep, "keep", false, "after a run, keep the cluster until Ctrl-C")
	f.StringVar(&o.logs, "logs", "", "directory for all logs, and for the transcript and report of the getting-started page")
	if err := f.Parse(arguments); err != nil {
		return options{}, err
	}
	var err error

	o.profile, err = node.FindProfile(*profile)
	if err != nil {
		return options{}, err
	}

	o.profile.Kernel = cmp.Or(*kernel, o.profile.Kernel)
	if o.outage != 0 && (o.outage < time.Minute || o.outage > 10*time.Minute) {
		return options{}, fmt.Errorf("-outage %v is not between 1m and 10m", o.outage)
	}
	if err := checkSelection(o); err != nil {
		return options{}, err
	}
	if f.NArg() > 0 {
		o.command = f.Arg(0)
		o.args = f.Args()[1:]
	}
	if o.from != "" && o.command != "run" && o.command != insideCommand {
		return options{}, fmt.Errorf("-from is for run, and not for %s", o.command)
	}
	if o.limit == 0 {
		o.limit = 2 * time.Hour
		if o.command == "up" || o.keep {
			o.limit = 24 * time.Hour
		}
	}
	return o, nil
}

// dispatch runs one command and returns its exit status.
func dispatch(ctx context.Context, o options) (int, error) {
	switch o.command {
	case "run", "up", "check":
		return supervise(ctx, o)
	case insideCommand:
		return inside(ctx, o)
	case "node":
		if len(o.args) != 2 {
			return 2, errors.New("node wants its number and the folder of its credentials")
		}
		member, err := strconv.Atoi(o.args[0])
		if err != nil {
			return 2, fmt.Errorf("number of the node: %w", err)
		}
		return 0, node.Run(ctx, o.profile, node.Member(member), o.args[1])
	case "witness":
		return 0, witness.Serve(ctx)
	case "observe":
		return 0, observeFiles(o.args)
	case "traces":
		return 0, printTraces()
	case "kubectl", "shell", "sh", "load", "env", "drill":
		return attach(ctx, o)
	case attachedCommand:
		return attached(ctx, o)
	}
	return 2, fmt.Errorf("no command %q: see e2e -h", o.command)
}
