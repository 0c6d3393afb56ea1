package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// datagrams is how many packets a rate is counted of, and reads how many reads of a file:
	// chance alone then accounts for less than a third of what is allowed.
	datagrams = 20000
	reads     = 40000
	// watching is for how long an amount in a second is measured.
	watching = 10 * time.Second
)

// accuracy compares what faults are asked to do with what happens, by counters that are not
// the agent's.
func (d *suite) accuracy(ctx context.Context) error {
	tick, err := kernelTick()
	if err != nil {
		return err
	}

	for _, part := range []struct {
		title   string
		fault   bed.Fault
		measure func(context.Context) (float64, error)
		want    float64
		unit    string
		within  float64
	}{
		{"delay of a handshake", bed.NewFault("net-delay", "delay=50ms"), d.handshake, 50, "ms", 1},
		{"packets lost", bed.NewFault("net-loss", "percent=20"), d.packetsLost, 20, "%", 1},
		{"packets that arrive twice", bed.NewFault("net-duplicate", "percent=20"), d.packetsLost, -20, "%", 1},
		{"bytes received in a second", bed.NewFault("net-bandwidth", "rate=1Mi"), d.received, 1 << 20, "B/s", 0.05 * (1 << 20)},
		{
			"reads that fail", bed.NewFault("io-error", "operations=read", "percent=20", "path="+readFile, "accept=damage"), d.failedReads,
			20, "%", 1,
		},
		{
			"delay of a read from the disk", bed.NewFault("disk-delay", "delay=20ms", "operations=read"), d.diskRead, 20, "ms",
			bed.Millis(tick),
		},
		{
			"bytes read from the disk in a second", bed.NewFault("disk-throttle", "riops=none", "wiops=none", "rbps=1048576"), d.diskRate,
			1 << 20, "B/s", 0.05 * (1 << 20),
		},
		{
			"processor time used up", bed.NewFault("cpu-burn", "percent=50"), d.processorUsed, bed.StartMillicores / 2, "m",
			0.02 * bed.StartMillicores / 2,
		},
	} {
		before, err := part.measure(ctx)
		if err != nil {
			return fmt.Errorf("%s, without a fault: %w", part.title, err)
		}

		args := []string{"fault", "start", part.fault.Kind, "orders", "--duration", "5m", "--uid", part.fault.Kind}
		for _, s := range part.fault.Set {
			args = append(args, "--set", s)
		}
		if _, err := d.Agent.Ctl(ctx, args...); err != nil {
			return err
		}

		got, err := part.measure(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", part.title, err)
		}
		if _, err := d.Agent.Ctl(ctx, "fault", "stop", part.fault.Kind); err != nil {
			return err
		}
		if part.unit != "B/s" { // a limit leaves no more than it says, whatever there was
			got -= before
		}

		d.Logf("%s: %s, %.2f %s before, %.2f more", part.title, part.fault.Kind, before, part.unit, got)
		d.Figures.AtMost(fmt.Sprintf("%s by %s %s: off by", part.title, part.fault.Kind, strings.Join(part.fault.Set, " ")),
			math.Abs(got-part.want), part.unit, part.within)
	}
	return d.replicationDelay(ctx)
}

// handshake is the quickest of many: whatever else happens on a machine makes them longer.
func (d *suite) handshake(context.Context) (float64, error) {
	best := time.Minute
	for range 60 {
		took, err := d.Orders.Connect(5 * time.Second)
		if err != nil {
			return 0, err
		}
		best = min(best, took)
	}
	return bed.Millis(best), nil
}

// send sends datagrams to orders until enough says so.
func (d *suite) send(size int, enough func(sent int) bool) error {
	c, err := net.Dial("udp", net.JoinHostPort(d.Orders.Address, "9"))
	if err != nil {
		return fmt.Errorf("send to orders: %w", err)
	}
	defer c.Close()
	data := make([]byte, size)
	for n := 0; !enough(n); n++ {
		_, _ = c.Write(data) // nobody listens there, which some writes are told
		if n%50 == 49 {
			time.Sleep(2 * time.Millisecond) // no more than queues can hold
		}
	}

	time.Sleep(200 * time.Millisecond)
	return nil
}

// packetsLost is which share of datagrams did not arrive, in percent; below 0 when more did.
func (d *suite) packetsLost(context.Context) (float64, error) {
	before, _, err := d.Orders.Received()
	if err != nil {
		return 0, err
	}
	if err := d.send(64, func(n int) bool { return n >= datagrams }); err != nil {
		return 0, err
	}
	after, _, err := d.Orders.Received()
	return 100 * (1 - (after-before)/datagrams), err
}

// received is how many bytes arrive in a second while more are sent than can.
func (d *suite) received(context.Context) (float64, error) {
	var from, to float64
	var err error
	begun := time.Now()
	since := time.Time{}
	serr := d.send(1200, func(int) bool {
		// What was allowed to pass at once is gone after a second.
		if since.IsZero() && time.Since(begun) > time.Second {
			_, from, err = d.Orders.Received()
			since = time.Now()
		}
		if since.IsZero() || time.Since(since) < watching {
			return err != nil
		}
		_, to, err = d.Orders.Received()
		return true
	})
	return (to - from) / watching.Seconds(), errors.Join(err, serr)
}

// processorUsed is how much processor time orders uses, in thousandths of a core.
func (d *suite) processorUsed(context.Context) (float64, error) {
	before := d.Orders.Value("cpu.stat", "usage_usec")
	begun := time.Now()
	time.Sleep(watching)
	return (d.Orders.Value("cpu.stat", "usage_usec") - before) / float64(time.Since(begun).Microseconds()) * 1000, nil
}

// readFile is a file of its own in the data directory of orders.
const readFile = "accuracy"

var readResult = regexp.MustCompile(`(\d+) failed`)

// failedReads is which share of reads of a file fail that a process of orders makes.
func (d *suite) failedReads(ctx context.Context) (float64, error) {
	in, err := d.Agent.Instance(ctx, "orders")
	if err != nil {
		return 0, err
	}

	file := filepath.Join(in.GetDataDir(), readFile)
	if err := os.WriteFile(file, []byte("x"), 0o644); err != nil {
		return 0, fmt.Errorf("make a file to read: %w", err)
	}

	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("find own binary: %w", err)
	}

	out, err := exec.CommandContext(ctx, self, "read", filepath.Join(d.Orders.CgroupDir, "cgroup.procs"), file).CombinedOutput()
	m := readResult.FindSubmatch(out)
	if err != nil || m == nil {
		return 0, fmt.Errorf("read as orders: %w: %s", err, out)
	}
	return 100 * bed.Float(string(m[1])) / reads, nil
}

// readAs joins a cgroup and reads a file again and again.
func readAs(procs, file string) error {
	if err := os.WriteFile(procs, []byte(strconv.Itoa(os.Getpid())), 0); err != nil {
		return fmt.Errorf("join the cgroup of orders: %w", err)
	}

	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	failed := 0
	for range reads {
		if _, err := f.ReadAt(make([]byte, 1), 0); err != nil {
			failed++
		}
	}

	fmt.Printf("%d failed\n", failed)
	return nil
}
