package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// steady is a load of busy connections, with texts, that goes on until it is killed.
type steady func(context.Context, *dbserver.Server) (*exec.Cmd, error)

const aDay = "86400"

func steadySelects(ctx context.Context, s *dbserver.Server) (*exec.Cmd, error) {
	return pgbenchCommand(ctx, s, "-n", "-S", "-M", "simple", "-j", "1", "-c", strconv.Itoa(busy), "-T", aDay)
}

func steadyPointSelects(ctx context.Context, s *dbserver.Server) (*exec.Cmd, error) {
	return sysbenchCommand(ctx, s, "--threads="+strconv.Itoa(busy), "--time="+aDay, "--db-ps-mode=disable", "run")
}

func steadyGets(ctx context.Context, s *dbserver.Server) (*exec.Cmd, error) {
	return dbserver.Command(ctx, s.Root, "", "redis-benchmark", "-h", s.Address, "-p", strconv.Itoa(s.Port),
		"-t", "get", "-c", strconv.Itoa(busy), "-n", strconv.Itoa(math.MaxInt32), "--csv")
}

// underLoad has a client work for as long as do takes. Two runs of a client differ
// through what the kernel happens to give its processes; within one that stays the same.
func underLoad(ctx context.Context, s *dbserver.Server, client steady, do func() error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	cmd, err := client(ctx, s)
	if err != nil {
		return err
	}

	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", cmd.Args[0], err)
	}
	if err = pause(ctx, 2*time.Second); err == nil { // it connects, and warms the caches
		err = do()
	}

	stop()
	_ = cmd.Wait() // it was killed, or its state says what else
	if cmd.ProcessState.Exited() {
		err = errors.Join(err, fmt.Errorf("%s ended before its time: %s", cmd.Args[0], out.Bytes()))
	}
	return err
}

// progress is how many packets went over the loopback interface in how much time. A statement of the
// loads here is two, whoever looks at it, and nothing else sends as many as one in a thousand.
type progress struct {
	packets int64
	took    time.Duration
}

// rate is in statements a second.
func (p *progress) rate() float64 { return float64(p.packets) / 2 / p.took.Seconds() }

// watch adds those of so much time.
func (p *progress) watch(ctx context.Context, d time.Duration) error {
	const packets = "/sys/class/net/lo/statistics/rx_packets"
	begun := time.Now()
	before, err := firstNumber(packets)
	if err := errors.Join(err, pause(ctx, d)); err != nil {
		return err
	}
	p.took += time.Since(begun)
	after, err := firstNumber(packets)
	p.packets += after - before
	return err
}

func firstNumber(file string) (n int64, err error) {
	b, err := os.ReadFile(file)
	if err == nil {
		_, err = fmt.Sscan(string(b), &n)
	}
	return n, err
}

// arm is what a load is compared beside.
type arm struct {
	name string
	// turn is how long it is there at a time: the shorter, the less the machine changes meanwhile.
	turn time.Duration
	// settle is how long it is still at work after it has come, or gone.
	settle time.Duration
	// around brings it about, calls during and takes it away again.
	around func(during func() error) error
}

// inTurns returns for each pair the throughput of the load that is at work beside a, of that without. A
// pair has b.seconds of either at least, and each turn has half of its time without before it and half behind.
func (b *bench) inTurns(ctx context.Context, load string, a arm) (ratios []float64, err error) {
	for i := range b.pairs {
		var with, without progress
		for with.took < time.Duration(b.seconds)*time.Second {
			if err := without.watch(ctx, a.turn/2); err != nil {
				return nil, err
			}
			// What it takes to come and to go is in neither.
			err := a.around(func() error { return errors.Join(pause(ctx, a.settle), with.watch(ctx, a.turn)) })
			if err := errors.Join(err, pause(ctx, a.settle), without.watch(ctx, a.turn/2)); err != nil {
				return nil, err
			}
		}

		fmt.Printf("%s %d:  without %.0f/s  beside %s %.0f/s\n", load, i+1, without.rate(), a.name, with.rate())
		ratios = append(ratios, with.rate()/without.rate())
	}
	return ratios, nil
}
