package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// inForce is how long at least the faults of a round are in force together: what
	// happens to the agent happens then.
	inForce = 5 * time.Second
	// slowestBeginning is the most that is allowed for: a fault without an effect uses up all the
	// time that it is given, and would be given twice that again and again.
	slowestBeginning = 20 * time.Second
	// inKernel is how long after its deadline a fault that the kernel ends may still have an effect.
	inKernel = 100 * time.Millisecond
)

// rounds are the faults of the suite. Those of one round are in force together, one
// of a family at most; the first ones have every class of changes.
func rounds() [][]bed.Fault {
	return [][]bed.Fault{
		{
			bed.NewFault("net-delay", "delay=100ms", "direction=both"), bed.NewFault("io-error", "operations=write", bed.SpillPath),
			bed.NewFault("cpu-throttle", "cpu=0.4"), bed.NewFault("disk-delay", "delay=20ms"),
		},
		{
			bed.NewFault("net-partition", "peers="+stranger), bed.NewFault("disk-full", bed.SpillPath),
			bed.NewFault("cpu-burn", "percent=50"), bed.NewFault("custom-command", "command=mark"),
		},
		{bed.NewFault("dns-wrong"), bed.NewFault("memory-pressure", "percent=99")},
		{
			bed.NewFault("query-burst", "rate=20"), bed.NewFault("scheduling-delay", "delay=50ms", "every="+stallsEvery.String()),
			bed.NewFault("net-loss", "percent=50"), bed.NewFault("file-missing", bed.SpillPath),
		},
		{
			bed.NewFault("table-lock", "table=public.pgbench_history"), bed.NewFault("net-duplicate", "percent=50"),
			bed.NewFault("file-denied", bed.SpillPath),
		},
		{
			bed.NewFault("net-reorder", "percent=25"), bed.NewFault("file-locked", bed.SpillPath),
			bed.NewFault("disk-throttle", "riops=5000", "wiops=5000"),
		},
		{
			bed.NewFault("net-corrupt", "percent=1"), bed.NewFault("descriptor-exhaustion", "percent=0.1", "accept=damage"),
			bed.NewFault("disk-fill"),
		},
		{
			bed.NewFault("net-bandwidth", "rate=10Mi"), bed.NewFault("disk-read-only", "accept=damage"),
			bed.NewFault("thread-limit", "spare=5"),
		},
		{bed.NewFault("net-refuse", "percent=50"), bed.NewFault("disk-corruption", "accept=damage", "percent=10")},
		{bed.NewFault("dns-error"), bed.NewFault("io-hang")},
		{
			bed.NewFault("net-reset", "percent=50"), bed.NewFault("connection-flood", "connections=10"),
			bed.NewFault("process-hang", "process="+hanging),
		},
		{bed.NewFault("net-impair", "delay=50ms", "loss=1"), bed.NewFault("freeze")}, // no other would meet a server that stands still
		{bed.NewFault("dns-delay", "delay=100ms"), bed.NewFault("clock-skew", "accept=damage", "offset="+ahead.String())},
		{bed.NewFault("statement-delay", "statement=select ...", "delay=100ms")},
		{bed.NewFault("statement-error", "statement=select ...", "percent=50")},
	}
}

// hostNetworkRounds have one fault for each way of handling packets: queueing, dropping and rewriting.
func hostNetworkRounds() [][]bed.Fault {
	return [][]bed.Fault{
		{bed.NewFault("net-delay", "delay=100ms", "direction=both")},
		{bed.NewFault("net-partition", "peers="+stranger)},
		{bed.NewFault("net-reset")},
	}
}

// rounds are those that were asked for.
func (d *suite) rounds() [][]bed.Fault {
	all := rounds()
	if d.HostNetwork {
		all = hostNetworkRounds()
	}
	if d.cgroupV1 {
		for i := range all {
			all[i] = forV1(all[i])
		}
	}

	named := func(f bed.Fault) bool { return d.only == "" || slices.Contains(strings.Split(d.only, ","), f.Kind) }
	if d.alone {
		for i := range all {
			all[i] = slices.DeleteFunc(all[i], func(f bed.Fault) bool { return !named(f) })
		}
	}
	return d.part.of(slices.DeleteFunc(all, func(round []bed.Fault) bool { return !slices.ContainsFunc(round, named) }))
}

// events are the names of all that was asked to befall a round.
func (d *suite) events() (names []string) {
	if d.wanted(restart) {
		names = append(names, restart)
	}
	for _, a := range d.accidents() {
		names = append(names, a.name)
	}
	return names
}

func (d *suite) wanted(event string) bool {
	return d.accident == "" || slices.Contains(strings.Split(d.accident, ","), event)
}

// checkNarrowed refuses a name that the suite does not have: with nothing to try, all would pass.
func (d *suite) checkNarrowed() error {
	for name := range strings.SplitSeq(d.accident, ",") {
		if len((&suite{accident: name}).events()) == 0 {
			return fmt.Errorf("there is no accident %q: there are %s", name, strings.Join(new(suite).events(), ", "))
		}
	}

	for kind := range strings.SplitSeq(d.only, ",") {
		if len((&suite{Bed: d.Bed, only: kind}).rounds()) == 0 {
			return fmt.Errorf("no round has a fault %q", kind)
		}
	}
	if len(d.rounds()) == 0 {
		return errors.New("this part has no round: use fewer parts")
	}
	return nil
}

// crash is the crash suite: every fault, and what befalls the agent meanwhile.
func (d *suite) crash(ctx context.Context) error {
	if err := d.addStranger(ctx); err != nil {
		return err
	}
	d.callers = startCallers(ctx, d.Orders, d.restarts.Rows)
	defer d.callers.close()
	if err := d.surviveRestarts(ctx); err != nil {
		return err
	}
	c, err := startWitnesses(ctx, d.Ledger)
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
			m.note(round, restart, d.restarts.Results[n], nil)
		}
		for _, a := range d.accidents() {
			if !d.rotation.selects(n, a.name, m.events) {
				m.note(round, a.name, notTried, nil)
				continue
			}

			result, idle := d.trySurvive(ctx, round, a, c, m)
			m.note(round, a.name, result, idle)
		}
	}
	if err := d.whileQuiet(c, m); err != nil {
		return err
	}
	c.close()
	m.print()
	m.judge(&d.Figures)
	return errors.Join(d.CheckData(ctx), d.nothingLost(ctx), d.soundPages(ctx))
}

// soundPages stops orders, and has the checksum of each of its pages checked.
func (d *suite) soundPages(ctx context.Context) error {
	_, err := d.Orders.Query(ctx, "CHECKPOINT") // so that it stops in time
	if err == nil {
		err = d.checksums(ctx, "--check")
	}
	d.Figures.Equal("orders: every page has its checksum", bed.Bit(err == nil), "", 1)
	return err
}

// whileQuiet notes what the neighbour has when no fault is in force, once the machine can keep up.
func (d *suite) whileQuiet(c *witnesses, m *matrix) error {
	for range 60 {
		begun := time.Now()
		time.Sleep(quiet)
		n, err := c.since(begun)
		d.Logf("while nothing happens %v", n)
		if err != nil {
			return err
		}
		if n.share() >= answered {
			m.quiet = append(m.quiet, n.neighbour.P99())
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
func (d *suite) trySurvive(ctx context.Context, round []bed.Fault, a accident, c *witnesses, m *matrix) (string, noEffect) {
	var idle noEffect
	for _, result := range []string{"ok", "ok at the second try"} {
		begun := time.Now()
		well, wrong := d.callers.counts()
		t, err := d.survive(ctx, round, a)
		had, cerr := c.since(begun)
		nowWell, nowWrong := d.callers.counts()
		d.Logf("meanwhile %v; clients of orders had %d answers, and %d times none", had, nowWell-well, nowWrong-wrong)
		if err = errors.Join(err, cerr, m.same(a.name, had)); err == nil {
			m.measured(a, t)
			return result, nil
		}

		d.Logf("%s: %v", a.name, err)
		idle = nil
		errors.As(err, &idle)
	}
	return failed, idle
}

// survive has one accident happen to a round of faults, and looks at what is left.
func (d *suite) survive(ctx context.Context, round []bed.Fault, a accident) (*trial, error) {
	t, err := d.begin(ctx, round, a.leased)
	if err != nil {
		return nil, err
	}
	defer t.close()
	d.Logf("%s while there is %s", a.name, strings.Join(t.uids(), ", "))
	// A backlog of connections would explain a slow recovery.
	backlog := time.AfterFunc(time.Until(t.over), func() {
		d.Logf("orders has %d processes at the deadline", len(strings.Fields(d.Orders.File("cgroup.procs"))))
	})
	defer backlog.Stop()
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
	if err := d.AwaitTraces(t.before, back.Add(bed.RollbackLimit)); err != nil {
		return nil, err
	}

	t.clean = time.Since(back)
	end := t.over.Add(t.withoutServer)
	t.served, err = d.callers.servedAgain(end, servedWithin+d.backlogTime(round, t))
	for _, line := range d.callers.failedSince(end) {
		d.Logf("%s", line)
	}
	if err != nil {
		return nil, err
	}

	d.Logf("orders replied %.1f s after the end, and the node was seen restored after %.1f s", t.served.Seconds(), t.clean.Seconds())
	if took := d.Orders.Handshake(); took > bed.HandshakeLimit {
		return nil, fmt.Errorf("a handshake with orders takes %v after the end", took)
	}
	if _, err := d.Orders.Query(ctx, bed.SpillSQL); err != nil {
		return nil, fmt.Errorf("orders after the end: %w", err)
	}
	return t, d.CheckEnded(ctx, t.uids())
}

// backlogTime is how long a thawed server needs for the connections that the kernel queued while it was frozen.
// PostgreSQL starts a process for each, even if its client has given up. The thaw itself has the limit of any rollback.
func (d *suite) backlogTime(round []bed.Fault, t *trial) time.Duration {
	if !slices.ContainsFunc(round, func(f bed.Fault) bool { return f.Kind == "freeze" }) {
		return 0
	}

	queued, each := d.callers.backlog(t.over)
	d.Logf("orders thawed %v ms after the deadline, with %d queued connections that usually take %v each", t.ended["freeze"], queued, each)

	return time.Duration(queued) * each
}

// begin has a controller start a round of faults on orders, which end together. How long before
// that depends on how long it took the last time, for an emulated machine is slow now and then.
func (d *suite) begin(ctx context.Context, round []bed.Fault, leased bool) (*trial, error) {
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

		idle, err = d.idle(ctx, t)
		if err != nil {
			t.close()
			return nil, err
		}

		d.beginning = min(time.Since(begun), slowestBeginning)
		if len(idle) == 0 && time.Until(t.over) >= inForce {
			return t, nil
		}

		t.close()
		// Leases begin one after the other, and t.over is the end of the first.
		time.Sleep(time.Until(t.over.Add(d.beginning + bed.RollbackLimit)))
		if again && len(idle) > 0 {
			return nil, idle
		}
		d.Logf("it took %v to begin %d faults, of which %v had no effect yet: once more, with more time", d.beginning, len(round),
			[]string(idle))
	}
	return nil, errors.New("this machine is too slow to have several faults in force together")
}

// ready returns when the agent would start a whole round. One that has just begun refuses those
// faults that log in until its own probe was let in. A server that has ended is started again, as a
// kubelet does.
func (d *suite) ready(ctx context.Context, round []bed.Fault) error {
	if !d.Orders.Alive() {
		d.Logf("orders has ended, and is started again")
		if err := d.Orders.Restart(ctx); err != nil {
			return err
		}
	}
	// To load the timer of statements is most of an agent's start here, and only faults for a statement use it.
	if untimed := !strings.HasPrefix(round[0].Kind, "statement-"); untimed != d.Agent.NoProbe {
		d.Agent.NoProbe = untimed
		d.Agent.Kill()
		if err := d.Agent.Start(ctx); err != nil {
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
		r := bed.Request("ready-"+f.Kind, f, time.Minute)
		r.Epoch = 1
		r.DryRun = true
		for {
			_, err := c.Apply(ctx, r, grpc.WaitForReady(true))
			if err == nil {
				break
			}
			if !bed.Rejected(err) || time.Now().After(patience) {
				return fmt.Errorf("%s cannot begin: %w", f.Kind, err)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
	// A PostgreSQL that cannot write its log ends. After a checkpoint it has nothing to write there
	// while nobody changes anything.
	unwritable := slices.ContainsFunc(round, func(f bed.Fault) bool { return f.Kind == "disk-read-only" })

	d.callers.onlyRead(unwritable)
	if unwritable {
		time.Sleep(answerWithin)
		if _, err := d.Orders.Query(ctx, "CHECKPOINT"); err != nil {
			return err
		}
	}

	return nil
}

func (d *suite) tryBegin(ctx context.Context, round []bed.Fault, leased bool, during time.Duration) (*trial, error) {
	before, err := d.Traces()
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
			time.Sleep(during + bed.RollbackLimit) // for those that did begin, the last of them just now
			return nil, fmt.Errorf("begin %s: %w", f.Kind, err)
		}
	}

	t.watch = d.watch(ctx, signs, t.over)
	return t, nil
}

// nothingLost checks that orders has all the rows that it said were written.
func (d *suite) nothingLost(ctx context.Context) error {
	want := d.callers.confirmed()
	has, err := d.QueryNumber(ctx, d.Orders, "SELECT count(*) FROM pgbench_history")
	if err != nil {
		return err
	}
	if has < float64(want) {
		return fmt.Errorf("orders has %v rows and has confirmed %d", has, want)
	}
	return nil
}
