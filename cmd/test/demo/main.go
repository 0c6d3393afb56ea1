// Command demo shows the agent at work on two real databases and checks what
// it did. It runs as root in the virtual machine that `make demo` boots:
// PostgreSQL and MariaDB, each in a cgroup and network namespace of its own as
// in pods, serve pgbench and sysbench while an agent places, resizes and breaks
// them. Every check is computed from the kernel's files, from /metrics or from the
// databases' own counters; "demo -json" also prints each check as a JSON line.
//
// "demo crash" is the crash suite: every kind of fault on one of the databases, and
// meanwhile the agent is killed, frozen, replaced, cut off from its controller or left
// without a disk. Each fault is seen to have an effect first, on a database with clients. Whatever
// happens, it is over in time, the node is as it was, the clients are served again, those of the other
// database notice nothing, and the data of both is sound.
// It begins with restarts of the machine, and goes on after them. It runs on cgroup v1 and v2.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
	"github.com/mooring-dev/mooring/cmd/test/internal/figure"
)

func main() {
	if len(os.Args) == 4 && os.Args[1] == "read" { // a part of "demo accuracy"
		if err := readAs(os.Args[2], os.Args[3]); err != nil {
			fmt.Fprintln(os.Stderr, "demo:", err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) == 2 && os.Args[1] == "others" { // a part of "demo move"
		fmt.Fprintln(os.Stderr, "demo:", makeCgroups())
		os.Exit(1)
	}
	if len(os.Args) == 2 && os.Args[1] == "quiet" { // for "demo move", on the host
		c, err := quietCosts(context.Background())
		if err != nil {
			fmt.Fprintln(os.Stderr, "demo:", err)
			os.Exit(1)
		}
		fmt.Println(&c)
		return
	}
	os.Exit(run())
}

func run() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	d, err := newDemo(ctx)
	if d != nil {
		defer d.close()
	}
	if err == nil {
		err = d.suite(ctx)
	}
	if d != nil && d.tour != nil {
		return d.finishTour(err)
	}
	if d != nil && len(d.steps) > 0 {
		fmt.Println()
		if perr := d.figures.Print(os.Stdout); perr != nil {
			err = perr
		}
	}
	if err != nil {
		if d != nil && d.agent != nil {
			fmt.Println(d.agent.log())
		}
		// Last, and in the same stream as the rest: whoever sees but the end of a
		// long output sees why.
		fmt.Println("demo:", err)
		return 1
	}
	if !d.figures.OK() {
		fmt.Println("demo: some checks failed")
		return 1
	}
	fmt.Println("\nall checks passed")
	return 0
}

// demo is the stage: two databases, their load and the agent.
type demo struct {
	bin string
	// suite is what is done on this stage.
	suite   func(context.Context) error
	amounts amounts
	// tour is nil except in "make demo".
	tour *tour
	// pool is the size of ledger's buffer pool in bytes, 0 for the usual one.
	pool int
	// buffers is the size of orders' shared buffers, empty for the usual one.
	buffers string
	// cgroupV1 is true on a guest with cgroup v1.
	cgroupV1 bool
	// onVolume gives orders a volume of its own, as it always has where faults are combined.
	onVolume bool
	// host is how long cgroups take on the machine that this one is emulated on.
	host costs
	// restarts is nil but for the crash suite. That may be narrowed to only some kinds of faults, and accidents.
	restarts       *reboots
	only, accident string
	// hostNetwork runs orders on the host network. Its namespace then stands for another machine.
	hostNetwork bool
	// callers are the clients of orders while it is broken, in the crash suite.
	callers *callers
	// beginning is how long it took to begin the last round of faults.
	beginning time.Duration
	start     time.Time
	figures   figure.Set
	steps     []string
	orders    *database
	ledger    *database
	agent     *agentProcess
}

func newDemo(ctx context.Context) (*demo, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find own binary: %w", err)
	}
	if os.Getenv("VMTEST") != "1" {
		return nil, fmt.Errorf("this makes cgroups and network namespaces and breaks databases on purpose: run it by `make demo`, in the virtual machine")
	}
	d := &demo{bin: filepath.Dir(self), start: time.Now(), cgroupV1: cgroups.V1()}
	if err := d.parse(os.Args[1:]); err != nil {
		return nil, err
	}
	if d.tour != nil {
		return d, nil // its first step sets up the databases
	}
	if err := d.ownDisk(); err != nil {
		return nil, err
	}
	return d, d.setUp(ctx)
}

// ownDisk gives the agent a disk that can be filled, or, while the machine is still to
// restart, one that is there afterwards.
func (d *demo) ownDisk() error {
	err := os.MkdirAll(stateDir, 0o700)
	if d.restarts == nil {
		err = errors.Join(err, unix.Mount("tmpfs", stateDir, "tmpfs", 0, "size=4m,mode=700"))
	} else {
		err = errors.Join(err, os.MkdirAll(keptState, 0o700), unix.Mount(keptState, stateDir, "", unix.MS_BIND, ""))
	}
	if err != nil {
		return fmt.Errorf("make the agent's disk: %w", err)
	}
	return nil
}

// parse chooses the suite.
func (d *demo) parse(args []string) error {
	if len(args) == 0 || len(args) == 1 && args[0] == "-json" {
		d.tour = &tour{out: os.Stdout, json: len(args) == 1, steps: d.tourSteps(), checks: &d.figures}
		d.suite = d.tour.run
		return nil
	}
	f := flag.NewFlagSet("demo "+args[0], flag.ContinueOnError)
	switch args[0] {
	case "crash":
		d.suite = d.crash
		var err error
		if d.restarts, err = readRestarts(); err != nil {
			return err
		}
		f.StringVar(&d.only, "only", "", "only what is in force together with these kinds of faults, with commas between them")
		f.StringVar(&d.accident, "accident", "", "only these accidents, as the matrix names them, with commas between them")
		f.BoolVar(&d.hostNetwork, "host-network", false, "run the database on the host network, and inject only network faults")
	case "accuracy":
		d.suite, d.onVolume = d.accuracy, true
	case "shrink":
		d.suite, d.pool = d.shrink, fullPool
	case "move":
		d.suite, d.buffers = d.move, sharedBuffers
		f.Var(&d.host, "host", "what \"demo quiet\" prints on the host")
	case "soak":
		d.suite = d.soak
		f.IntVar(&d.amounts.resizes, "resizes", 1000, "how many random sizes are applied under load")
		f.IntVar(&d.amounts.kills, "kills", 200, "how often the agent is killed while it resizes")
		f.IntVar(&d.amounts.cycles, "cycles", 2000, "how often random faults begin together and are taken back")
	default:
		return fmt.Errorf("there is no %q: there are crash, soak, accuracy, shrink and move, or nothing", args[0])
	}
	if err := f.Parse(args[1:]); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("there is nothing to do with %q", f.Args())
	}
	return d.checkNarrowed()
}

// say prints one line of what happened, with the time since the beginning.
func (d *demo) say(format string, args ...any) {
	fmt.Printf("%6.1fs  %s\n", time.Since(d.start).Seconds(), fmt.Sprintf(format, args...))
}
