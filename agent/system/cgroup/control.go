package cgroup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// control describes how to validate, read and compare the values of one control file.
type control struct {
	class change.Class
	// check rejects a value that is invalid for the file.
	check func(value string) error
	// same reports whether got, as read from the kernel, is equivalent to the written value want.
	same func(got, want string) bool
	// effective names the file that shows the effective cpuset on cgroup v2.
	effective string
	// part is set for files with one line per device. It extracts the current values of the device and
	// keys named in the argument "like". If part is nil, the value is the first line of the file.
	part func(content, like string) string
}

// controlOf is the allowlist of control files that Files may write.
func controlOf(file string) (control, bool) {
	switch file {
	case "cpu.max":
		return control{class: change.File, check: checkCPUMax, same: sameCPUMax}, true
	case "cpu.weight", "cpu.shares", "cpu.cfs_quota_us", "cpu.max.burst", "cpu.cfs_burst_us":
		return control{class: change.File, check: checkNumber, same: sameNumber}, true
	case "memory.max", "memory.high", "memory.low", "memory.limit_in_bytes", "memory.memsw.limit_in_bytes":
		return control{class: change.File, check: checkBytes, same: sameBytes}, true
	case "pids.max":
		return control{class: change.File, check: checkCount, same: sameText}, true
	case "io.max":
		return control{class: change.File, check: checkIOMax, same: sameText, part: partOfIOMax}, true
	case "blkio.throttle.read_bps_device", "blkio.throttle.write_bps_device",
		"blkio.throttle.read_iops_device", "blkio.throttle.write_iops_device":
		return control{class: change.File, check: checkThrottle, same: sameText, part: partOfThrottle}, true
	case "io.weight":
		return deviceLine("default"), true
	case "io.cost.model":
		return deviceLine("ctrl=auto"), true
	case "io.cost.qos":
		return deviceLine("enable=0 ctrl=auto"), true
	case "cpuset.cpus", "cpuset.mems":
		return control{class: change.File, check: checkList, same: sameList, effective: file + ".effective"}, true
	case "cpuset.memory_migrate":
		return control{class: change.File, check: oneOf("0", "1"), same: sameText}, true
	case "cgroup.freeze":
		return control{class: change.Freeze, check: oneOf("0", "1"), same: sameText}, true
	case "freezer.state":
		return control{class: change.Freeze, check: oneOf("THAWED", "FROZEN"), same: sameText}, true
	}
	return control{}, false
}

func checkCPUMax(v string) error {
	_, err := parseCPUMax(v)
	return err
}

// sameCPUMax compares the quotas, and also the periods if want specifies one.
func sameCPUMax(got, want string) bool {
	g, errG := parseCPUMax(got)
	w, errW := parseCPUMax(want)
	if errG != nil || errW != nil {
		return false
	}
	return g.quota == w.quota && (w.period == 0 || g.period == w.period)
}

func checkNumber(v string) error {
	if _, err := strconv.ParseInt(v, 10, 64); err != nil {
		return fmt.Errorf("%q is not a number", v)
	}
	return nil
}

// sameNumber compares numbers. All negative CFS quotas are equal: they mean unlimited.
func sameNumber(got, want string) bool {
	g, errG := strconv.ParseInt(got, 10, 64)
	w, errW := strconv.ParseInt(want, 10, 64)
	return errG == nil && errW == nil && (g == w || g < 0 && w < 0)
}

func checkCount(v string) error {
	if _, err := strconv.ParseUint(v, 10, 32); err != nil && v != "max" {
		return fmt.Errorf("%q is neither a number nor max", v)
	}
	return nil
}

func checkBytes(v string) error {
	_, err := parseBytes(v)
	return err
}

// sameBytes compares memory sizes as the kernel keeps them: in whole pages,
// rounded down (page_counter_memparse in mm/page_counter.c).
func sameBytes(got, want string) bool {
	g, errG := parseBytes(got)
	w, errW := parseBytes(want)
	if errG != nil || errW != nil {
		return false
	}
	if w == math.MaxInt64 {
		return g == w
	}
	return g == w || g == w/int64(os.Getpagesize())*int64(os.Getpagesize())
}

func checkList(v string) error {
	_, err := parseList(v)
	return err
}

func sameText(got, want string) bool { return got == want }

func oneOf(values ...string) func(string) error {
	return func(v string) error {
		for _, ok := range values {
			if v == ok {
				return nil
			}
		}
		return fmt.Errorf("%q is not one of %s", v, strings.Join(values, ", "))
	}
}

// checkEffective verifies that the effective cpuset equals want. cgroup v2 accepts a set that the parent
// does not allow, and silently uses the parent's set. An empty set inherits from the parent and always
// passes.
func checkEffective(dir string, c control, want string) error {
	if c.effective == "" || want == "" {
		return nil
	}

	got, err := readValue(filepath.Join(dir, c.effective))
	if isMissing(err) {
		return nil // cgroup v1 rejects such a set on write
	}
	if err != nil {
		return err
	}
	if !sameList(got, want) {
		return fmt.Errorf("%s is %q although %q was accepted: a parent cgroup overrides it, or some of these are offline", c.effective,
			got, want)
	}
	return nil
}

// explain wraps a kernel error with its likely cause for this file.
func explain(file string, err error) error {
	var meaning string
	memory := strings.HasPrefix(file, "memory.")
	cpuset := strings.HasPrefix(file, "cpuset.")
	disk := file == "io.max" || strings.HasPrefix(file, "blkio.")
	switch {
	case isNoDevice(err) && disk:
		return fmt.Errorf("%w, or the disk was removed, or the device is a partition: %w", ErrGone, err)
	case isNoDevice(err):
		return fmt.Errorf("%w: %w", ErrGone, err)
	case errors.Is(err, syscall.EROFS):
		meaning = "the cgroup file system is read-only; mount the host's cgroup file system read-write in the agent"
	case errors.Is(err, syscall.EBUSY) && memory:
		meaning = "usage exceeds the new limit and the kernel could not reclaim enough memory"
	case errors.Is(err, syscall.EBUSY) && cpuset:
		meaning = "a child cgroup uses more than the new set, or an exclusive cpuset conflicts with it"
	case errors.Is(err, syscall.EACCES) && cpuset:
		meaning = "the parent cgroup does not allow that set"
	case errors.Is(err, syscall.ENOSPC) && cpuset:
		meaning = "a cpuset that contains processes cannot be empty"
	case errors.Is(err, syscall.ERANGE) && cpuset:
		meaning = "a number exceeds this kernel's maximum"
	case errors.Is(err, syscall.EINVAL) && file == "memory.memsw.limit_in_bytes",
		errors.Is(err, syscall.EINVAL) && file == "memory.limit_in_bytes":
		meaning = "the memory limit must not exceed the memory+swap limit"
	case errors.Is(err, syscall.EINVAL) && strings.HasPrefix(file, "cpu."):
		meaning = "the value is out of range, below the CPU burst, or, on cgroup v1, above the parent's quota or below a child's"
	case errors.Is(err, syscall.EINVAL) && file == "cpuset.mems":
		meaning = "a node does not exist or has no memory"
	case errors.Is(err, syscall.EINVAL):
		meaning = "the kernel rejects this value"
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		meaning = "the agent must run as root with a writable cgroup file system"
	default:
		return err
	}
	return fmt.Errorf("%w (%s)", err, meaning)
}
