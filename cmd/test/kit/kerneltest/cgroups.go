package kerneltest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// This file creates cgroups for tests and starts programs in them, on cgroup v1 or v2.
//
// A cgroup is named by its directory. On v1, that is the memory controller's directory, and it stands for the
// cgroups with the same path in all hierarchies, as a container runtime creates them.

const (
	root       = "/sys/fs/cgroup"
	memoryRoot = root + "/memory"
)

// controllers returns the v1 hierarchies that tests use. A vmtest guest mounts net_cls, but some hosts do not.
func controllers() []string {
	names := []string{"cpu", "cpuacct", "cpuset", "freezer", "pids", "blkio"}
	if _, err := os.Stat(root + "/net_cls/net_cls.classid"); err == nil {
		names = append(names, "net_cls")
	}
	return append(names, "memory")
}

// CgroupV1 reports whether the machine uses cgroup v1.
func CgroupV1() bool {
	_, err := os.Stat(filepath.Join(memoryRoot, "tasks"))
	return err == nil
}

// CgroupDir returns the directory of the cgroup with the given path below the root.
func CgroupDir(path string) string {
	if CgroupV1() {
		return filepath.Join(memoryRoot, path)
	}
	return filepath.Join(root, path)
}

// CgroupFile returns the path of a control file. On v1, the file's prefix selects the hierarchy.
func CgroupFile(dir, name string) string {
	controller, _, _ := strings.Cut(name, ".")
	if path, v1 := strings.CutPrefix(dir, memoryRoot+"/"); v1 && controller != "cgroup" {
		return filepath.Join(root, controller, path, name)
	}
	return filepath.Join(dir, name)
}

// hierarchies returns the directories of a cgroup: one on v2, and one for each controller on v1.
func hierarchies(dir string) []string {
	path, v1 := strings.CutPrefix(dir, memoryRoot+"/")
	if !v1 {
		return []string{dir}
	}
	var dirs []string
	for _, controller := range controllers() {
		dirs = append(dirs, filepath.Join(root, controller, path))
	}
	return dirs
}

// CreateCgroup creates a cgroup and its ancestors, unless they exist.
func CreateCgroup(dir string) error {
	if CgroupV1() {
		// A new v1 cpuset otherwise has no CPUs, and accepts no process.
		if err := os.WriteFile(root+"/cpuset/cgroup.clone_children", []byte("1"), 0); err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
	}

	for _, d := range hierarchies(dir) {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
	}
	return nil
}

// RemoveCgroup removes an empty cgroup. It can be retried after an error.
func RemoveCgroup(dir string) error {
	for _, d := range hierarchies(dir) {
		if err := os.Remove(d); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove cgroup: %w", err)
		}
	}
	return nil
}

// StartInCgroup starts cmd in a cgroup, which the process joins before it executes its program.
func StartInCgroup(dir string, cmd *exec.Cmd) error {
	if strings.HasPrefix(dir, memoryRoot+"/") {
		// v1 has no CLONE_INTO_CGROUP, but it can move one thread, whose children then inherit its cgroups.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := moveThread(dir)
		if err == nil {
			err = cmd.Start()
		}
		return errors.Join(err, moveThread(memoryRoot+"/"))
	}

	file, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("open cgroup: %w", err)
	}
	defer file.Close()
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}

	cmd.SysProcAttr.UseCgroupFD = true
	cmd.SysProcAttr.CgroupFD = int(file.Fd())
	return cmd.Start()
}

// MoveToCgroup moves a process to a cgroup, unless it has exited.
func MoveToCgroup(dir string, pid int) error { return join(dir, "cgroup.procs", pid) }

func moveThread(dir string) error { return join(dir, "tasks", syscall.Gettid()) }

func join(dir, file string, id int) error {
	for _, d := range hierarchies(dir) {
		if err := os.WriteFile(filepath.Join(d, file), []byte(strconv.Itoa(id)), 0); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("join cgroup: %w", err)
		}
	}
	return nil
}
