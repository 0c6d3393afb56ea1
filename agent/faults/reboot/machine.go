package reboot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// grace is how long after Apply the machine goes down.
	grace = 2 * time.Second
	// syncTimeout is the timeout for syncing file systems, so that a hung disk cannot prevent the fault.
	syncTimeout = 10 * time.Second
	// minTimeToAlarm is the minimum time that must remain until the wake alarm after the sync, because
	// powering off also takes time.
	minTimeToAlarm = 30 * time.Second
	// minPowerOff is the minimum duration of a power-off fault. An alarm that fires before the node is off
	// would not power it on.
	minPowerOff = time.Minute
	// hostPIDNamespace identifies the host's PID namespace (PROC_PID_INIT_INO in include/linux/proc_ns.h).
	// In any other PID namespace, reboot(2) only kills that namespace's processes.
	hostPIDNamespace = "pid:[4026531836]"
)

// Handler applies and reverts changes of class Machine. Create it with New.
type Handler struct {
	clocks, vendor, cpuinfo string
	// boot is CLOCK_BOOTTIME.
	boot      func() time.Duration
	syncDisks func()
	down      func(off bool) error
	grace     time.Duration

	mu      sync.Mutex
	pending *attempt
	// failed is why the machine did not go down.
	failed string
}

// attempt is one scheduled restart or power-off. It can be canceled until reboot(2) is called.
type attempt struct {
	timer           *time.Timer
	canceled, going bool
}

// New returns a handler for this machine, whose sysfs is at sysRoot.
func New(sysRoot string, boot func() time.Duration) *Handler {
	return &Handler{
		clocks: filepath.Join(sysRoot, "class/rtc"), vendor: filepath.Join(sysRoot, "class/dmi/id/sys_vendor"), cpuinfo: "/proc/cpuinfo",
		boot: boot, syncDisks: syncFileSystems, down: down, grace: grace,
	}
}

// syncFileSystems syncs all file systems, with a timeout.
func syncFileSystems() {
	written := make(chan struct{})
	go func() {
		unix.Sync()
		close(written)
	}()
	select {
	case <-written:
	case <-time.After(syncTimeout):
	}
}

// down restarts or powers off the node. It returns only on failure.
func down(off bool) error {
	if off {
		return unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
	}
	return unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
}

// Probe checks whether this process may reboot the node.
func Probe() (string, error) {
	switch ns, err := os.Readlink("/proc/self/ns/pid"); {
	case err != nil:
		return "", fmt.Errorf("read the PID namespace: %w", err)
	case ns != hostPIDNamespace:
		return "", errors.New("the agent is not in the host's PID namespace: set hostPID in its pod")
	}

	// Send an invalid command. The kernel checks the permission first (kernel/reboot.c), so EINVAL means
	// that rebooting is allowed.
	const nothing = 0x4d4f4f52
	switch err := unix.Reboot(nothing); {
	case errors.Is(err, unix.EPERM):
		return "", errors.New("the agent lacks the capability SYS_BOOT")
	case !errors.Is(err, unix.EINVAL):
		return "", fmt.Errorf("check the permission to reboot: %w", err)
	}
	return "the agent has permission to reboot the node", nil
}

// ProbeClock checks whether the node has an RTC wake alarm that can power it on.
func (h *Handler) ProbeClock() (string, error) {
	detail, err := Probe()
	if err != nil {
		return "", err
	}
	if h.virtual() {
		return "", errors.New("the node is a virtual machine, so a wake alarm cannot power it on")
	}

	alarm, err := h.alarm()
	if err != nil {
		return "", err
	}

	f, err := os.OpenFile(alarm, os.O_WRONLY, 0)
	if err != nil {
		return "", fmt.Errorf("set the wake alarm: %w", err)
	}
	return detail + ", and the node has a wake alarm; test the firmware with `rtcwake -m off -s 120`", f.Close()
}

// virtual reports whether the node is a virtual machine, whose wake alarm does not work while it is off.
// It checks the CPU flags on x86, and the SMBIOS vendor elsewhere.
func (h *Handler) virtual() bool {
	processor, err := os.ReadFile(h.cpuinfo)
	if i := strings.Index(string(processor), "\nflags"); err == nil && i >= 0 {
		flags, _, _ := strings.Cut(string(processor[i+1:]), "\n")
		return slices.Contains(strings.Fields(flags), "hypervisor")
	}
	// Arm servers must provide SMBIOS. Guests that boot without firmware have none.
	vendor, err := os.ReadFile(h.vendor)
	hypervisors := []string{
		"QEMU", "KVM", "VMware", "OpenStack", "Xen", "Microsoft", "Red Hat", "Amazon EC2", "Google", "Cloud",
	}
	return err != nil || slices.ContainsFunc(hypervisors, func(v string) bool { return strings.Contains(string(vendor), v) })
}

// alarm returns the wakealarm file of the first RTC that has one.
func (h *Handler) alarm() (string, error) {
	files, err := filepath.Glob(filepath.Join(h.clocks, "*", "wakealarm"))
	if err != nil || len(files) == 0 {
		return "", errors.Join(errors.New("the node has no real-time clock with a wake alarm"), err)
	}
	return files[0], nil
}

// Prepare finds the wake alarm and computes the wake time. It fails if the alarm is already set.
func (h *Handler) Prepare(c *change.Change) error {
	m := c.Machine
	if !m.Off {
		return nil
	}
	left := m.Deadline - h.boot()
	if left < minPowerOff {
		return fmt.Errorf("the node would be off for %v, but the minimum is %v: the wake alarm could fire before the node is off",
			left.Round(time.Second), minPowerOff)
	}
	var err error

	m.Clock, err = h.alarm()
	if err != nil {
		return err
	}

	if set, err := number(m.Clock); err != nil || set != 0 {
		return errors.Join(fmt.Errorf("the wake alarm is already set (%s is %d): wait until it fires, or write 0 to clear it", m.Clock,
			set), err)
	}
	now, err := number(filepath.Join(filepath.Dir(m.Clock), "since_epoch"))
	if err != nil {
		return err
	}
	m.Alarm = now + int64(left/time.Second)
	return nil
}

// number reads an integer from a file. An empty file means 0.
func number(file string) (int64, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return 0, fmt.Errorf("read the real-time clock: %w", err)
	}

	text := strings.TrimSpace(string(b))
	if text == "" {
		return 0, nil
	}

	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read the real-time clock: %w", err)
	}
	return n, nil
}

// Apply sets the wake alarm if needed, and schedules the restart or power-off.
func (h *Handler) Apply(c change.Change) error {
	m := c.Machine
	if m.Off {
		if err := os.WriteFile(m.Clock, strconv.AppendInt(nil, m.Alarm, 10), 0); err != nil {
			return fmt.Errorf("set the wake alarm: %w", err)
		}
		if set, err := number(m.Clock); err != nil || set != m.Alarm {
			return errors.Join(fmt.Errorf("the wake alarm was set to %d and reads %d", m.Alarm, set), err)
		}
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.failed = ""
	a := &attempt{}
	h.pending = a
	a.timer = time.AfterFunc(h.grace, func() { h.takeDown(a, m) })
	return nil
}

// takeDown syncs the file systems and takes the node down, unless the fault is canceled first.
func (h *Handler) takeDown(a *attempt, m *change.MachineStop) {
	if !m.NoSync {
		h.syncDisks()
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if a.canceled {
		return
	}
	if left := m.Deadline - h.boot(); left <= 0 || m.Off && left < minTimeToAlarm {
		h.failed = fmt.Sprintf("the node did not go down: only %v of the fault remained", left.Round(time.Second))
		return
	}

	a.going = true
	h.mu.Unlock()
	err := h.down(m.Off)
	h.mu.Lock()
	a.going = false
	h.failed = fmt.Sprintf("the node did not go down: %v", err)
}

// Revert cancels a pending restart or power-off. It clears the wake alarm if that is still set, because
// the node was powered on manually or never went down. It fails while the node is going down, when the
// alarm must stay.
func (h *Handler) Revert(c change.Change) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pending != nil {
		if h.pending.going {
			return errors.New("the node is already going down, which cannot be canceled")
		}
		h.pending.canceled = true
		h.pending.timer.Stop()
	}

	m := c.Machine
	if m.Clock == "" {
		return nil
	}

	set, err := number(m.Clock)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the RTC no longer exists
	}
	if err != nil || set != m.Alarm {
		return err // keep an alarm that another program set
	}
	if err := os.WriteFile(m.Clock, []byte("0"), 0); err != nil {
		return fmt.Errorf("clear the wake alarm: %w", err)
	}
	return nil
}

// Failed returns the reason why the node did not go down, or "" if no failure is known.
func (h *Handler) Failed() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.failed
}

// Observe returns a line that describes the wake alarm, or nil if none is set.
func Observe(m *change.MachineStop) ([]string, error) {
	if m.Clock == "" {
		return nil, nil
	}
	set, err := number(m.Clock)
	if err != nil || set == 0 {
		return nil, err
	}
	return []string{fmt.Sprintf("alarm at %d", set)}, nil
}
