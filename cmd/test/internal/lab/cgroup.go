package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// Apart gives a process cgroups of its own with the given name, and returns how it
// leaves them again, which it may have done by ending.
func Apart(pid int, name string) (leave func() error, err error) {
	const root = "/sys/fs/cgroup"
	parents := []string{root}
	if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil { // version 1
		parents = nil
		for _, c := range []string{"cpu", "cpuacct", "memory", "pids", "freezer", "blkio", "cpuset"} {
			parents = append(parents, filepath.Join(root, c))
		}
	}
	join := func(dir string) error {
		if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("move process: %w", err)
		}
		return nil
	}
	leave = func() error {
		var errs []error
		for _, p := range parents {
			if _, err := os.Stat(filepath.Join(p, name)); err == nil {
				errs = append(errs, join(p), os.Remove(filepath.Join(p, name)))
			}
		}
		return errors.Join(errs...)
	}
	for _, p := range parents {
		dir := filepath.Join(p, name)
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return leave, fmt.Errorf("make cgroup: %w", err)
		}
		if filepath.Base(p) == "cpuset" { // which inherits nothing there
			for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
				v, err := os.ReadFile(filepath.Join(p, file))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, file), v, 0)
				}
				if err != nil {
					return leave, fmt.Errorf("fill cpuset: %w", err)
				}
			}
		}
		if err := join(dir); err != nil {
			return leave, err
		}
	}
	return leave, nil
}
