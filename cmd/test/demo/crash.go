package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
)

const (
	// inForce is how long at least the faults of a round are in force together: what
	// happens to the agent happens then.
	inForce = 5 * time.Second
	// slowestBeginning is the most that is allowed for: a fault without an effect uses up all the
	// time that it is given, and would be given twice that again and again.
	slowestBeginning = 20 * time.Second
	// inKernel is how long after its deadline a fault may still be met that the kernel ends, and gone
	// one that somebody has to take back, also when nobody renews its lease. In that time the node
	// is to be as it was, too.
	inKernel, gone = 100 * time.Millisecond, 2 * time.Second
	// prompt is what a handshake takes at most without a fault.
	prompt = 80 * time.Millisecond
)

// spills is the folder to which PostgreSQL writes what does not fit its memory: it
// survives whatever happens to the files there.
const spills = "path=base/pgsql_tmp"

// crashed is one fault of the suite, in the words of mooringctl.
type crashed struct {
	kind string
	set  []string
}

// rounds are the faults of the suite. Those of one round are in force together, one
// of a family at most; the first ones have every class of changes.
func rounds() [][]crashed {
	return [][]crashed{
		{{"net-delay", []string{"delay=100ms", "direction=both"}}, {"io-error", []string{"operations=write", spills}}, {"cpu-throttle", []string{"cpu=0.4"}}, {"disk-delay", []string{"delay=20ms"}}},
		{{"net-partition", []string{"peers=" + stranger}}, {"disk-full", []string{spills}}, {"cpu-burn", []string{"percent=50"}}, {"custom-command", []string{"command=mark"}}},
		{{"dns-wrong", nil}, {"memory-pressure", []string{"percent=99"}}},
		{{"query-burst", []string{"rate=20"}}, {"scheduling-delay", []string{"delay=50ms", "every=" + stallsEvery.String()}}, {"net-loss", []string{"percent=50"}}, {"file-missing", []string{spills}}},
		{{"table-lock", []string{"table=public.pgbench_history"}}, {"net-duplicate", []string{"percent=50"}}, {"file-denied", []string{spills}}},
		{{"net-reorder", []string{"percent=25"}}, {"file-locked", []string{spills}}, {"disk-throttle", []string{"riops=5000", "wiops=5000"}}},
		{{"net-corrupt", []string{"percent=1"}}, {"descriptor-exhaustion", []string{"percent=0.1", "accept=damage"}}, {"disk-fill", nil}},
		{{"net-bandwidth", []string{"rate=10Mi"}}, {"disk-read-only", []string{"accept=damage"}}, {"thread-limit", []string{"spare=5"}}},
		{{"net-refuse", []string{"percent=50"}}, {"disk-corruption", []string{"accept=damage", "percent=10"}}},
		{{"dns-error", nil}, {"io-hang", nil}},
		{{"net-reset", []string{"percent=50"}}, {"connection-flood", []string{"connections=10"}}, {"process-hang", []string{"process=" + hanging}}},
		{{"net-impair", []string{"delay=50ms", "loss=1"}}, {"freeze", nil}}, // no other would meet a server that stands still
		{{"dns-delay", []string{"delay=100ms"}}, {"clock-skew", []string{"accept=damage", "offset=" + ahead.String()}}},
		{{"statement-delay", []string{"statement=select ...", "delay=100ms"}}},
		{{"statement-error", []string{"statement=select ...", "percent=50"}}},
	}
}

// hostNetworkRounds have one fault for each way of handling packets: queueing, dropping and rewriting.
func hostNetworkRounds() [][]crashed {
	return [][]crashed{
		{{"net-delay", []string{"delay=100ms", "direction=both"}}},
		{{"net-partition", []string{"peers=" + stranger}}},
		{{"net-reset", nil}},
	}
}

// rounds are those that were asked for.
func (d *demo) rounds() [][]crashed {
	all := rounds()
	if d.hostNetwork {
		all = hostNetworkRounds()
	}
	if d.cgroupV1 {
		for i := range all {
			all[i] = forV1(all[i])
		}
	}
	return slices.DeleteFunc(all, func(round []crashed) bool {
		return d.only != "" && !slices.ContainsFunc(round, func(f crashed) bool { return slices.Contains(strings.Split(d.only, ","), f.kind) })
	})
}

// events are the names of all that was asked to befall a round.
func (d *demo) events() (names []string) {
	if d.wanted(restart) {
		names = append(names, restart)
	}
	for _, a := range d.accidents() {
		names = append(names, a.name)
	}
	return names
}

func (d *demo) wanted(event string) bool {
	return d.accident == "" || slices.Contains(strings.Split(d.accident, ","), event)
}

// checkNarrowed refuses a name that the suite does not have: with nothing to try, all would pass.
func (d *demo) checkNarrowed() error {
	for name := range strings.SplitSeq(d.accident, ",") {
		if len((&demo{accident: name}).events()) == 0 {
			return fmt.Errorf("there is no accident %q: there are %s", name, strings.Join(new(demo).events(), ", "))
		}
	}
	for kind := range strings.SplitSeq(d.only, ",") {
		if len((&demo{only: kind, hostNetwork: d.hostNetwork}).rounds()) == 0 {
			return fmt.Errorf("no round has a fault %q", kind)
		}
	}
	return nil
}

// crash is the crash suite: every fault, and what befalls the agent meanwhile.
func (d *demo) crash(ctx context.Context) error {
	if err := d.addStranger(ctx); err != nil {
		return err
	}
	d.callers = startCallers(ctx, d.orders, d.restarts.Rows)
	defer d.callers.close()
	if err := d.surviveRestarts(ctx); err != nil {
		return err
	}
	c, err := startWitnesses(ctx, d.ledger)
	if err != nil {
		return err
	}
	defer c.close()
	m := newMatrix(d.events())
	for n, round := range d.rounds() {
		if err := d.whileQuiet(c, m); err != nil {
			return err
		}
		if d.wanted(restart) {
			d.steps = append(d.steps, restart)
			m.note(round, restart, d.restarts.Results[n], nil)
		}
		for _, a := range d.accidents() {
			d.steps = append(d.steps, a.name)
			result, idle := d.trySurvive(ctx, round, a, c, m)
			m.note(round, a.name, result, idle)
		}
	}
	if err := d.whileQuiet(c, m); err != nil {
		return err
	}
	c.close()
	m.print()
	m.judge(&d.figures)
	return errors.Join(d.soundData(ctx), d.nothingLost(ctx), d.soundPages(ctx))
}

// soundPages stops orders, and has the checksum of each of its pages checked.
func (d *demo) soundPages(ctx context.Context) error {
	_, err := d.orders.Query(ctx, "CHECKPOINT") // so that it stops in time
	if err == nil {
		err = d.checksums(ctx, "--check")
	}
	d.figures.Equal("orders: every page has its checksum", boolean(err == nil), "", 1)
	return err
}

// whileQuiet notes what the neighbour has when no fault is in force, once the machine can keep up.
func (d *demo) whileQuiet(c *witnesses, m *matrix) error {
	for range 60 {
		begun := time.Now()
		time.Sleep(quiet)
		n, err := c.since(begun)
		d.say("while nothing happens %v", n)
		if err != nil {
			return err
		}
		if n.share() >= answered {
			m.quiet = append(m.quiet, n.neighbour.p99())
			return nil
		}
	}
	return errors.New("this machine is too busy to tell what a fault does to a neighbour")
}

// noEffect are the faults of a round that had none.
type noEffect []string

func (n noEffect) Error() string { return "no effect was seen of " + strings.Join(n, ", ") }

// trySurvive says how a round of faults came through an accident, and which had no effect before it.
// An emulated machine has bad moments, and much here is a matter of time: what fails is tried once more.
func (d *demo) trySurvive(ctx context.Context, round []crashed, a accident, c *witnesses, m *matrix) (string, noEffect) {
	var idle noEffect
	for _, result := range []string{"ok", "ok at the second try"} {
		begun := time.Now()
		well, wrong := d.callers.counts()
		t, err := d.survive(ctx, round, a)
		had, cerr := c.since(begun)
		nowWell, nowWrong := d.callers.counts()
		d.say("meanwhile %v; clients of orders had %d answers, and %d times none", had, nowWell-well, nowWrong-wrong)
		if err = errors.Join(err, cerr, m.same(a.name, had)); err == nil {
			m.measured(a, t)
			return result, nil
		}
		d.say("%s: %v", a.name, err)
		idle = nil
		errors.As(err, &idle)
	}
	return failed, idle
}

// survive has one accident happen to a round of faults, and looks at what is left.
func (d *demo) survive(ctx context.Context, round []crashed, a accident) (*trial, error) {
	t, err := d.begin(ctx, round, a.leased)
	if err != nil {
		return nil, err
	}
	defer t.close()
	d.say("%s while there is %s", a.name, strings.Join(t.uids(), ", "))
	if err := a.befall(ctx, t); err != nil {
		return nil, err
	}
	back := time.Now()
	if err := t.settle(); err != nil {
		return nil, err
	}
	// What nobody could take away meanwhile, the agent does when it is back.
	if back.Before(t.over) {
		back = t.over
	}
	if err := d.asBefore(t.before, back.Add(gone)); err != nil {
		return nil, err
	}
	t.clean = time.Since(back)
	if t.served, err = d.callers.servedAgain(t.over.Add(t.withoutServer)); err != nil {
		return nil, err
	}
	if took := d.orders.connect(); took > prompt {
		return nil, fmt.Errorf("a handshake with orders takes %v after the end", took)
	}
	if _, err := d.orders.Query(ctx, spill); err != nil {
		return nil, fmt.Errorf("orders after the end: %w", err)
	}
	return t, d.allEnded(ctx, t.uids())
}

// begin has a controller start a round of faults on orders, which end together. How long before
// that depends on how long it took the last time, for an emulated machine is slow now and then.
func (d *demo) begin(ctx context.Context, round []crashed, leased bool) (*trial, error) {
	var idle noEffect
	for range 4 {
		if err := d.ready(ctx, round); err != nil {
			return nil, err
		}
		begun := time.Now()
		t, err := d.tryBegin(ctx, round, leased, 2*max(d.beginning, 3*time.Second)+inForce)
		if err != nil {
			return nil, err
		}
		again := len(idle) > 0
		if idle, err = d.idle(ctx, t); err != nil {
			t.close()
			return nil, err
		}
		if d.beginning = min(time.Since(begun), slowestBeginning); len(idle) == 0 && time.Until(t.over) >= inForce {
			return t, nil
		}
		t.close()
		// Leases begin one after the other, and t.over is the end of the first.
		time.Sleep(time.Until(t.over.Add(d.beginning + gone)))
		if again && len(idle) > 0 {
			return nil, idle
		}
		d.say("it took %v to begin %d faults, of which %v had no effect yet: once more, with more time", d.beginning, len(round), []string(idle))
	}
	return nil, errors.New("this machine is too slow to have several faults in force together")
}

// ready returns when the agent would start a whole round. One that has just begun refuses those
// faults that log in until its own probe was let in. A server that has ended is started again, as a
// kubelet does.
func (d *demo) ready(ctx context.Context, round []crashed) error {
	if d.orders.Ended() {
		d.say("orders has ended, and is started again")
		if err := d.orders.again(ctx); err != nil {
			return err
		}
	}
	// To load the timer of statements is most of an agent's start here, and only faults for a statement use it.
	if untimed := !strings.HasPrefix(round[0].kind, "statement-"); untimed != d.agent.untimed {
		d.agent.untimed = untimed
		d.agent.kill()
		if err := d.agent.start(ctx); err != nil {
			return err
		}
	}
	c, err := newController()
	if err != nil {
		return err
	}
	defer c.close()
	patience := time.Now().Add(time.Minute)
	for _, f := range round {
		r := request("ready-"+f.kind, f, time.Minute)
		r.Epoch, r.DryRun = 1, true
		for {
			_, err := c.Apply(ctx, r, grpc.WaitForReady(true))
			if err == nil {
				break
			}
			if !refused(err) || time.Now().After(patience) {
				return fmt.Errorf("%s cannot begin: %w", f.kind, err)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	// A PostgreSQL that cannot write its log ends. After a checkpoint it has nothing to write there
	// while nobody changes anything.
	unwritable := slices.ContainsFunc(round, func(f crashed) bool { return f.kind == "disk-read-only" })
	if d.callers.onlyRead(unwritable); unwritable {
		time.Sleep(answerWithin)
		if _, err := d.orders.Query(ctx, "CHECKPOINT"); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) tryBegin(ctx context.Context, round []crashed, leased bool, during time.Duration) (*trial, error) {
	before, err := d.traces()
	if err != nil {
		return nil, err
	}
	signs, err := d.signs(round)
	if err != nil {
		return nil, err
	}
	c, err := newController()
	if err != nil {
		return nil, err
	}
	t := &trial{controller: c, before: before, leased: leased}
	for _, f := range round {
		if err := t.start(ctx, f, leased, during); err != nil {
			c.close()
			time.Sleep(during + gone) // for those that did begin, the last of them just now
			return nil, fmt.Errorf("begin %s: %w", f.kind, err)
		}
	}
	t.watch = d.watch(ctx, signs, t.over)
	return t, nil
}

// soundData has both databases check what they hold.
func (d *demo) soundData(ctx context.Context) error {
	if _, err := d.orders.Query(ctx, "CREATE EXTENSION IF NOT EXISTS amcheck"); err != nil {
		return err
	}
	_, err := d.orders.Query(ctx, "SELECT bt_index_check(c.oid, true) FROM pg_class c JOIN pg_am a ON a.oid = c.relam WHERE a.amname = 'btree' AND c.relkind = 'i'")
	d.figures.Equal("orders: every index agrees with its table", boolean(err == nil), "", 1)
	out, qerr := d.ledger.Query(ctx, "CHECK TABLE sbtest.sbtest1 EXTENDED")
	d.figures.Equal("ledger: its table is sound", boolean(qerr == nil && strings.Contains(out, "OK")), "", 1)
	return errors.Join(err, qerr)
}

// nothingLost checks that orders has all the rows that it said were written.
func (d *demo) nothingLost(ctx context.Context) error {
	want := d.callers.confirmed()
	has, err := d.number(ctx, d.orders, "SELECT count(*) FROM pgbench_history")
	if err != nil {
		return err
	}
	if has < float64(want) {
		return fmt.Errorf("orders has %v rows and has confirmed %d", has, want)
	}
	return nil
}
