package exhaust

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// readyTimeout is how long a load process may take to become ready on a busy node.
	readyTimeout = 20 * time.Second
	// grace is the time between a stop request and SIGKILL.
	grace = time.Second
)

// process is a load that this agent started.
type process struct {
	os      *os.Process
	control *os.File
	// done is closed when the process has exited, after its exit reason and total CPU time are set.
	done  chan struct{}
	why   string
	total time.Duration
	end   sync.Once
	// forceKilled is true if the agent killed the process because it ignored a stop request.
	forceKilled atomic.Bool
}

// start runs "mooring-agent load RULE" and waits until it is ready to be moved to its cgroups. The load
// ends when the process with the given PID exits. It inherits the additional files.
func start(rule string, life int, more ...*os.File) (*process, error) {
	alive, err := proc.OpenPidfd(life)
	if errors.Is(err, unix.ESRCH) {
		return nil, fmt.Errorf("process %d of the instance has exited: retry when the instance is running again", life)
	}
	if err != nil {
		return nil, fmt.Errorf("watch process %d of the instance: %w", life, err)
	}

	companion := os.NewFile(uintptr(alive), "pidfd")
	defer companion.Close()
	theirs, control, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe to a load: %w", err)
	}
	defer theirs.Close()
	report, out, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create a pipe from a load: %w", err), control.Close())
	}
	defer out.Close()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open null device: %w", err), control.Close(), report.Close())
	}
	defer null.Close()
	files := append([]*os.File{null, null, null, theirs, out, companion}, more...)
	child, err := os.StartProcess("/proc/self/exe", []string{"mooring-agent", Command, rule}, &os.ProcAttr{
		Dir: "/", Env: []string{}, Files: files, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start a load: %w", err), control.Close(), report.Close())
	}

	p := &process{os: child, control: control, done: make(chan struct{})}
	// Close the parent's write end now, or the reader would never see EOF.
	_ = out.Close()
	begun := make(chan struct{})
	go p.follow(report, begun)
	select {
	case <-begun:
		return p, nil
	case <-p.done:
		select {
		case <-begun:
			return p, nil // it was ready and then exited, which the caller detects
		default:
		}
		return nil, errors.Join(fmt.Errorf("a load exited before it was ready: %s", p.why), p.stop())
	case <-time.After(readyTimeout):
		return nil, errors.Join(fmt.Errorf("a load was not ready after %v: the node may be overloaded", readyTimeout), p.stop())
	}
}

// follow reads the process's reports and waits for it to exit.
func (p *process) follow(report *os.File, begun chan<- struct{}) {
	defer close(p.done)
	r := bufio.NewReader(report)
	line, err := r.ReadString('\n')
	if line == ready {
		close(begun)
		line = ""
	}

	var rest []byte
	if err == nil {
		rest, _ = io.ReadAll(io.LimitReader(r, 4096)) // wait for EOF; a read error only shortens the reason
	}

	p.why = line + string(rest)
	_ = report.Close()
	status, err := p.os.Wait()
	if err == nil {
		p.total = status.UserTime() + status.SystemTime()
	}

	switch {
	case err != nil:
		p.why = fmt.Sprintf("waiting for its exit failed: %v", err)
	case p.why == "" && killed(status) && p.forceKilled.Load():
		p.why = "killed because it did not stop on request"
	case p.why == "" && killed(status):
		p.why = "its process was killed, probably by the OOM killer"
	case p.why == "":
		p.why = "its process exited: " + status.String()
	}
}

func killed(s *os.ProcessState) bool {
	w, ok := s.Sys().(syscall.WaitStatus)
	return ok && w.Signaled() && w.Signal() == syscall.SIGKILL
}

// renew extends the process's lease. The first call starts the load.
func (p *process) renew() error {
	// This does not block on a frozen process: the pipe buffers about a day of renewals.
	_, err := p.control.Write([]byte{1})
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, os.ErrClosed) {
		return nil // the process is exiting; Ended reports the reason
	}
	return err
}

// ended reports whether the process has exited.
func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// stop asks the process to exit, and kills it after the grace period. Killing is safe, because it is the
// agent's child and shares no resources.
func (p *process) stop() error {
	p.end.Do(func() { _ = p.control.Close() })
	for _, wait := range []time.Duration{grace, 5 * grace} {
		select {
		case <-p.done:
			return nil
		case <-time.After(wait):
		}
		p.forceKilled.Store(true)
		if err := p.os.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("end load %d: %w", p.os.Pid, err)
		}
	}
	return fmt.Errorf("load process %d was killed but has not exited: it is blocked in the kernel; see its stack in /proc", p.os.Pid)
}

// cpuTime returns the CPU time that the process has used.
func (p *process) cpuTime() (time.Duration, error) {
	if p.ended() {
		return p.total, nil
	}
	// Build the ID of the process's CPU clock. See clock_getcpuclockid(3) and MAKE_PROCESS_CPUCLOCK in
	// include/linux/posix-timers_types.h.
	const scheduled = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^p.os.Pid)<<3|scheduled, &t); err != nil {
		return 0, fmt.Errorf("read the CPU time of load %d: %w", p.os.Pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// file stats one of the process's descriptors. It returns a zero result while the process is exiting,
// which takes a while with a large file.
func (p *process) file(fd int) (st unix.Stat_t, err error) {
	err = unix.Stat(fmt.Sprintf("/proc/%d/fd/%d", p.os.Pid, fd), &st)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return st, fmt.Errorf("inspect file %d of load %d: %w", fd, p.os.Pid, err)
	}
	return st, nil
}

// findProcesses returns the PIDs of the load processes for a rule, including those that a previous agent
// started.
func findProcesses(procRoot, rule string) ([]int, error) {
	entries, err := os.ReadDir(procRoot)
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}

	want := strings.Join([]string{"mooring-agent", Command, rule, ""}, "\x00")
	var found []int
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		// A process that has exited has no command line.
		if line, err := safefile.Head(fmt.Sprintf("%s/%d/cmdline", procRoot, pid), len(want)+1); err == nil && string(line) == want {
			found = append(found, pid)
		}
	}
	return found, nil
}
