package exhaust

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// Command is the agent subcommand that runs Main.
const Command = "load"

const (
	// Lease is how long a load continues without a renewal from the agent.
	Lease = 3 * time.Second
	// pollInterval is the interval at which a load adjusts its usage and checks whether to exit.
	pollInterval = 100 * time.Millisecond
)

// Descriptors of the process, in the order in which start passes them.
const (
	controlFD = 3 + iota // read: the first byte starts the load, later bytes renew its lease
	reportFD             // write: "ready\n", then the exit reason
	lifeFD               // pidfd of the process whose exit ends the load
	fileFD               // the file that fills the disk, or the counter; more files may follow
)

const ready = "ready\n"

// Main runs the load process until the load ends. text is the rule in JSON.
func Main(text string) error {
	// The agent's main function catches these signals. Restore the defaults, so that stopping the
	// instance's service also stops the load.
	signal.Reset(os.Interrupt, syscall.SIGTERM)
	report := os.NewFile(reportFD, "report")
	why, err := runLoad(text, report)
	if err != nil {
		why = err.Error()
	}
	// The write fails if the agent has exited.
	_, _ = report.WriteString(why)
	return err
}

// runLoad runs the load and returns the reason why it ended.
func runLoad(text string, report *os.File) (why string, err error) {
	var r change.LoadRule
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return "", fmt.Errorf("read rule: %w", err)
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0); err != nil {
		return "", fmt.Errorf("raise the OOM score: %w", err)
	}

	// Use one thread for the work and one for the exit checks, even with a single CPU.
	runtime.GOMAXPROCS(2)
	work, err := worker(r)
	if err != nil {
		return "", err
	}

	g := &guard{deadline: r.Deadline, lease: bootTime() + readyTimeout}
	if _, err := report.WriteString(ready); err != nil {
		return "", fmt.Errorf("report readiness: %w", err)
	}

	// The work can block in the kernel on memory or disk I/O, which must not delay the exit.
	failed := make(chan error, 1)
	for working := false; ; {
		if why, err := g.exitReason(); why != "" || err != nil {
			return why, err
		}
		if g.begun && !working {
			working = true
			go func() { failed <- work() }()
		}

		select {
		case err := <-failed:
			return "", err
		default:
		}
	}
}

// worker initializes the load before the process is moved to the target cgroups. The returned function
// consumes the resource and returns only on error.
func worker(r change.LoadRule) (func() error, error) {
	switch r.Resource {
	case change.Processor:
		return newBurner(r.Millicores).work, nil
	case change.Memory:
		return (&ballast{rule: r}).work, nil
	case change.Space:
		return (&filler{fd: fileFD, free: r.FreeBytes, stride: maxStride}).work, nil
	case change.Reads:
		p, err := newReadBlocker(r)
		if err != nil {
			return nil, err
		}
		return p.work, nil
	case change.Opens:
		d, err := newOpenDenier(r)
		if err != nil {
			return nil, err
		}
		return d.work, nil
	case change.Port:
		return newPortLoad(r).work, nil
	case change.Connections:
		c, err := newConnectionLoad(r)
		if err != nil {
			return nil, err
		}
		return c.work, nil
	case change.Lock:
		l, err := newLocker(r)
		if err != nil {
			return nil, err
		}
		return l.work, nil
	case change.Statements:
		b, err := newStatementLoad(r)
		if err != nil {
			return nil, err
		}
		return b.work, nil
	}
	return nil, fmt.Errorf("unknown resource %q", r.Resource)
}

// guard checks the conditions that end a load.
type guard struct {
	deadline, lease time.Duration
	// begun is true once the agent has moved this process to its cgroups and started the load.
	begun bool
	buf   [64]byte
}

// exitReason waits up to one poll interval and returns the reason to exit, or "" to continue.
func (g *guard) exitReason() (string, error) {
	fds := []unix.PollFd{{Fd: controlFD, Events: unix.POLLIN}, {Fd: lifeFD, Events: unix.POLLIN}}
	if !proc.PidfdPollable(lifeFD) {
		fds = fds[:1]
	}

	wait := max(0, min(pollInterval, g.deadline-bootTime()+time.Millisecond))
	if _, err := unix.Poll(fds, int(wait.Milliseconds())); err != nil && !errors.Is(err, unix.EINTR) {
		return "", fmt.Errorf("wait for the agent: %w", err)
	}

	switch exited, err := proc.PidfdExited(lifeFD); {
	case err != nil:
		return "", fmt.Errorf("check the target process: %w", err)
	case exited:
		return "the target process has exited", nil
	}
	if fds[0].Revents != 0 {
		if n, _ := unix.Read(controlFD, g.buf[:]); n <= 0 {
			return "stopped on request", nil
		}
		g.begun = true
		g.lease = bootTime() + Lease
	}

	switch now := bootTime(); {
	case now >= g.deadline:
		return "deadline", nil
	case now >= g.lease:
		return "the agent did not renew the lease", nil
	}
	return "", nil
}

func bootTime() time.Duration { return clock(unix.CLOCK_BOOTTIME) }

func clock(id int32) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(id, &t); err != nil {
		// These clocks are available since Linux 2.6.39, and a load cannot work without them.
		panic(err)
	}
	return time.Duration(t.Nano())
}
