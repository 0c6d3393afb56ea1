package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
	"github.com/mooring-dev/mooring/cmd/internal/rig"
)

// launchAgent starts the real agent, with further flags.
func (b *bench) launchAgent(flags ...string) (*rig.Process, error) {
	if err := b.agent.Launch(flags...); err != nil {
		return nil, err
	}
	b.programs.Processes = append(b.programs.Processes, b.agent.Process)
	return b.agent.Process, nil
}

// startAgent launches it, and waits until it watches all servers.
func (b *bench) startAgent(ctx context.Context, flags ...string) (*rig.Process, error) {
	agent, err := b.launchAgent(flags...)
	if err != nil {
		return nil, err
	}
	return agent, agent.Await(ctx, 2*time.Minute, "the agent to watch all servers", b.watchesAll)
}

func (b *bench) watchesAll(ctx context.Context) error {
	text, err := b.agent.Scrape(ctx)
	if err != nil {
		return err
	}
	for _, s := range b.started {
		if len(series(text, "db_server_connections", ofServer(s))) == 0 {
			return fmt.Errorf("no series of the server on port %d", s.Port)
		}
	}
	return nil
}

// ofServer is the end of the label that names a server: the agent tells those in
// one cgroup apart by their ports.
func ofServer(s *dbserver.Server) string { return fmt.Sprintf(`:%d"`, s.Port) }

// series returns the values of a metric whose labels hold all that is asked for.
func series(text, name string, labels ...string) []float64 {
	var values []float64
	for line := range strings.Lines(text) {
		end := strings.LastIndexByte(line, ' ')
		if end < 0 || !strings.HasPrefix(line, name) || line[len(name)] != '{' && len(name) != end ||
			slices.ContainsFunc(labels, func(l string) bool { return !strings.Contains(line[:end], l) }) {
			continue
		}
		if v, err := strconv.ParseFloat(strings.TrimSpace(line[end:]), 64); err == nil {
			values = append(values, v)
		}
	}
	return values
}

// counted is how many statements of one kind /metrics has of a server, those that
// failed too.
func (b *bench) counted(ctx context.Context, s *dbserver.Server, operation string) (int, error) {
	text, err := b.agent.Scrape(ctx)
	if err != nil {
		return 0, err
	}
	sum := 0
	for _, v := range series(text, "db_server_operation_duration_seconds_count", ofServer(s), fmt.Sprintf("db_operation_name=%q", operation)) {
		sum += int(v)
	}
	return sum, nil
}

// pause waits.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

const (
	// shapes is how many different statements the agent is shown: as many as it
	// keeps apart.
	shapes = 100
	// aim is the rate of statements that the goals are for.
	aim = 50_000
)

// footprint takes what the agent uses beside idle databases and beside busy ones.
func (b *bench) footprint(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, b.programs.Stop()) }()
	agent, err := b.startAgent(ctx)
	if err != nil {
		return err
	}
	// The agent reads everything for the first time; that is not idling.
	if err := pause(ctx, 15*time.Second); err != nil {
		return err
	}
	// In a minute it looks for instances a dozen times.
	idle, _, err := use(agent, func() error { return pause(ctx, time.Minute) })
	if err != nil {
		return err
	}
	b.figures.AtMost("agent beside idle databases: processor time", 100*idle, "% of a core", 1)

	scripts, err := b.writeShapes()
	if err != nil {
		return err
	}
	var o outcome
	cores, resident, err := use(agent, func() (err error) {
		o, err = pgbench(ctx, b.postgres, request{connections: busy, prepared: true, seconds: 5 * b.seconds}, scripts...)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Printf("agent: %.4f cores when idle, %.4f at %.0f statements/s of %d shapes, %.1f MiB resident\n", idle, cores, o.rate, shapes, resident)
	// What it uses more than beside idle databases is taken to grow with the rate.
	scaled := idle + max(0, cores-idle)*aim/o.rate
	b.figures.Noted("agent beside a busy database: rate reached", "statements/s", o.rate)
	b.figures.AtMost(fmt.Sprintf("agent at %d statements/s, scaled: processor time", aim), scaled, "cores", 0.15)
	b.figures.AtMost("agent beside a busy database: resident memory", resident, "MiB", 100)
	return nil
}

// use returns how many cores a program used while f ran, and its resident memory
// in MiB then.
func use(p *rig.Process, f func() error) (cores, resident float64, err error) {
	before, err := usage(p.PID())
	if err != nil {
		return 0, 0, err
	}
	begin := time.Now()
	if err := f(); err != nil {
		return 0, 0, err
	}
	took := time.Since(begin)
	after, err := usage(p.PID())
	if err != nil {
		return 0, 0, errors.Join(err, p.Died())
	}
	return float64(after.cpu-before.cpu) / float64(took), after.resident, nil
}

// writeShapes writes scripts for pgbench of one statement each, no two alike, and
// returns their paths as the server's tree has them.
func (b *bench) writeShapes() ([]string, error) {
	var paths []string
	for i := range shapes {
		path := fmt.Sprintf("/srv/shape-%d.sql", i)
		text := fmt.Sprintf("\\set aid random(1, %d)\nSELECT abalance AS shape%d FROM pgbench_accounts WHERE aid = :aid;\n", accounts, i)
		if err := os.WriteFile(filepath.Join(b.postgres.Root, path), []byte(text), 0o644); err != nil {
			return nil, fmt.Errorf("write script of pgbench: %w", err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}
