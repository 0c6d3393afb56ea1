package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// joined is the environment entry that marks a process re-executed in the host's cgroup namespace.
const joined = "MOORING_CGROUP_NAMESPACE=host"

// joinHostCgroups moves the process into the cgroup namespace of PID 1. In a container's own namespace,
// the paths in /proc/PID/cgroup are relative to the container's cgroup, and do not match /sys/fs/cgroup.
// Namespaces are per thread, so one thread enters it and re-executes the program. In that case the
// function does not return.
//
// It returns nil if the namespace is already the same, the kernel has no cgroup namespaces, or PID 1 is
// not accessible. In the last case, discovery rejects cgroups outside the agent's namespace.
func joinHostCgroups(args []string) error {
	proc := procRoot(args)
	host := filepath.Join(proc, "1/ns/cgroup")
	theirs, err := os.Readlink(host)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the host's cgroup namespace: %w", err)
	}

	ours, err := os.Readlink("/proc/self/ns/cgroup")
	if err != nil {
		return fmt.Errorf("read the agent's cgroup namespace: %w", err)
	}
	if ours == theirs {
		return nil
	}
	if slices.Contains(os.Environ(), joined) {
		return fmt.Errorf("failed to enter the host's cgroup namespace %s: the agent is still in %s", theirs, ours)
	}

	ns, err := os.Open(host)
	if err != nil {
		return fmt.Errorf("open the host's cgroup namespace: %w", err)
	}
	defer ns.Close()
	runtime.LockOSThread()
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWCGROUP); err != nil {
		return fmt.Errorf("enter the host's cgroup namespace (run the container privileged, or with CAP_SYS_ADMIN): %w", err)
	}

	if err := unix.Exec("/proc/self/exe", os.Args, append(os.Environ(), joined)); err != nil {
		return fmt.Errorf("restart in the host's cgroup namespace: %w", err)
	}
	return nil
}

// procRoot extracts --proc-root from args, because the flags are parsed only after the namespace is
// entered.
func procRoot(args []string) string {
	root := "/proc"
	for i, a := range args {
		if v, ok := strings.CutPrefix(a, "--proc-root="); ok {
			root = v
		} else if a == "--proc-root" && i+1 < len(args) {
			root = args[i+1]
		}
	}
	return root
}
