// Package rig starts and stops the programs of tests and benchmarks. No shipped program links it.
package rig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// launcher runs functions on a thread that never exits, because PR_SET_PDEATHSIG fires when the parent thread does.
var launcher = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for f := range work {
			f()
		}
	}()
	return work
})

// launch starts a process that dies with this one. It has its own process group, so Ctrl-C reaches only the caller.
func launch(cmd *exec.Cmd, cgroup string) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}

	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	cmd.SysProcAttr.Setpgid = true
	result := make(chan error, 1)
	launcher() <- func() {
		if cgroup == "" {
			result <- cmd.Start()
		} else {
			result <- errors.Join(kerneltest.CreateCgroup(cgroup), kerneltest.StartInCgroup(cgroup, cmd))
		}
	}
	return <-result
}

// Run runs cmd and returns its combined output. An error also contains the output.
func Run(cmd *exec.Cmd) (string, error) {
	var out strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &out
	err := launch(cmd, "")
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		err = fmt.Errorf("run %s: %w: %s", strings.Join(cmd.Args, " "), err, strings.TrimSpace(out.String()))
	}
	return out.String(), err
}

// Process is a program in the background. It is safe for concurrent use.
type Process struct {
	// Name identifies it in messages, and Log is the file with its output.
	Name, Log string

	cmd      *exec.Cmd
	done     chan struct{}
	err      error // valid after done is closed
	expected atomic.Bool
}

// Start starts cmd and appends its output to a log. If it exits unexpectedly, onExit is called, unless it is nil.
func Start(name, log string, cmd *exec.Cmd, onExit func(error)) (*Process, error) {
	return start(name, log, "", cmd, onExit)
}

func start(name, log, cgroup string, cmd *exec.Cmd, onExit func(error)) (*Process, error) {
	f, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open log of %s: %w", name, err)
	}
	defer f.Close()
	cmd.Stdout = f
	cmd.Stderr = f
	if err := launch(cmd, cgroup); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}

	p := &Process{Name: name, Log: log, cmd: cmd, done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.done)
		if err := p.Died(); err != nil && onExit != nil {
			onExit(err)
		}
	}()
	return p, nil
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exited returns the exit status, or nil while the process runs.
func (p *Process) Exited() *os.ProcessState {
	select {
	case <-p.done:
		return p.cmd.ProcessState
	default:
		return nil
	}
}

// Died returns an error with the end of the log if the process has exited unexpectedly.
func (p *Process) Died() error {
	if status := p.Exited(); status != nil && !p.expected.Load() {
		return fmt.Errorf("%s exited: %v: %s", p.Name, status, p.Tail())
	}
	return nil
}

// Wait returns the result of the process, or the context's error.
func (p *Process) Wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Expect allows the process to exit.
func (p *Process) Expect() { p.expected.Store(true) }

// Signal sends a signal, unless the process has exited.
func (p *Process) Signal(s syscall.Signal) error {
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("signal %s: %w", p.Name, err)
	}
	return nil
}

// Stop sends SIGTERM, and SIGKILL after the grace period. It waits for the exit and ignores its status.
func (p *Process) Stop(grace time.Duration) error {
	p.Expect()
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(grace):
		return p.Kill()
	}
}

// Kill sends SIGKILL and waits for the exit.
func (p *Process) Kill() error {
	p.Expect()
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return nil
}

// Freeze sends SIGSTOP and waits until every thread has stopped.
func (p *Process) Freeze(ctx context.Context) error {
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return Poll(ctx, time.Minute, p.Name+" to be frozen", p.frozen)
}

// Thaw ends Freeze.
func (p *Process) Thaw() error { return p.Signal(syscall.SIGCONT) }

func (p *Process) frozen(context.Context) error {
	threads, err := procfs.AllThreads(p.PID())
	for _, thread := range threads {
		if stat, err := thread.Stat(); err == nil && stat.State != "T" {
			return fmt.Errorf("thread %d is in state %s", thread.PID, stat.State)
		}
	}
	return err
}

// Memory returns the resident bytes of the process and its descendants.
func (p *Process) Memory() int64 {
	all, _ := procfs.AllProcs() // an unreadable process counts as 0
	resident := map[int]int64{}
	children := map[int][]int{}
	for _, process := range all {
		if stat, err := process.Stat(); err == nil {
			resident[stat.PID] = int64(stat.ResidentMemory())
			children[stat.PPID] = append(children[stat.PPID], stat.PID)
		}
	}

	var sum int64
	for queue := []int{p.PID()}; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		sum += resident[queue[0]]
	}
	return sum
}

// Output returns what the process has written so far.
func (p *Process) Output() (string, error) {
	b, err := os.ReadFile(p.Log)
	return string(b), err
}

// Tail returns the end of the log.
func (p *Process) Tail() string { return Tail(p.Log, 4096) }

// Tail returns the last bytes of a file, or why it cannot be read.
func Tail(file string, bytes int) string {
	b, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b[max(0, len(b)-bytes):]))
}
