package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Files is the change.Handler for the classes File and Freeze. The zero value is ready for use.
//
// Apply and Revert can block. Lowering memory.max waits for reclaim, lowering memory.high reclaims for
// up to one second, and freezing waits up to two seconds. If Apply fails, the file may already contain
// the new value. Revert restores the old one.
type Files struct {
	// Yield makes Revert skip a change of class File if another program has changed the value since
	// Apply. Each disk limit is checked separately. Use it for long-lived changes, such as faults.
	Yield bool
	// Write, if set, replaces the write to an open control file. Tests use it to simulate the kernel.
	Write func(fd int, file, value string) error
}

var (
	_ change.Handler  = Files{}
	_ change.Verifier = Files{}
)

// Prepare checks that the file is on the allowlist, that it exists in the cgroup with the recorded ID,
// and that the value is valid. It sets Old.
func (h Files) Prepare(c *change.Change) error {
	t, err := h.target(*c)
	if err != nil {
		return err
	}
	if err := t.control.check(c.File.New); err != nil {
		return fmt.Errorf("prepare %s: %w", t.path, err)
	}
	if c.Class == change.Freeze && !isFrozenValue(t.file, c.File.New) {
		return fmt.Errorf("prepare %s: value %q does not freeze", t.path, c.File.New)
	}

	fd, err := t.open()
	if err != nil {
		return fmt.Errorf("prepare %s: %w", t.path, err)
	}
	defer unix.Close(fd)
	old, err := t.read(c.File.New)
	if err != nil {
		return fmt.Errorf("prepare %s: %w", t.path, explain(t.file, err))
	}

	if c.Class == change.Freeze {
		if err := checkNotFrozen(t.file, old); err != nil {
			return fmt.Errorf("prepare %s: %w", t.path, err)
		}
	}
	if was := c.File.Old; was != "" && !t.control.same(old, was) {
		return fmt.Errorf("prepare %s: the value is %q but was %q at planning time: another program is writing it; retry", t.path, old, was)
	}

	c.File.Old = old
	return nil
}

// Apply writes New and reads it back.
func (h Files) Apply(c change.Change) error {
	t, err := h.target(c)
	if err != nil {
		return err
	}
	if err := t.control.check(c.File.New); err != nil {
		return fmt.Errorf("write %s: %w", t.path, err)
	}
	return h.set(t, c.File.New)
}

// Verify checks that a limit still has the value that Apply wrote. A container runtime rewrites all
// limits of a container when it updates any of them. Cpusets are skipped, because the placement
// reconciler enforces them.
func (h Files) Verify(c change.Change) error {
	if strings.HasPrefix(filepath.Base(c.File.Path), "cpuset.") {
		return nil
	}
	now, err := Read(*c.File)
	if err == nil && !Same(*c.File, now, c.File.New) {
		err = fmt.Errorf("%s contains %q after %q was written: another program is writing it; retry", c.File.Path, now, c.File.New)
	}
	return err
}

// Revert writes Old and reads it back. A removed or recreated cgroup counts as reverted.
func (h Files) Revert(c change.Change) error {
	t, err := h.target(c)
	if err != nil {
		return err
	}
	if err := t.control.check(c.File.Old); err != nil {
		return fmt.Errorf("restore %s: no usable value was recorded: %w", t.path, err)
	}

	old := c.File.Old
	if h.Yield && c.Class == change.File {
		now, err := t.read(c.File.New)
		if err != nil {
			return ignoreGone(fmt.Errorf("restore %s: %w", t.path, t.goneOr(err)))
		}
		ours := t.control.same(now, c.File.New)
		if t.file == "io.max" {
			old, ours = unchangedIOMax(now, c.File.New, old)
		}
		if !ours {
			return nil
		}
	}

	if err := t.checkRestoredLimit(old); err != nil {
		return err
	}
	return ignoreGone(h.set(t, old))
}

func ignoreGone(err error) error {
	if errors.Is(err, ErrGone) {
		return nil
	}
	return err
}

// Read returns the current value of the setting that c changes, in the format of c.Old. The error wraps
// ErrGone if the cgroup was removed or recreated.
func Read(c change.FileChange) (string, error) {
	class := change.File
	if control, ok := controlOf(filepath.Base(c.Path)); ok {
		class = control.class
	}

	t, err := Files{}.target(change.Change{Class: class, File: &c})
	if err != nil {
		return "", err
	}
	if id, err := inode(t.dir); err != nil || id != t.id {
		return "", errors.Join(ErrGone, err)
	}

	value, err := t.read(c.New)
	if err != nil {
		return "", t.goneOr(err)
	}
	return value, nil
}

// Same reports whether a and b are equivalent values for the file of c.
func Same(c change.FileChange, a, b string) bool {
	control, ok := controlOf(filepath.Base(c.Path))
	return ok && control.same(a, b)
}

// target is one control file of one cgroup.
type target struct {
	path, dir, file string
	id              uint64
	control         control
}

func (Files) target(c change.Change) (target, error) {
	if c.File == nil {
		return target{}, fmt.Errorf("change of class %q specifies no file", c.Class)
	}

	p := c.File.Path
	if !filepath.IsAbs(p) || filepath.Clean(p) != p || slices.Contains(strings.Split(p, "/"), "..") {
		return target{}, fmt.Errorf("control file %q is not an absolute and clean path", p)
	}

	t := target{path: p, dir: filepath.Dir(p), file: filepath.Base(p), id: c.File.CgroupID}
	control, ok := controlOf(t.file)
	if !ok {
		return target{}, fmt.Errorf("control file %q is not one that Mooring writes", p)
	}
	if control.class != c.Class {
		return target{}, fmt.Errorf("control file %q belongs to class %q, not %q", p, control.class, c.Class)
	}

	t.control = control
	return t, nil
}

// read returns the value of the file. For a file with one line per device, it returns only the device
// and keys named in its argument.
func (t target) read(like string) (string, error) {
	if t.control.part == nil {
		return readValue(t.path)
	}
	content, err := os.ReadFile(t.path)
	if err != nil {
		return "", err
	}
	return t.control.part(string(content), like), nil
}

// checkRestoredLimit returns an error if the old memory.max is below the current unreclaimable usage. Restoring
// it would OOM-kill the database, which is worse than keeping the higher limit. On cgroup v1, the kernel
// itself rejects such a write with EBUSY.
func (t target) checkRestoredLimit(old string) error {
	limit, err := strconv.ParseInt(old, 10, 64)
	if t.file != "memory.max" || err != nil {
		return nil // not a numeric memory limit
	}

	keys, err := readKeys(filepath.Join(t.dir, "memory.stat"))
	if err != nil {
		return nil // Files.set reports a missing cgroup or controller
	}
	if used := keys["anon"] + keys["shmem"] + keys["sock"] + kernelInUse(keys); used > limit {
		return fmt.Errorf("restore %s: %s are in use and the previous limit is %s: reduce the database's cache or set a higher limit; nothing was written",
			t.path, sizeText(used), sizeText(limit))
	}
	return nil
}

// open opens the control file for writing, after checking that the cgroup was not recreated. The caller
// closes the descriptor.
func (t target) open() (int, error) {
	dir, err := unix.Open(t.dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, gone(err)
	}
	defer unix.Close(dir)
	var st unix.Stat_t
	if err := unix.Fstat(dir, &st); err != nil {
		return -1, gone(err)
	}

	if st.Ino != t.id {
		return -1, fmt.Errorf("%w: the directory has inode %d instead of %d, so the cgroup was recreated", ErrGone, st.Ino, t.id)
	}

	fd, err := unix.Openat(dir, t.file, unix.O_WRONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) {
		return -1, t.missing(err)
	}
	if err != nil {
		return -1, explain(t.file, err)
	}
	return fd, nil
}

// missing explains a missing control file: either the cgroup was removed or its controller is disabled.
func (t target) missing(err error) error {
	if id, idErr := inode(t.dir); idErr != nil || id != t.id {
		return gone(err)
	}
	return fmt.Errorf("the controller is not enabled for this cgroup: %w", err)
}

// set writes a value and checks that the kernel applied it.
func (h Files) set(t target, value string) error {
	fd, err := t.open()
	if err != nil {
		return fmt.Errorf("write %s: %w", t.path, err)
	}
	defer unix.Close(fd)
	write := h.Write
	if write == nil {
		write = writeControl
	}

	err = write(fd, t.file, value)
	if all, ok := t.inherited(); ok && value == "" && errors.Is(err, unix.ENOSPC) {
		value = all
		err = write(fd, t.file, value)
	}
	if err != nil {
		return fmt.Errorf("write %q to %s: %w", value, t.path, explain(t.file, err))
	}
	if err := t.verify(value); err != nil {
		return fmt.Errorf("read back %s: %w", t.path, err)
	}
	return nil
}

// inherited returns the parent's effective cpuset on cgroup v2. The kernel does not allow clearing the
// cpuset of a cgroup that has processes (validate_change in kernel/cgroup/cpuset.c), so a running
// instance gets this list instead. The CPUs are the same, but later changes to the parent are not
// inherited.
func (t target) inherited() (string, bool) {
	if t.control.effective == "" {
		return "", false
	}
	all, err := readValue(filepath.Join(filepath.Dir(t.dir), t.control.effective))
	return all, err == nil && all != ""
}

func (t target) verify(value string) error {
	if t.control.class == change.Freeze {
		if err := awaitFreezer(t.dir, t.file, value); err != nil {
			return t.goneOr(err)
		}
	}

	got, err := t.read(value)
	if err != nil {
		return t.goneOr(err)
	}
	if !t.control.same(got, value) {
		return fmt.Errorf("it contains %q after %q was written", got, value)
	}
	return t.goneOr(checkEffective(t.dir, t.control, value))
}

func (t target) goneOr(err error) error {
	if isMissing(err) {
		return t.missing(err)
	}
	if isNoDevice(err) {
		return gone(err)
	}
	return err
}

// writeControl writes a value in one system call. It appends a newline because the kernel ignores empty
// writes. It retries on EINTR, which means that a signal (usually from the Go runtime) interrupted
// reclaim before the value was set.
func writeControl(fd int, file, value string) error {
	line := []byte(value + "\n")
	write := func() (int, error) { return unix.Write(fd, line) }
	if file == "memory.high" {
		whole := write
		write = func() (int, error) { return interruptAfter(reclaimTimeout, whole) }
	}

	for {
		n, err := write()
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err == nil && n != len(line) {
			return fmt.Errorf("wrote %d of %d bytes", n, len(line))
		}
		return err
	}
}

// reclaimTimeout limits how long a write to memory.high may reclaim memory. The new limit applies
// immediately, and a signal stops only the reclaim (memory_high_write in mm/memcontrol.c). Without a
// timeout, the write could block beyond the end of a fault.
const reclaimTimeout = time.Second

// interruptAfter makes a system call and interrupts it after limit. It uses SIGURG, the Go runtime's preemption
// signal, because the runtime tolerates extra ones.
func interruptAfter(limit time.Duration, call func() (int, error)) (int, error) {
	return interruptWhen(limit, 10*time.Millisecond, func() bool { return true }, call)
}

// interruptWhen makes a system call and interrupts it when enough returns true. The two durations are the
// delay before the first check and the interval between checks.
func interruptWhen(first, pace time.Duration, enough func() bool, call func() (int, error)) (int, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := unix.Gettid()
	done := make(chan struct{})
	var watch sync.WaitGroup
	defer watch.Wait()
	defer close(done)
	watch.Go(func() {
		// Repeat the signal: it has no effect if it arrives just before the call.
		for wait := first; ; wait = pace {
			select {
			case <-done:
				return
			case <-time.After(wait):
				if enough() {
					_ = unix.Tgkill(os.Getpid(), thread, unix.SIGURG) // the thread exists until done is closed
				}
			}
		}
	})
	return call()
}
