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

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	injectedDelay = 100 * time.Millisecond
	// kernelLease is for how long the kernel applies a rule that the agent does not renew.
	kernelLease = 3 * time.Second
)

// startFault starts a fault and returns its deadline.
func (d *demo) startFault(ctx context.Context, uid, kind string, db *bed.Database, duration string, params ...string) (time.Time, error) {
	args := []string{"fault", "start", kind, db.Name, "--duration", duration, "--uid", uid}
	for _, p := range params {
		args = append(args, "--set", p)
	}
	if err := d.Show(ctx, args...); err != nil {
		return time.Time{}, err
	}
	f, err := d.Agent.Fault(ctx, uid)
	return f.GetDeadline().AsTime(), err
}

// ended waits for the agent to report the end of a fault, and checks the reason and that the
// interface of db is restored.
func (d *demo) ended(ctx context.Context, uid, reason string, db *bed.Database) (f *agentpb.Fault, err error) {
	if err := bed.Await(ctx, "the end of fault "+uid, func() (bool, error) {
		f, err = d.Agent.Fault(ctx, uid)
		return f.GetPhase() == "ended", err
	}); err != nil {
		return nil, err
	}
	d.Logf("fault %s ended (%s) after %d hits", uid, f.GetReason(), f.GetHits())
	d.Figures.Equal("fault "+uid+" ended by "+reason, bed.Bit(f.GetReason() == reason), "", 1)
	left, err := qdiscs(ctx, db)
	d.Figures.Equal("qdiscs left on "+db.Name+" after "+uid, float64(len(left)), "", 0)
	return f, err
}

type qdisc struct {
	Kind    string `json:"kind"`
	Packets int    `json:"packets"`
	Queued  int    `json:"qlen"`
}

// qdiscs lists the qdiscs in the network namespace of a database, except the default ones.
func qdiscs(ctx context.Context, db *bed.Database) ([]qdisc, error) {
	out, err := exec.CommandContext(ctx, "tc", "-netns", db.Name, "-json", "-stats", "qdisc", "show").Output()
	if err != nil {
		return nil, fmt.Errorf("list the qdiscs of %s: %w", db.Name, err)
	}
	var all []qdisc
	err = json.Unmarshal(out, &all)
	return slices.DeleteFunc(all, func(q qdisc) bool { return q.Kind == "noqueue" }), err
}

// delayedPackets connects to db and returns how many packets netem delayed meanwhile.
func delayedPackets(ctx context.Context, db *bed.Database) (float64, error) {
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
func fastestHandshake(db *bed.Database) time.Duration {
	return kerneltest.Fastest(injectedDelay, db.Handshake)
}

func (d *demo) delayNetwork(ctx context.Context) (string, error) {
	var slow, neighbor time.Duration
	err := d.WhileLoaded(ctx, "the delay", func() error {
		deadline, err := d.startFault(ctx, "slow-ledger", "net-delay", d.Ledger, "30s", "delay="+injectedDelay.String())
		if err != nil {
			return err
		}
		slow = d.Ledger.Handshake()
		neighbor = fastestHandshake(d.Orders)
		d.Logf("a TCP handshake takes %.0fms with ledger and %.1fms with orders", bed.Millis(slow), bed.Millis(neighbor))
		time.Sleep(time.Until(deadline) / 2)
		return nil
	})
	if err != nil {
		return "", err
	}

	d.Figures.AtLeast("ledger handshake during the delay", bed.Millis(slow), "ms", bed.Millis(injectedDelay))
	d.Figures.AtMost("orders handshake meanwhile", bed.Millis(neighbor), "ms", bed.Millis(injectedDelay)-1)
	if _, err := d.ended(ctx, "slow-ledger", "deadline", d.Ledger); err != nil {
		return "", err
	}

	d.Figures.AtMost("ledger handshake after the delay", bed.Millis(fastestHandshake(d.Ledger)), "ms", bed.Millis(injectedDelay)-1)
	return fmt.Sprintf("handshake %.0fms with the target, %.1fms with its neighbor", bed.Millis(slow), bed.Millis(neighbor)), nil
}

func (d *demo) failWrites(ctx context.Context) (string, error) {
	_, err1 := d.Orders.Query(ctx, "CHECKPOINT")
	_, err2 := d.Orders.Query(ctx, bed.SpillSQL)
	_, err3 := d.Ledger.Query(ctx, "CREATE TABLE sbtest.entry (id INT) ENGINE=InnoDB")
	if err := errors.Join(err1, err2, err3); err != nil {
		return "", fmt.Errorf("before the fault: %w", err)
	}

	started := d.Orders.StartTime()
	deadline, err := d.startFault(ctx, "broken-orders", "io-error", d.Orders, "15s", "operations=write", "accept=damage")
	if err != nil {
		return "", err
	}

	failed := false
	for !failed && time.Now().Before(deadline) {
		if _, err := d.Orders.Query(ctx, bed.SpillSQL); err != nil {
			d.Logf("orders: %v", err)
			failed = strings.Contains(err.Error(), "Input/output error")
		}
	}

	d.Figures.Equal("a statement of orders failed with EIO", bed.Bit(failed), "", 1)
	if _, err := d.Ledger.Query(ctx, "INSERT INTO sbtest.entry VALUES (1); FLUSH TABLES sbtest.entry"); err != nil {
		return "", fmt.Errorf("ledger cannot write to the same disk: %w", err)
	}

	d.Logf("ledger still writes to the same disk")
	// The deadline was converted from the boot clock, hence the margin.
	time.Sleep(time.Until(deadline.Add(100 * time.Millisecond)))
	_, err = d.Orders.Query(ctx, bed.SpillSQL)
	d.Figures.Equal("orders writes again after the deadline", bed.Bit(err == nil), "", 1)
	d.Figures.Equal("orders restarts by the fault", bed.Restarts(started, d.Orders.StartTime()), "", 0)
	f, err := d.ended(ctx, "broken-orders", "deadline", d.Orders)
	if err != nil {
		return "", err
	}

	d.Figures.AtLeast("writes that the kernel failed", float64(f.GetHits()), "", 1)
	return "EIO for the target only; it wrote again at the deadline", nil
}

// killInDelay kills the agent during a network delay. The rule stays in the kernel, which stops
// applying it when its lease expires.
func (d *demo) killInDelay(ctx context.Context) (string, error) {
	if _, err := d.startFault(ctx, "orphan", "net-delay", d.Ledger, "5m", "delay="+injectedDelay.String()); err != nil {
		return "", err
	}

	delayed, err := delayedPackets(ctx, d.Ledger)
	if err != nil {
		return "", err
	}

	d.Figures.AtLeast("packets delayed before the kill", delayed, "", 1)
	d.Agent.Kill()
	d.Logf("agent killed with SIGKILL")
	time.Sleep(kernelLease)
	left, err1 := qdiscs(ctx, d.Ledger)
	delayed, err2 := delayedPackets(ctx, d.Ledger)
	if err := errors.Join(err1, err2); err != nil {
		return "", err
	}

	d.Logf("%v later, the kernel delays %v packets of a new connection", kernelLease, delayed)
	d.Figures.AtLeast("qdiscs that outlived the agent", float64(len(left)), "", 1)
	d.Figures.Equal("packets delayed after the lease, no agent", delayed, "", 0)
	// Loading the statement probe takes long on an emulated CPU, and the remaining steps do not use it.
	d.Agent.NoProbe = true
	if err := d.Agent.Start(ctx); err != nil {
		return "", err
	}

	d.Logf("agent restarted")
	_, err = d.ended(ctx, "orphan", "recovered", d.Ledger)
	return fmt.Sprintf("the kernel ended the delay within %v", kernelLease), err
}

func (d *demo) frozen() bool { return d.Ledger.Frozen() }

// killInFreeze kills the agent twice during a freeze, which the kernel cannot end. The first time,
// the next agent rolls it back. The second time there is no next agent, and the watchdog does.
func (d *demo) killInFreeze(ctx context.Context) (string, error) {
	if _, err := d.startFault(ctx, "frozen-1", "freeze", d.Ledger, "5m"); err != nil {
		return "", err
	}
	d.Agent.Kill()
	d.Figures.Equal("ledger frozen with the agent dead", bed.Bit(d.frozen()), "", 1)
	if err := d.Agent.Start(ctx); err != nil {
		return "", err
	}
	d.Logf("agent killed and restarted; ledger frozen: %v", d.frozen())
	d.Figures.Equal("ledger frozen after the agent's restart", bed.Bit(d.frozen()), "", 0)

	deadline, err := d.startFault(ctx, "frozen-2", "freeze", d.Ledger, "5s")
	if err != nil {
		return "", err
	}
	d.Agent.Kill()
	late := kerneltest.Overrun(deadline, d.frozen)
	d.Logf("agent killed and not restarted; the watchdog thawed ledger %v after the deadline", late)
	d.Figures.AtMost("ledger thawed after the deadline, no agent", late.Seconds(), "s", 1)
	if _, err := d.Ledger.Query(ctx, "SELECT 1"); err != nil {
		return "", err
	}
	if err := d.Agent.Start(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("the watchdog ended the freeze %v after its deadline", late), d.Show(ctx, "fault", "list")
}
