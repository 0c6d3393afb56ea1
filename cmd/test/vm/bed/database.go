package bed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Sizes the databases start with; resize doubles the first and halves it again.
const (
	StartMillicores = 500
	startMemory     = 384 << 20
)

// Database is one server with its surroundings.
type Database struct {
	*dbserver.Server
	Name      string
	CgroupDir string // absolute directory
	Link      string // the host's end of its veth
	// serve starts the server in a cgroup of its own, on the data that is there if kept.
	serve func(ctx context.Context, kept bool) error
}

// JoinNetns makes a network namespace that a veth pair joins to the host, as a pod's is. The
// host is 10.77.n.1 there, and the other end 10.77.n.2.
func JoinNetns(ctx context.Context, name, link string, n int) error {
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

// StartDatabase gives a server what a pod would: a cgroup with limits and a
// network namespace joined to the host by a veth pair.
func (d *Bed) StartDatabase(
	ctx context.Context, name string, n, port int, start func(context.Context, dbserver.Options) (*dbserver.Server, error),
) (*Database, error) {
	db := &Database{Name: name, CgroupDir: kerneltest.CgroupDir("demo/" + name), Link: "veth-" + name}
	address := fmt.Sprintf("10.77.%d.2", n)
	if err := JoinNetns(ctx, name, db.Link, n); err != nil {
		return nil, err
	}
	o := dbserver.Options{
		Dir: filepath.Join("/scratch", name, "data"), Address: address, Port: port,
		Cgroup: db.CgroupDir, Netns: filepath.Join("/run/netns", name),
		// With "minimal", nothing but a writing statement writes to the log:
		// PostgreSQL panics when its log cannot be written.
		Args: map[string][]string{
			"orders": {"-c", "wal_level=minimal", "-c", "max_wal_senders=0", "-c", "fsync=" + strconv.FormatBool(d.Fsync)},
		}[name],
	}
	if name == "orders" && d.HostNetwork {
		address = fmt.Sprintf("10.77.%d.1", n)
		o.Address = address
		o.Netns = ""
	}
	db.serve = func(ctx context.Context, kept bool) error {
		if err := kerneltest.CreateCgroup(db.CgroupDir); err != nil {
			return err
		}
		o.Kept = kept
		var err error

		db.Server, err = start(ctx, o)
		if err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}

		if err := db.setStartLimits(); err != nil {
			return fmt.Errorf("set limits of %s: %w", name, err)
		}
		return nil
	}
	if err := db.serve(ctx, d.KeepData); err != nil {
		return nil, err
	}
	d.Logf("%s is listening on %s:%d, limited to %dm CPU and %dMi of memory", name, address, port, StartMillicores, startMemory>>20)
	return db, nil
}

// Restart starts a server that has ended on its data, in another cgroup of the same name.
func (db *Database) Restart(ctx context.Context) error {
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		err := kerneltest.RemoveCgroup(db.CgroupDir)
		if err == nil {
			return db.serve(ctx, true)
		}
		if time.Now().After(end) {
			return fmt.Errorf("remove the cgroup of a server that has ended: %w", err)
		}
	}
}

// loadData fills both databases and loads pg_stat_statements.
func (d *Bed) loadData(ctx context.Context) error {
	if _, err := d.Orders.Query(ctx, "CREATE EXTENSION pg_stat_statements"); err != nil {
		return err
	}
	if out, err := d.RunClient(ctx, "pgbench", d.Orders, "-i", "-q", "-s", "1"); err != nil {
		return fmt.Errorf("fill orders: %w: %s", err, out)
	}
	if _, err := d.Ledger.Query(ctx, "CREATE DATABASE sbtest"); err != nil {
		return err
	}

	if out, err := d.RunClient(ctx, "sysbench", d.Ledger, "oltp_point_select", "--table-size=2000", "prepare"); err != nil {
		return fmt.Errorf("fill ledger: %w: %s", err, out)
	}
	return nil
}

// File reads a control file of the database's cgroup.
func (db *Database) File(name string) string {
	b, err := os.ReadFile(kerneltest.CgroupFile(db.CgroupDir, name))
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b))
}

// Value reads one key of a flat-keyed control file.
func (db *Database) Value(file, key string) float64 {
	for line := range strings.Lines(db.File(file)) {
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

// ShareOnNode is the share of the database's own memory on a NUMA node.
func (db *Database) ShareOnNode(node int) float64 {
	there, all := db.BytesOnNode(node)
	return there / all
}

// BytesOnNode is how much of the database's own memory, anonymous and shared, lies on a
// NUMA node, and how much it has, by the kernel's memory.numa_stat. Page cache does
// not follow a cpuset.
func (db *Database) BytesOnNode(node int) (there, all float64) {
	for line := range strings.Lines(db.File("memory.numa_stat")) {
		f := strings.Fields(line)
		unit := 1.0
		switch {
		case strings.HasPrefix(line, "anon="): // cgroup v1 counts pages, and includes shared memory
			unit = float64(os.Getpagesize())
		case len(f) == 0 || f[0] != "anon" && f[0] != "shmem":
			continue
		}

		for _, kv := range f[1:] {
			k, v, _ := strings.Cut(kv, "=")
			n, err := strconv.ParseFloat(v, 64)
			if err != nil {
				continue
			}
			all += n * unit
			if k == fmt.Sprintf("N%d", node) {
				there += n * unit
			}
		}
	}
	return there, all
}

// MappedOnNode is the share of what the server's processes have mapped that lies on a NUMA node, by their
// numa_maps. Programs and libraries are page cache.
func (db *Database) MappedOnNode(node int) float64 {
	var there, all float64
	for pid := range strings.FieldsSeq(db.File("cgroup.procs")) {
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

// StartTime is when the server's first process began, in clock ticks since boot.
func (db *Database) StartTime() string {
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

// Handshake is the median time of five TCP handshakes from the host.
func (db *Database) Handshake() time.Duration {
	var all []time.Duration
	for range 5 {
		took, err := db.Connect(5 * time.Second)
		if err != nil {
			took = 5 * time.Second
		}
		all = append(all, took)
	}
	return Median(all)
}

// Received returns the datagrams for closed ports and the bytes that have reached the database's network stack.
func (db *Database) Received() (datagrams, bytes float64, err error) { return rig.Received(db.PID) }
