// Package fakecgroup simulates cgroup control files on regular files, for unprivileged tests. Like the
// kernel, it rounds and formats values, and rejects conflicts between parent and child cgroups. A memory
// limit below the current usage reclaims page cache (more than necessary). A limit below the
// unreclaimable usage causes an OOM kill (cgroup v2) or is rejected (v1).
//
// The behavior was measured on Linux 6.1 (v2) and 6.18 (v1). The package supports one writer at a time
// and does not simulate time or throttling. Shipped code does not import it.
package fakecgroup

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// noLimit1 is the value that cgroup v1 shows for unlimited memory.
const noLimit1 = "9223372036854771712"

// Write writes a value to the open control file with the given name. It returns the errors that the
// kernel would.
func Write(fd int, file, value string) error {
	path, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd))
	if err != nil {
		return fmt.Errorf("find control file: %w", err)
	}

	kept, err := simulateWrite(filepath.Dir(path), file, value)
	if err != nil {
		return err
	}

	line := []byte(kept + "\n")
	if _, err := unix.Pwrite(fd, line, 0); err != nil {
		return fmt.Errorf("write control file: %w", err)
	}
	return unix.Ftruncate(fd, int64(len(line))) // truncate last, so that concurrent readers see a complete line
}

// simulateWrite simulates a write and returns the new content of the control file.
func simulateWrite(dir, file, value string) (string, error) {
	switch file {
	case "memory.max":
		return setMemoryMax(dir, value)
	case "memory.high":
		n, err := bytesOf(value)
		return formatLimit(n, "max"), err
	case "memory.limit_in_bytes", "memory.memsw.limit_in_bytes":
		return setMemoryLimitV1(dir, file, value)
	case "cpu.max":
		return value, setCPUMax(dir, value)
	case "io.max":
		return setIOMax(dir, value), nil
	case "cpu.cfs_quota_us":
		return value, checkQuotaV1(dir, value)
	case "cpuset.cpus", "cpuset.mems":
		return value, cpuset(dir, file, value)
	case "cgroup.freeze":
		return value, put(dir, "cgroup.events", "populated 1\nfrozen "+value)
	}
	return value, nil
}

// setMemoryMax simulates a write to memory.max. A valid limit is always accepted, and is enforced by reclaim
// or an OOM kill.
func setMemoryMax(dir, value string) (string, error) {
	n, err := bytesOf(value)
	if err != nil || value == "-1" {
		return "", unix.EINVAL
	}
	if charged := number(dir, "memory.current"); charged > n {
		used := usedOf(keys(dir, "memory.stat"))
		if used > n {
			events := keys(dir, "memory.events")
			events["oom"]++
			events["oom_kill"]++
			err = errors.Join(err, putKeys(dir, "memory.events", events), put(dir, "memory.stat", "anon 0\nshmem 0"),
				put(dir, "cgroup.procs", ""))
			used = 0
		}
		err = errors.Join(err, put(dir, "memory.current", strconv.FormatInt(used+(n-used)/2, 10)))
	}
	return formatLimit(n, "max"), err
}

// usedOf returns the unreclaimable memory.
func usedOf(stat map[string]int64) int64 {
	return stat["anon"] + stat["shmem"] + stat["sock"] + stat["slab_unreclaimable"] + stat["kernel_stack"] + stat["pagetables"]
}

// setMemoryLimitV1 simulates a write to a cgroup v1 memory limit. The memory limit must not exceed the memory+swap
// limit.
func setMemoryLimitV1(dir, file, value string) (string, error) {
	n, err := bytesOf(value)
	if err != nil {
		return "", unix.EINVAL
	}
	if memory, both := limitOf(dir, "memory.limit_in_bytes"), limitOf(dir,
		"memory.memsw.limit_in_bytes"); file == "memory.limit_in_bytes" && n > both || file != "memory.limit_in_bytes" && n < memory {
		return "", unix.EINVAL
	}
	if charged := number(dir, "memory.usage_in_bytes"); charged > n {
		stat := keys(dir, "memory.stat")
		used := stat["total_rss"] + stat["total_shmem"]
		if err := put(dir, "memory.usage_in_bytes", strconv.FormatInt(max(used, min(charged, n)), 10)); err != nil {
			return "", err
		}
		if used > n {
			return "", unix.EBUSY // the page cache was reclaimed anyway
		}
	}
	return formatLimit(n, noLimit1), nil
}

// setIOMax simulates a write to io.max. Devices and limits that value does not name stay unchanged.
func setIOMax(dir, value string) string {
	device, limits, _ := strings.Cut(value, " ")
	b, _ := os.ReadFile(filepath.Join(dir, "io.max"))
	var lines []string
	for line := range strings.Lines(string(b)) {
		if has, ok := strings.CutPrefix(strings.TrimSpace(line), device+" "); ok {
			limits = has + " " + limits
		} else {
			lines = append(lines, strings.TrimSpace(line))
		}
	}

	has := map[string]string{}
	for item := range strings.FieldsSeq(limits) {
		key, limit, _ := strings.Cut(item, "=")
		has[key] = limit
	}

	for _, key := range []string{"rbps", "wbps", "riops", "wiops"} {
		device += " " + key + "=" + cmp.Or(has[key], "max")
	}
	return strings.Join(append(lines, device), "\n")
}

// setCPUMax simulates a write to cpu.max. It rejects a limit below the burst. Otherwise it divides the
// burst by 1000, as Linux does before 6.10.
func setCPUMax(dir, value string) error {
	quota, _, _ := strings.Cut(value, " ")
	burst := number(dir, "cpu.max.burst")
	if n, err := strconv.ParseInt(quota, 10, 64); err == nil && n < burst {
		return unix.EINVAL
	}
	if burst == 0 {
		return nil
	}
	return put(dir, "cpu.max.burst", strconv.FormatInt(burst/1000, 10))
}

// checkQuotaV1 rejects a cgroup v1 CPU limit above the parent's or below a child's.
func checkQuotaV1(dir, value string) error {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return unix.EINVAL
	}
	if parent := number(filepath.Dir(dir), "cpu.cfs_quota_us"); n > 0 && parent > 0 && n > parent {
		return unix.EINVAL
	}

	for _, child := range children(dir) {
		if n > 0 && number(child, "cpu.cfs_quota_us") > n {
			return unix.EINVAL
		}
	}
	return nil
}

// cpuset updates the effective set. On cgroup v2, an empty set inherits from the parent.
func cpuset(dir, file, value string) error {
	if value == "" && read(dir, "cgroup.procs") != "" {
		return unix.ENOSPC
	}

	effective := value
	if value == "" {
		effective = read(filepath.Dir(dir), file+".effective")
	}

	for _, name := range []string{file + ".effective", strings.Replace(file, ".", ".effective_", 1)} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return put(dir, name, effective)
		}
	}
	return nil
}

// children returns the direct child cgroups.
func children(dir string) (out []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			out = append(out, filepath.Join(dir, e.Name()))
		}
	}
	return out
}

// read returns the first line of a file, or "" if the file is missing.
func read(dir, file string) string {
	b, _ := os.ReadFile(filepath.Join(dir, file))
	line, _, _ := strings.Cut(string(b), "\n")
	return line
}

func number(dir, file string) int64 {
	n, _ := strconv.ParseInt(read(dir, file), 10, 64)
	return n
}

// keys reads a file of lines with a key and a number.
func keys(dir, file string) map[string]int64 {
	b, _ := os.ReadFile(filepath.Join(dir, file))
	all := map[string]int64{}
	for line := range strings.Lines(string(b)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		all[key], _ = strconv.ParseInt(value, 10, 64)
	}
	return all
}

func putKeys(dir, file string, all map[string]int64) error {
	var lines []string
	for key, n := range all {
		lines = append(lines, fmt.Sprintf("%s %d", key, n))
	}
	slices.Sort(lines)
	return put(dir, file, strings.Join(lines, "\n"))
}

func put(dir, file, text string) error {
	return os.WriteFile(filepath.Join(dir, file), []byte(text+"\n"), 0o644)
}

func limitOf(dir, file string) int64 {
	n, err := bytesOf(read(dir, file))
	if err != nil {
		return math.MaxInt64 // there is no such file
	}
	return n
}

// bytesOf parses a memory size. math.MaxInt64 means unlimited.
func bytesOf(value string) (int64, error) {
	if value == "max" || value == "-1" || value == noLimit1 {
		return math.MaxInt64, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < 0 {
		return 0, unix.EINVAL
	}
	return n, nil
}

// formatLimit formats a memory size as the kernel does, rounded down to whole pages.
func formatLimit(n int64, none string) string {
	if n == math.MaxInt64 {
		return none
	}
	return strconv.FormatInt(n/4096*4096, 10)
}
