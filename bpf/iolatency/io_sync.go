package iolatency

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

//go:generate go tool bpf2go -target bpfel -no-global-types ioSync io_sync.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// syncHooks maps the tracepoints that time fsync without fentry to their programs.
func syncHooks() map[string]string {
	return map[string]string{
		"syscalls/sys_enter_fsync": "on_sync_call", "syscalls/sys_exit_fsync": "on_sync_return",
		"syscalls/sys_enter_fdatasync": "on_sync_call", "syscalls/sys_exit_fdatasync": "on_sync_return",
		"syscalls/sys_enter_msync": "on_msync_call", "syscalls/sys_exit_msync": "on_sync_return",
		"sched/sched_process_fork": "on_io_fork", "sched/sched_process_exit": "on_io_exit",
	}
}

// openSyncCalls falls back to timing fsync with system call tracepoints. refused is the error from
// fentry. The tracepoints slow down every system call on the node, so they are detached after the
// self-test until Set adds a server.
func (t *IOLatency) openSyncCalls(refused error) error {
	t.closeFentrySyncs()
	err := t.loadSyncCalls()
	if err == nil {
		t.fsync = nil // otherwise Set would ignore fsync
		err = errors.Join(t.verifyFsync(), t.detachSyncCalls())
	}
	if err != nil {
		return errors.Join(fmt.Errorf("by fentry: %w", refused), fmt.Errorf("by system calls: %w", err))
	}
	return nil
}

// closeFentrySyncs frees the fentry programs for fsync, and the maps that only they use.
func (t *IOLatency) closeFentrySyncs() {
	if t.coll == nil {
		return
	}
	_, programs := ioProgramNames()
	for _, name := range programs {
		t.coll.DetachProgram(name).Close()
	}
	t.coll.DetachMap("io_processes").Close()
	t.coll.DetachMap("io_syncing").Close()
}

func (t *IOLatency) loadSyncCalls() error {
	if err := kernel.MountTracefs(); err != nil {
		return err
	}
	spec, err := loadIoSync()
	if err != nil {
		return fmt.Errorf("read embedded object: %w", err)
	}
	if kernel.AllocatesOnDemand() {
		spec.Maps["io_histograms"].Flags |= unix.BPF_F_NO_PREALLOC // only the agent adds entries
	}

	t.syncs, err = kernel.NewCollection(spec)
	if err != nil {
		return fmt.Errorf("load: %w", err)
	}

	child, err := kernel.ChildPIDOffset("/sys/kernel")
	if err != nil {
		return err
	}
	if err := t.syncs.Maps["io_child_at"].Put(uint32(0), child); err != nil {
		return fmt.Errorf("write the offset of the child PID: %w", err)
	}
	return nil
}

// attachSyncCalls keeps the system call tracepoints attached only while they are needed to time a
// server's fsyncs.
func (t *IOLatency) attachSyncCalls() error {
	wanted := false
	for _, w := range t.watched {
		wanted = wanted || w.Fsync
	}
	if !wanted {
		return t.detachSyncCalls()
	}
	if t.FsyncMode() != probe.ModeTracepoint || len(t.calls) > 0 {
		return nil
	}

	for hook, program := range syncHooks() {
		group, event, _ := strings.Cut(hook, "/")
		l, err := link.Tracepoint(group, event, t.syncs.Programs[program], nil)
		if err != nil {
			return errors.Join(fmt.Errorf("attach %s to %s: %w", program, hook, err), t.detachSyncCalls())
		}
		t.calls = append(t.calls, l)
	}
	return nil
}

func (t *IOLatency) detachSyncCalls() error {
	var errs []error
	for _, l := range t.calls {
		errs = append(errs, l.Close())
	}
	t.calls = nil
	return errors.Join(errs...)
}

// followProcesses updates the kernel's map of PIDs for servers that have no cgroup of their own.
func (t *IOLatency) followProcesses() error {
	if t.fsync != nil {
		return nil
	}

	m := t.syncs.Maps["io_processes"]
	known, err := kernel.Contents[uint32, uint64](m)
	if err != nil {
		return err
	}

	for pid, server := range known {
		if _, ok := t.watched[server]; ok {
			continue
		}
		if err := m.Delete(pid); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("forget process %d: %w", pid, err)
		}
	}

	for server, w := range t.watched {
		for _, pid := range w.PIDs {
			if known[uint32(pid)] == server {
				continue
			}
			if err := m.Put(uint32(pid), server); err != nil {
				return fmt.Errorf("follow process %d: %w", pid, err)
			}
			// If the process exited before the entry was added, the exit hook did not delete it.
			if (kernel.ProcFS{Root: "/proc"}).Alive(pid) {
				continue
			}

			if err := m.Delete(uint32(pid)); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
				return fmt.Errorf("forget process %d: %w", pid, err)
			}
		}
	}
	return nil
}
