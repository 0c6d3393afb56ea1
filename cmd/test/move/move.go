package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	// pageRows of 7.5 kB fill 1 GiB of shared buffers, one on each page; sharedBuffers have room for
	// what else clients use, so that nothing is read or written for want of it.
	pageRows      = 131072
	sharedBuffers = "1100MB"
	// calmFor is for how long clients and other cgroups are watched before anything moves.
	calmFor = time.Minute
	// unnoticed is a wait for a cgroup that counts as none, on a machine that is not emulated.
	unnoticed = 50 * time.Millisecond
	// quietFor is for how long cgroups are made on a machine that does nothing else.
	quietFor = 10 * time.Second
	// clientLog is where pgbench notes each transaction.
	clientLog = "/tmp/move"
)

// anyPage writes a row and reads any of the pages that move.
const anyPage = `\set aid random(1, 100000)
\set id random(1, 131072)
UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = :aid;
SELECT length(pad) FROM pages WHERE id = :id;
`

// move has 1 GiB of orders' memory change its NUMA node under load, and says what its clients and
// other cgroups notice.
func (d *suite) move(ctx context.Context) error {
	usually, err := quietCosts(ctx)
	if err != nil {
		return err
	}
	if err := d.fillBuffers(ctx); err != nil {
		return err
	}
	// What `mooringctl doctor` advises: else the kernel moves memory to and fro at the same time.
	if err := os.WriteFile("/proc/sys/kernel/numa_balancing", []byte("0"), 0); err != nil {
		return fmt.Errorf("have the kernel leave memory where it is: %w", err)
	}
	if err := d.Show(ctx, "pin", "orders", "--node", "0", "--timeout", "15m"); err != nil {
		return err
	}
	there, _ := d.Orders.BytesOnNode(0)
	d.Figures.AtLeast("memory that is to change its node", there/(1<<20), "MiB", 1024)
	others, err := startOthers(ctx)
	if err != nil {
		return err
	}
	clients, err := bed.StartLoad(ctx, "pgbench", d.Orders, "-n", "-c", "2", "-M", "prepared", "-R", "20", "-T", "3600", "-f", clientLog+".sql", "-l", "--log-prefix="+clientLog)
	if err != nil {
		return err
	}
	time.Sleep(calmFor)
	from := time.Now()
	if err := d.Show(ctx, "pin", "orders", "--node", "1", "--timeout", "15m"); err != nil {
		return err
	}
	orders, err := d.Agent.Instance(ctx, "orders")
	if err != nil {
		return err
	}
	to := orders.GetLastMove().GetEnded().AsTime() // pin has gone on to hear from its clients
	d.Logf("that took %v", to.Sub(from).Round(time.Second))
	d.Figures.AtLeast("memory on its node after the pin, by memory.numa_stat", d.Orders.ShareOnNode(1), "", 0.99)
	d.Figures.AtLeast("the same by numa_maps", d.Orders.MappedOnNode(1), "", 0.99)

	// As when its own time is over: what it has noted would be lost otherwise.
	if err := clients.Cmd.Process.Signal(syscall.SIGALRM); err != nil {
		return fmt.Errorf("end pgbench: %w", err)
	}
	out, err := clients.Wait()
	if err != nil {
		return err
	}
	failed := bed.PgbenchFailed.FindStringSubmatch(out)
	if failed == nil {
		return fmt.Errorf("pgbench printed no count of failures: %s", out)
	}
	d.Figures.Equal("transactions that failed", bed.Float(failed[1]), "", 0)
	statements, err := transactions()
	if err != nil {
		return err
	}
	before, during := split(statements, from, to)
	d.Logf("%d transactions before and %d during the pin", len(before), len(during))
	d.Figures.Noted("p99 of clients before the pin", "ms", bed.Millis(before.P99()))
	d.Figures.AtMost("p99 of clients during the pin, of that", float64(during.P99())/float64(before.P99()), "", 2)

	waits, err := others.stop()
	if err != nil {
		return err
	}
	before, during = split(waits, from, to)
	if len(before) == 0 || len(during) == 0 {
		return errors.New("no other cgroup was made")
	}
	usual := slices.Max(before)
	d.Figures.Noted("longest wait of others to make or enter a cgroup before the pin", "ms", bed.Millis(usual))
	longest := bed.Millis(slices.Max(during))
	d.Figures.AtMost("the same during the pin", longest, "ms", bed.Millis(max(unnoticed, 2*usual)))
	slower := usually.comparedTo(d.host)
	d.Logf("to make, enter, leave and remove a cgroup takes %v here and %v on the host: at least %.1f times as long", usually, d.host, slower)
	d.Figures.AtMost("that on the host's scale", longest/slower, "ms", bed.Millis(unnoticed))
	return nil
}

// fillBuffers gives orders a table of 1 GiB that is all in its shared buffers.
func (d *suite) fillBuffers(ctx context.Context) error {
	for _, file := range []string{"cpu.max", "memory.max"} {
		if err := os.WriteFile(filepath.Join(d.Orders.CgroupDir, file), []byte("max"), 0); err != nil {
			return fmt.Errorf("take away a limit: %w", err)
		}
	}
	for _, sql := range []string{
		"CREATE UNLOGGED TABLE pages (id int, pad text); ALTER TABLE pages ALTER pad SET STORAGE PLAIN",
		fmt.Sprintf("INSERT INTO pages SELECT n, repeat('x', 7500) FROM generate_series(1, %d) n", pageRows),
		"CREATE UNIQUE INDEX ON pages (id)",
		"VACUUM (FREEZE, ANALYZE) pages", // or each page would be written to when it is first read
		"CHECKPOINT",
	} {
		if _, err := d.Orders.Query(ctx, sql); err != nil {
			return err
		}
	}
	d.Logf("orders has %d rows of 7.5 kB", pageRows)
	if err := os.WriteFile(clientLog+".sql", []byte(anyPage), 0o644); err != nil {
		return fmt.Errorf("write what clients do: %w", err)
	}
	return nil
}

// split returns the waits that were over before from, and those of which a part was between from
// and to, sorted.
func split(all []bed.Sample, from, to time.Time) (before, during bed.Durations) {
	for _, w := range all {
		switch end := w.Began.Add(w.Took); {
		case end.Before(from):
			before = append(before, w.Took)
		case w.Began.Before(to):
			during = append(during, w.Took)
		}
	}
	slices.Sort(before)
	slices.Sort(during)
	return before, during
}

// transactions reads what pgbench noted: client, number, microseconds, script, and the second and
// microsecond of the end. What began late for want of a client counts from when it was due.
func transactions() ([]bed.Sample, error) {
	logs, err := filepath.Glob(clientLog + ".[0-9]*")
	if err != nil || len(logs) != 1 {
		return nil, fmt.Errorf("find pgbench's log among %q: %w", logs, err)
	}
	b, err := os.ReadFile(logs[0])
	if err != nil {
		return nil, fmt.Errorf("read pgbench's log: %w", err)
	}
	var all []bed.Sample
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < 6 {
			return nil, fmt.Errorf("read pgbench's log: %q", line)
		}
		took := time.Duration(bed.Float(f[2])) * time.Microsecond
		end := time.Unix(int64(bed.Float(f[4])), int64(bed.Float(f[5]))*1000)
		all = append(all, bed.Sample{Began: end.Add(-took), Took: took})
	}
	return all, nil
}

// others is a process that makes cgroups and enters them all the time, as kubelets and container
// runtimes do.
type others struct {
	cmd  *exec.Cmd
	done chan error
	all  []bed.Sample
}

func startOthers(ctx context.Context) (*others, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find own binary: %w", err)
	}
	o := &others{cmd: exec.CommandContext(ctx, self, "others"), done: make(chan error, 1)}
	o.cmd.Stderr = os.Stderr
	out, err := o.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start others: %w", err)
	}
	if err := o.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start others: %w", err)
	}
	go func() {
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			began, took, _ := strings.Cut(lines.Text(), " ")
			at, aerr := strconv.ParseInt(began, 10, 64)
			n, terr := strconv.ParseInt(took, 10, 64)
			if err := errors.Join(aerr, terr); err != nil {
				o.done <- err
				return
			}
			o.all = append(o.all, bed.Sample{Began: time.Unix(0, at), Took: time.Duration(n)})
		}
		o.done <- lines.Err()
	}()
	return o, nil
}

// stop returns how long they waited each time. An error says that they could not.
func (o *others) stop() ([]bed.Sample, error) {
	if err := o.cmd.Process.Kill(); err != nil {
		return nil, fmt.Errorf("others ended: %w", err)
	}
	err := <-o.done
	_ = o.cmd.Wait()                                         // it was killed
	_ = syscall.Rmdir(filepath.Join(cgroupTree(), "others")) // it is there if that was in the middle
	return o.all, err
}

// costs are how long it usually takes to make a cgroup, to enter, to leave and to remove it.
type costs [4]time.Duration

// quietCosts measures them on a machine that does nothing else.
func quietCosts(ctx context.Context) (c costs, err error) {
	o, err := startOthers(ctx)
	if err != nil {
		return c, err
	}
	time.Sleep(quietFor)
	all, err := o.stop()
	if err != nil {
		return c, err
	}
	if len(all) < len(c) {
		return c, errors.New("no cgroup was made")
	}
	for i := range c {
		var each []time.Duration
		for n := i; n < len(all); n += len(c) {
			each = append(each, all[n].Took)
		}
		slices.Sort(each)
		c[i] = each[len(each)/2]
	}
	return c, nil
}

// comparedTo says how many times as long as on another machine they are, by the one of which that
// is least. Nothing is known of a machine that was not measured, and its times count as these.
func (c costs) comparedTo(other costs) float64 {
	if slices.Contains(other[:], 0) {
		return 1
	}
	least := math.Inf(1)
	for i := range c {
		least = min(least, float64(c[i])/float64(other[i]))
	}
	return least
}

// String returns them for Set.
func (c *costs) String() string {
	var all []string
	for _, d := range c {
		all = append(all, d.String())
	}
	return strings.Join(all, ",")
}

// Set reads what String returns. An empty text leaves them as they are.
func (c *costs) Set(s string) error {
	all := strings.Split(s, ",")
	if s == "" {
		return nil
	}
	if len(all) != len(c) {
		return fmt.Errorf("%q are not %d times", s, len(c))
	}
	for i, text := range all {
		var err error
		if c[i], err = time.ParseDuration(text); err != nil {
			return err
		}
	}
	return nil
}

// cgroupTree is where this machine has cgroups of version 2.
func cgroupTree() string {
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.procs")); err == nil {
		return cgroupRoot
	}
	return filepath.Join(cgroupRoot, "unified")
}

// makeCgroups is "move others": it makes a cgroup, enters it, leaves it and removes it, and prints
// when each of these began and how long it took, until it is killed.
func makeCgroups() error {
	root := cgroupTree()
	dir := filepath.Join(root, "others")
	enter := func(dir string) func() error {
		return func() error { return os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0) }
	}
	for {
		for _, do := range []func() error{func() error { return os.Mkdir(dir, 0o755) }, enter(dir), enter(root), func() error { return syscall.Rmdir(dir) }} {
			began := time.Now()
			if err := do(); err != nil {
				return fmt.Errorf("be another cgroup: %w", err)
			}
			fmt.Println(began.UnixNano(), time.Since(began).Nanoseconds())
		}
		time.Sleep(20 * time.Millisecond)
	}
}
