package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// cleanupTime is how long an interrupted suite may take to stop its servers and virtual machines.
	cleanupTime = 2 * time.Minute
	cleanupPoll = 50 * time.Millisecond
)

type runner struct {
	tree  checkout
	store store
	out   io.Writer
}

func (r runner) statuses(suites []suite) ([]status, error) {
	files, err := r.tree.snapshot()
	if err != nil {
		return nil, err
	}

	results, err := r.store.load()
	if err != nil {
		return nil, err
	}

	var all []status
	for _, s := range suites {
		all = append(all, statusOf(s, r.tree, files, results))
	}
	return all, nil
}

// runAll attempts each pending suite once. It returns an error only if it cannot run or record them.
func (r runner) runAll(ctx context.Context, suites []suite) error {
	lock, err := r.store.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	all, err := r.statuses(suites)
	if err != nil {
		return err
	}

	rest := slices.DeleteFunc(pending(all), func(s status) bool { return len(s.missing) > 0 })
	for i, s := range rest {
		if ctx.Err() != nil {
			break
		}
		fmt.Fprintf(r.out, "[%d/%d] %s: %s (about %s, %s in all)\n",
			i+1, len(rest), s.name, s.command, formatDuration(s.estimate), formatDuration(timeFor(rest[i:])))
		if err := r.runOne(ctx, s.suite); err != nil {
			return err
		}
	}
	return nil
}

func (r runner) runOne(ctx context.Context, s suite) error {
	// The work tree may have changed while earlier suites ran.
	before, err := r.statuses([]suite{s})
	if err != nil {
		return err
	}
	res := result{Suite: s.name, Started: time.Now(), Fingerprint: before[0].fingerprint}

	res.Commit, err = r.tree.commit()
	if err != nil {
		return err
	}

	log, err := r.store.createLog(s.name, res.Started)
	if err != nil {
		return fmt.Errorf("create the log of %s: %w", s.name, err)
	}
	defer log.Close()
	res.Log = log.Name()
	fmt.Fprintln(r.out, "      log:", res.Log)
	res.Passed = r.shell(ctx, s.command, log) == nil
	res.Seconds = time.Since(res.Started).Seconds()
	if ctx.Err() != nil {
		fmt.Fprintln(r.out, "      interrupted")
		return nil
	}
	after, err := r.statuses([]suite{s})
	if err != nil {
		return err
	}
	outcome := "FAILED"
	if res.Passed {
		outcome = "passed"
	}
	fmt.Fprintf(r.out, "      %s in %s\n", outcome, formatDuration(res.duration()))
	if after[0].fingerprint != res.Fingerprint {
		fmt.Fprintln(r.out, "      A covered file changed meanwhile, so this result is not valid for either version.")
		res.Fingerprint = ""
	}
	return r.store.add(res)
}

// shell runs a command in its own process group. An interrupt reaches the whole group, which is then awaited.
func (r runner) shell(ctx context.Context, command string, log *os.File) error {
	cmd := exec.CommandContext(ctx, "bash", "-c", command)
	cmd.Dir = string(r.tree)
	cmd.Env = environment(os.Environ())
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error {
		group := -cmd.Process.Pid
		if err := syscall.Kill(group, syscall.SIGINT); err != nil {
			return err
		}
		for start := time.Now(); time.Since(start) < cleanupTime; time.Sleep(cleanupPoll) {
			if syscall.Kill(group, 0) != nil {
				return nil
			}
		}
		return syscall.Kill(group, syscall.SIGKILL)
	}
	return cmd.Run()
}

// selectors are the variables with which a caller could narrow a suite, whose pass would then claim too much.
var selectors = []string{
	"MAKEFLAGS", "MFLAGS", "MAKEOVERRIDES", "ARCH", "KERNEL", "PROFILE", "RUN", "PART",
	"E2EFLAGS", "CRASHFLAGS", "SOAKFLAGS", "SCALEFLAGS", "MOORING_TEST_CASES", "MOORING_TEST_MODES", "MOORING_TEST_BIN",
}

// environment removes the selectors, and turns off cached results and reruns.
func environment(inherited []string) []string {
	env := slices.DeleteFunc(inherited, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(selectors, name)
	})
	return append(env, "TESTCACHE=off", "FLAKY=fail")
}
