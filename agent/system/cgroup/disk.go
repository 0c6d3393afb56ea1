package cgroup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ioMaxKeys returns the limits that io.max supports (tg_set_limit in block/blk-throttle.c).
func ioMaxKeys() []string { return []string{"rbps", "wbps", "riops", "wiops"} }

// checkIOMax accepts a device followed by limits, such as "8:0 rbps=1048576 wiops=max".
func checkIOMax(v string) error {
	f := strings.Fields(v)
	if len(f) < 2 || checkDevice(f[0]) != nil {
		return fmt.Errorf("%q is not a device followed by its limits", v)
	}

	for _, item := range f[1:] {
		key, value, _ := strings.Cut(item, "=")
		n, err := strconv.ParseUint(value, 10, 64)
		if !slices.Contains(ioMaxKeys(), key) || value != "max" && (err != nil || n == 0) {
			return fmt.Errorf("%q is not a device limit", item)
		}
	}
	return nil
}

// partOfIOMax extracts from content the device and keys named in the argument "like", in the same order.
// A missing device or key is returned as "max". Writing the result leaves other keys unchanged.
func partOfIOMax(content, like string) string {
	wanted := strings.Fields(like)
	if len(wanted) == 0 {
		return ""
	}

	limits := map[string]string{}
	for line := range strings.Lines(content) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0] != wanted[0] {
			continue
		}
		for _, item := range f[1:] {
			key, value, _ := strings.Cut(item, "=")
			limits[key] = value
		}
	}

	for i, item := range wanted[1:] {
		key, _, _ := strings.Cut(item, "=")
		value, ok := limits[key]
		if !ok {
			value = "max"
		}
		wanted[i+1] = key + "=" + value
	}
	return strings.Join(wanted, " ")
}

// unchangedIOMax returns the old values of the limits that still have the value that Mooring wrote. It
// returns false if another program has changed all of them.
func unchangedIOMax(now, wrote, old string) (string, bool) {
	has := strings.Fields(now)
	ours := slices.DeleteFunc(strings.Fields(wrote), func(item string) bool { return !slices.Contains(has, item) })
	return partOfIOMax(old, strings.Join(ours, " ")), len(ours) > 1
}

// checkThrottle accepts the cgroup v1 format, such as "8:0 1048576". 0 means unlimited.
func checkThrottle(v string) error {
	device, value, _ := strings.Cut(v, " ")
	if _, err := strconv.ParseUint(value, 10, 64); err != nil || checkDevice(device) != nil {
		return fmt.Errorf("%q is not a device followed by its limit", v)
	}
	return nil
}

// partOfThrottle returns the line of content for the device named in the argument "like".
func partOfThrottle(content, like string) string {
	device, _, _ := strings.Cut(like, " ")
	for line := range strings.Lines(content) {
		if f := strings.Fields(line); len(f) == 2 && f[0] == device {
			return f[0] + " " + f[1]
		}
	}
	return device + " 0"
}

func checkDevice(v string) error {
	major, minor, _ := strings.Cut(v, ":")
	for _, n := range []string{major, minor} {
		if _, err := strconv.ParseUint(n, 10, 32); err != nil {
			return fmt.Errorf("%q is not a device number", v)
		}
	}
	return nil
}
