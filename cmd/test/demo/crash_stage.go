package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
)

const (
	// volume is the device of orders' own file system, and volumeImage what is on it.
	volume      = "orders"
	volumeImage = "/scratch/orders.img"
	// commandsFile lists the one command that a fault may run, which leaves commandsMark.
	commandsFile = "/run/mooring-commands.json"
	commandsMark = "/run/mooring-mark"
)

// prepareCrash makes what some kinds of faults need: an account of orders, a command that may be
// run, and a controller elsewhere. It returns the agent's arguments.
func (d *demo) prepareCrash(ctx context.Context) ([]string, error) {
	for name, text := range map[string]string{
		probeLogins:  `{"/demo/orders": {"username": "mooring", "password": "no matter", "read": "1s", "write": "off"}}`,
		commandsFile: fmt.Sprintf(`[{"name": "mark", "start": ["/usr/bin/touch", %[1]q], "revert": ["/usr/bin/rm", "-f", %[1]q]}]`, commandsMark),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			return nil, fmt.Errorf("write what the agent may use: %w", err)
		}
	}
	listen, err := d.makeControl(ctx)
	return append(listen, "--probe-logins", probeLogins, "--commands", commandsFile), err
}

// makeVolume gives orders a volume of its own, as LVM would make it. After a restart of the
// machine it has what was on it.
func (d *demo) makeVolume() error {
	kept := d.restarts.happened()
	if !kept {
		if err := errors.Join(os.WriteFile(volumeImage, nil, 0o600), os.Truncate(volumeImage, 1<<30)); err != nil {
			return fmt.Errorf("make a volume: %w", err)
		}
	}
	script := `set -e
		modprobe -a loop dm-mod 2>/dev/null || true # which some kernels have built in
		loop=$(losetup --find --show "$1")
		dmsetup create --noudevsync "$2" --table "0 $(blockdev --getsz "$loop") linear $loop 0"
		disk=/dev/dm-$(dmsetup info -c --noheadings -o minor "$2")
		[ "$4" = kept ] || mkfs.ext4 -q "$disk"
		mkdir -p "$3"
		mount "$disk" "$3"`
	out, err := exec.Command("/bin/sh", "-c", script, "sh", volumeImage, volume, filepath.Join("/scratch", "orders"), map[bool]string{true: "kept"}[kept]).CombinedOutput()
	if err != nil {
		return fmt.Errorf("make a volume: %w: %s", err, out)
	}
	return nil
}

// addStranger adds an address to the end of the veth pair that is opposite orders.
func (d *demo) addStranger(ctx context.Context) error {
	args := []string{"addr", "add", stranger + "/24", "dev", d.orders.link}
	if d.hostNetwork {
		args = []string{"-netns", d.orders.name, "addr", "add", stranger + "/24", "dev", "eth0"}
	}
	if out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("add an address: %w: %s", err, out)
	}
	return nil
}

// checksums runs pg_checksums, for which orders is stopped and started again.
func (d *demo) checksums(ctx context.Context, what string) error {
	if err := d.orders.Stop(); err != nil {
		return err
	}
	cmd, err := dbserver.Command(ctx, "", "postgres", "pg_checksums", what, "-D", d.orders.Dir)
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_checksums %s: %w: %s", what, err, out)
	}
	return d.orders.again(ctx)
}

// loadCrashData gives orders checksums, without which nobody may have it read wrong bytes, and
// the account that the agent logs in with.
func (d *demo) loadCrashData(ctx context.Context) error {
	if err := d.checksums(ctx, "--enable"); err != nil {
		return err
	}
	_, err := d.orders.Query(ctx, "CREATE ROLE mooring LOGIN CONNECTION LIMIT 5; GRANT pg_read_all_stats TO mooring; GRANT UPDATE ON pgbench_history TO mooring")
	return err
}
