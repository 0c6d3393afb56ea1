package clockfault

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// probeGroup is the tracefs event group of Mooring's uprobes.
const probeGroup = "mooring"

// probeLocation is the offset of a function in an open file.
type probeLocation struct {
	file   *os.File
	offset uint64
}

// inheritedProbes is a uprobe and a uretprobe on one function, in selected processes and their future
// children.
//
// Package link can probe only one process or all, and its probes cannot be inherited. On each fork, the
// kernel would read the file's path again from the forking process's memory, and the fork would fail
// (perf_uprobe_init in kernel/trace/trace_event_perf.c). These probes are therefore defined in tracefs
// (Documentation/trace/uprobetracer.rst).
type inheritedProbes struct {
	name string
	// The return probe is first in each pair, so that no call is recorded without its return.
	ids      [2]uint64
	programs [2]*ebpf.Program
	// events contains the perf_event_open(2) descriptors by PID.
	events map[int][]int
}

func probeNames(name string) [2]string { return [2]string{name + "_return", name + "_call"} }

// defineProbes defines the probes in tracefs without attaching them.
func defineProbes(name string, at *probeLocation, call, back *ebpf.Program) (*inheritedProbes, error) {
	// The kernel would append the location to a leftover definition with the same name.
	if err := deleteProbes(name); err != nil {
		return nil, err
	}

	p := &inheritedProbes{name: name, programs: [2]*ebpf.Program{back, call}, events: map[int][]int{}}
	for i, event := range probeNames(name) {
		err := writeUprobeEvents(fmt.Sprintf("%c:%s/%s %s:%#x", "rp"[i], probeGroup, event, kernel.OwnFile(int(at.file.Fd())), at.offset))
		if err == nil {
			p.ids[i], err = probeID(event)
		}
		if err != nil {
			return nil, errors.Join(err, deleteProbes(name))
		}
	}
	return p, nil
}

func probeID(event string) (uint64, error) {
	name, err := tracefsFile("events", probeGroup, event, "id")
	if err != nil {
		return 0, err
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return 0, fmt.Errorf("read the ID of a probe: %w", err)
	}
	return strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
}

// set attaches the probes to a process, unless they are already attached. The first process must stay
// probed as long as any other, because the programs are attached to its events. The error wraps
// unix.ESRCH if the process has exited.
func (p *inheritedProbes) set(pid int) error {
	if p.events[pid] != nil {
		return nil
	}

	first := len(p.events) == 0
	open := func(attr unix.PerfEventAttr) (int, error) {
		attr.Size = uint32(unsafe.Sizeof(attr))
		fd, err := unix.PerfEventOpen(&attr, pid, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
		if err != nil {
			return 0, fmt.Errorf("set a probe in process %d: %w", pid, err)
		}
		p.events[pid] = append(p.events[pid], fd)
		return fd, nil
	}
	// If processes have inherited all of their parent's events, the kernel swaps their events on a
	// context switch (perf_event_context_sched_out in kernel/events/core.c). An exiting process would
	// then remove the other's probes. A dummy event that is not inherited prevents the swap.
	if _, err := open(unix.PerfEventAttr{Type: unix.PERF_TYPE_SOFTWARE, Config: unix.PERF_COUNT_SW_DUMMY}); err != nil {
		return err
	}

	for i, id := range p.ids {
		if _, err := open(unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: id, Bits: unix.PerfBitInherit}); err != nil {
			return err
		}
		if !first {
			continue
		}

		// A program runs for all events of its probe. Attach it to an event that is not inherited: on
		// Linux 6.12, perf_event_alloc passes the program to children, and the first child to exit
		// detaches it.
		fd, err := open(unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: id})
		if err != nil {
			return err
		}
		if err := unix.IoctlSetInt(fd, unix.PERF_EVENT_IOC_SET_BPF, p.programs[i].FD()); err != nil {
			return fmt.Errorf("attach to the probe in process %d: %w", pid, err)
		}
	}
	return nil
}

// keep detaches the probes from every process for which wanted returns false.
func (p *inheritedProbes) keep(wanted func(pid int) bool) error {
	var errs []error
	for pid, fds := range p.events {
		if wanted(pid) {
			continue
		}
		for _, fd := range fds {
			errs = append(errs, unix.Close(fd))
		}
		delete(p.events, pid)
	}
	return errors.Join(errs...)
}

func (p *inheritedProbes) close() error {
	return errors.Join(p.keep(func(int) bool { return false }), deleteProbes(p.name))
}

// deleteProbes deletes probe definitions from tracefs, if they exist. It retries for two seconds while
// they are busy, because an exiting process briefly keeps its probes.
func deleteProbes(name string) error {
	var errs []error
	deadline := time.Now().Add(2 * time.Second)
	for _, event := range probeNames(name) {
		err := writeUprobeEvents("-:" + probeGroup + "/" + event)
		for errors.Is(err, unix.EBUSY) && time.Now().Before(deadline) {
			time.Sleep(10 * time.Millisecond)
			err = writeUprobeEvents("-:" + probeGroup + "/" + event)
		}
		if !errors.Is(err, unix.ENOENT) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// definedProbes lists the names of Mooring's probes in tracefs. It parses lines such as
// "p:mooring/NAME /proc/self/fd/7:0x0cebb0".
func definedProbes() ([]string, error) {
	name, err := tracefsFile("uprobe_events")
	if err != nil {
		return nil, err
	}

	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("list probes (CONFIG_UPROBE_EVENTS): %w", err)
	}

	var all []string
	for line := range strings.Lines(string(text)) {
		what, _, _ := strings.Cut(line, " ")
		if _, name, ours := strings.Cut(what, ":"+probeGroup+"/"); ours {
			all = append(all, name)
		}
	}
	return all, nil
}

func writeUprobeEvents(line string) error {
	name, err := tracefsFile("uprobe_events")
	if err != nil {
		return err
	}

	// Truncating this file would delete the probes of all other programs.
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		_, err = f.WriteString(line + "\n")
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("tell tracefs %q: %w", line, err)
	}
	return nil
}

// tracefsFile returns a path in tracefs, and mounts tracefs if necessary.
func tracefsFile(parts ...string) (string, error) {
	if err := kernel.MountTracefs(); err != nil {
		return "", err
	}
	dir := "/sys/kernel/tracing"
	if _, err := os.Stat(dir + "/events"); errors.Is(err, fs.ErrNotExist) {
		dir = "/sys/kernel/debug/tracing"
	}
	return filepath.Join(append([]string{dir}, parts...)...), nil
}
