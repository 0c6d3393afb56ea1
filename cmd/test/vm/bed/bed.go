// Package bed is the test bed of the demo and of the suites that run in the virtual machine:
// PostgreSQL (orders) and MariaDB (ledger), each in its own cgroup and network namespace as in a
// pod, their clients, and an agent.
package bed

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Options configure the databases. Set them before StartDatabases.
type Options struct {
	// OnVolume gives orders a logical volume, and Fsync makes its commits durable.
	OnVolume, Fsync bool
	// HostNetwork runs orders on the host network. Its namespace then stands for another machine.
	HostNetwork bool
	// KeepData starts the servers on the data from before a reboot.
	KeepData bool
	// MoreEffects, if set, extends the result of Effects.
	MoreEffects func() ([]string, error)
}

// Bed is two databases, the agent, and the results of the checks so far.
type Bed struct {
	Options
	// Bin is the directory of this program, the agent and the CLI.
	Bin            string
	Start          time.Time
	Figures        lab.Figures
	Orders, Ledger *Database
	Agent          *Agent
}

// Main parses the flags, calls run with a bed on which nothing runs yet, and exits with its result.
func Main(run func(context.Context, *Bed) (status int)) {
	log.SetFlags(0)

	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("unexpected arguments %q; see -h", flag.Args())
	}

	if os.Getenv("VMTEST") != "1" {
		log.Fatal("this program injects faults and runs only in the virtual machine; use its make target")
	}
	self, err := os.Executable()
	if err != nil {
		log.Fatalf("find own binary: %v", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	bin := filepath.Dir(self)
	d := &Bed{Bin: bin, Start: time.Now(), Agent: &Agent{Agent: rig.Agent{
		Program: bin + "/mooring-agent", StateDir: StateDir, Socket: Socket, MetricsAddress: metricsAddress, LogFile: "/tmp/agent.log",
	}}}
	status := run(ctx, d)
	d.Close()
	stop()
	os.Exit(status)
}

// Run sets up the bed, runs a suite and returns the exit status.
func (d *Bed) Run(ctx context.Context, suite func(context.Context) error) int {
	if err := MountState(); err != nil {
		return d.Report(err)
	}
	if err := d.SetUp(ctx); err != nil {
		return d.Report(err)
	}
	return d.Report(suite(ctx))
}

// Report prints the checks and the error that ended the suite, and returns the exit status.
func (d *Bed) Report(err error) int {
	if len(d.Figures.All()) > 0 {
		fmt.Println()
		err = errors.Join(err, d.Figures.Print(os.Stdout))
	}

	switch {
	case err != nil:
		if d.Agent.Process != nil {
			fmt.Println(d.Agent.Tail())
		}
		// The cause comes last and in the same stream, so that the end of a long log shows it.
		fmt.Println("error:", err)
	case !d.Figures.OK():
		fmt.Println("some checks failed")
	default:
		fmt.Println("\nall checks passed")
		return 0
	}
	return 1
}

// MountState gives the agent a small file system, which a suite can fill.
func MountState() error {
	err := errors.Join(os.MkdirAll(StateDir, 0o700), unix.Mount("tmpfs", StateDir, "tmpfs", 0, "size=4m,mode=700"))
	if err != nil {
		return fmt.Errorf("mount the agent's state directory: %w", err)
	}
	return nil
}

// SetUp starts the databases, then the agent.
func (d *Bed) SetUp(ctx context.Context) error {
	if err := d.StartDatabases(ctx); err != nil {
		return err
	}
	if err := d.Agent.Start(ctx); err != nil {
		return err
	}
	d.Logf("agent started, pid %d", d.Agent.PID())
	return nil
}

// StartDatabases starts orders and ledger, and fills them unless KeepData is set.
func (d *Bed) StartDatabases(ctx context.Context) error {
	if err := createParent(); err != nil {
		return err
	}
	if d.OnVolume {
		if err := d.MakeVolume(); err != nil {
			return err
		}
	}

	var starting errgroup.Group
	starting.Go(func() (err error) {
		d.Orders, err = d.StartDatabase(ctx, "orders", 1, 5432, dbserver.StartPostgres)
		return err
	})
	starting.Go(func() (err error) {
		d.Ledger, err = d.StartDatabase(ctx, "ledger", 2, 3306, dbserver.StartMariaDB)
		return err
	})
	if err := starting.Wait(); err != nil || d.KeepData {
		return err
	}
	return d.loadData(ctx)
}

// Close ends everything; the machine is thrown away afterwards.
func (d *Bed) Close() {
	if d.Agent.Process != nil {
		d.Agent.Kill()
	}
	for _, db := range []*Database{d.Orders, d.Ledger} {
		if db == nil {
			continue
		}
		if err := db.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, "stop "+db.Name+":", err)
		}
	}
}

// Logf prints one line of what happened, with the time since the beginning.
func (d *Bed) Logf(format string, args ...any) {
	fmt.Printf("%6.1fs  %s\n", time.Since(d.Start).Seconds(), fmt.Sprintf(format, args...))
}

// Await polls until done reports true, for at most two minutes.
func Await(ctx context.Context, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
}
