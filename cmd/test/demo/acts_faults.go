package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/bpf/kerneltest/timing"
)

const (
	injectedDelay = 100 * time.Millisecond
	// kernelLease is for how long the kernel applies a rule that the agent does not renew.
	kernelLease = 3 * time.Second
)

// startFault starts a fault and returns its deadline.
func (d *demo) startFault(ctx context.Context, uid, kind string, db *database, duration string, params ...string) (time.Time, error) {
	args := []string{"fault", "start", kind, db.name, "--duration", duration, "--uid", uid}
	for _, p := range params {
		args = append(args, "--set", p)
	}
	if err := d.show(ctx, args...); err != nil {
		return time.Time{}, err
	}
	f, err := d.agent.fault(ctx, uid)
	return f.GetDeadline().AsTime(), err
}

// ended waits for the agent to report the end of a fault, and checks the reason and that the
// interface of db is restored.
func (d *demo) ended(ctx context.Context, uid, reason string, db *database) (f *agentpb.Fault, err error) {
	if err := await(ctx, "the end of fault "+uid, func() (bool, error) {
		f, err = d.agent.fault(ctx, uid)
		return f.GetPhase() == "ended", err
	}); err != nil {
		return nil, err
	}
	d.say("fault %s ended (%s) after %d hits", uid, f.GetReason(), f.GetHits())
	d.figures.Equal("fault "+uid+" ended by "+reason, boolean(f.GetReason() == reason), "", 1)
	left, err := qdiscs(ctx, db)
	d.figures.Equal("qdiscs left on "+db.name+" after "+uid, float64(len(left)), "", 0)
	return f, err
}

type qdisc struct {
	Kind    string `json:"kind"`
	Packets int    `json:"packets"`
	Queued  int    `json:"qlen"`
}

// qdiscs lists the qdiscs in the network namespace of a database, except the default ones.
func qdiscs(ctx context.Context, db *database) ([]qdisc, error) {
	out, err := exec.CommandContext(ctx, "tc", "-netns", db.name, "-json", "-stats", "qdisc", "show").Output()
	if err != nil {
		return nil, fmt.Errorf("list the qdiscs of %s: %w", db.name, err)
	}
	var all []qdisc
	err = json.Unmarshal(out, &all)
	return slices.DeleteFunc(all, func(q qdisc) bool { return q.Kind == "noqueue" }), err
}

// delayedPackets connects to db and returns how many packets netem delayed meanwhile.
func delayedPackets(ctx context.Context, db *database) (float64, error) {
	count := func() (n int, err error) {
		all, err := qdiscs(ctx, db)
		for _, q := range all {
			if q.Kind == "netem" {
				n += q.Packets + q.Queued
			}
		}
		return n, err
	}
	before, err1 := count()
	_, err2 := db.Connect(time.Minute)
	after, err3 := count()
	return float64(after - before), errors.Join(err1, err2, err3)
}

// fastestHandshake is below injectedDelay exactly if packets to db are not delayed.
func fastestHandshake(db *database) time.Duration {
	return timing.Fastest(injectedDelay, db.connect)
}

func (d *demo) delayNetwork(ctx context.Context) (string, error) {
	var slow, neighbor time.Duration
	err := d.whileLoaded(ctx, "the delay", func() error {
		deadline, err := d.startFault(ctx, "slow-ledger", "net-delay", d.ledger, "12s", "delay="+injectedDelay.String())
		if err != nil {
			return err
		}
		slow, neighbor = d.ledger.connect(), fastestHandshake(d.orders)
		d.say("a TCP handshake takes %.0fms with ledger and %.1fms with orders", ms(slow), ms(neighbor))
		time.Sleep(time.Until(deadline) / 2)
		return nil
	})
	if err != nil {
		return "", err
	}
	d.figures.AtLeast("ledger handshake during the delay", ms(slow), "ms", ms(injectedDelay))
	d.figures.AtMost("orders handshake meanwhile", ms(neighbor), "ms", ms(injectedDelay)-1)
	if _, err := d.ended(ctx, "slow-ledger", "deadline", d.ledger); err != nil {
		return "", err
	}
	d.figures.AtMost("ledger handshake after the delay", ms(fastestHandshake(d.ledger)), "ms", ms(injectedDelay)-1)
	return fmt.Sprintf("handshake %.0fms with the target, %.1fms with its neighbor", ms(slow), ms(neighbor)), nil
}

// spill is a statement that needs temporary files in the data directory.
const spill = "SET work_mem = '64kB'; SELECT count(*) FROM (SELECT md5(g::text) AS m FROM generate_series(1, 8000) g ORDER BY 1) s"

func (d *demo) failWrites(ctx context.Context) (string, error) {
	_, err1 := d.orders.Query(ctx, "CHECKPOINT")
	_, err2 := d.orders.Query(ctx, spill)
	_, err3 := d.ledger.Query(ctx, "CREATE TABLE sbtest.entry (id INT) ENGINE=InnoDB")
	if err := errors.Join(err1, err2, err3); err != nil {
		return "", fmt.Errorf("before the fault: %w", err)
	}
	started := d.orders.started()
	deadline, err := d.startFault(ctx, "broken-orders", "io-error", d.orders, "15s", "operations=write")
	if err != nil {
		return "", err
	}
	failed := false
	for !failed && time.Now().Before(deadline) {
		if _, err := d.orders.Query(ctx, spill); err != nil {
			d.say("orders: %v", err)
			failed = strings.Contains(err.Error(), "Input/output error")
		}
	}
	d.figures.Equal("a statement of orders failed with EIO", boolean(failed), "", 1)
	if _, err := d.ledger.Query(ctx, "INSERT INTO sbtest.entry VALUES (1); FLUSH TABLES sbtest.entry"); err != nil {
		return "", fmt.Errorf("ledger cannot write to the same disk: %w", err)
	}
	d.say("ledger still writes to the same disk")
	// The deadline was converted from the boot clock, hence the margin.
	time.Sleep(time.Until(deadline.Add(100 * time.Millisecond)))
	_, err = d.orders.Query(ctx, spill)
	d.figures.Equal("orders writes again after the deadline", boolean(err == nil), "", 1)
	d.figures.Equal("orders restarts by the fault", restarts(started, d.orders.started()), "", 0)
	f, err := d.ended(ctx, "broken-orders", "deadline", d.orders)
	if err != nil {
		return "", err
	}
	d.figures.AtLeast("writes that the kernel failed", float64(f.GetHits()), "", 1)
	return "EIO for the target only; it wrote again at the deadline", nil
}

// killInDelay kills the agent during a network delay. The rule stays in the kernel, which stops
// applying it when its lease expires.
func (d *demo) killInDelay(ctx context.Context) (string, error) {
	if _, err := d.startFault(ctx, "orphan", "net-delay", d.ledger, "5m", "delay="+injectedDelay.String()); err != nil {
		return "", err
	}
	delayed, err := delayedPackets(ctx, d.ledger)
	if err != nil {
		return "", err
	}
	d.figures.AtLeast("packets delayed before the kill", delayed, "", 1)
	d.agent.kill()
	d.say("agent killed with SIGKILL")
	time.Sleep(kernelLease)
	left, err1 := qdiscs(ctx, d.ledger)
	delayed, err2 := delayedPackets(ctx, d.ledger)
	if err := errors.Join(err1, err2); err != nil {
		return "", err
	}
	d.say("%v later, the kernel delays %v packets of a new connection", kernelLease, delayed)
	d.figures.AtLeast("qdiscs that outlived the agent", float64(len(left)), "", 1)
	d.figures.Equal("packets delayed after the lease, no agent", delayed, "", 0)
	// Loading the statement probe takes long on an emulated CPU, and the remaining steps do not use it.
	d.agent.untimed = true
	if err := d.agent.start(ctx); err != nil {
		return "", err
	}
	d.say("agent restarted")
	_, err = d.ended(ctx, "orphan", "recovered", d.ledger)
	return fmt.Sprintf("the kernel ended the delay within %v", kernelLease), err
}

func (d *demo) frozen() bool { return d.ledger.value("cgroup.events", "frozen") == 1 }

// killInFreeze kills the agent twice during a freeze, which the kernel cannot end. The first time,
// the next agent rolls it back. The second time there is no next agent, and the watchdog does.
func (d *demo) killInFreeze(ctx context.Context) (string, error) {
	if _, err := d.startFault(ctx, "frozen-1", "freeze", d.ledger, "5m"); err != nil {
		return "", err
	}
	d.agent.kill()
	d.figures.Equal("ledger frozen with the agent dead", boolean(d.frozen()), "", 1)
	if err := d.agent.start(ctx); err != nil {
		return "", err
	}
	d.say("agent killed and restarted; ledger frozen: %v", d.frozen())
	d.figures.Equal("ledger frozen after the agent's restart", boolean(d.frozen()), "", 0)

	deadline, err := d.startFault(ctx, "frozen-2", "freeze", d.ledger, "5s")
	if err != nil {
		return "", err
	}
	d.agent.kill()
	late := timing.Overrun(deadline, d.frozen)
	d.say("agent killed and not restarted; the watchdog thawed ledger %v after the deadline", late)
	d.figures.AtMost("ledger thawed after the deadline, no agent", late.Seconds(), "s", 1)
	if _, err := d.ledger.Query(ctx, "SELECT 1"); err != nil {
		return "", err
	}
	if err := d.agent.start(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("the watchdog ended the freeze %v after its deadline", late), d.show(ctx, "fault", "list")
}
