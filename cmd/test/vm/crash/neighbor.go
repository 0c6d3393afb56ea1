package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// beat is how often ledger is asked something while orders is broken: seldom enough for an
	// emulated machine to keep up with it, whatever else it does.
	beat = 100 * time.Millisecond
	// behind is how late an answer may be for those that were due meanwhile to be asked for still.
	behind = 2 * time.Second
	// quiet is for how long no fault is in force between two rounds, to know what is usual.
	quiet = 15 * time.Second
)

// client asks a program for a number at each beat, and expects that number.
type client struct {
	stop context.CancelFunc
	done chan struct{}

	mu      sync.Mutex
	answers []answer
	err     error // why there are no more answers
}

// answer is to one question, which was due at a beat: what waits for the one before it counts
// as waiting.
type answer struct {
	due  time.Time
	took time.Duration
}

// witnesses are two: one writes and reads a row of the neighbour at each beat, over a connection that
// is never made anew, and one has a program echo a line, which tells how the machine itself is.
type witnesses struct{ neighbour, machine *client }

func startWitnesses(ctx context.Context, db *bed.Database) (*witnesses, error) {
	// An emulated machine that is held up seems to use processor time, and a limit would have the
	// neighbour wait once more for it. It also has little of that time: a neighbour who waits is to
	// wait for what a fault does, and not for the start of an agent or a server.
	if err := db.Prioritize(); err != nil {
		return nil, fmt.Errorf("raise the CPU weight of the neighbor: %w", err)
	}
	sql, err := dbserver.Command(ctx, "", "", "mariadb", "--no-defaults", "--skip-ssl", "--unbuffered", "--skip-reconnect",
		"-h", db.Address, "-P", strconv.Itoa(db.Port), "-u", "root", "-BN", "sbtest")
	if err != nil {
		return nil, err
	}
	c := &witnesses{}

	c.machine, err = startClient(ctx, exec.CommandContext(ctx, "cat"), "%d\n")
	if err != nil {
		return nil, err
	}

	c.neighbour, err = startClient(ctx, sql, "UPDATE sbtest1 SET k = k + 1 WHERE id = %[1]d; SELECT id FROM sbtest1 WHERE id = %[1]d;\n")
	return c, err
}

func (c *witnesses) close() {
	c.neighbour.close()
	c.machine.close()
}

func startClient(ctx context.Context, cmd *exec.Cmd, question string) (*client, error) {
	in, ierr := cmd.StdinPipe()
	out, oerr := cmd.StdoutPipe()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := errors.Join(ierr, oerr); err != nil {
		return nil, fmt.Errorf("start a client: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a client: %w", err)
	}

	if err := unix.Setpriority(unix.PRIO_PROCESS, cmd.Process.Pid, -20); err != nil {
		return nil, fmt.Errorf("put a client first: %w", err)
	}

	c := &client{done: make(chan struct{})}
	ctx, c.stop = context.WithCancel(ctx)
	go func() {
		defer close(c.done)
		err := c.ask(ctx, in, out, question)
		if cerr := errors.Join(in.Close(), cmd.Wait()); err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.err = fmt.Errorf("a statement of the neighbour failed: %w (%w): %s", err, cerr, strings.TrimSpace(stderr.String()))
		}
	}()
	return c, nil
}

// ask goes on until ctx ends, or an answer is not the right one.
func (c *client) ask(ctx context.Context, in io.Writer, out io.Reader, question string) error {
	lines := bufio.NewScanner(out)
	due := time.Now()
	for n := 1; ctx.Err() == nil; n = n%2000 + 1 {
		due = due.Add(beat)
		time.Sleep(time.Until(due))
		if _, err := fmt.Fprintf(in, question, n); err != nil {
			return err
		}
		if !lines.Scan() || lines.Text() != strconv.Itoa(n) {
			return fmt.Errorf("asked for %d, got %q", n, lines.Text())
		}

		took := time.Since(due)
		c.mu.Lock()
		c.answers = append(c.answers, answer{due, took})
		c.mu.Unlock()
		if took > behind {
			due = due.Add(took.Truncate(beat)) // what was due meanwhile stays without an answer
		}
	}
	return nil
}

// close lets the last answer come.
func (c *client) close() {
	c.stop()
	<-c.done
}

func (c *client) since(from time.Time) (bed.Durations, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var t bed.Durations
	for _, a := range c.answers {
		if !a.due.Before(from) {
			t = append(t, a.took)
		}
	}
	slices.Sort(t)
	return t, c.err
}

// noticed is what the neighbour had in some time, and how the machine was meanwhile.
type noticed struct {
	neighbour, machine bed.Durations
	due                float64 // how many answers there should be
}

// since says what was noticed from a moment on; an error is a statement that failed.
func (c *witnesses) since(from time.Time) (noticed, error) {
	n := noticed{due: time.Since(from).Seconds() / beat.Seconds()}
	var err, merr error
	n.neighbour, err = c.neighbour.since(from)
	n.machine, merr = c.machine.since(from)
	return n, errors.Join(err, merr)
}

func (n noticed) with(other noticed) noticed {
	n.neighbour = append(slices.Clone(n.neighbour), other.neighbour...)
	n.machine = append(slices.Clone(n.machine), other.machine...)
	n.due = n.due + other.due
	slices.Sort(n.neighbour)
	slices.Sort(n.machine)
	return n
}

// share is that of the answers that came.
func (n noticed) share() float64 { return float64(len(n.neighbour)) / max(n.due, 1) }

// slower is how many times as long the neighbour waits, by the p99, as it does usually, or as an
// echo does meanwhile where that is longer.
func (n noticed) slower(usual time.Duration) float64 {
	return float64(n.neighbour.P99()) / float64(max(usual, n.machine.P99()))
}

func (n noticed) String() string {
	return fmt.Sprintf("the neighbour has %.1f %% of %.0f answers, p99 %.1f ms; an echo has a p99 of %.1f ms", 100*n.share(), n.due,
		bed.Millis(n.neighbour.P99()), bed.Millis(n.machine.P99()))
}
