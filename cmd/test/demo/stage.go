package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
)

// Sizes the databases start with; resize doubles the first and halves it again.
const (
	startMillicores = 500
	startMemory     = 384 << 20
	cgroupRoot      = "/sys/fs/cgroup"
)

// database is one server with its surroundings.
type database struct {
	*dbserver.Server
	name   string
	cgroup string // absolute directory
	link   string // the host's end of its veth
	// serve starts the server in a cgroup of its own, on the data that is there if kept.
	serve func(ctx context.Context, kept bool) error
}

// setUp makes the cgroups, network namespaces and databases, then starts the
// agent.
func (d *demo) setUp(ctx context.Context) error {
	if err := createParent(); err != nil {
		return err
	}
	var arguments []string
	var err error
	if d.restarts != nil || d.amounts.cycles > 0 || d.onVolume {
		if err := d.makeVolume(); err != nil {
			return err
		}
	}
	if d.restarts != nil {
		if arguments, err = d.prepareCrash(ctx); err != nil {
			return err
		}
	}
	var starting errgroup.Group
	starting.Go(func() (err error) {
		d.orders, err = d.startDatabase(ctx, "orders", 1, 5432, dbserver.StartPostgres)
		return err
	})
	starting.Go(func() (err error) {
		d.ledger, err = d.startDatabase(ctx, "ledger", 2, 3306, dbserver.StartMariaDB)
		return err
	})
	if err := starting.Wait(); err != nil {
		return err
	}
	if !d.restarts.happened() {
		if err := d.loadData(ctx); err != nil {
			return err
		}
	}
	d.agent = &agentProcess{bin: d.bin, args: arguments, logFile: "/tmp/agent.log"}
	if d.restarts != nil {
		d.agent.cgroup, d.agent.untimed = cgroups.Dir("agent"), true
	}
	if err := d.agent.start(ctx); err != nil {
		return err
	}
	d.say("agent started, pid %d", d.agent.pid())
	return nil
}

// joinNetns makes a network namespace that a veth pair joins to the host, as a pod's is. The
// host is 10.77.n.1 there, and the other end 10.77.n.2.
func joinNetns(ctx context.Context, name, link string, n int) error {
	// The first "ip netns add" mounts /run/netns, and two would hide each other's namespace.
	script := fmt.Sprintf(`set -e
		flock /run/netns.lock ip netns add %[1]s
		ip link add %[2]s type veth peer name eth0 netns %[1]s
		ip addr add 10.77.%[3]d.1/24 dev %[2]s
		ip link set %[2]s up
		ip -n %[1]s addr add 10.77.%[3]d.2/24 dev eth0
		ip -n %[1]s link set eth0 up
		ip -n %[1]s link set lo up`, name, link, n)
	if out, err := exec.CommandContext(ctx, "/bin/sh", "-c", script).CombinedOutput(); err != nil {
		return fmt.Errorf("make network namespace: %w: %s", err, out)
	}
	return nil
}

// startDatabase gives a server what a pod would: a cgroup with limits and a
// network namespace joined to the host by a veth pair.
func (d *demo) startDatabase(ctx context.Context, name string, n, port int, start func(context.Context, dbserver.Options) (*dbserver.Server, error)) (*database, error) {
	db := &database{name: name, cgroup: cgroups.Dir("demo/" + name), link: "veth-" + name}
	address := fmt.Sprintf("10.77.%d.2", n)
	if err := joinNetns(ctx, name, db.link, n); err != nil {
		return nil, err
	}
	o := dbserver.Options{
		Dir: filepath.Join("/scratch", name, "data"), Address: address, Port: port,
		Cgroup: db.cgroup, Netns: filepath.Join("/run/netns", name),
		// With "minimal", nothing but a writing statement writes to the log:
		// PostgreSQL panics when its log cannot be written.
		Args: map[string][]string{"orders": {"-c", "wal_level=minimal", "-c", "max_wal_senders=0", "-c", "fsync=" + onOff(d.restarts != nil)}}[name],
	}
	if name == "orders" && d.hostNetwork {
		address = fmt.Sprintf("10.77.%d.1", n)
		o.Address, o.Netns = address, ""
	}
	if name == "ledger" && d.pool > 0 {
		o.Args = []string{fmt.Sprintf("--innodb-buffer-pool-size=%d", d.pool)}
	}
	if name == "orders" && d.buffers != "" {
		o.Args = append(o.Args, "-c", "shared_buffers="+d.buffers)
	}
	db.serve = func(ctx context.Context, kept bool) error {
		if err := cgroups.Create(db.cgroup); err != nil {
			return err
		}
		o.Kept = kept
		var err error
		if db.Server, err = start(ctx, o); err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}
		if err := db.setStartLimits(); err != nil {
			return fmt.Errorf("set limits of %s: %w", name, err)
		}
		return nil
	}
	if err := db.serve(ctx, d.restarts.happened()); err != nil {
		return nil, err
	}
	d.say("%s is listening on %s:%d, limited to %dm CPU and %dMi of memory", name, address, port, startMillicores, startMemory>>20)
	return db, nil
}

// again starts a server that has ended on its data, in another cgroup of the same name.
func (db *database) again(ctx context.Context) error {
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		err := cgroups.Remove(db.cgroup)
		if err == nil {
			return db.serve(ctx, true)
		}
		if time.Now().After(end) {
			return fmt.Errorf("remove the cgroup of a server that has ended: %w", err)
		}
	}
}

// loadData fills both databases and loads pg_stat_statements.
func (d *demo) loadData(ctx context.Context) error {
	if _, err := d.orders.Query(ctx, "CREATE EXTENSION pg_stat_statements"); err != nil {
		return err
	}
	if out, err := d.client(ctx, "pgbench", d.orders, "-i", "-q", "-s", "1"); err != nil {
		return fmt.Errorf("fill orders: %w: %s", err, out)
	}
	if _, err := d.ledger.Query(ctx, "CREATE DATABASE sbtest"); err != nil {
		return err
	}
	if out, err := d.client(ctx, "sysbench", d.ledger, "oltp_point_select", "--table-size=2000", "prepare"); err != nil {
		return fmt.Errorf("fill ledger: %w: %s", err, out)
	}
	if d.restarts != nil {
		return d.loadCrashData(ctx)
	}
	return nil
}

// client runs a load program against db to its end.
func (d *demo) client(ctx context.Context, program string, db *database, args ...string) (string, error) {
	cmd, err := command(ctx, program, db, args...)
	if err != nil {
		return "", err
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func command(ctx context.Context, program string, db *database, args ...string) (*exec.Cmd, error) {
	port := strconv.Itoa(db.Port)
	switch program {
	case "pgbench":
		args = append(args, "-h", db.Address, "-p", port, "-U", "postgres", "postgres")
	case "sysbench":
		args = append([]string{"--db-driver=mysql", "--mysql-host=" + db.Address, "--mysql-port=" + port, "--mysql-user=root", "--tables=1"}, args...)
	}
	return dbserver.Command(ctx, "", "", program, args...)
}

// load is a program that puts a database under load until it is stopped.
type load struct {
	cmd *exec.Cmd
	out strings.Builder
}

// both is pgbench on orders and sysbench on ledger at the same time.
type both struct{ orders, ledger *load }

// bothUnderLoad puts both databases under load for so many seconds.
func (d *demo) bothUnderLoad(ctx context.Context, seconds int) (*both, error) {
	t := strconv.Itoa(seconds)
	orders, err := underLoad(ctx, "pgbench", d.orders, "-n", "-c", "2", "-T", t)
	if err != nil {
		return nil, err
	}
	ledger, err := underLoad(ctx, "sysbench", d.ledger, "--threads=2", "--time="+t, "--table-size=2000", "oltp_point_select", "run")
	return &both{orders, ledger}, err
}

var (
	pgbenchFailed  = regexp.MustCompile(`number of failed transactions: (\d+)`)
	sysbenchFailed = regexp.MustCompile(`ignored errors: +(\d+)`)
)

// wait lets both loads finish and returns how many statements and transactions failed.
func (b *both) wait() (failed float64, err error) {
	for l, failures := range map[*load]*regexp.Regexp{b.orders: pgbenchFailed, b.ledger: sysbenchFailed} {
		out, err := l.wait()
		if err != nil {
			return 0, err
		}
		m := failures.FindStringSubmatch(out)
		if m == nil {
			return 0, fmt.Errorf("%s printed no count of failures: %s", l.cmd.Args[0], out)
		}
		failed += atof(m[1])
	}
	return failed, nil
}

// whileLoaded keeps both databases under load for as long as do runs, and records how many
// statements failed.
func (d *demo) whileLoaded(ctx context.Context, activity string, do func() error) error {
	clients, err := d.bothUnderLoad(ctx, 4)
	if err != nil {
		return err
	}
	var done atomic.Bool
	var failed float64
	var running errgroup.Group
	running.Go(func() error {
		for {
			n, err := clients.wait()
			if failed += n; err != nil || done.Load() {
				return err
			}
			if clients, err = d.bothUnderLoad(ctx, 4); err != nil {
				return err
			}
		}
	})
	err = do()
	done.Store(true)
	if err = errors.Join(err, running.Wait()); err != nil {
		return err
	}
	d.figures.Equal("failed statements during "+activity, failed, "", 0)
	return nil
}

// underLoad starts a load on db.
func underLoad(ctx context.Context, program string, db *database, args ...string) (*load, error) {
	cmd, err := command(ctx, program, db, args...)
	if err != nil {
		return nil, err
	}
	l := &load{cmd: cmd}
	cmd.Stdout, cmd.Stderr = &l.out, &l.out
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start load: %w", err)
	}
	return l, nil
}

// wait returns what the load printed when it came to its end by itself.
func (l *load) wait() (string, error) {
	if err := l.cmd.Wait(); err != nil {
		return "", fmt.Errorf("load ended: %w: %s", err, l.out.String())
	}
	return l.out.String(), nil
}

// file reads a control file of the database's cgroup.
func (db *database) file(name string) string {
	b, err := os.ReadFile(cgroups.File(db.cgroup, name))
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b))
}

// value reads one key of a flat-keyed control file.
func (db *database) value(file, key string) float64 {
	for line := range strings.Lines(db.file(file)) {
		f := strings.Fields(line)
		if len(f) == 2 && f[0] == key {
			v, err := strconv.ParseFloat(f[1], 64)
			if err == nil {
				return v
			}
		}
	}
	return -1
}

// onNode is the share of the database's own memory on a NUMA node.
func (db *database) onNode(node int) float64 {
	there, all := db.bytesOn(node)
	return there / all
}

// bytesOn is how much of the database's own memory, anonymous and shared, lies on a
// NUMA node, and how much it has, by the kernel's memory.numa_stat. Page cache does
// not follow a cpuset.
func (db *database) bytesOn(node int) (there, all float64) {
	for line := range strings.Lines(db.file("memory.numa_stat")) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0] != "anon" && f[0] != "shmem" {
			continue
		}
		for _, kv := range f[1:] {
			k, v, _ := strings.Cut(kv, "=")
			n, err := strconv.ParseFloat(v, 64)
			if err != nil {
				continue
			}
			all += n
			if k == fmt.Sprintf("N%d", node) {
				there += n
			}
		}
	}
	return there, all
}

// mappedOn is the share of what the server's processes have mapped that lies on a NUMA node, by their
// numa_maps. Programs and libraries are page cache.
func (db *database) mappedOn(node int) float64 {
	var there, all float64
	for pid := range strings.FieldsSeq(db.file("cgroup.procs")) {
		b, err := os.ReadFile(filepath.Join("/proc", pid, "numa_maps"))
		if err != nil {
			continue // it has ended
		}
		for line := range strings.Lines(string(b)) {
			if strings.Contains(line, " file=") && !strings.Contains(line, " file=/dev/") && !strings.Contains(line, " file=/SYSV") {
				continue
			}
			for field := range strings.FieldsSeq(line) {
				k, v, _ := strings.Cut(field, "=")
				n, err := strconv.ParseFloat(v, 64)
				if err != nil || !strings.HasPrefix(k, "N") {
					continue
				}
				all += n
				if k == fmt.Sprintf("N%d", node) {
					there += n
				}
			}
		}
	}
	return there / all
}

// started is when the server's first process began, in clock ticks since boot.
func (db *database) started() string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", db.PID))
	if err != nil {
		return err.Error()
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	if f := strings.Fields(rest); len(f) > 19 {
		return f[19]
	}
	return "?"
}

// connect is the median time of five TCP handshakes from the host.
func (db *database) connect() time.Duration {
	var all []time.Duration
	for range 5 {
		took, err := db.Connect(5 * time.Second)
		if err != nil {
			took = 5 * time.Second
		}
		all = append(all, took)
	}
	return median(all)
}

// close ends everything; the machine is thrown away afterwards.
func (d *demo) close() {
	if d.agent != nil {
		d.agent.kill()
	}
	for _, db := range []*database{d.orders, d.ledger} {
		if db == nil {
			continue
		}
		if err := db.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, "demo:", err)
		}
	}
}
