package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const (
	agentAddress = "127.0.0.1:29760"
	redisPort    = "26379"
	// ownCgroup is the cgroup that MariaDB has to itself, by which the agent names it. Those of
	// the others begin with it.
	ownCgroup = "mooring-monitorcheck"
	// allLogins lets the active probe in everywhere but at Redis, which has no such user.
	allLogins = `{"/OWN": {"username": "root", "password": "any"}, "/OWN-redis": {"username": "nobody", "password": "any"},
		"/OWN-pg": {"username": "postgres", "password": "any", "write": "replicated"}, "/OWN-replica": {"username": "postgres", "password": "any", "write": "replicated"}}`
)

// check brings everything up, waits, and asks every query of both servers.
func check(ctx context.Context, dir string, o options, figures *lab.Figures) (err error) {
	root, err := lab.Tree(dir)
	if err != nil {
		return err
	}

	var d databases
	defer func() { err = errors.Join(err, d.stop()) }()
	if err := d.start(ctx, root); err != nil {
		return err
	}

	measuring, err := probe.MeasureRunTime()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, measuring.Close()) }()
	all := &rig.Group{Dir: dir}
	defer func() { err = errors.Join(err, all.Stop()) }()
	redis, err := dbserver.Command(context.WithoutCancel(ctx), root, "redis", "redis-server", "--port", redisPort, "--bind", "127.0.0.1",
		"--save", "", "--dir", "/tmp")
	if err != nil {
		return err
	}

	started, err := all.Start("redis", redis)
	if err != nil {
		return err
	}

	leave, err := lab.Apart(started.PID(), ownCgroup+"-redis")
	defer func() { err = errors.Join(err, leave()) }()
	if err != nil {
		return err
	}

	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find own binary: %w", err)
	}

	logins := filepath.Join(dir, "logins")
	if err := os.WriteFile(logins, []byte(strings.ReplaceAll(allLogins, "OWN", ownCgroup)), 0o600); err != nil {
		return fmt.Errorf("write logins: %w", err)
	}

	agent, err := rig.NewAgent(filepath.Join(filepath.Dir(self), "mooring-agent"), dir)
	agent.MetricsAddress = agentAddress
	if err := errors.Join(err, agent.Launch("--probe", o.probe, "--probe-logins", logins)); err != nil {
		return err
	}

	all.Processes = append(all.Processes, agent.Process)
	servers, made, err := prometheis(dir, o, all)
	if err != nil {
		return err
	}

	loaded, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- load(loaded, dir, d.pg, d.my) }()
	select {
	case <-ctx.Done():
	case err = <-ended:
	case <-time.After(o.warm):
	}
	if err == nil {
		err = ctx.Err()
	}

	if err == nil {
		for _, s := range servers {
			err = errors.Join(err, s.askAll(ctx, made, figures))
		}
	}

	stop()
	return errors.Join(err, all.Died())
}

// databases are PostgreSQL with a replica, and MariaDB.
type databases struct {
	pg, my *dbserver.Server
	stops  []func() error
}

func (d *databases) start(ctx context.Context, root string) (err error) {
	d.pg, err = dbserver.StartPostgres(ctx, dbserver.Options{Root: root, Dir: "/srv/pg", Address: "127.0.0.1", Port: 25442})
	if err != nil {
		return err
	}

	if err := d.apart(d.pg, "-pg"); err != nil {
		return err
	}
	replica, err := replicaOf(ctx, d.pg)
	if err != nil {
		return err
	}
	if err := d.apart(replica, "-replica"); err != nil {
		return err
	}

	d.my, err = dbserver.StartMariaDB(ctx, dbserver.Options{Root: root, Dir: "/srv/my", Address: "127.0.0.1", Port: 23316})
	if err != nil {
		return err
	}

	if err := d.apart(d.my, ""); err != nil {
		return err
	}
	return limit()
}

// apart gives a server cgroups of its own.
func (d *databases) apart(s *dbserver.Server, name string) error {
	leave, err := lab.Apart(s.PID, ownCgroup+name)
	d.stops = append(d.stops, func() error { return errors.Join(s.Stop(), leave()) })
	return err
}

// stop stops them, the last one first.
func (d *databases) stop() error {
	var errs []error
	for _, stop := range slices.Backward(d.stops) {
		errs = append(errs, stop())
	}
	return errors.Join(errs...)
}

// replicaOf starts a replica, and makes the table of the heartbeat that it is to get.
func replicaOf(ctx context.Context, pg *dbserver.Server) (*dbserver.Server, error) {
	hba := filepath.Join("/", pg.Root, pg.Dir, "pg_hba.conf")
	if err := os.WriteFile(hba, []byte("local all all trust\nhost all all all trust\nhost replication all all trust\n"),
		0o644); err != nil {
		return nil, fmt.Errorf("allow replication: %w", err)
	}
	if _, err := pg.Query(ctx,
		"CREATE SCHEMA mooring; CREATE TABLE mooring.heartbeat (id text PRIMARY KEY, ts timestamptz NOT NULL, seq bigint NOT NULL); SELECT pg_reload_conf()"); err != nil {
		return nil, fmt.Errorf("prepare the primary: %w", err)
	}
	return dbserver.StartPostgresReplica(ctx, dbserver.Options{Root: pg.Root, Dir: "/srv/replica", Address: pg.Address, Port: 25443}, pg)
}

// limit sets limits for MariaDB that it does not reach.
func limit() error {
	for path, limit := range map[string]string{
		ownCgroup + "/cpu.max": "200000 100000", ownCgroup + "/memory.max": "2G",
		"cpu/" + ownCgroup + "/cpu.cfs_quota_us": "200000", "memory/" + ownCgroup + "/memory.limit_in_bytes": "2G", // version 1
	} {
		path = filepath.Join("/sys/fs/cgroup", path)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := os.WriteFile(path, []byte(limit), 0); err != nil {
			return fmt.Errorf("limit MariaDB: %w", err)
		}
	}
	return nil
}

// load is what keeps the databases busy: reads and writes, transactions, errors.
func load(ctx context.Context, dir string, pg, my *dbserver.Server) error {
	bench := []string{"-h", pg.Address, "-p", strconv.Itoa(pg.Port), "-U", "postgres", "postgres"}
	fill, err := dbserver.Command(ctx, pg.Root, "", "pgbench", append([]string{"-i", "-q", "-s", "1"}, bench...)...)
	if err != nil {
		return err
	}
	if out, err := fill.CombinedOutput(); err != nil {
		return fmt.Errorf("fill: %w: %s", err, out)
	}

	// Each run begins with logins.
	for ctx.Err() == nil {
		run, err := dbserver.Command(ctx, pg.Root, "", "pgbench", append([]string{"-n", "-c", "2", "-T", "2", "-R", "50"}, bench...)...)
		if err != nil {
			return err
		}
		if out, err := run.CombinedOutput(); err != nil && ctx.Err() == nil {
			return fmt.Errorf("pgbench: %w: %s", err, out)
		}
		// The last statement of each fails on purpose.
		if _, err := pg.Query(ctx, "BEGIN; SELECT count(*) FROM pgbench_accounts; ROLLBACK; SELECT 1/0"); err == nil {
			return errors.New("PostgreSQL divided by zero")
		}

		if _, err := my.Query(ctx, "BEGIN; SELECT SLEEP(0.02); COMMIT; SELECT * FROM nothing.there"); err == nil {
			return errors.New("MariaDB read a table that is not there")
		}

		cli, err := dbserver.Command(ctx, pg.Root, "", "redis-cli", "-p", redisPort, "-r", "50", "SET", "key", "value")
		if err != nil {
			return err
		}
		if out, err := cli.CombinedOutput(); err != nil && ctx.Err() == nil {
			return fmt.Errorf("redis-cli: %w: %s", err, out)
		}
		if err := readFromDisk(filepath.Join(dir, "uncached")); err != nil {
			return fmt.Errorf("read from the disk: %w", err)
		}
	}
	return nil
}

// readFromDisk writes a file and reads it past the page cache. The databases fit in memory, and a disk without reads
// has no read latency.
func readFromDisk(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	page := make([]byte, os.Getpagesize())
	if _, err := f.Write(page); err != nil {
		return err
	}

	if err := f.Sync(); err != nil {
		return err
	}
	if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
		return err
	}

	_, err = f.ReadAt(page, 0)
	return err
}
