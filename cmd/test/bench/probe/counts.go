package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// leastStatements leaves some to each connection of each run.
const leastStatements = 100_000

// settled is how long nothing more may be counted once a load has ended: two ticks
// of the agent's.
const settled = 2500 * time.Millisecond

// crowds are the numbers of connections, with the tenths of the statements that
// each of them gets. One alone is slow.
var crowds = []struct{ connections, tenths int }{{1, 1}, {64, 6}, {1000, 3}}

// witness is a database whose own count of statements is exact.
type witness struct {
	name   string
	server *dbserver.Server
	load   load
	// tenths of all statements are its.
	tenths int
	// operation is what the agent calls them.
	operation string
	own       func(context.Context) (int, error)

	ownAtStart, oursAtStart int
	compared, differences   int
}

func (b *bench) witnesses() []*witness {
	return []*witness{
		{name: "PostgreSQL",
			server:    b.postgresStats,
			load:      selectOnly,
			tenths:    3,
			operation: "select",
			own: func(ctx context.Context) (int, error) {
				// A COPY is no select, so the question is in neither count.
				return number(ctx, b.postgresStats,
					"COPY (SELECT coalesce(sum(calls), 0) FROM pg_stat_statements WHERE query ~* '^select') TO STDOUT")
			}},
		{name: "MariaDB",
			server:    b.mariadb,
			load:      pointSelect,
			tenths:    2,
			operation: "select",
			own: func(ctx context.Context) (int, error) {
				return status(ctx, b.mariadb, "SHOW GLOBAL STATUS LIKE 'Com_select'", "Com_select\t")
			}},
		{name: "Redis", server: b.redis, load: get, tenths: 5, operation: "read", own: func(ctx context.Context) (int, error) {
			return status(ctx, b.redis, "INFO commandstats", "cmdstat_get:calls=")
		}},
	}
}

// status asks a server for its status and returns the number behind key, 0 where
// it has none yet.
func status(ctx context.Context, s *dbserver.Server, question, key string) (int, error) {
	answer, err := s.Query(ctx, question)
	if err != nil {
		return 0, err
	}

	_, rest, found := strings.Cut(answer, key)
	if !found {
		return 0, nil
	}

	digits := strings.IndexFunc(rest+" ", func(r rune) bool { return r < '0' || r > '9' })
	n, err := strconv.Atoi(rest[:digits])
	if err != nil {
		return 0, fmt.Errorf("read %q: %w", answer, err)
	}
	return n, nil
}

// counts compares the agent's counts with the databases' own: texts, then an agent
// that is stopped for a while, then prepared statements.
func (b *bench) counts(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, b.programs.Stop()) }()
	witnesses := b.witnesses()
	// One connection lives through it all: the agent after the restart finds it open.
	old, err := dialPostgres(ctx, b.postgresStats)
	if err != nil {
		return err
	}
	defer old.Close()
	if _, err := b.startAgent(ctx); err != nil {
		return err
	}

	if err := b.testify(ctx, witnesses, old, false); err != nil {
		return err
	}
	if err := b.restart(ctx, witnesses, old); err != nil {
		return err
	}
	if err := b.testify(ctx, witnesses, old, true); err != nil {
		return err
	}

	all := 0
	for _, w := range witnesses {
		b.figures.Equal(fmt.Sprintf("%s: differences from its own count of %d statements", w.name, w.compared),
			float64(w.differences), "", 0)
		all += w.compared
	}

	b.figures.AtLeast("statements whose counts were compared", float64(all), "", float64(b.statements)*0.99)
	return nil
}

// testify runs half of the statements of each database, at first one connection,
// then more, and compares the counts after each run.
func (b *bench) testify(ctx context.Context, witnesses []*witness, old *postgresConn, prepared bool) error {
	for _, w := range witnesses {
		if err := w.begin(ctx, b); err != nil {
			return err
		}
		if w.server == old.server {
			if err := old.askOften(); err != nil {
				return err
			}
		}

		before := w.ownAtStart
		for _, crowd := range crowds {
			n := b.statements / 200 * w.tenths * crowd.tenths
			o, err := w.load(ctx, w.server, request{connections: crowd.connections, prepared: prepared, statements: n})
			if err != nil {
				return fmt.Errorf("%s with %d connections: %w", w.name, crowd.connections, err)
			}
			if err := pause(ctx, settled); err != nil {
				return err
			}

			own, ours, err := w.read(ctx, b)
			if err != nil {
				return err
			}

			missing := (own - w.ownAtStart) - (ours - w.oursAtStart)
			fmt.Printf("%-10s prepared %-5t %4d connections: %8d statements at %6.0f/s, %d are missing in /metrics\n", w.name, prepared,
				crowd.connections, own-before, o.rate, missing)
			w.compared += own - before
			w.differences += max(missing, -missing)
			before = own
		}
	}
	return b.addUp(ctx, witnesses, prepared)
}

// shownAfter is longer than a digest that is new on the list is served as zeros.
const shownAfter = 35 * time.Second

// addUp holds the counts of each server's digests against those of its operations.
func (b *bench) addUp(ctx context.Context, witnesses []*witness, prepared bool) error {
	if err := pause(ctx, shownAfter); err != nil {
		return err
	}

	text, err := b.agent.Scrape(ctx)
	if err != nil {
		return err
	}

	for _, w := range witnesses {
		sum := func(name string, labels ...string) (n float64) {
			for _, v := range series(text, name, append(labels, ofServer(w.server))...) {
				n += v
			}
			return n
		}
		const digests = "db_query_digest_duration_seconds_count"
		name := fmt.Sprintf("%s, prepared %t: ", w.name, prepared)
		all := sum("db_server_operation_duration_seconds_count")
		b.figures.Equal(name+"sum of the digests less that of the operations", sum(digests)-all, "", 0)
		b.figures.Noted(name+"share of other and unsampled in it", "",
			(sum(digests, `digest="other"`)+sum(digests, `digest="unsampled"`))/all)
	}
	return nil
}

func (w *witness) read(ctx context.Context, b *bench) (own, ours int, err error) {
	own, err = w.own(ctx)
	if err != nil {
		return 0, 0, err
	}

	ours, err = b.counted(ctx, w.server, w.operation)
	return own, ours, err
}

func (w *witness) begin(ctx context.Context, b *bench) (err error) {
	w.ownAtStart, w.oursAtStart, err = w.read(ctx, b)
	return err
}

// restart stops the agent while the databases go on, and starts it again. What is
// missing in its counts is what was asked meanwhile, and no more.
func (b *bench) restart(ctx context.Context, witnesses []*witness, old *postgresConn) error {
	if err := b.programs.Stop(); err != nil {
		return err
	}

	stopped := time.Now()
	sent := 0
	for _, w := range witnesses {
		before, err := w.own(ctx)
		if err != nil {
			return err
		}
		if _, err := w.load(ctx, w.server, request{connections: busy, statements: b.statements / 200}); err != nil {
			return err
		}

		after, err := w.own(ctx)
		if err != nil {
			return err
		}
		sent += after - before
	}

	if err := old.askOften(); err != nil {
		return err
	}

	away := time.Since(stopped)
	if _, err := b.startAgent(ctx); err != nil {
		return err
	}

	gap := time.Since(stopped)
	text, err := b.agent.Scrape(ctx)
	if err != nil {
		return err
	}

	told := series(text, "mooring_agent_gap_seconds")
	if len(told) != 1 {
		return fmt.Errorf("/metrics tells of %d gaps", len(told))
	}

	fmt.Printf("agent away for %.1f s: the %d statements of that time are in no count\n", gap.Seconds(), sent)
	b.figures.Noted("gap of the restart: statements in no count", "", float64(sent))
	b.figures.AtLeast("gap of the restart: by /metrics, beyond the time without any agent", told[0]-away.Seconds(), "s", 0)
	b.figures.AtMost("gap of the restart: by /metrics, beyond the time until the next one watched", told[0]-gap.Seconds(), "s", 10)
	return nil
}

// number asks a server for one.
func number(ctx context.Context, s *dbserver.Server, question string) (int, error) {
	answer, err := s.Query(ctx, question)
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(answer)
	if err != nil {
		return 0, fmt.Errorf("read the answer to %q: %w", question, err)
	}
	return n, nil
}
