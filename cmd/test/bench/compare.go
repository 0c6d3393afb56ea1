package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/mooring-dev/mooring/bpf"
	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/internal/figure"
)

// busy is how many connections the load has whose price is taken.
const busy = 16

// rest lets the kernel free what a probe had before the next run begins.
const rest = 300 * time.Millisecond

// observer is a way to learn of a database's statements.
type observer struct {
	name   string
	server *dbserver.Server
	// count is its own count of the load's statements; the probe has none.
	count func(context.Context) (int, error)
	// off and on are the statements by which it rests and works again while its server runs.
	off, on []string
}

// say has its server execute them.
func (o *observer) say(ctx context.Context, statements []string) error {
	for _, s := range statements {
		if _, err := o.server.Query(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// contest is one load on a database: by itself, with the probe, and with what the
// database has itself.
type contest struct {
	name     string
	load     load
	steady   steady
	protocol bpf.Protocol
	bare     *dbserver.Server
	own      observer
	// control is how many selects of its own the client has.
	control int
}

func (b *bench) contests() []contest {
	tracks := func(what, id string) []string {
		return []string{"ALTER SYSTEM SET pg_stat_statements.track = " + what, "ALTER SYSTEM SET compute_query_id = " + id, "SELECT pg_reload_conf()"}
	}
	consumes := func(enabled string) []string {
		return []string{"UPDATE performance_schema.setup_consumers SET ENABLED = '" + enabled + "' WHERE NAME = 'global_instrumentation'"}
	}
	return []contest{
		{"pgbench -S", selectOnly, steadySelects, bpf.ProtocolPostgres, b.postgres, observer{"pg_stat_statements", b.postgresStats, func(ctx context.Context) (int, error) {
			return number(ctx, b.postgresStats, "SELECT coalesce(sum(calls), 0) FROM pg_stat_statements WHERE query LIKE 'SELECT abalance%'")
		}, tracks("none", "off"), tracks("top", "auto")}, 2},
		{"sysbench point select", pointSelect, steadyPointSelects, bpf.ProtocolMySQL, b.mariadb, observer{"performance_schema", b.mariadbSchema, func(ctx context.Context) (int, error) {
			return number(ctx, b.mariadbSchema, "SELECT ifnull(sum(COUNT_STAR), 0) FROM performance_schema.events_statements_summary_by_digest WHERE DIGEST_TEXT LIKE '%`sbtest1`%'")
		}, consumes("NO"), consumes("YES")}, 0},
	}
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

// compare takes the price of the probe and of the databases' own means on the same
// load, and how many statements each of them misses.
func (b *bench) compare(ctx context.Context) error {
	mode, err := bestMode(ctx)
	if err != nil {
		return err
	}
	t := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "LOAD\tOBSERVER\tTHROUGHPUT\tCPU A STATEMENT\tMISSED OF TEXTS\tMISSED OF PREPARED")
	for _, c := range b.contests() {
		prices, err := b.price(ctx, c, mode)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		missed, err := b.missed(ctx, c, mode)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		spent, err := c.spent(ctx, mode, request{connections: busy, seconds: b.seconds})
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		f, probe, idle, own := b.figures, "the probe ("+string(mode)+", digests on)", "the probe attached, watching nothing", c.own.name
		row := func(name string, throughput, cpu figure.Figure, missed string) {
			fmt.Fprintf(t, "%s\t%s\t%.3f\t%.3f\t%s\n", c.name, name, throughput.Value, cpu.Value, missed)
		}
		shares := func(s [2]float64) string { return fmt.Sprintf("%.4f %%\t%.4f %%", 100*s[0], 100*s[1]) }
		row(probe, f.Noted(c.name+": throughput with "+probe+", of without", "", prices[withProbe].throughput...),
			f.MedianAtMost(c.name+": processor time a statement with the probe, of without", prices[withProbe].cpu, "", 1.01), shares(missed[0]))
		for _, o := range []struct {
			run          int
			name, missed string
		}{{withIdle, idle, "\t"}, {withOwn, own, shares(missed[1])}} {
			row(o.name, f.Noted(c.name+": throughput with "+o.name+", of without", "", prices[o.run].throughput...),
				f.Noted(c.name+": processor time a statement with "+o.name+", of without", "", prices[o.run].cpu...), o.missed)
		}
		f.Noted(c.name+": time in the probe's programs, a statement", "ns", spent)
		for i, style := range []string{"texts", "prepared"} {
			f.Equal(c.name+", "+style+": share of statements that the probe misses", missed[0][i], "", 0)
			f.Noted(c.name+", "+style+": share of statements that "+own+" misses", "", missed[1][i])
		}
	}
	fmt.Println()
	return t.Flush()
}

// price are ratios of runs with an observer to the run without in the same round.
type price struct{ throughput, cpu []float64 }

// The runs of a round.
const (
	without = iota
	withProbe
	withOwn
	// withIdle has the probe attached, which watches nothing: what is paid then is
	// the kernel's price for having programs there.
	withIdle
	runs
)

// orders are those in which the runs of a round follow one another, so that nobody
// is always first or behind the same one.
var orders = [][runs]int{{0, 1, 3, 2}, {1, 2, 0, 3}, {2, 3, 1, 0}, {3, 0, 2, 1}}

// price runs a load without an observer and with each, round by round, and returns
// their prices.
func (b *bench) price(ctx context.Context, c contest, mode bpf.Mode) (prices [runs]price, err error) {
	r := request{connections: busy, seconds: b.seconds}
	for _, s := range []*dbserver.Server{c.bare, c.own.server} { // warms the caches
		if _, err := c.load(ctx, s, request{connections: busy, statements: 10_000}); err != nil {
			return prices, err
		}
	}
	for i := range b.pairs {
		var rounds [runs]outcome
		for _, n := range orders[i%len(orders)] {
			switch n {
			case without:
				rounds[n], err = c.load(ctx, c.bare, r)
			case withProbe:
				rounds[n], _, err = c.observed(ctx, mode, r)
			case withOwn:
				rounds[n], err = c.load(ctx, c.own.server, r)
			case withIdle:
				rounds[n], err = c.unobserved(ctx, mode, r)
			}
			if err != nil {
				return prices, err
			}
			time.Sleep(rest)
		}
		fmt.Printf("%s %d:", c.name, i+1)
		for n, name := range []string{"without", "probe", c.own.name, "idle probe"} {
			each := rounds[n].cpu.Seconds() / float64(rounds[n].statements)
			fmt.Printf("  %s %.0f/s %.2f us", name, rounds[n].rate, 1e6*each)
			prices[n].throughput = append(prices[n].throughput, rounds[n].rate/rounds[without].rate)
			prices[n].cpu = append(prices[n].cpu, each*float64(rounds[without].statements)/rounds[without].cpu.Seconds())
		}
		fmt.Println()
	}
	return prices, nil
}

// overhead takes what the probe costs more exactly than rounds do: it comes and goes under one load.
func (b *bench) overhead(ctx context.Context) error {
	mode, err := bestMode(ctx)
	if err != nil {
		return err
	}
	for _, c := range b.contests() {
		if err := errors.Join(b.steadyPrice(ctx, c, mode), b.steadyOwnPrice(ctx, c)); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

func (b *bench) steadyPrice(ctx context.Context, c contest, mode bpf.Mode) error {
	probed := func(name string, servers ...bpf.Watched) arm {
		return arm{name, time.Second, rest, func(during func() error) (err error) {
			p, err := openProbe(ctx, mode, servers...)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, p.close()) }()
			if err := during(); err != nil || len(servers) == 0 {
				return err
			}
			op, err := p.operation(c.bare, "select")
			if err == nil && op.Count == 0 {
				err = errors.New("the probe saw no statement: what was measured is not its price")
			}
			return err
		}}
	}
	return underLoad(ctx, c.bare, c.steady, func() error {
		// The processes of these connections are there before the probe is.
		server := watched(c.bare, c.protocol)
		pids, err := childrenOf(c.bare.PID)
		if err != nil {
			return err
		}
		server.PIDs = append(server.PIDs, pids...)
		ratios, err := b.inTurns(ctx, c.name, probed("the probe", server))
		if err != nil {
			return err
		}
		b.figures.MedianAtLeast(c.name+", one load: throughput with the probe, of without", ratios, "", 0.99)
		if ratios, err = b.inTurns(ctx, c.name, probed("the probe watching nothing")); err != nil {
			return err
		}
		b.figures.Noted(c.name+", one load: throughput with the probe watching nothing, of without", "", ratios...)
		return nil
	})
}

// steadyOwnPrice does the same with the database's own means. What they cost while they rest is in both sides.
func (b *bench) steadyOwnPrice(ctx context.Context, c contest) (err error) {
	o := &c.own
	defer func() { err = errors.Join(err, o.say(ctx, o.on)) }()
	return underLoad(ctx, o.server, c.steady, func() error {
		counts := func(during func() error) (bool, error) {
			before, err1 := o.count(ctx)
			err2 := during()
			after, err3 := o.count(ctx)
			return after > before, errors.Join(err1, err2, err3)
		}
		if err := errors.Join(o.say(ctx, o.off), pause(ctx, rest)); err != nil {
			return err
		}
		if grew, err := counts(func() error { return pause(ctx, rest) }); grew || err != nil {
			return errors.Join(fmt.Errorf("%s is not seen to rest", o.name), err)
		}
		ratios, err := b.inTurns(ctx, c.name, arm{o.name, time.Second, rest, func(during func() error) error {
			if err := o.say(ctx, o.on); err != nil {
				return err
			}
			if grew, err := counts(during); !grew || err != nil {
				return errors.Join(fmt.Errorf("%s is not seen to count", o.name), err)
			}
			return o.say(ctx, o.off)
		}})
		if err == nil {
			b.figures.Noted(c.name+", one load: throughput with "+o.name+", of while it rests", "", ratios...)
		}
		return err
	})
}

// unobserved runs the load with a probe attached that watches nothing.
func (c *contest) unobserved(ctx context.Context, mode bpf.Mode, r request) (o outcome, err error) {
	p, err := openProbe(ctx, mode)
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	return c.load(ctx, c.bare, r)
}

// spent returns how many nanoseconds the probe's programs are at work for a statement,
// by the kernel's own clock, which takes some of them itself.
func (c *contest) spent(ctx context.Context, mode bpf.Mode, r request) (ns float64, err error) {
	measuring, err := bpf.MeasureRunTime()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, measuring.Close()) }()
	p, err := openProbe(ctx, mode, watched(c.bare, c.protocol))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	o, err := c.load(ctx, c.bare, r)
	if err != nil {
		return 0, err
	}
	health, err := p.Health()
	for _, took := range health.RunTime {
		ns += float64(took) / float64(o.statements)
	}
	return ns, err
}

// observed runs the load with the probe attached and returns how many of its
// statements the probe counted too.
func (c *contest) observed(ctx context.Context, mode bpf.Mode, r request) (o outcome, seen int, err error) {
	p, err := openProbe(ctx, mode, watched(c.bare, c.protocol))
	if err != nil {
		return o, 0, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	if o, err = c.load(ctx, c.bare, r); err != nil {
		return o, 0, err
	}
	// The last ones are counted when their connections close.
	time.Sleep(rest)
	op, err := p.operation(c.bare, "select")
	seen = int(op.Count) - c.control
	if err == nil && seen < o.statements/2 {
		err = fmt.Errorf("the probe saw %d of %d statements: what was measured is not its price", seen, o.statements)
	}
	return o, seen, err
}

// missed returns the shares of statements, texts and prepared ones, that the probe
// and the database's own means did not count.
func (b *bench) missed(ctx context.Context, c contest, mode bpf.Mode) (shares [2][2]float64, err error) {
	for style, prepared := range []bool{false, true} {
		r := request{connections: busy, prepared: prepared, statements: b.statements / 50}
		o, seen, err := c.observed(ctx, mode, r)
		if err != nil {
			return shares, err
		}
		shares[0][style] = 1 - float64(seen)/float64(o.statements)
		before, err := c.own.count(ctx)
		if err != nil {
			return shares, err
		}
		if o, err = c.load(ctx, c.own.server, r); err != nil {
			return shares, err
		}
		after, err := c.own.count(ctx)
		if err != nil {
			return shares, err
		}
		shares[1][style] = 1 - float64(after-before)/float64(o.statements)
	}
	return shares, nil
}
