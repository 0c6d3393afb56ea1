package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// behindBy is how late a replica is to hear of its primary, in milliseconds.
	behindBy = 500
	// clientsNetns is the network namespace of those that are not on the node, which faults spare.
	clientsNetns = "clients"
)

// replicated is a PostgreSQL primary with a replica that streams from it, each an instance.
type replicated struct{ primary, replica *bed.Database }

// replicationDelay has the replication of a replica be late, and nothing else of it. That is a
// delay of what comes from its primary: a controller names that address.
func (d *suite) replicationDelay(ctx context.Context) error {
	r, err := d.startReplicated(ctx)
	if err != nil {
		return err
	}

	before, err := r.measure(ctx)
	if err != nil {
		return fmt.Errorf("without a fault: %w", err)
	}
	if _, err := d.Agent.Ctl(ctx, "fault", "start", "net-delay", "replica", "--duration", "5m", "--uid", "behind",
		"--set", fmt.Sprintf("delay=%dms", behindBy), "--set", "peers="+r.primary.Address); err != nil {
		return err
	}

	during, err := r.measure(ctx)
	if err != nil {
		return err
	}
	if _, err := d.Agent.Ctl(ctx, "fault", "stop", "behind"); err != nil {
		return err
	}

	d.Logf("before: %v", before)
	d.Logf("with a delay of replication alone of %d ms: %v", behindBy, during)
	d.Figures.AtMost(fmt.Sprintf("replica behind its primary by net-delay delay=%dms of replication: off by", behindBy),
		math.Abs(during.behind-before.behind-behindBy), "ms", behindBy/10)
	d.Figures.AtMost("a client of that replica waits longer by", during.replica-before.replica, "ms", behindBy/10)
	d.Figures.AtMost("a client of its primary waits longer by", during.primary-before.primary, "ms", behindBy/10)
	return nil
}

// startReplicated starts both servers, and returns when the agent knows them.
func (d *suite) startReplicated(ctx context.Context) (*replicated, error) {
	r := &replicated{}
	var err error

	r.primary, err = d.StartDatabase(ctx, "primary", 3, 5434, dbserver.StartPostgres)
	if err != nil {
		return nil, err
	}

	if err := r.letReplicate(ctx); err != nil {
		return nil, err
	}
	r.replica, err = d.StartDatabase(ctx, "replica", 4, 5435, func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) {
		if err := route(ctx, "replica", 4); err != nil {
			return nil, err
		}
		o.Args = append(o.Args, "-c", "listen_addresses="+o.Address)
		return dbserver.StartPostgresReplica(ctx, o, r.primary.Server)
	})
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		_, err := d.Agent.Instance(ctx, "replica")
		if err == nil || time.Now().After(end) {
			return r, err
		}
	}
}

// letReplicate has the primary take replicas, and makes a network for clients, from where both can
// be reached.
func (r *replicated) letReplicate(ctx context.Context) error {
	rules, err := os.OpenFile(filepath.Join(r.primary.Dir, "pg_hba.conf"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("let replicas in: %w", err)
	}

	_, err = rules.WriteString("host replication all all trust\n")
	if err = errors.Join(err, rules.Close()); err != nil {
		return fmt.Errorf("let replicas in: %w", err)
	}
	if _, err := r.primary.Query(ctx, "CREATE TABLE beats (at timestamptz); SELECT pg_reload_conf()"); err != nil {
		return err
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		return fmt.Errorf("let packets through: %w", err)
	}
	return errors.Join(bed.JoinNetns(ctx, clientsNetns, "veth-clients", 5), route(ctx, clientsNetns, 5), route(ctx, "primary", 3))
}

// route lets a network namespace that joinNetns has made reach the others.
func route(ctx context.Context, name string, n int) error {
	if out, err := exec.CommandContext(ctx, "ip", "-n", name, "route", "add", "default", "via",
		fmt.Sprintf("10.77.%d.1", n)).CombinedOutput(); err != nil {
		return fmt.Errorf("route packets of %s: %w: %s", name, err, out)
	}
	return nil
}

// heard is what there is to measure, in milliseconds: how far the replica is behind, and how long
// a read of a client takes at each.
type heard struct{ behind, replica, primary float64 }

func (h heard) String() string {
	return fmt.Sprintf("the replica is %.1f ms behind; a read takes %.1f ms there and %.1f ms at the primary", h.behind, h.replica,
		h.primary)
}

func (r *replicated) measure(ctx context.Context) (heard, error) {
	behind, err := r.behind(ctx)
	replica, rerr := read(ctx, r.replica)
	primary, perr := read(ctx, r.primary)
	return heard{behind, replica, primary}, errors.Join(err, rerr, perr)
}

// behind is how old a commit of the primary is at least when the replica has it. Both have the
// same clock.
func (r *replicated) behind(ctx context.Context) (float64, error) {
	written := make(chan error, 1)
	go func() {
		_, err := r.primary.Query(ctx,
			"DO $$ BEGIN FOR i IN 1..1000 LOOP INSERT INTO beats VALUES (now()); COMMIT; PERFORM pg_sleep(0.01); END LOOP; END $$")
		written <- err
	}()
	out, err := r.replica.Query(ctx,
		"SELECT min(late) FROM (SELECT pg_sleep(0.01), 1000 * extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) AS late "+
			"FROM generate_series(1, 500)) looks")
	return bed.Float(out), errors.Join(err, <-written)
}

var readTakes = regexp.MustCompile(`latency average = ([0-9.]+) ms`)

// read is how long a client elsewhere waits for the answer to a small question.
func read(ctx context.Context, db *bed.Database) (float64, error) {
	const question = "/tmp/question.sql"
	if err := os.WriteFile(question, []byte("SELECT 1;\n"), 0o644); err != nil {
		return 0, fmt.Errorf("write a question: %w", err)
	}

	cmd, err := bed.ClientCommand(ctx, "pgbench", db, "-n", "-T", "5", "-f", question)
	if err != nil {
		return 0, err
	}

	cmd = exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", clientsNetns, cmd.Path}, cmd.Args[1:]...)...)
	out, err := cmd.CombinedOutput()
	m := readTakes.FindSubmatch(out)
	if err != nil || m == nil {
		return 0, fmt.Errorf("ask %s: %w: %s", db.Name, err, out)
	}
	return bed.Float(string(m[1])), nil
}
