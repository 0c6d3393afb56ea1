package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const statements = "db_server_operation_duration_seconds_count"

// label picks the series of one database.
func (db *database) label() string { return fmt.Sprintf("instance=%q", "/demo/"+db.name) }

func (d *demo) find(ctx context.Context) (string, error) {
	if err := d.setUp(ctx); err != nil {
		return "", err
	}
	if err := d.show(ctx, "instances"); err != nil {
		return "", err
	}
	found := 0
	for name, engine := range map[string]string{"orders": "postgresql", "ledger": "mariadb"} {
		in, err := d.agent.instance(ctx, name)
		if err != nil {
			return "", err
		}
		if in.GetEngine() == engine && in.GetShared() == "" {
			found++
		}
	}
	d.figures.Equal("databases found, each with its engine", float64(found), "", 2)
	return fmt.Sprintf("found %d databases without configuration", found), nil
}

// operations is how many statements /metrics has counted for db, without logins.
func (d *demo) operations(ctx context.Context, db *database) float64 {
	all, err := metric(ctx, statements, db.label())
	if err != nil {
		return 0 // no statement yet
	}
	return all - d.operation(ctx, db, "auth")
}

// count compares /metrics with each database's own counters. The only difference allowed is the
// statement that reads such a counter.
func (d *demo) count(ctx context.Context) (string, error) {
	if err := d.agent.refresh(ctx); err != nil {
		return "", err
	}
	var postgres float64
	for _, mode := range []string{"simple", "extended", "prepared"} {
		n, err := d.countPostgres(ctx, mode)
		if err != nil {
			return "", err
		}
		postgres += n
	}
	mariadb, err := d.countMariaDB(ctx)
	if err != nil {
		return "", err
	}
	result := fmt.Sprintf("%v PostgreSQL and %v MariaDB statements counted exactly", postgres, mariadb)
	return result, d.show(ctx, "instances", "--long")
}

// countPostgres compares transactions with pgbench's own count, because pg_stat_statements loses
// repeated BEGIN and END in the prepared protocol.
func (d *demo) countPostgres(ctx context.Context, mode string) (float64, error) {
	const transactions = 100
	before, txns := d.operations(ctx, d.orders), d.operation(ctx, d.orders, "txn")
	prepares := d.operation(ctx, d.orders, "prepare")
	if _, err := d.orders.Query(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
		return 0, err
	}
	if out, err := d.client(ctx, "pgbench", d.orders, "-n", "-M", mode, "-c", "2", "-t", strconv.Itoa(transactions/2)); err != nil {
		return 0, fmt.Errorf("pgbench: %w: %s", err, out)
	}
	own, err := d.number(ctx, d.orders, "SELECT sum(calls) FROM pg_stat_statements WHERE query NOT IN ('BEGIN', 'END')")
	if err = errors.Join(err, d.agent.refresh(ctx)); err != nil {
		return 0, err
	}
	txns = d.operation(ctx, d.orders, "txn") - txns
	prepares = d.operation(ctx, d.orders, "prepare") - prepares
	seen := d.operations(ctx, d.orders) - before - txns - prepares - 1
	d.say("pgbench -M %s: pg_stat_statements counted %v statements, Mooring %v", mode, own, seen)
	d.figures.Equal("statements of pgbench -M "+mode+" beyond PostgreSQL's own count", seen-own, "", 0)
	d.figures.Equal("BEGIN and END of pgbench -M "+mode, txns, "", 2*transactions)
	return seen, nil
}

func (d *demo) countMariaDB(ctx context.Context) (float64, error) {
	const commands = "SELECT SUM(VARIABLE_VALUE) FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME IN " +
		"('COM_SELECT', 'COM_INSERT', 'COM_UPDATE', 'COM_DELETE', 'COM_BEGIN', 'COM_COMMIT')"
	before := d.operations(ctx, d.ledger)
	first, err := d.number(ctx, d.ledger, commands)
	if err != nil {
		return 0, err
	}
	if out, err := d.client(ctx, "sysbench", d.ledger, "--threads=2", "--events=100", "--time=0", "--db-ps-mode=disable", "--table-size=2000", "oltp_read_write", "run"); err != nil {
		return 0, fmt.Errorf("sysbench: %w: %s", err, out)
	}
	last, err := d.number(ctx, d.ledger, commands)
	if err = errors.Join(err, d.agent.refresh(ctx)); err != nil {
		return 0, err
	}
	seen := d.operations(ctx, d.ledger) - before - 1
	d.say("sysbench: MariaDB counted %v statements, Mooring %v", last-first, seen)
	d.figures.Equal("statements of sysbench read-write beyond MariaDB's own count", seen-(last-first), "", 0)
	return seen, nil
}

// operation is how many statements of one kind /metrics has counted for db.
func (d *demo) operation(ctx context.Context, db *database, name string) float64 {
	n, err := metric(ctx, statements, db.label(), fmt.Sprintf("db_operation_name=%q", name))
	if err != nil {
		return 0 // none yet
	}
	return n
}

func (d *demo) number(ctx context.Context, db *database, sql string) (float64, error) {
	out, err := db.Query(ctx, sql)
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(strings.TrimSpace(out), 64)
}

func (d *demo) pin(ctx context.Context) (string, error) {
	byNode := []*database{d.orders, d.ledger}
	err := d.whileLoaded(ctx, "the pins", func() error {
		// Each pin then observes statement latency for up to 20 seconds.
		var pins errgroup.Group
		for node, db := range byNode {
			d.say("%s has %.0f%% of its memory on NUMA node %d", db.name, 100*db.onNode(node), node)
			// The agent pauses a migration while latency is high, which it often is on a busy host.
			pins.Go(func() error { return d.show(ctx, "pin", db.name, "--node", strconv.Itoa(node), "--timeout", "15m") })
		}
		return pins.Wait()
	})
	if err = errors.Join(err, d.agent.refresh(ctx)); err != nil {
		return "", err
	}
	lowest := 1.0
	for node, db := range byNode {
		d.figures.Equal(db.name+" may use NUMA nodes", atof(db.file("cpuset.mems.effective")), "", float64(node))
		share := db.onNode(node)
		exported, err := metric(ctx, "mooring_instance_numa_local_ratio", db.label())
		if err != nil {
			return "", err
		}
		d.say("%s now has %.1f%% of its memory on NUMA node %d; /metrics reports %.1f%%", db.name, 100*share, node, 100*exported)
		d.figures.AtLeast(db.name+" memory on its node, by memory.numa_stat", share, "", 0.95)
		d.figures.AtMost(db.name+" memory on its node, difference of /metrics", abs(exported-share), "", 0.05)
		lowest = min(lowest, share)
	}
	return fmt.Sprintf("one node each, %.1f%% local memory, moved under load", 100*lowest), nil
}

func (d *demo) resize(ctx context.Context) (string, error) {
	started := d.orders.started()
	err := d.whileLoaded(ctx, "the resizes", func() error {
		for _, s := range []struct{ millicores, mib float64 }{{1000, 768}, {500, 384}} {
			time.Sleep(2 * time.Second) // for the clients to work at the current size
			cpu, memory := fmt.Sprintf("%vm", s.millicores), fmt.Sprintf("%vMi", s.mib)
			if err := d.show(ctx, "resize", "orders", "--cpu", cpu, "--memory", memory, "--at-once"); err != nil {
				return err
			}
			quota, _, _ := strings.Cut(d.orders.file("cpu.max"), " ")
			d.figures.Equal("orders cpu.max after --cpu "+cpu, atof(quota)/100, "m", s.millicores)
			d.figures.Equal("orders memory.max after --memory "+memory, atof(d.orders.file("memory.max"))/(1<<20), "MiB", s.mib)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	d.figures.Equal("orders restarts while resized", restarts(started, d.orders.started()), "", 0)
	d.figures.Equal("orders processes killed for memory", d.orders.value("memory.events", "oom_kill"), "", 0)
	return "CPU and memory doubled and halved without a restart", nil
}

func restarts(before, after string) float64 {
	if before == after {
		return 0
	}
	return 1
}

func (d *demo) footprint(context.Context) (string, error) {
	f, err := footprintOf(d.agent.pid())
	if err != nil {
		return "", err
	}
	d.figures.AtMost("agent resident memory", f.memory, "MiB", 100)
	return fmt.Sprintf("%.0f MiB of resident memory", f.memory), nil
}

// await polls until done reports true, for at most two minutes.
func await(ctx context.Context, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func atof(s string) float64 {
	v, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	if err != nil {
		return -1
	}
	return v
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func abs(v float64) float64 { return max(v, -v) }

func boolean(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
