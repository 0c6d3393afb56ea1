package kernel

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// MountTracefs mounts tracefs at its standard path, unless it is mounted there or under debugfs. Systemd mounts it
// on first access, but minimal systems do not.
func MountTracefs() error {
	const path = "/sys/kernel/tracing"
	for _, events := range []string{path + "/events", "/sys/kernel/debug/tracing/events"} {
		if _, err := os.Stat(events); err == nil {
			return nil
		}
	}
	if err := unix.Mount("tracefs", path, "tracefs", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC,
		""); err != nil && !errors.Is(err, unix.EBUSY) { // EBUSY: mounted concurrently
		return fmt.Errorf("mount tracefs at %s: %w", path, err)
	}
	return nil
}

// ChildPIDOffset returns the offset of child_pid in the event sched_process_fork. It changed when the names in the
// event became dynamic strings.
func ChildPIDOffset(sysKernel string) (uint32, error) {
	const event = "events/sched/sched_process_fork/format"
	var errs []error
	for _, dir := range []string{"tracing", "debug/tracing"} {
		f, err := os.Open(filepath.Join(sysKernel, dir, event))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		offset, err := fieldOffset(f, "child_pid")
		return offset, errors.Join(err, f.Close())
	}
	return 0, fmt.Errorf("find tracefs (mount it at /sys/kernel/tracing): %w", errors.Join(errs...))
}

// fieldOffset reads a tracepoint's format file and returns where a field is.
// A line of it is "field:pid_t child_pid;	offset:44;	size:4;	signed:1;".
func fieldOffset(r io.Reader, name string) (uint32, error) {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		parts := strings.Split(strings.TrimSpace(lines.Text()), ";")
		if len(parts) < 2 || !strings.HasSuffix(parts[0], " "+name) {
			continue
		}

		text, ok := strings.CutPrefix(strings.TrimSpace(parts[1]), "offset:")
		if !ok {
			continue
		}

		offset, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return 0, fmt.Errorf("offset of field %s: %w", name, err)
		}
		return uint32(offset), nil
	}

	if err := lines.Err(); err != nil {
		return 0, fmt.Errorf("read event format: %w", err)
	}
	return 0, fmt.Errorf("event has no field %s", name)
}
