package testbed

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// quotaPerMillicore is in microseconds, for the default period of 100 ms.
const quotaPerMillicore = 100

// cgroup is a path in all hierarchies.
type cgroup string

// byVersion selects the value for the machine's cgroup version.
func byVersion[T any](v1, v2 T) T {
	if kerneltest.CgroupV1() {
		return v1
	}
	return v2
}

func (c cgroup) dirs() (dirs []string) {
	roots, _ := filepath.Glob(byVersion("/sys/fs/cgroup/*", "/sys/fs/cgroup")) // the patterns are valid
	for _, root := range roots {
		if info, err := os.Lstat(root); err == nil && info.IsDir() {
			dirs = append(dirs, filepath.Join(root, string(c)))
		}
	}
	return dirs
}

// create creates the cgroup below an existing parent.
func (c cgroup) create() (err error) {
	if !kerneltest.CgroupV1() {
		err = cgroup(filepath.Dir(string(c))).write("cgroup.subtree_control", "+cpu +cpuset +io +memory +pids")
	}
	for _, dir := range c.dirs() {
		err = errors.Join(err, createCgroupDir(dir))
	}
	return err
}

func createCgroupDir(dir string) error {
	err := os.MkdirAll(dir, 0o755)
	// A new v1 cpuset is empty, and accepts no process.
	for _, file := range byVersion([]string{"/cpuset.cpus", "/cpuset.mems"}, nil) {
		if all, missing := os.ReadFile(filepath.Dir(dir) + file); missing == nil {
			err = errors.Join(err, os.WriteFile(dir+file, all, 0))
		}
	}
	return err
}

func (c cgroup) remove() (err error) {
	for _, dir := range c.dirs() {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

func (c cgroup) file(name string) string {
	return kerneltest.CgroupFile(kerneltest.CgroupDir(string(c)), name)
}

func (c cgroup) write(file string, value any) error {
	return os.WriteFile(c.file(file), fmt.Append(nil, value), 0)
}

// number returns the value of a key in a file, or the first value for "". It is 0 if absent or unlimited.
func (c cgroup) number(file, key string) int64 {
	text, _ := os.ReadFile(c.file(file))
	fields := append(strings.Fields(string(text)), "0")
	n, _ := strconv.ParseInt(fields[slices.Index(fields, key)+1], 10, 63)
	if n < 0 || n == 1<<62-1 { // v1 shows no memory limit as almost the largest integer
		return 0
	}
	return n
}

func (c cgroup) millicores() int64 {
	return c.number(byVersion("cpu.cfs_quota_us", "cpu.max"), "") / quotaPerMillicore
}

func (c cgroup) cpuTime() time.Duration {
	return time.Duration(byVersion(c.number("cpuacct.usage", ""), 1000*c.number("cpu.stat", "usage_usec")))
}

func (c cgroup) memoryLimit() int64 {
	return c.number(byVersion("memory.limit_in_bytes", "memory.max"), "")
}

func (c cgroup) memoryUsage() int64 {
	return c.number(byVersion("memory.usage_in_bytes", "memory.current"), "")
}

func (c cgroup) oomKills() int64 {
	return c.number(byVersion("memory.oom_control", "memory.events"), "oom_kill")
}

// setWeight converts a CPU request as the kubelet does.
func (c cgroup) setWeight(millicores int64) error {
	shares := min(max(2, millicores*1024/1000), 262144)
	return c.write(byVersion("cpu.shares", "cpu.weight"), byVersion(shares, 1+(shares-2)*9999/262142))
}

// setResources writes the weight and the limits. An absent limit is removed.
func (c cgroup) setResources(r corev1.ResourceRequirements) error {
	limit := func(file string, n int64) error {
		if n == 0 {
			return c.write(file, byVersion("-1", "max"))
		}
		return c.write(file, n)
	}
	return cmp.Or(c.setWeight(r.Requests.Cpu().MilliValue()),
		limit(byVersion("cpu.cfs_quota_us", "cpu.max"), r.Limits.Cpu().MilliValue()*quotaPerMillicore),
		limit(byVersion("memory.limit_in_bytes", "memory.max"), r.Limits.Memory().Value()))
}
