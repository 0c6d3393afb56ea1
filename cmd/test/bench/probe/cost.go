package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// workload is a load whose cost per statement is measured.
type workload struct {
	name   string
	server *dbserver.Server
	run    load
	// short statements must cost no more than with the baseline.
	short bool
}

// expense is what an agent and its BPF programs used during one load.
type expense struct {
	outcome
	bpfTime, agentTime time.Duration
	bpfRuns            int64
	// residentMiB and mapBytes are read when the load has ended.
	residentMiB float64
	mapBytes    int64
}

func (e expense) bpfNanosecondsPerStatement() float64 {
	return float64(e.bpfTime) / float64(e.statements)
}

// cost alternates this build's agent with the baseline and compares their BPF run time per statement.
func (b *bench) cost(ctx context.Context) (err error) {
	workloads, err := b.costWorkloads(ctx)
	if err != nil {
		return err
	}
	measuring, err := probe.MeasureRunTime()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, measuring.Close()) }()

	older, err := b.withBaseline()
	if err != nil {
		return err
	}
	builds := [2]*bench{older, b}
	names := map[*bench]string{older: "baseline", b: "this build"}
	times := make([]map[*bench][]float64, len(workloads))
	for i := range times {
		times[i] = map[*bench][]float64{older: make([]float64, b.pairs), b: make([]float64, b.pairs)}
	}
	for pair := range b.pairs {
		first := builds[pair%2]
		second := builds[1-pair%2]
		turns := [][]*bench{{first}, {second}}
		if b.together {
			// The agent that attaches first takes the cache misses for both, so each pair has both orders.
			turns = [][]*bench{{first, second}, {second, first}}
		}
		for _, turn := range turns {
			expenses, err := costOfTurn(ctx, turn, workloads)
			if err != nil {
				return err
			}
			for i, w := range workloads {
				for n, e := range expenses[i] {
					times[i][turn[n]][pair] += e.bpfNanosecondsPerStatement() / float64(len(turn))
					fmt.Printf("%d  %-10s  %-20s  %6.0f statements/s  %5.0f ns and %4.1f program runs per statement\n",
						pair+1, names[turn[n]], w.name, e.rate, e.bpfNanosecondsPerStatement(), float64(e.bpfRuns)/float64(e.statements))
				}
			}
		}
	}
	for i, w := range workloads {
		ratios := make([]float64, b.pairs)
		for pair := range ratios {
			ratios[pair] = times[i][b][pair] / times[i][older][pair]
		}
		name := w.name + ": BPF time per statement"
		b.figures.Noted(name+", baseline", "ns", times[i][older]...)
		b.figures.Noted(name+", this build", "ns", times[i][b]...)
		if w.short {
			b.figures.MedianAtMost(name+", relative to the baseline (aim: 0.8)", ratios, "", 1)
		} else {
			b.figures.Noted(name+", relative to the baseline", "", ratios...)
		}
	}
	return nil
}

// withBaseline returns a copy of b that runs the baseline, with its own directory and metrics port.
func (b *bench) withBaseline() (older *bench, err error) {
	older = new(*b)
	older.dir = filepath.Join(b.dir, "baseline")
	older.programs = &rig.Group{}
	older.agent, err = rig.NewAgent(b.baseline, older.dir)
	return older, errors.Join(err, os.MkdirAll(older.dir, 0o755))
}

// costOfTurn starts the agents of the builds and runs each workload once. The result is by workload, then by build.
func costOfTurn(ctx context.Context, builds []*bench, workloads []workload) (all [][]expense, err error) {
	var agents []*rig.Process
	for _, build := range builds {
		defer func() { err = errors.Join(err, build.programs.Stop()) }()
		agent, err := build.startAgent(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", build.agent.Program, err)
		}
		agents = append(agents, agent)
	}

	for _, w := range workloads {
		// The first executions of a statement wait for the agent to assign its digest.
		if _, err := w.run(ctx, w.server, request{connections: 1, statements: 200}); err != nil {
			return nil, err
		}
	}
	if err := pause(ctx, rest); err != nil {
		return nil, err
	}

	sent := map[*dbserver.Server]int{}
	for _, w := range workloads {
		expenses, err := charge(agents, func() (outcome, error) {
			return w.run(ctx, w.server, request{connections: busy, seconds: builds[0].seconds})
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
		sent[w.server] += expenses[0].statements
		all = append(all, expenses)
	}

	for _, build := range builds {
		for server, statements := range sent {
			if err := build.awaitCounted(ctx, server, statements); err != nil {
				return nil, fmt.Errorf("%s: %w", build.agent.Program, err)
			}
		}
	}
	return all, nil
}

// charge runs a load and returns what each agent used meanwhile.
func charge(agents []*rig.Process, run func() (outcome, error)) ([]expense, error) {
	before, err := expensesSoFar(agents)
	if err != nil {
		return nil, err
	}

	o, err := run()
	if err != nil {
		return nil, err
	}

	after, err := expensesSoFar(agents)
	for i := range after {
		after[i].outcome = o
		after[i].bpfTime -= before[i].bpfTime
		after[i].bpfRuns -= before[i].bpfRuns
		after[i].agentTime -= before[i].agentTime
	}
	return after, err
}

func expensesSoFar(agents []*rig.Process) (all []expense, err error) {
	for _, agent := range agents {
		process, err1 := usage(agent.PID())
		kernel, err2 := readBPFUsage(fmt.Sprintf("/proc/%d/fdinfo", agent.PID()))
		if err := errors.Join(err1, err2, agent.Died()); err != nil {
			return nil, err
		}
		all = append(all, expense{
			bpfTime: kernel.runTime, bpfRuns: kernel.runs, mapBytes: kernel.mapBytes,
			agentTime: process.cpu, residentMiB: process.resident,
		})
	}
	return all, nil
}

// awaitCounted fails if the agent missed statements, because a probe that does not count them looks cheap.
func (b *bench) awaitCounted(ctx context.Context, s *dbserver.Server, want int) error {
	for deadline := time.Now().Add(20 * time.Second); ; {
		text, err := b.agent.Scrape(ctx)
		if err != nil {
			return err
		}

		got := 0
		for _, v := range series(text, "db_server_operation_duration_seconds_count", ofServer(s)) {
			got += int(v)
		}
		if got >= want {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the agent counted %d of %d statements of the server on port %d", got, want, s.Port)
		}

		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

func (b *bench) costWorkloads(ctx context.Context) ([]workload, error) {
	create, query := ormStatements()
	if _, err := b.postgres.Query(ctx, create); err != nil {
		return nil, err
	}
	orm, err := b.scripted("orm", query)
	return []workload{
		{"pgbench -S", b.postgres, selectOnly, true},
		{"2 KiB ORM statement", b.postgres, orm, false},
		{"Redis GET", b.redis, timedGet, true},
	}, err
}

// ormStatements returns a wide table and a pgbench script that reads one row of it as Django does.
func ormStatements() (create, script string) {
	const (
		table = `"shop_customer"`
		rows  = 1000
		size  = 2048
	)
	head := "SELECT " + table + `."id"`
	tail := fmt.Sprintf(` FROM %s WHERE %[1]s."id" = :id LIMIT 21`, table)
	var columns, selected strings.Builder
	for i := 0; len(head)+selected.Len()+len(tail) < size; i++ {
		fmt.Fprintf(&columns, ", 'value'::text AS billing_attribute_%d", i)
		fmt.Fprintf(&selected, `, %s."billing_attribute_%d"`, table, i)
	}

	create = fmt.Sprintf("CREATE TABLE %s AS SELECT id%s FROM generate_series(1, %d) id; CREATE INDEX ON %[1]s (id); ANALYZE %[1]s",
		table, &columns, rows)
	return create, fmt.Sprintf("\\set id random(1, %d)\n%s%s%s;\n", rows, head, &selected, tail)
}

// scripted returns a load that runs a pgbench script.
func (b *bench) scripted(name, script string) (load, error) {
	path := "/srv/" + name + ".sql"
	if err := os.WriteFile(filepath.Join(b.postgres.Root, path), []byte(script), 0o644); err != nil {
		return nil, fmt.Errorf("write pgbench script: %w", err)
	}
	return func(ctx context.Context, s *dbserver.Server, r request) (outcome, error) {
		return pgbench(ctx, s, r, path)
	}, nil
}

// timedGet converts a duration to a count, because redis-benchmark has no time limit.
func timedGet(ctx context.Context, s *dbserver.Server, r request) (outcome, error) {
	if r.statements == 0 {
		const assumedRate = 50_000 // statements per second
		r.statements = r.seconds * assumedRate
	}
	return get(ctx, s, r)
}
