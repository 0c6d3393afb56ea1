package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// timing is one statement as the probe and the database itself timed it.
type timing struct{ ours, own time.Duration }

// latency compares the probe's times with those that servers take themselves.
func (b *bench) latency(ctx context.Context) (err error) {
	mode, err := bestMode(ctx)
	if err != nil {
		return err
	}

	self, err := listenClocked()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, self.port.Close()) }()
	p, err := openProbe(ctx, mode, watched(self.Server, probe.ProtocolPostgres), watched(b.postgresStats, probe.ProtocolPostgres),
		watched(b.mariadb, probe.ProtocolMySQL))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	conn, err := dialPostgres(ctx, b.postgresStats)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.ask("SET pg_stat_statements.track_planning = on"); err != nil {
		return err
	}

	if err := b.sleeps(ctx, p, self, conn); err != nil {
		return err
	}
	if err := b.largeResult(ctx, p, conn); err != nil {
		return fmt.Errorf("a large result: %w", err)
	}
	if err := b.slowClient(ctx, p); err != nil {
		return fmt.Errorf("a slow client: %w", err)
	}
	return nil
}

// sleeps has servers sleep. The goal is for the one that times its own calls: what
// databases do before their clocks start and after they stop is time, too.
func (b *bench) sleeps(ctx context.Context, p *statementProbe, self *clocked, conn *postgresConn) error {
	for _, d := range []time.Duration{time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond} {
		name := fmt.Sprintf("a sleep of %v: off the time of ", d)
		off, err := b.off(func() (timing, error) { return self.time(ctx, p, d) })
		if err != nil {
			return fmt.Errorf("a server here, %v: %w", d, err)
		}

		goal := 50*time.Microsecond + d/100
		b.figures.MedianAtMost(name+"a server that times its own calls", off, "us", float64(goal.Microseconds()))
		off, err = b.off(func() (timing, error) {
			return timePostgres(ctx, p, conn, fmt.Sprintf("SELECT pg_sleep(%v)", d.Seconds()))
		})
		if err != nil {
			return fmt.Errorf("PostgreSQL, %v: %w", d, err)
		}

		b.figures.Noted(name+"pg_stat_statements", "us", off...)
		off, err = b.off(func() (timing, error) { return timeMariaDB(ctx, p, b.mariadb, d) })
		if err != nil {
			return fmt.Errorf("MariaDB, %v: %w", d, err)
		}
		b.figures.Noted(name+"MariaDB's clock", "us", off...)
	}
	return nil
}

// off returns by how many microseconds the probe's times differ from a server's own.
func (b *bench) off(time func() (timing, error)) ([]float64, error) {
	times, err := repeat(b.pairs, time)
	var off []float64
	for _, t := range times {
		off = append(off, math.Abs(float64(t.ours-t.own))/1000)
	}
	return off, err
}

// repeat runs f once to warm up and then n times.
func repeat(n int, f func() (timing, error)) ([]timing, error) {
	var times []timing
	for range n + 1 {
		t, err := f()
		if err != nil {
			return nil, err
		}
		times = append(times, t)
	}
	return times[1:], nil
}

// timePostgres asks sql once and returns what pg_stat_statements added for it.
func timePostgres(ctx context.Context, p *statementProbe, conn *postgresConn, sql string) (timing, error) {
	before, err := ownTime(ctx, conn.server)
	if err != nil {
		return timing{}, err
	}
	op, err := p.next(conn.server, "select", func() error { return conn.ask(sql) })
	if err != nil {
		return timing{}, err
	}
	after, err := ownTime(ctx, conn.server)
	return timing{time.Duration(op.SumNanoseconds), after - before}, err
}

// ownTime is all that pg_stat_statements has of selects. A COPY is none.
func ownTime(ctx context.Context, s *dbserver.Server) (time.Duration, error) {
	answer, err := s.Query(ctx,
		"COPY (SELECT coalesce(sum(total_exec_time + total_plan_time), 0) FROM pg_stat_statements WHERE query ~* '^select') TO STDOUT")
	if err != nil {
		return 0, err
	}
	ms, err := strconv.ParseFloat(answer, 64)
	return time.Duration(ms * float64(time.Millisecond)), err
}

// timeMariaDB lets MariaDB sleep and look at its clock before and after.
func timeMariaDB(ctx context.Context, p *statementProbe, s *dbserver.Server, d time.Duration) (timing, error) {
	var answer string
	op, err := p.next(s, "select", func() (err error) {
		answer, err = s.Query(ctx,
			fmt.Sprintf("SELECT @begin := SYSDATE(6), SLEEP(%v), TIMESTAMPDIFF(MICROSECOND, @begin, SYSDATE(6))", d.Seconds()))
		return err
	})
	if err != nil {
		return timing{}, err
	}
	us, err := strconv.Atoi(answer[strings.LastIndexByte(answer, '\t')+1:])
	return timing{time.Duration(op.SumNanoseconds), time.Duration(us) * time.Microsecond}, err
}

// largeResult compares the time of 50,000 rows, which ours has to the last byte.
func (b *bench) largeResult(ctx context.Context, p *statementProbe, conn *postgresConn) error {
	times, err := repeat(b.pairs, func() (timing, error) {
		return timePostgres(ctx, p, conn, "SELECT aid, bid, abalance, filler FROM pgbench_accounts LIMIT 50000")
	})
	if err != nil {
		return err
	}

	var ratios []float64
	for _, t := range times {
		ratios = append(ratios, float64(t.ours)/float64(t.own))
	}

	b.figures.MedianAtMost("50,000 rows: time, of pg_stat_statements' own", ratios, "", 1.03)
	b.figures.AtLeast("50,000 rows: the least of these", slices.Min(ratios), "", 1)
	return nil
}

// slowClient asks for a result that fits into no buffer and takes none of it for a
// while.
func (b *bench) slowClient(ctx context.Context, p *statementProbe) error {
	conn, err := dialPostgres(ctx, b.postgresStats)
	if err != nil {
		return err
	}
	defer conn.Close()
	// Little fits into what is between them, so that the server soon has to wait.
	if err := conn.Conn.(*net.TCPConn).SetReadBuffer(receiveBuffer); err != nil {
		return fmt.Errorf("limit the client's buffer: %w", err)
	}

	const wait = 500 * time.Millisecond
	var blocked, left []float64
	for range b.pairs {
		op, err := p.next(conn.server, "select", func() error {
			if err := conn.send("SELECT aid, filler FROM pgbench_accounts"); err != nil {
				return err
			}
			time.Sleep(wait)
			return conn.answer()
		})
		if err != nil {
			return err
		}

		blocked = append(blocked, float64(op.BlockedNanoseconds)/float64(wait))
		left = append(left, float64(op.SumNanoseconds-op.BlockedNanoseconds)/float64(time.Millisecond))
	}

	b.figures.MedianAtLeast(fmt.Sprintf("a client that reads nothing for %v: shown as blocked, of that time", wait), blocked, "", 0.9)
	b.figures.MedianAtMost("the same statement: time that is not the client's", left, "ms", float64(wait.Milliseconds())/5)
	return nil
}
