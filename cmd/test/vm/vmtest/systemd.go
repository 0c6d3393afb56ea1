package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// With -systemd, process 1 hands over to systemd, which runs a copy of this program as a service.
const (
	serviceProgram = "/run/vmtest/init"
	serviceJob     = "/run/vmtest/job.json"
	unitDir        = "/etc/systemd/system"
)

const serviceUnit = `[Unit]
Wants=basic.target dbus.service
After=basic.target dbus.service

[Service]
ExecStart=` + serviceProgram + `
StandardOutput=journal+console
TasksMax=infinity
LimitNOFILE=65536:524288
`

// maskedUnits have no work in a throwaway guest, and each costs emulated time. tmpfiles would also clean /tmp.
var maskedUnits = []string{
	"ldconfig.service", "systemd-hwdb-update.service", "systemd-journal-catalog-update.service",
	"systemd-journal-flush.service", "systemd-random-seed.service", "systemd-remount-fs.service",
	"systemd-sysusers.service", "systemd-tmpfiles-setup.service", "systemd-udev-trigger.service",
	"systemd-update-utmp.service", "timers.target", "modprobe@.service", "proc-sys-fs-binfmt_misc.automount",
	"sys-fs-fuse-connections.mount", "sys-kernel-config.mount", "systemd-binfmt.service", "systemd-modules-load.service",
}

// systemdParameters are the kernel parameters that systemd and udev read.
func systemdParameters(cgroup int) string {
	if cgroup == 1 {
		return " net.ifnames=0 systemd.unified_cgroup_hierarchy=0 systemd.legacy_systemd_cgroup_controller=1"
	}
	return " net.ifnames=0"
}

// bootSystemd sets the system up and replaces this process with systemd. It returns only an error.
func bootSystemd(j job) error {
	program, err1 := os.ReadFile("/init")
	encoded, err2 := encodeJob(j)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if err := setUp(j); err != nil {
		return err
	}

	errs := []error{
		os.MkdirAll(filepath.Dir(serviceProgram), 0o755),
		os.WriteFile(serviceProgram, program, 0o755),
		os.WriteFile(serviceJob, encoded, 0o644),
		os.WriteFile(filepath.Join(unitDir, "vmtest.service"), []byte(serviceUnit), 0o644),
		// Without an ID, systemd assumes a first boot and enables every installed service.
		os.WriteFile("/etc/machine-id", []byte("0123456789abcdef0123456789abcdef\n"), 0o644),
		// Generators run at every daemon-reload, and none has input here.
		os.RemoveAll("/lib/systemd/system-generators"),
	}
	for _, unit := range maskedUnits {
		errs = append(errs, os.Symlink(os.DevNull, filepath.Join(unitDir, unit)))
	}

	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("configure systemd: %w", err)
	}

	const systemd = "/lib/systemd/systemd"
	args := []string{systemd, "--unit=vmtest.service", "--show-status=false"}
	return fmt.Errorf("start systemd: %w", unix.Exec(systemd, args, nil))
}

// service runs the job under systemd.
func service() error {
	j, err := readJob(serviceJob)
	if err != nil {
		return err
	}
	return report(func(frames *frameWriter) (int, error) { return runJob(j, frames) })
}
