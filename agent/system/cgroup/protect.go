package cgroup

import (
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Dir returns the directory of the cgroup at path. The controller selects the hierarchy on cgroup v1.
func (f *FS) Dir(controller, path string) string { return f.hierarchy(controller) + path }

// PlanWrite returns a write to a control file of the cgroup at path.
func (f *FS) PlanWrite(path, file, value string) (change.FileChange, error) {
	controller, _, _ := strings.Cut(file, ".")
	at, err := f.locate(controller, path)
	return at.file(file, value), err
}

// DiskLimit returns the file and the value that set one limit on a device. key is an io.max key, such as "rbps".
// A rate of 0 removes the limit.
func DiskLimit(version int, device, key string, rate int64) (file, value string) {
	switch {
	case version == 1:
		return throttleFile(key), fmt.Sprintf("%s %d", device, rate)
	case rate == 0:
		return "io.max", fmt.Sprintf("%s %s=max", device, key)
	}
	return "io.max", fmt.Sprintf("%s %s=%d", device, key, rate)
}

// PlanCPULimit returns the write that sets the CPU limit of the cgroup at path, and keeps its period.
func (f *FS) PlanCPULimit(path string, millicores int64) (change.FileChange, error) {
	now, err := f.readCPULimit(f.Dir("cpu", path))
	if err != nil {
		return change.FileChange{}, gone(err)
	}
	quota := max(1000, millicores*now.period/1000)
	if f.version == 1 {
		return f.PlanWrite(path, "cpu.cfs_quota_us", fmt.Sprint(quota))
	}
	return f.PlanWrite(path, "cpu.max", fmt.Sprint(quota, now.period))
}

// Tighten returns the new value of a prepared change, with each disk limit or CPU quota reduced to the old value if
// that is lower. A temporary restriction must never lift a permanent one.
func Tighten(c change.FileChange) string {
	items := strings.Fields(c.New)
	old := strings.Fields(c.Old)
	for i := range min(len(items), len(old)) {
		was, errOld := parseBytes(old[i][strings.IndexByte(old[i], '=')+1:])
		is, errNew := parseBytes(items[i][strings.IndexByte(items[i], '=')+1:])
		if errOld == nil && errNew == nil && was > 0 && was < is {
			items[i] = old[i]
		}
	}
	return strings.Join(items, " ")
}

// checkDeviceLine accepts a device followed by parameters, which the kernel validates.
func checkDeviceLine(v string) error {
	device, rest, _ := strings.Cut(v, " ")
	if rest == "" || strings.Contains(rest, "\n") {
		return fmt.Errorf("%q is not a device followed by its parameters", v)
	}
	return checkDevice(device)
}

// deviceLine returns the control of an iocost file, in which a device without a line has the value unset. It omits
// the parameters that the kernel chose, because writing one would end that mode (block/blk-iocost.c).
func deviceLine(unset string) control {
	part := func(content, like string) string {
		device, _, _ := strings.Cut(like, " ")
		for line := range strings.Lines(content) {
			if strings.HasPrefix(line, device+" ") {
				return strings.TrimSpace(strings.SplitAfter(line, "ctrl=auto")[0])
			}
		}
		return device + " " + unset
	}
	return control{class: change.File, check: checkDeviceLine, same: sameText, part: part}
}
