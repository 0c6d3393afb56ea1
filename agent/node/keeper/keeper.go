package keeper

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/command"
	"github.com/mooring-dev/mooring/agent/system/devmapper"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// Command is the agent subcommand that runs Main.
const Command = "keeper"

const (
	// poll is the interval at which a watchdog checks whether it was disarmed. It does not delay the
	// rollback at the deadline.
	poll = time.Second
	// Vigil is the minimum time for which a watchdog repeats the rollback after the deadline, in case
	// the fault was applied late.
	Vigil = time.Minute
	// maxBackoff is the maximum backoff between failed attempts.
	maxBackoff = 5 * time.Second
)

// errBlank means that a marker is empty or contains only zeros. Markers are renamed into place, so only
// a node crash causes this. The reboot has ended all faults except custom commands, which the journal
// records.
var errBlank = errors.New("read watchdog marker: the node went down before the marker was written to disk")

// Duty specifies what a watchdog reverts, and when.
type Duty struct {
	// Changes are of class File, Freeze, Stall, Process, Command or Table, and include the original
	// state.
	Changes []change.Change `json:"changes"`
	// Devices, if set, are restored before the changes are reverted.
	Devices *DeviceRules `json:"devices,omitempty"`
	// Deadline is on CLOCK_BOOTTIME.
	Deadline time.Duration `json:"deadline"`
}

// Arm writes the marker for uid in dir, starts a watchdog from the running binary and waits until it is
// ready. Call it before injecting the fault.
func Arm(dir, cgroupRoot, uid string, d Duty) error {
	if strings.ContainsAny(uid, "/\x00") || uid == "" || strings.HasPrefix(uid, ".") {
		return fmt.Errorf("watchdog uid %q is not a valid file name", uid)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make keeper directory: %w", err)
	}
	if err := writeMarker(dir, uid, d); err != nil {
		return err
	}

	marker := filepath.Join(dir, uid)
	if err := start(cgroupRoot, marker, uid); err != nil {
		return errors.Join(err, Disarm(dir, uid))
	}
	return nil
}

// writeMarker replaces the marker atomically, because the watchdog may read it at any time. It skips fsync: the
// disk may be slow, and no watchdog survives a reboot.
func writeMarker(dir, uid string, d Duty) error {
	b, err := json.Marshal(d)
	if err != nil {
		return fmt.Errorf("encode keeper duty: %w", err)
	}

	// A uid never starts with a dot, so this name cannot collide with a marker.
	temp := filepath.Join(dir, "."+uid)
	if err := os.WriteFile(temp, b, 0o600); err != nil {
		return fmt.Errorf("write keeper marker: %w", err)
	}
	if err := os.Rename(temp, filepath.Join(dir, uid)); err != nil {
		return errors.Join(fmt.Errorf("write keeper marker: %w", err), os.Remove(temp))
	}
	return nil
}

// Extend sets a new deadline for the watchdog of uid. Call it well before the current deadline, because
// it cannot stop a rollback that has started.
func Extend(dir, uid string, deadline time.Duration) error {
	d, err := read(filepath.Join(dir, uid))
	if err != nil {
		return err
	}
	d.Deadline = deadline
	return writeMarker(dir, uid, d)
}

// Replace gives the watchdog of uid new control file changes and a new deadline. Like Extend, it cannot stop a
// rollback that has started.
func Replace(dir, uid string, d Duty) error {
	if _, err := read(filepath.Join(dir, uid)); err != nil {
		return err
	}
	return writeMarker(dir, uid, d)
}

// Disarm removes the marker of uid, which makes its watchdog exit. It is idempotent.
func Disarm(dir, uid string) error {
	err := os.Remove(filepath.Join(dir, uid))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove keeper marker: %w", err)
	}
	return nil
}

// Sweep reverts the fault and removes the marker for each uid in dir for which keep returns false. The
// agent calls it at startup, because its journal may have lost records.
func Sweep(dir string, keep func(uid string) bool) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list keepers: %w", err)
	}

	var errs []error
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") {
			// A temporary file from an interrupted write. The previous marker is intact.
			errs = append(errs, Disarm(dir, e.Name()))
			continue
		}
		if keep(e.Name()) {
			continue
		}

		d, err := read(filepath.Join(dir, e.Name()))
		if err == nil {
			err = restore(d)
		}
		if err != nil && !errors.Is(err, errBlank) {
			errs = append(errs, fmt.Errorf("sweep keeper %q: %w", e.Name(), err))
			continue
		}
		errs = append(errs, Disarm(dir, e.Name()))
	}
	return errors.Join(errs...)
}

// start runs "mooring-agent keeper MARKER" as a detached process. The watchdog writes to a pipe after
// reading its marker. EOF on the pipe means that it failed.
func start(cgroupRoot, marker, uid string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("make keeper pipe: %w", err)
	}
	defer r.Close()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return errors.Join(fmt.Errorf("open null device: %w", err), w.Close())
	}
	defer null.Close()
	p, err := os.StartProcess("/proc/self/exe", []string{"mooring-agent", Command, marker}, &os.ProcAttr{
		Dir:   "/",
		Env:   []string{},
		Files: []*os.File{null, null, null, w},
		Sys:   &syscall.SysProcAttr{Setsid: true},
	})
	w.Close()
	if err != nil {
		return fmt.Errorf("start keeper: %w", err)
	}

	if err := Leave(cgroupRoot, p.Pid); err != nil {
		_ = p.Kill() // it has done nothing yet
		_, _ = p.Wait()
		return fmt.Errorf("create a cgroup for the watchdog of %q: %w", uid, err)
	}

	ready := make([]byte, 1)
	if _, err := r.Read(ready); err != nil {
		_, werr := p.Wait()
		return errors.Join(errors.New("the watchdog exited before it was ready"), werr)
	}

	// Reap the watchdog when it exits. If it was killed before its deadline, start another.
	go func() {
		_, _ = p.Wait()
		for {
			d, err := read(marker)
			if err != nil || bootTime() >= d.Deadline || start(cgroupRoot, marker, uid) == nil {
				return // after the deadline, this agent stops the fault itself
			}
			time.Sleep(poll)
		}
	}()
	return nil
}

// Leave moves a watchdog or another self-terminating process out of the agent's cgroups, so that it is
// not killed or frozen with the agent. It covers all hierarchies, because systemd and container runtimes
// may use any of them. In cgroup v2 and systemd's hierarchy, the process goes to "mooring.keeper". In
// the v1 controller hierarchies it goes to the root, which has no limits and needs no setup.
func Leave(cgroupRoot string, pid int) error {
	moved := false
	for _, tree := range []string{"", "systemd", "unified"} {
		root := filepath.Join(cgroupRoot, tree)
		if _, err := os.Stat(filepath.Join(root, "cgroup.procs")); err != nil {
			continue
		}

		dir := filepath.Join(root, "mooring.keeper")
		if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("make cgroup: %w", err)
		}
		if err := write(filepath.Join(dir, "cgroup.procs"), strconv.Itoa(pid)); err != nil {
			return err
		}

		moved = true
		if tree == "" {
			return nil // cgroup v2 only: subdirectories are cgroups, not hierarchies
		}
	}

	controllers, err := os.ReadDir(cgroupRoot)
	if err != nil {
		return fmt.Errorf("list cgroup hierarchies: %w", err)
	}

	for _, e := range controllers {
		procs := filepath.Join(cgroupRoot, e.Name(), "cgroup.procs")
		// Skip symlinks: each hierarchy is also listed under its full name.
		if _, err := os.Stat(procs); err != nil || !e.IsDir() || e.Name() == "systemd" || e.Name() == "unified" {
			continue
		}
		if err := write(procs, strconv.Itoa(pid)); err != nil {
			return err
		}
		moved = true
	}

	if !moved {
		return fmt.Errorf("no cgroup hierarchy for processes at %s", cgroupRoot)
	}
	return nil
}

// Spare lowers this process's OOM score. Otherwise, a container with a small memory request is the OOM
// killer's first victim, and could not revert its faults. It requires CAP_SYS_RESOURCE.
func Spare() error {
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("-500"), 0); err != nil {
		return fmt.Errorf("lower the OOM score: %w", err)
	}
	return nil
}

// Main runs the watchdog process until it has reverted the fault or is disarmed. Its output is
// discarded, so the error only determines the exit status.
func Main(marker string) error {
	_ = Spare() // best effort
	d, err := read(marker)
	if err != nil {
		return err
	}

	ready := os.NewFile(3, "ready")
	if _, err := ready.Write([]byte{1}); err != nil {
		return fmt.Errorf("report readiness: %w", err)
	}

	ready.Close()
	end := sync.OnceFunc(stall(d))
	defer end()
	latest := markerReader(marker)
	for pause := poll; ; {
		// Read the marker first. If it is gone, the control file may belong to another fault. The
		// deadline may also have been extended.
		next, rerr := latest()
		if errors.Is(rerr, fs.ErrNotExist) {
			return nil
		}
		if rerr == nil {
			d = next
		}

		// Go timers use CLOCK_MONOTONIC, which stops while the machine is suspended. Short waits keep
		// the error below one poll interval.
		now := bootTime()
		if now < d.Deadline {
			time.Sleep(min(d.Deadline-now, poll))
			continue
		}

		end() // stop repeated freezes even if the rollback fails
		// Retry indefinitely: a rollback can fail for a long time, for example on a hung disk, and the
		// agent may be gone.
		switch err := restore(d); {
		case err != nil:
			time.Sleep(pause)
			pause = min(2*pause, maxBackoff)
		case now > d.Deadline+Vigil:
			return os.Remove(marker)
		default:
			pause = poll
			awaitDisarm(latest)
		}
	}
}

// awaitDisarm waits for one poll interval, or until the marker is removed. The agent normally removes it
// just after the deadline, and the watchdog should then exit promptly.
func awaitDisarm(latest func() (Duty, error)) {
	for end := bootTime() + poll; bootTime() < end; {
		time.Sleep(poll / 10)
		if _, err := latest(); errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
}

// errReadTimeout means that reading the marker timed out.
var errReadTimeout = errors.New("read watchdog marker: no response yet")

// markerReader returns a function that reads the marker with a timeout of one poll interval. A hung disk must
// not block the rollback, because the fault itself may be the cause.
func markerReader(marker string) func() (Duty, error) {
	type answer struct {
		duty Duty
		err  error
	}
	answers := make(chan answer, 1)
	asked := false
	return func() (Duty, error) {
		if !asked {
			asked = true
			go func() {
				d, err := read(marker)
				answers <- answer{d, err}
			}()
		}

		select {
		case a := <-answers:
			asked = false
			return a.duty, a.err
		case <-time.After(poll):
			return Duty{}, errReadTimeout
		}
	}
}

func read(marker string) (Duty, error) {
	var d Duty
	// Updating the access time could block on the disk (touch_atime in fs/inode.c). Only the file's
	// owner may use O_NOATIME.
	f, err := os.OpenFile(marker, os.O_RDONLY|unix.O_NOATIME, 0)
	if errors.Is(err, fs.ErrPermission) {
		f, err = os.Open(marker)
	}
	if err != nil {
		return d, fmt.Errorf("read keeper marker: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		return d, fmt.Errorf("read keeper marker: %w", err)
	}

	if len(bytes.Trim(b, "\x00")) == 0 {
		return d, errBlank
	}
	if err := json.Unmarshal(b, &d); err != nil {
		return d, fmt.Errorf("read keeper marker: %w", err)
	}
	if len(d.Changes) == 0 {
		// Return an error so that Sweep keeps the marker, which the other version's watchdog needs.
		return d, errors.New("read watchdog marker: it lists no change, so another version wrote it; its own watchdog handles it")
	}
	return d, nil
}

// restore reverts the changes in reverse order, except values that another program has changed since.
func restore(d Duty) error {
	var errs []error
	if d.Devices != nil {
		errs = append(errs, d.Devices.Restore())
	}

	for _, c := range slices.Backward(d.Changes) {
		var h change.Handler = cgroup.Files{Yield: true}
		switch c.Class {
		case change.Stall:
			h = Stalls{}
		case change.Process:
			h = proc.Handler{Proc: "/proc"}
		case change.Command:
			h = command.Handler{}
		case change.Table:
			h = devmapper.New("/sys")
		}
		errs = append(errs, h.Revert(c))
	}
	return errors.Join(errs...)
}

// write writes a control file, which must exist.
func write(path, value string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("open control file: %w", err)
	}
	defer f.Close()
	if _, err := f.WriteString(value); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func bootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		// CLOCK_BOOTTIME is available since Linux 2.6.39, and the watchdog cannot work without it.
		panic(err)
	}
	return time.Duration(t.Nano())
}
