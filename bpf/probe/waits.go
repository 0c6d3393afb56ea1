package probe

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// waitProbes distinguish disk waits from other sleep. See query_waits.bpf.c.
type waitProbes struct {
	// tried is set by the first attempt to attach them, and err is its result.
	tried bool
	err   error
	coll  *ebpf.Collection
	links []link.Link
}

func (w *waitProbes) attached() bool { return w.tried && w.err == nil }

func (w *waitProbes) close() error {
	var errs []error
	for _, l := range w.links {
		errs = append(errs, l.Close())
	}
	if w.coll != nil {
		w.coll.Close()
	}
	w.coll = nil
	w.links = nil
	return errors.Join(errs...)
}

// diskFunctions are the kernel functions in which a thread waits for a disk. Compilers inline
// vfs_fsync_range into fdatasync.
func diskFunctions() []string {
	prefix := "__x64"
	if runtime.GOARCH == "arm64" {
		prefix = "__arm64"
	}
	return []string{"io_schedule", "io_schedule_timeout", "vfs_fsync_range", prefix + "_sys_fdatasync"}
}

// diskCalls are the system calls by which database servers wait for a disk.
func diskCalls() []string { return []string{"fsync", "fdatasync", "pread64", "preadv", "pwrite64"} }

// waitProgram returns the suffix of the program for one side of a function or system call.
func waitProgram(side, hook string) string {
	if side == "leave" && strings.Contains(hook, "sync") {
		return "flushed"
	}
	return side
}

// TimeDiskWaits attaches the programs that tell disk waits from other sleep, unless it has tried before.
// They take effect with the next Set. Until then, or if it fails, all sleep is unattributed. In
// ModeTracepoint every system call of the node then takes slightly longer, so call it only when
// there is a server to watch.
func (pr *programs) TimeDiskWaits() error {
	w := &pr.waits
	if !w.tried && !pr.syscalls {
		w.tried = true
		if err := pr.attachWaits(); err != nil {
			w.err = errors.Join(fmt.Errorf("time disk waits: %w", err), w.close())
		}
	}
	return w.err
}

func (pr *programs) attachWaits() error {
	spec, err := loadQueryWaits()
	if err != nil {
		return fmt.Errorf("read embedded object: %w", err)
	}

	programs := map[string]*ebpf.ProgramSpec{"on_signal": spec.Programs["on_signal"]}
	for _, side := range []string{"leave", "enter"} {
		if pr.mode != ModeFentry {
			for _, call := range diskCalls() {
				name := waitProgram(side, call)
				programs[name] = spec.Programs["on_call_"+name]
			}
			continue
		}
		for _, function := range diskFunctions() {
			programs[side+function] = spec.Programs["on_wait_"+waitProgram(side, function)].Copy()
			programs[side+function].AttachTo = function
		}
	}

	spec.Programs = programs
	w := &pr.waits
	w.coll, err = pr.loadWithSharedMaps(spec)
	if err != nil {
		return fmt.Errorf("load: %w", err)
	}

	// The exits come first: a wait must not be entered that is never left.
	for _, side := range [][2]string{{"leave", "sys_exit_"}, {"enter", "sys_enter_"}} {
		if err := pr.attachWaitSide(side[0], side[1]); err != nil {
			return err
		}
	}
	return w.keep(link.AttachTracing(link.TracingOptions{Program: w.coll.Programs["on_signal"]}))
}

func (pr *programs) attachWaitSide(side, event string) error {
	w := &pr.waits
	if pr.mode == ModeFentry {
		for _, function := range diskFunctions() {
			if err := w.keep(link.AttachTracing(link.TracingOptions{Program: w.coll.Programs[side+function]})); err != nil {
				return fmt.Errorf("attach to %s: %w", function, err)
			}
		}
		return nil
	}

	for _, call := range diskCalls() {
		if err := w.keep(link.Tracepoint("syscalls", event+call, w.coll.Programs[waitProgram(side, call)], nil)); err != nil {
			return fmt.Errorf("attach to %s: %w", event+call, err)
		}
	}
	return nil
}

func (w *waitProbes) keep(l link.Link, err error) error {
	if err == nil {
		w.links = append(w.links, l)
	}
	return err
}

// countsRunDelay reports whether the kernel counts how long threads wait for a CPU. The third field
// of schedstat counts time slices, and is missing or zero if it does not.
func countsRunDelay(p kernel.ProcFS) bool {
	text, err := os.ReadFile(p.Root + "/self/schedstat")
	fields := strings.Fields(string(text))
	return err == nil && len(fields) == 3 && fields[2] != "0"
}
