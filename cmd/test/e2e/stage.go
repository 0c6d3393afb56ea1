package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"golang.org/x/sys/unix"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// stage is what the acts play on. The embedded cluster has the clients of the
// API server, of the node and of the databases.
type stage struct {
	*cluster.Cluster
	cache   *cluster.Cache
	begun   time.Time
	logs    string // the directory of -logs, or ""
	outage  time.Duration
	from    string // the revision to upgrade from, "" for none
	cpus    int    // of the node
	playing []act
	mu      sync.Mutex
	figures lab.Figures

	// resources is made at its first use; before is what the node was like without
	// Mooring. replicated waits until the replicas are Ready, scraped until
	// Prometheus has scraped everything.
	resources  client.Client
	prometheus *cluster.Prometheus
	before     []string
	replicated func() error
	scraped    func() error
}

// timeoutFlag is the testbed's timeout as a flag of kubectl.
func timeoutFlag() string { return "--timeout=" + cluster.Timeout.String() }

// say prints one line of what happened, with the time since the beginning.
func (s *stage) say(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Printf("%6.1fs  %s\n", time.Since(s.begun).Seconds(), fmt.Sprintf(format, args...))
}

// inside is the run itself, in namespaces of its own. It returns the exit status.
func inside(ctx context.Context, o options) (code int, err error) {
	if len(o.args) != 2 {
		return 2, errors.New("inside is what run and up start: see e2e -h")
	}
	// Mounts made here are not to reach the machine's own namespace.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return 1, fmt.Errorf("separate mounts: %w", err)
	}
	s := &stage{begun: time.Now(), logs: o.logs, outage: o.outage, from: o.from, cpus: o.cpus}
	if !o.profile.Services {
		s.playing, err = s.selected(o)
		if err != nil {
			return 2, err
		}
	}

	s.cache, err = cluster.OpenCache()
	if err != nil {
		return 1, err
	}

	defer s.cache.Close()
	b, err := build(ctx)
	if err != nil {
		return 1, err
	}
	dir := o.args[1]
	fmt.Printf("== the cluster comes up\n")
	cluster, running, err := cluster.Up(ctx, cluster.Options{
		Cache: s.cache, Dir: dir, Build: b, Profile: o.profile, CPUs: o.cpus, Memory: o.memory, Limit: o.limit, Say: s.say,
	})
	s.Cluster = cluster
	defer func() {
		if p := recover(); p != nil {
			err = errors.Join(fmt.Errorf("panic: %v", p), err)
		}
		if err != nil && ctx.Err() == nil {
			s.explain()
		}
		err = errors.Join(err, s.finish(o, err))
		if err != nil {
			code = 1
		}
	}()
	if err == nil {
		err = s.prepareUser()
	}
	if err == nil && o.profile.Services {
		return 0, s.runFailover(ctx, running, o)
	}
	if err == nil {
		var once func() error
		once, err = s.DeployDatabases(running)
		s.replicated = sync.OnceValue(once) // more than one act waits for it
	}
	switch {
	case err != nil:
	case o.args[0] == "run":
		err = s.tell(running, s.playing, o.keep)
		if err != nil && o.keep {
			s.say("%v", err)
			err = errors.Join(err, s.wait(ctx, running, filepath.Base(dir)))
		}
	case o.args[0] == "check":
		err = s.tell(running, s.checks(), o.keep)
	}
	if err == nil && o.args[0] == "up" {
		err = s.replicated()
	}
	if err == nil && (o.args[0] == "up" || o.keep) {
		err = s.wait(ctx, running, filepath.Base(dir))
	}
	// What broke the cluster says more than what an act saw of it.
	if cause := context.Cause(running); cause != nil && err != nil && !errors.Is(err, cause) {
		err = errors.Join(cause, err)
	}
	return 0, err
}

// tell runs cases. With keep, it stops at the first failure, so that the user can inspect it. Logs are printed here and
// not added to the error, so that the output ends with the causes.
func (s *stage) tell(ctx context.Context, acts []act, keep bool) error {
	play := func(a act) error {
		fmt.Printf("\n== %s\n", a.title)
		err := a.play(ctx)
		if err != nil {
			fmt.Fprintf(os.Stderr, "\ne2e: %v\ne2e: Mooring's pods, warnings and logs:\n%s\n", err, s.systemLogs(ctx))
		}
		return err
	}
	return playAll(acts, play, func() error {
		if keep {
			return errors.New("-keep preserves the cluster as it failed")
		}
		return s.abortExperiments(ctx)
	})
}

// wait keeps the cluster until the user ends it.
func (s *stage) wait(ctx, running context.Context, name string) error {
	fmt.Printf("\nthe cluster %s is up until Ctrl-C:\n  bin/e2e shell\n  bin/e2e kubectl get pods -A\n  bin/e2e sh 'uptime'\n  bin/e2e load\n  eval \"$(bin/e2e env)\"; ip netns exec %s COMMAND\n", name, name)
	<-running.Done()
	if ctx.Err() != nil {
		return nil // the user's wish
	}
	return context.Cause(running)
}

// finish ends the cluster and prints the figures, after a failure those that
// there are. cause is why it ends, if something went wrong. No phase has a limit of
// its own: where the time went is for the reader.
func (s *stage) finish(o options, cause error) error {
	var machine, control int64
	if s.Machine != nil && s.Control != nil {
		machine, control = s.ResidentMemory()
	}

	var err error
	if o.logs != "" {
		err = s.SaveLogs(o.logs)
	}

	begun := time.Now()
	err = errors.Join(err, s.Down())
	s.say("down: %.1f s", time.Since(begun).Seconds())
	if o.args[0] == "up" {
		return err
	}

	for _, p := range s.Phases() {
		s.figures.Noted("phase: "+p.Name, "s", p.Took.Seconds())
	}

	s.figures.Noted("memory of the virtual machine", "MiB", float64(machine>>20))
	s.figures.Noted("memory of the control plane", "MiB", float64(control>>20))
	s.figures.Noted("the whole run", "s", time.Since(s.begun).Seconds())
	fmt.Println()
	err = errors.Join(err, s.figures.Print(os.Stdout))
	err = errors.Join(err, failedChecks(s.figures.All()))
	if cause == nil && err == nil {
		fmt.Println("\nall checks passed")
	}
	return err
}

// failedChecks names the figures that missed their goals.
func failedChecks(figures []lab.Figure) error {
	var errs []error
	for _, f := range figures {
		if !f.OK {
			errs = append(errs, fmt.Errorf("check %q failed: measured %v, want %s", f.Name, f.Value, f.Goal))
		}
	}
	return errors.Join(errs...)
}

// explain prints what the cluster knows of itself before it ends.
func (s *stage) explain() {
	fmt.Fprintln(os.Stderr, "\ne2e: what the cluster says of itself:")
	for _, l := range s.Report() {
		fmt.Fprintln(os.Stderr, l)
	}
}
