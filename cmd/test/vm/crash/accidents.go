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
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// accident is what happens while faults are in force.
type accident struct {
	name string
	// leased has the faults end when their controller does not ask for them again in time.
	leased bool
	// befall does it; the agent is to be there and well again afterwards.
	befall func(context.Context, *trial) error
}

// accidents are those that were asked for, but for the restart of the machine.
func (d *suite) accidents() []accident {
	return slices.DeleteFunc([]accident{
		{"agent killed", false, d.killUntil},
		{"agent frozen", false, d.freezeUntil},
		{"its cgroup killed", false, d.killAllUntil},
		{"connection cut", true, d.cutOff},
		{"agent replaced", false, d.replace},
		{"its disk full", false, d.fillUntil},
		{"server restarted", false, d.restartServer},
		{"server killed", false, d.killServerUntil},
	}, func(a accident) bool { return !d.wanted(a.name) })
}

// killUntil leaves the node without an agent until the faults are over.
func (d *suite) killUntil(ctx context.Context, t *trial) error {
	d.Agent.Kill()
	return errors.Join(d.withoutAgent(t), d.Agent.Start(ctx))
}

// killAllUntil kills all that is in the agent's cgroup, as the end of its container does. What
// ends its faults has to be elsewhere.
func (d *suite) killAllUntil(ctx context.Context, t *trial) error {
	if err := killAll(d.Agent.Cgroup); err != nil {
		return fmt.Errorf("kill the agent's cgroup: %w", err)
	}
	<-d.Agent.Done()
	return errors.Join(d.withoutAgent(t), d.Agent.Start(ctx))
}

// killAll kills the processes of a cgroup, which has to have some.
func killAll(cgroup string) error {
	b, err := os.ReadFile(filepath.Join(cgroup, "cgroup.procs"))
	if err != nil || len(b) == 0 {
		return errors.Join(err, fmt.Errorf("no process is found in %s", cgroup))
	}

	for _, text := range strings.Fields(string(b)) {
		pid, err := strconv.Atoi(text)
		if err != nil {
			return err
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return thawKilled(cgroup)
}

// withoutAgent checks that the faults are over in time though no agent is there, or none that does
// anything: what is left for it has no effect any more.
func (d *suite) withoutAgent(t *trial) error {
	errs := []error{t.settle()}
	if took := d.Orders.Handshake(); took > bed.HandshakeLimit {
		errs = append(errs, fmt.Errorf("without an agent a handshake with orders takes %v after the end", took))
	}
	now, err := d.Effects()
	if was := t.before[:len(now)]; err == nil && !slices.Equal(was, now) {
		err = fmt.Errorf("without an agent there is left:\n%s", bed.Difference(was, now))
	}
	return errors.Join(append(errs, err)...)
}

// freezeUntil stops the agent until the faults are over, and lets it go on.
func (d *suite) freezeUntil(_ context.Context, t *trial) error {
	if err := d.Agent.Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("stop the agent: %w", err)
	}
	err := d.withoutAgent(t)
	if cerr := d.Agent.Signal(syscall.SIGCONT); cerr != nil {
		return errors.Join(err, fmt.Errorf("let the agent go on: %w", cerr))
	}
	return err
}

// replace ends the agent in good order and starts the next, as an upgrade does.
func (d *suite) replace(ctx context.Context, t *trial) error {
	if err := d.Agent.Signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("end the agent: %w", err)
	}
	<-d.Agent.Done()
	t.over = time.Now() // whatever else was asked for
	return errors.Join(d.withoutAgent(t), d.Agent.Start(ctx))
}

// restartServer ends the server in the middle, and starts it in another cgroup of the same name,
// as a kubelet does: the faults of the former are not the new one's. As with a container all of
// its processes are killed: those of a frozen server do not notice that the first one is gone.
func (d *suite) restartServer(ctx context.Context, _ *trial) error {
	if err := killAll(d.Orders.CgroupDir); err != nil {
		return fmt.Errorf("kill the server: %w", err)
	}
	return d.Orders.Restart(ctx)
}

// killServerUntil leaves the faults without their server until they are over. Its cgroup stays, as
// that of a service does: what they have changed there is not to wait for the next server.
func (d *suite) killServerUntil(ctx context.Context, t *trial) error {
	if err := killAll(d.Orders.CgroupDir); err != nil {
		return fmt.Errorf("kill the server: %w", err)
	}
	err := t.settle()
	if err == nil {
		err = d.AwaitTraces(t.before, t.over.Add(bed.RollbackLimit))
	}
	err = errors.Join(err, d.Orders.Restart(ctx))
	t.withoutServer = time.Since(t.over)
	return err
}

// fillUntil leaves the agent no room to write what it does.
func (d *suite) fillUntil(_ context.Context, t *trial) error {
	const name = bed.StateDir + "/ballast"
	f, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("fill the agent's disk: %w", err)
	}
	defer os.Remove(name)
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 64<<10))
	}

	if !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("fill the agent's disk: %w", err)
	}
	return t.settle()
}

// cutOff takes away the link to the controller, which has asked for the faults again and again
// until their first lease was over, and waits for the last one to run out. Neither side is told.
func (d *suite) cutOff(ctx context.Context, t *trial) error {
	var renewed time.Time
	for first := t.over; time.Now().Before(first); time.Sleep(time.Second) {
		for _, r := range t.asked {
			if reply, err := t.controller.Apply(ctx, r); err != nil || reply.GetFault().GetPhase() != "active" {
				return fmt.Errorf("renew the lease of %s, which is %q: %w", r.GetUid(), reply.GetFault().GetPhase(), err)
			}
		}
		renewed = time.Now() // on a busy machine seconds after the first one was
	}

	lease := t.asked[0].GetFault().GetLease().AsDuration()
	t.over = renewed.Add(lease)
	t.watch.expect(t.over)
	if err := cutControl(ctx, "down"); err != nil {
		return err
	}

	lost, cancel := context.WithTimeout(ctx, lease)
	defer cancel()
	_, err := t.controller.Apply(lost, t.asked[0])
	serr := t.settle()
	if uerr := cutControl(ctx, "up"); uerr != nil || status.Code(err) != codes.DeadlineExceeded {
		return errors.Join(uerr, serr, fmt.Errorf("a controller that is cut off got an answer: %w", err))
	}
	if serr != nil {
		return serr
	}

	for _, uid := range t.uids() {
		if f, err := d.Reported(ctx, uid); err != nil || f.GetReason() != "lease" {
			return errors.Join(err, fmt.Errorf("fault %s ended by %q and not with its lease", uid, f.GetReason()))
		}
	}
	return nil
}
