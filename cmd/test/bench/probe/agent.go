package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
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
	for _, v := range series(text, "db_server_operation_duration_seconds_count", ofServer(s),
		fmt.Sprintf("db_operation_name=%q", operation)) {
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
