package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

const (
	// roomy is the memory limit of ledger at first, and fullPool the size of its buffer pool,
	// which is full. The limit is halved.
	roomy    = 896 << 20
	fullPool = 512 << 20
	// wide is how many rows of 7.5 kB fill the pool, hot how many of them clients read: those
	// fit half of it.
	wide = 66000
	hot  = 20000
	// watched is for how long clients are watched before and after, and fewest how many
	// statements they have at least in that time.
	watched = 20 * time.Second
	fewest  = 1000
)

// shrunk is what came of halving the memory of a server whose buffer pool is full.
type shrunk struct {
	way string
	// took is until the limit was in force.
	took time.Duration
	// quiet and after are the p99 of all statements before it was asked for and since, in milliseconds;
	// after is without those during which InnoDB made its pool smaller. worst is the longest, with those.
	quiet, after, worst float64
	// failed is how many connections met an error, and were given up.
	failed, killed float64
}

// shrink halves the memory of ledger under load: as Mooring does it, and by the limit alone.
func (d *suite) shrink(ctx context.Context) error {
	if err := d.fillPool(ctx); err != nil {
		return err
	}
	began := d.Ledger.StartTime()
	ours, err := d.halve(ctx, "mooringctl resize --cache --at-once", d.resizeWithCache)
	if err != nil {
		return err
	}
	d.Figures.Equal("ledger restarts while it gave up half its memory", bed.Restarts(began, d.Ledger.StartTime()), "", 0)
	d.Figures.Equal("statements that failed meanwhile", ours.failed, "", 0)
	d.Figures.AtMost("p99 outside InnoDB's own resize, of what it was before", ours.after/ours.quiet, "", 1.5)

	if _, err := d.Agent.Ctl(ctx, "resize", "ledger", "--memory", strconv.Itoa(roomy), "--cache"); err != nil {
		return err
	}
	if err := d.warm(ctx); err != nil {
		return err
	}
	alone, err := d.halve(ctx, "the limit alone", func(context.Context) (from, to time.Time, err error) {
		return from, to, os.WriteFile(filepath.Join(d.Ledger.CgroupDir, "memory.max"), strconv.AppendInt(nil, roomy/2, 10), 0)
	})
	if err != nil {
		return err
	}
	d.Figures.AtLeast("by the limit alone: killed, or a statement many times as slow", alone.killed+alone.worst/alone.quiet/10, "", 1)
	return printShrunk(ours, alone)
}

func printShrunk(all ...shrunk) error {
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\nHALVED BY\tTOOK\tP99 BEFORE\tP99 AFTERWARDS\tLONGEST\tCONNECTIONS LOST\tPROCESSES KILLED")
	for _, s := range all {
		after := fmt.Sprintf("%.1f ms", s.after)
		if s.killed > 0 {
			after = "-"
		}
		fmt.Fprintf(t, "%s\t%v\t%.1f ms\t%s\t%.1f ms\t%.0f\t%.0f\n", s.way, s.took.Round(10*time.Millisecond), s.quiet, after, s.worst, s.failed, s.killed)
	}
	return t.Flush()
}

// fillPool gives ledger a table as large as its buffer pool, and the agent a login.
func (d *suite) fillPool(ctx context.Context) error {
	if err := os.WriteFile(filepath.Join(d.Ledger.CgroupDir, "memory.max"), strconv.AppendInt(nil, roomy, 10), 0); err != nil {
		return fmt.Errorf("raise ledger's limit: %w", err)
	}
	// With half a processor the table alone takes longer than all the rest.
	if err := os.WriteFile(filepath.Join(d.Ledger.CgroupDir, "cpu.max"), []byte("max"), 0); err != nil {
		return fmt.Errorf("take away ledger's CPU limit: %w", err)
	}
	if _, err := d.Ledger.Query(ctx, "FLUSH PRIVILEGES; CREATE USER root@'%'; GRANT ALL ON *.* TO root@'%'; CREATE USER dba@localhost IDENTIFIED BY 'pass word'; GRANT SUPER ON *.* TO dba@localhost; "+
		"CREATE DATABASE big; CREATE TABLE big.sbtest1 (id int PRIMARY KEY, k int, c varchar(20), pad varchar(8000)) ENGINE=InnoDB CHARSET latin1; "+
		fmt.Sprintf("INSERT INTO big.sbtest1 SELECT seq, 0, 'c', REPEAT('x', 7500) FROM big.seq_1_to_%d", wide)); err != nil {
		return err
	}
	d.Logf("ledger has %d rows of 7.5 kB", wide)
	if err := os.WriteFile(bed.ProbeLogins, []byte(`{"/demo/ledger": {"username": "dba", "password": "pass word"}}`), 0o600); err != nil {
		return fmt.Errorf("write the agent's logins: %w", err)
	}
	d.Agent.Kill()
	d.Agent.Args = []string{"--probe-logins", bed.ProbeLogins}
	if err := d.Agent.Start(ctx); err != nil {
		return err
	}
	return d.warm(ctx)
}

// warm reads all of the table, and what clients read last.
func (d *suite) warm(ctx context.Context) error {
	if _, err := d.Ledger.Query(ctx, fmt.Sprintf("SELECT SUM(LENGTH(pad)) FROM big.sbtest1; SELECT SUM(LENGTH(pad)) FROM big.sbtest1 WHERE id <= %d", hot)); err != nil {
		return err
	}
	full, err := d.QueryNumber(ctx, d.Ledger, "SELECT VARIABLE_VALUE * @@innodb_page_size / @@innodb_buffer_pool_size FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'INNODB_BUFFER_POOL_PAGES_DATA'")
	if err != nil {
		return err
	}
	d.Logf("its buffer pool is %.0f %% full", 100*full)
	d.Figures.AtLeast("buffer pool in use before its memory is halved", full, "", 0.85)
	return nil
}

// halve has clients read, halves the limit and says what they noticed. by returns when InnoDB
// made its pool smaller.
func (d *suite) halve(ctx context.Context, way string, by func(context.Context) (from, to time.Time, err error)) (shrunk, error) {
	s := shrunk{way: way}
	killed := d.Ledger.Value("memory.events", "oom_kill")
	clients, err := startReaders(ctx, d.Ledger)
	if err != nil {
		return s, err
	}
	time.Sleep(watched)
	began := time.Now()
	from, to, err := by(ctx)
	s.took = time.Since(began)
	if err == nil {
		time.Sleep(watched)
	}
	all, failures := clients.stop()
	if err != nil {
		return s, err
	}
	s.failed, s.killed = float64(len(failures)), d.Ledger.Value("memory.events", "oom_kill")-killed
	for _, err := range failures {
		d.Logf("%s: a client gave up: %v", way, err)
	}
	quiet, after, worst := beside(all, began, from, to)
	if len(quiet) < fewest || s.killed == 0 && len(after) < fewest {
		return s, fmt.Errorf("clients had %d answers before and %d after: a p99 takes %d", len(quiet), len(after), fewest)
	}
	s.quiet, s.after, s.worst = bed.Millis(quiet.P99()), bed.Millis(after.P99()), bed.Millis(worst)
	d.Logf("%s: %d statements before, %d after", way, len(quiet), len(after))
	return s, nil
}

// beside returns the times of statements that were over when something began, and of all later ones
// but those that were under way between from and to. worst is the longest of any that is not quiet.
func beside(all []bed.Sample, began, from, to time.Time) (quiet, after bed.Durations, worst time.Duration) {
	for _, w := range all {
		end := w.Began.Add(w.Took)
		if end.Before(began) {
			quiet = append(quiet, w.Took)
			continue
		}
		worst = max(worst, w.Took)
		if end.Before(from) || w.Began.After(to) {
			after = append(after, w.Took)
		}
	}
	slices.Sort(quiet)
	slices.Sort(after)
	return quiet, after, worst
}

// resizeWithCache has mooringctl halve the limit with the cache. The pool becomes smaller from
// the step that says so to the next.
func (d *suite) resizeWithCache(ctx context.Context) (from, to time.Time, err error) {
	cmd := exec.CommandContext(ctx, filepath.Join(d.Bin, "mooringctl"), "--socket", bed.Socket, "resize", "ledger", "--memory", strconv.Itoa(roomy/2), "--cache", "--at-once")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return from, to, fmt.Errorf("run mooringctl: %w", err)
	}
	cmd.Stderr = os.Stdout
	if err := cmd.Start(); err != nil {
		return from, to, fmt.Errorf("run mooringctl: %w", err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		d.Logf("%s", lines.Text())
		switch {
		case strings.Contains(lines.Text(), "resizing the server's cache to"):
			from = time.Now()
		case !from.IsZero() && to.IsZero():
			to = time.Now()
		}
	}
	if err := cmd.Wait(); err != nil {
		return from, to, fmt.Errorf("mooringctl resize: %w", err)
	}
	if to.IsZero() {
		return from, to, errors.New("mooringctl did not say when the cache became smaller")
	}
	return from, to, nil
}

// readers are clients that read one row after another, as fast as they can, and time each statement.
type readers struct {
	pool *sql.DB
	end  atomic.Bool
	done sync.WaitGroup

	mu       sync.Mutex
	all      []bed.Sample
	failures []error
}

// startReaders begins with two connections, neither of which is ever made anew.
func startReaders(ctx context.Context, db *bed.Database) (*readers, error) {
	config := mysql.NewConfig()
	config.Addr, config.User, config.DBName = net.JoinHostPort(db.Address, strconv.Itoa(db.Port)), "root", "big"
	config.ReadTimeout = time.Minute
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, fmt.Errorf("start clients: %w", err)
	}
	r := &readers{pool: sql.OpenDB(connector)}
	for range 2 {
		conn, err := r.pool.Conn(ctx)
		if err != nil {
			r.stop()
			return nil, fmt.Errorf("start clients: %w", err)
		}
		r.done.Go(func() { r.read(ctx, conn) })
	}
	return r, nil
}

// read goes on until the end, or its first statement that fails.
func (r *readers) read(ctx context.Context, conn *sql.Conn) {
	defer conn.Close()
	var err error
	for err == nil && !r.end.Load() {
		var c string
		began := time.Now()
		err = conn.QueryRowContext(ctx, fmt.Sprintf("SELECT c FROM sbtest1 WHERE id = %d", 1+rand.IntN(hot))).Scan(&c)
		took := time.Since(began)
		r.mu.Lock()
		r.all = append(r.all, bed.Sample{Began: began, Took: took})
		if err != nil {
			r.failures = append(r.failures, err)
		}
		r.mu.Unlock()
	}
}

// stop lets the last answers come, and returns all statements and why some failed.
func (r *readers) stop() ([]bed.Sample, []error) {
	r.end.Store(true)
	r.done.Wait()
	_ = r.pool.Close() // its connections are closed
	return r.all, r.failures
}
