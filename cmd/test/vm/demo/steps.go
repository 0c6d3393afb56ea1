package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	statements = "db_server_operation_duration_seconds_count"
	// databases counts orders and ledger.
	databases = 2
)

func instanceID(db *bed.Database) string { return "/demo/" + db.Name }

// label picks the series of one database.
func label(db *bed.Database) string { return fmt.Sprintf("instance=%q", instanceID(db)) }

func (d *demo) find(ctx context.Context) (string, error) {
	d.Agent.Args = append(d.Agent.Args, "--probe-logins", bed.ProbeLogins)
	if err := d.writeLogins(); err != nil {
		return "", err
	}
	if err := d.start(ctx); err != nil {
		return "", err
	}
	if err := d.Show(ctx, "instances"); err != nil {
		return "", err
	}

	found := 0
	for name, engine := range map[string]string{"orders": "postgresql", "ledger": "mariadb"} {
		in, err := d.Agent.Instance(ctx, name)
		if err != nil {
			return "", err
		}
		if in.GetEngine() == engine && in.GetShared() == "" {
			found++
		}
	}

	d.Figures.Equal("databases found, each with its engine", float64(found), "", databases)
	return fmt.Sprintf("found %d databases without configuration", found), nil
}

// start fills the databases while the agent loads its probe, which keeps one emulated CPU busy for a long time.
func (d *demo) start(ctx context.Context) error {
	var starting errgroup.Group
	starting.Go(func() error { return d.StartDatabases(ctx) })
	starting.Go(func() error { return d.Agent.Start(ctx) })
	if err := starting.Wait(); err != nil {
		return err
	}

	d.Logf("agent started, pid %d", d.Agent.PID())
	return bed.Await(ctx, "the discovery of both databases", func() (bool, error) {
		status, err := bed.Call(ctx, agentpb.AgentClient.Status, &agentpb.StatusRequest{})
		listening := slices.DeleteFunc(status.GetInstances(), func(in *agentpb.Instance) bool { return len(in.GetPorts()) == 0 })
		return len(listening) >= databases, err
	})
}

// operations is how many statements /metrics has counted for db, without logins.
func (d *demo) operations(ctx context.Context, db *bed.Database) float64 {
	all, err := bed.Metric(ctx, statements, label(db))
	if err != nil {
		return 0 // no statement yet
	}
	return all - d.operation(ctx, db, "auth")
}

// count compares /metrics with each database's own counters. The only difference allowed is the
// statement that reads such a counter.
func (d *demo) count(ctx context.Context) (string, error) {
	if err := d.Agent.Refresh(ctx); err != nil {
		return "", err
	}

	var postgres, mariadb, mariadbOwn float64
	var counting errgroup.Group
	counting.Go(func() error {
		for _, mode := range []string{"simple", "extended", "prepared"} {
			n, err := d.countPostgres(ctx, mode)
			if err != nil {
				return err
			}
			postgres += n
		}
		return nil
	})
	counting.Go(func() (err error) {
		mariadb, mariadbOwn, err = d.countMariaDB(ctx)
		return err
	})
	if err := counting.Wait(); err != nil {
		return "", err
	}

	// Only one goroutine at a time may record figures.
	d.Figures.Equal("statements of sysbench read-write beyond MariaDB's own count", mariadb-mariadbOwn, "", 0)
	result := fmt.Sprintf("%v PostgreSQL and %v MariaDB statements counted exactly", postgres, mariadb)
	return result, d.Show(ctx, "instances", "--long")
}

// countPostgres compares transactions with pgbench's own count, because pg_stat_statements loses
// repeated BEGIN and END in the prepared protocol.
func (d *demo) countPostgres(ctx context.Context, mode string) (float64, error) {
	const transactions = 100
	before := d.operations(ctx, d.Orders)
	txns := d.operation(ctx, d.Orders, "txn")
	prepares := d.operation(ctx, d.Orders, "prepare")
	if _, err := d.Orders.Query(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
		return 0, err
	}
	if out, err := d.RunClient(ctx, "pgbench", d.Orders, "-n", "-M", mode, "-c", "2", "-t", strconv.Itoa(transactions/2)); err != nil {
		return 0, fmt.Errorf("pgbench: %w: %s", err, out)
	}

	own, err := d.QueryNumber(ctx, d.Orders, "SELECT sum(calls) FROM pg_stat_statements WHERE query NOT IN ('BEGIN', 'END')")
	if err = errors.Join(err, d.Agent.Refresh(ctx)); err != nil {
		return 0, err
	}

	txns = d.operation(ctx, d.Orders, "txn") - txns
	prepares = d.operation(ctx, d.Orders, "prepare") - prepares
	seen := d.operations(ctx, d.Orders) - before - txns - prepares - 1
	d.Logf("pgbench -M %s: pg_stat_statements counted %v statements, Mooring %v", mode, own, seen)
	d.Figures.Equal("statements of pgbench -M "+mode+" beyond PostgreSQL's own count", seen-own, "", 0)
	d.Figures.Equal("BEGIN and END of pgbench -M "+mode, txns, "", 2*transactions)
	return seen, nil
}

func (d *demo) countMariaDB(ctx context.Context) (seen, own float64, _ error) {
	const commands = "SELECT SUM(VARIABLE_VALUE) FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME IN " +
		"('COM_SELECT', 'COM_INSERT', 'COM_UPDATE', 'COM_DELETE', 'COM_BEGIN', 'COM_COMMIT')"
	before := d.operations(ctx, d.Ledger)
	first, err := d.QueryNumber(ctx, d.Ledger, commands)
	if err != nil {
		return 0, 0, err
	}
	if out, err := d.RunClient(ctx, "sysbench", d.Ledger, "--threads=2", "--events=100", "--time=0", "--db-ps-mode=disable",
		"--table-size=2000", "oltp_read_write", "run"); err != nil {
		return 0, 0, fmt.Errorf("sysbench: %w: %s", err, out)
	}

	last, err := d.QueryNumber(ctx, d.Ledger, commands)
	if err = errors.Join(err, d.Agent.Refresh(ctx)); err != nil {
		return 0, 0, err
	}

	seen = d.operations(ctx, d.Ledger) - before - 1
	d.Logf("sysbench: MariaDB counted %v statements, Mooring %v", last-first, seen)
	return seen, last - first, nil
}

// operation is how many statements of one kind /metrics has counted for db.
func (d *demo) operation(ctx context.Context, db *bed.Database, name string) float64 {
	n, err := bed.Metric(ctx, statements, label(db), fmt.Sprintf("db_operation_name=%q", name))
	if err != nil {
		return 0 // none yet
	}
	return n
}

func (d *demo) pin(ctx context.Context) (string, error) {
	byNode := []*bed.Database{d.Orders, d.Ledger}
	err := d.WhileLoaded(ctx, "the pins", func() error {
		// Each pin then observes statement latency for up to 20 seconds.
		var pins errgroup.Group
		for node, db := range byNode {
			d.Logf("%s has %.0f%% of its memory on NUMA node %d", db.Name, 100*db.ShareOnNode(node), node)
			// The agent pauses a migration while latency is high, which it often is on a busy host.
			pins.Go(func() error { return d.Show(ctx, "pin", db.Name, "--node", strconv.Itoa(node), "--timeout", "15m") })
		}
		return pins.Wait()
	})
	if err = errors.Join(err, d.Agent.Refresh(ctx)); err != nil {
		return "", err
	}

	lowest := 1.0
	for node, db := range byNode {
		d.Figures.Equal(db.Name+" may use NUMA nodes", bed.Float(db.MemoryNodes()), "", float64(node))
		share := db.ShareOnNode(node)
		exported, err := bed.Metric(ctx, "mooring_instance_numa_local_ratio", label(db))
		if err != nil {
			return "", err
		}
		d.Logf("%s now has %.1f%% of its memory on NUMA node %d; /metrics reports %.1f%%", db.Name, 100*share, node, 100*exported)
		d.Figures.AtLeast(db.Name+" memory on its node, by memory.numa_stat", share, "", 0.95)
		d.Figures.AtMost(db.Name+" memory on its node, difference of /metrics", math.Abs(exported-db.ReportedShareOnNode(node)), "", 0.05)
		lowest = min(lowest, share)
	}
	return fmt.Sprintf("one node each, %.1f%% local memory, moved under load", 100*lowest), nil
}

func (d *demo) resize(ctx context.Context) (string, error) {
	started := d.Orders.StartTime()
	err := d.WhileLoaded(ctx, "the resizes", func() error {
		for _, s := range []struct{ millicores, mib float64 }{{1000, 768}, {500, 384}} {
			time.Sleep(2 * time.Second) // for the clients to work at the current size
			cpu := fmt.Sprintf("%vm", s.millicores)
			memory := fmt.Sprintf("%vMi", s.mib)
			if err := d.Show(ctx, "resize", "orders", "--cpu", cpu, "--memory", memory, "--at-once"); err != nil {
				return err
			}
			millicores, bytes := d.Orders.Limits()
			d.Figures.Equal("orders CPU limit after --cpu "+cpu, millicores, "m", s.millicores)
			d.Figures.Equal("orders memory limit after --memory "+memory, bytes/(1<<20), "MiB", s.mib)
		}
		return nil
	})
	if err != nil {
		return "", err
	}

	d.Figures.Equal("orders restarts while resized", bed.Restarts(started, d.Orders.StartTime()), "", 0)
	d.Figures.Equal("orders processes killed for memory", d.Orders.OOMKills(), "", 0)
	return "CPU and memory doubled and halved without a restart", nil
}

func (d *demo) footprint(context.Context) (string, error) {
	f, err := bed.FootprintOf(d.Agent.PID())
	if err != nil {
		return "", err
	}
	d.Figures.AtMost("agent resident memory", f.MemoryMiB, "MiB", 100)
	return fmt.Sprintf("%.0f MiB of resident memory", f.MemoryMiB), nil
}
