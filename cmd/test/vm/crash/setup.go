package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// commandsFile lists the one command that a fault may run, which leaves commandsMark.
	commandsFile = "/run/mooring-commands.json"
	commandsMark = "/run/mooring-mark"
)

// setUp runs after every boot. Until the last reboot, the agent's state is on the persistent disk.
func (d *suite) setUp(ctx context.Context) (err error) {
	if err := d.checkNarrowed(); err != nil {
		return err
	}

	d.restarts, err = readRestarts()
	if err != nil {
		return err
	}

	if err := errors.Join(
		os.MkdirAll(bed.StateDir, 0o700), os.MkdirAll(keptState, 0o700), unix.Mount(keptState, bed.StateDir, "", unix.MS_BIND, ""),
	); err != nil {
		return fmt.Errorf("mount the agent's state directory: %w", err)
	}

	d.Agent.Args, err = d.prepareCrash(ctx)
	if err != nil {
		return err
	}

	d.OnVolume = true
	d.Fsync = true
	d.KeepData = d.restarts.happened()
	d.MoreEffects = volumeAndCommandEffects
	if err := d.StartDatabases(ctx); err != nil {
		return err
	}
	if !d.KeepData {
		if err := d.loadCrashData(ctx); err != nil {
			return err
		}
	}
	d.Agent.Cgroup = kerneltest.CgroupDir("agent")
	d.Agent.NoProbe = true
	return d.Agent.Start(ctx)
}

func volumeAndCommandEffects() ([]string, error) {
	table, err := bed.Output("dmsetup", "table", bed.Volume)
	_, missing := os.Lstat(commandsMark)
	return []string{table, fmt.Sprintf("the custom command's file exists: %t", missing == nil)}, err
}

// prepareCrash makes what some kinds of faults need: an account of orders, a command that may be
// run, and a controller elsewhere. It returns the agent's arguments.
func (d *suite) prepareCrash(ctx context.Context) ([]string, error) {
	for name, text := range map[string]string{
		bed.ProbeLogins: `{"/demo/orders": {"username": "mooring", "password": "no matter", "read": "1s", "write": "off"}}`,
		commandsFile: fmt.Sprintf(`[{"name": "mark", "start": ["/usr/bin/touch", %[1]q], "revert": ["/usr/bin/rm", "-f", %[1]q]}]`,
			commandsMark),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			return nil, fmt.Errorf("write what the agent may use: %w", err)
		}
	}
	listen, err := d.makeControl(ctx)
	return append(listen, "--probe-logins", bed.ProbeLogins, "--commands", commandsFile), err
}

// addStranger adds an address to the end of the veth pair that is opposite orders.
func (d *suite) addStranger(ctx context.Context) error {
	args := []string{"addr", "add", stranger + "/24", "dev", d.Orders.Link}
	if d.HostNetwork {
		args = []string{"-netns", d.Orders.Name, "addr", "add", stranger + "/24", "dev", "eth0"}
	}
	if out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("add an address: %w: %s", err, out)
	}
	return nil
}

// checksums runs pg_checksums, for which orders is stopped and started again.
func (d *suite) checksums(ctx context.Context, what string) error {
	if err := d.Orders.Stop(); err != nil {
		return err
	}
	cmd, err := dbserver.Command(ctx, "", "postgres", "pg_checksums", what, "-D", d.Orders.Dir)
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_checksums %s: %w: %s", what, err, out)
	}
	return d.Orders.Restart(ctx)
}

// loadCrashData gives orders checksums, without which nobody may have it read wrong bytes, and
// the account that the agent logs in with.
func (d *suite) loadCrashData(ctx context.Context) error {
	if err := d.checksums(ctx, "--enable"); err != nil {
		return err
	}
	_, err := d.Orders.Query(ctx,
		"CREATE ROLE mooring LOGIN CONNECTION LIMIT 5; GRANT pg_read_all_stats TO mooring; GRANT UPDATE ON pgbench_history TO mooring")
	return err
}
