package systemd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	value "github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// requestTimeout limits one operation, including all its D-Bus calls.
	requestTimeout = 15 * time.Second
	// defaultJobTimeout is how long to wait for a service to stop or start. After that, the systemd job continues
	// in the background.
	defaultJobTimeout = 5 * time.Second
	// description identifies the timers that Mooring created.
	description = "Mooring restarts a service that a fault has stopped"
)

// manager is the part of systemd's D-Bus API that this package uses.
type manager interface {
	GetManagerProperty(property string) (string, error)
	GetUnitPropertiesContext(ctx context.Context, unit string) (map[string]any, error)
	GetServicePropertyContext(ctx context.Context, service, property string) (*dbus.Property, error)
	GetUnitTypePropertiesContext(ctx context.Context, unit, unitType string) (map[string]any, error)
	SetUnitPropertiesContext(ctx context.Context, unit string, runtime bool, properties ...dbus.Property) error
	StartTransientUnitContext(ctx context.Context, name, mode string, properties []dbus.Property, done chan<- string) (int, error)
	StartUnitContext(ctx context.Context, name, mode string, done chan<- string) (int, error)
	StopUnitContext(ctx context.Context, name, mode string, done chan<- string) (int, error)
	Close()
}

// Handler applies and reverts changes of class Service. Create it with New.
type Handler struct {
	connect func(context.Context) (manager, error)
	// boot is CLOCK_BOOTTIME, and monotonic is CLOCK_MONOTONIC.
	boot, monotonic func() time.Duration
	jobTimeout      time.Duration
}

// New returns a Handler for the local systemd, without connecting.
func New() *Handler {
	return &Handler{connect: system, boot: bootTime, monotonic: monotonicTime, jobTimeout: defaultJobTimeout}
}

func system(ctx context.Context) (manager, error) {
	c, err := dbus.NewWithContext(ctx)
	if err != nil {
		return nil, fmt.Errorf("reach systemd: %w", err)
	}
	return c, nil
}

// Probe checks whether systemd is reachable.
func Probe() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	c, err := dbus.NewWithContext(ctx)
	if err != nil {
		return "", fmt.Errorf("connect to systemd: %w (required only for databases that run as host services)", err)
	}
	defer c.Close()
	version, err := c.GetManagerPropertyContext(ctx, "Version")
	if err != nil {
		return "", fmt.Errorf("get the systemd version: %w", err)
	}
	return "systemd " + strings.Trim(version, `"`) + " is available", nil
}

// with calls do on a new connection to systemd.
func (h *Handler) with(do func(context.Context, manager) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	m, err := h.connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	return do(ctx, m)
}

// Prepare checks that the service is active in the expected cgroup, and that no other unit would stop
// with it or start it early.
func (h *Handler) Prepare(c *change.Change) error {
	s := c.Service
	return h.with(func(ctx context.Context, m manager) error {
		u, err := unitProperties(ctx, m, s.Unit)
		if err != nil {
			return err
		}
		if state := u.text("ActiveState"); state != "active" {
			return fmt.Errorf("%s is %s: wait until it is active", s.Unit, state)
		}

		group, err := m.GetServicePropertyContext(ctx, s.Unit, "ControlGroup")
		if err != nil {
			return fmt.Errorf("get the cgroup of %s from systemd: %w", s.Unit, err)
		}
		if at, _ := group.Value.Value().(string); at != s.Group {
			return fmt.Errorf("%s is in cgroup %q instead of %q, where the instance was found: retry in a few seconds", s.Unit, at, s.Group)
		}

		// systemd propagates a stop along these dependencies (core/unit-dependency-atom.c).
		for _, relation := range []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"} {
			if err := checkInactive(ctx, m, u.list(relation), "would be stopped with "+s.Unit+" and not be restarted"); err != nil {
				return err
			}
		}
		if err := checkInactive(ctx, m, u.list("TriggeredBy"), "could start "+s.Unit+" before the fault ends"); err != nil {
			return err
		}

		t, err := unitProperties(ctx, m, timerOf(s.Unit))
		if err == nil && t.text("LoadState") != "not-found" {
			return fmt.Errorf("%s already exists, and Mooring needs that name to restart %s: remove it first", timerOf(s.Unit), s.Unit)
		}
		return err
	})
}

// checkInactive returns an error if any of the units is active.
func checkInactive(ctx context.Context, m manager, units []string, why string) error {
	for _, name := range units {
		u, err := unitProperties(ctx, m, name)
		if err != nil {
			return err
		}
		if state := u.text("ActiveState"); state != "inactive" && state != "failed" {
			return fmt.Errorf("%s is %s and %s: stop it first", name, state, why)
		}
	}
	return nil
}

// Apply creates and verifies the timer that restarts the service at the deadline, then stops the
// service.
func (h *Handler) Apply(c change.Change) error {
	s := c.Service
	return h.with(func(ctx context.Context, m manager) error {
		started, err := startupTime(m)
		if err != nil {
			return err
		}

		left := s.Deadline - h.boot()
		if left <= 0 {
			return fmt.Errorf("the deadline of %s has passed", s.Unit)
		}

		type elapse struct {
			Base string
			USec uint64
		}
		// A timer starts the service with the same name. Avoid OnActiveSec, which starts counting again
		// at every reload.
		deadline := h.monotonic() + left - started
		_, err = m.StartTransientUnitContext(ctx, timerOf(s.Unit), "fail", []dbus.Property{
			dbus.PropDescription(description),
			{Name: "TimersMonotonic", Value: value.MakeVariant([]elapse{{"OnStartupSec", uint64(deadline.Microseconds())}})},
			{Name: "AccuracyUSec", Value: value.MakeVariant(uint64(100_000))},
			{Name: "RemainAfterElapse", Value: value.MakeVariant(false)},
		}, nil)
		if err != nil {
			return fmt.Errorf("create the timer that restarts %s at the deadline: %w", s.Unit, err)
		}

		if state, err := h.await(ctx, m, timerOf(s.Unit), "active"); err != nil || state != "active" {
			return errors.Join(fmt.Errorf("the timer that restarts %s is %q", s.Unit, state), err)
		}
		if _, err := m.StopUnitContext(ctx, s.Unit, "replace", nil); err != nil {
			return fmt.Errorf("stop %s: %w", s.Unit, err)
		}

		state, err := h.await(ctx, m, s.Unit, "inactive", "failed")
		if err == nil && state == "active" {
			err = fmt.Errorf("%s is still active after it was stopped", s.Unit)
		}
		return err
	})
}

// Revert starts the service if necessary, then removes the timer.
func (h *Handler) Revert(c change.Change) error {
	s := c.Service
	return h.with(func(ctx context.Context, m manager) error {
		u, err := unitProperties(ctx, m, s.Unit)
		if err != nil {
			return err
		}
		if !u.up() {
			// The start job replaces a queued stop job, and waits for a stop that is in progress.
			if _, err := m.StartUnitContext(ctx, s.Unit, "replace", nil); err != nil {
				return fmt.Errorf("start %s again: %w", s.Unit, err)
			}
			if _, err := h.await(ctx, m, s.Unit, "active", "failed"); err != nil {
				return err
			}

			u, err = unitProperties(ctx, m, s.Unit)
			if err != nil {
				return err
			}

			if !u.up() {
				return fmt.Errorf("%s was started but is %s: see `systemctl status %s`", s.Unit, u.text("ActiveState"), s.Unit)
			}
		}
		t, err := unitProperties(ctx, m, timerOf(s.Unit))
		if err != nil {
			return err
		}
		if t.text("Description") != description || t.text("ActiveState") != "active" {
			return nil // the timer has fired, or Mooring did not create it
		}
		if _, err := m.StopUnitContext(ctx, timerOf(s.Unit), "replace", nil); err != nil {
			return fmt.Errorf("stop the timer of %s: %w", s.Unit, err)
		}
		_, err = h.await(ctx, m, timerOf(s.Unit), "inactive")
		return err
	})
}

// Observe returns "started" or "stopped", followed by the name of the service's timer if that is active.
func (h *Handler) Observe(s *change.ServiceStop) (lines []string, err error) {
	err = h.with(func(ctx context.Context, m manager) error {
		u, err := unitProperties(ctx, m, s.Unit)
		if err != nil {
			return err
		}

		lines = []string{"stopped"}
		if u.up() {
			lines = []string{"started"}
		}

		t, err := unitProperties(ctx, m, timerOf(s.Unit))
		if err == nil && t.text("ActiveState") == "active" {
			lines = append(lines, timerOf(s.Unit))
		}
		return err
	})
	return lines, err
}

// await waits until a unit is in one of the states or the timeout expires, and returns its last state.
func (h *Handler) await(ctx context.Context, m manager, unit string, states ...string) (string, error) {
	for end := time.Now().Add(h.jobTimeout); ; time.Sleep(20 * time.Millisecond) {
		u, err := unitProperties(ctx, m, unit)
		if err != nil {
			return "", err
		}

		now := u.text("ActiveState")
		for _, s := range states {
			// The state is not final while the unit has a pending job.
			if now == s && !u.queued() {
				return now, nil
			}
		}
		if time.Now().After(end) {
			return now, nil
		}
	}
}

// unit contains the D-Bus properties of a systemd unit.
type unit map[string]any

func unitProperties(ctx context.Context, m manager, name string) (unit, error) {
	u, err := m.GetUnitPropertiesContext(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("ask systemd about %s: %w", name, err)
	}
	return u, nil
}

func (u unit) text(property string) string {
	s, _ := u[property].(string)
	return s
}

func (u unit) list(property string) []string {
	l, _ := u[property].([]string)
	return l
}

// up reports whether a unit is active and has no pending job, which could stop it.
func (u unit) up() bool { return u.text("ActiveState") == "active" && !u.queued() }

// queued reports whether the unit has a pending job. The Job property is a job ID (0 if none) and an
// object path.
func (u unit) queued() bool {
	job, _ := u["Job"].([]any)
	if len(job) == 0 {
		return false
	}
	id, _ := job[0].(uint32)
	return id != 0
}

func timerOf(unit string) string { return strings.TrimSuffix(unit, ".service") + ".timer" }

// startupTime returns CLOCK_MONOTONIC at the start of systemd.
func startupTime(m manager) (time.Duration, error) {
	var micros int64
	text, err := m.GetManagerProperty("UserspaceTimestampMonotonic")
	if err == nil {
		_, err = fmt.Sscanf(text, "@t %d", &micros)
	}
	if err != nil {
		return 0, fmt.Errorf("get the start time of systemd: %w", err)
	}
	return time.Duration(micros) * time.Microsecond, nil
}

func bootTime() time.Duration { return readClock(unix.CLOCK_BOOTTIME) }

func monotonicTime() time.Duration { return readClock(unix.CLOCK_MONOTONIC) }

func readClock(id int32) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(id, &t); err != nil {
		// CLOCK_BOOTTIME is available since Linux 2.6.39, and deadlines cannot work without it.
		panic(err)
	}
	return time.Duration(t.Nano())
}
