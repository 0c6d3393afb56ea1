package systemd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	value "github.com/godbus/dbus/v5"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// fake is a systemd with one database.
type fake struct {
	units map[string]unit
	calls []string
	// refuse has a call fail.
	refuse string
	// slow services stay where they are until they are asked about again so often.
	slow int
}

func newFake() *fake {
	return &fake{units: map[string]unit{
		"db.service": {
			"ActiveState":  "active",
			"ControlGroup": "/system.slice/db.service",
			"RequiredBy":   []string{"app.service"},
			"TriggeredBy":  []string{"db.socket"},
		},
	}}
}

func (f *fake) handler() *Handler {
	return &Handler{
		connect: func(context.Context) (manager, error) { return f, nil }, jobTimeout: 50 * time.Millisecond,
		boot: func() time.Duration { return time.Hour }, monotonic: func() time.Duration { return 100 * time.Second },
	}
}

// GetManagerProperty answers as a systemd that started two seconds after the kernel.
func (f *fake) GetManagerProperty(string) (string, error) {
	return value.MakeVariant(uint64(2_000_000)).String(), nil
}

func (f *fake) did(call string) error {
	f.calls = append(f.calls, call)
	if f.refuse != "" && strings.HasPrefix(call, f.refuse) {
		return errors.New("access denied")
	}
	return nil
}

func (f *fake) GetUnitPropertiesContext(_ context.Context, name string) (map[string]any, error) {
	u, ok := f.units[name]
	if !ok {
		return map[string]any{"LoadState": "not-found", "ActiveState": "inactive"}, nil
	}
	if next, ok := u["next"].(string); ok {
		f.slow--
		if f.slow < 0 {
			u["ActiveState"] = next
			delete(u, "next")
		}
	}
	return u, nil
}

func (f *fake) GetServicePropertyContext(_ context.Context, name, property string) (*dbus.Property, error) {
	return &dbus.Property{Name: property, Value: value.MakeVariant(f.units[name][property])}, nil
}

func (f *fake) GetUnitTypePropertiesContext(_ context.Context, name, _ string) (map[string]any, error) {
	return f.units[name], nil
}

func (f *fake) SetUnitPropertiesContext(_ context.Context, name string, runtime bool, all ...dbus.Property) error {
	for _, p := range all {
		if err := f.did(fmt.Sprintf("set %s %s=%v runtime=%t", name, p.Name, p.Value.Value(), runtime)); err != nil {
			return err
		}
		f.units[name][p.Name] = p.Value.Value()
	}
	return nil
}

func (f *fake) StartTransientUnitContext(_ context.Context, name, _ string, p []dbus.Property, _ chan<- string) (int, error) {
	f.units[name] = unit{"ActiveState": "active", "Description": p[0].Value.Value()}
	return 1, f.did(fmt.Sprintf("arm %s %v", name, p[1].Value.Value()))
}

func (f *fake) StartUnitContext(_ context.Context, name, _ string, _ chan<- string) (int, error) {
	f.units[name]["next"] = "active"
	return 1, f.did("start " + name)
}

func (f *fake) StopUnitContext(_ context.Context, name, _ string, _ chan<- string) (int, error) {
	f.units[name]["next"] = "inactive"
	return 1, f.did("stop " + name)
}

func (f *fake) Close() {}

func stopped() change.Change {
	return change.Change{
		Class:   change.Service,
		Service: &change.ServiceStop{Unit: "db.service", Group: "/system.slice/db.service", Deadline: time.Hour + time.Minute},
	}
}

func TestAServiceIsStoppedOnceItsStartIsCertain(t *testing.T) {
	f := newFake()
	c := stopped()
	h := f.handler()
	require.NoError(t, h.Prepare(&c))
	require.Empty(t, f.calls, "a dry run does nothing")
	before, err := h.Observe(c.Service)
	require.NoError(t, err)
	require.Equal(t, []string{"started"}, before)
	require.NoError(t, h.Apply(c))
	require.Equal(t, []string{`arm db.timer [{OnStartupSec 158000000}]`, "stop db.service"}, f.calls)
	during, err := h.Observe(c.Service)
	require.NoError(t, err)
	require.Equal(t, []string{"stopped", "db.timer"}, during)
	for range 2 {
		require.NoError(t, h.Revert(c))
		require.Equal(t, []string{"start db.service", "stop db.timer"}, f.calls[2:], "the second time there is nothing to do")
	}

	after, err := h.Observe(c.Service)
	require.NoError(t, err)
	require.Equal(t, before, after)
}

func TestWithoutATimerNothingIsStopped(t *testing.T) {
	f := newFake()
	c := stopped()
	f.refuse = "arm"
	require.ErrorContains(t, f.handler().Apply(c), "create the timer that restarts db.service at the deadline: access denied")
	require.Len(t, f.calls, 1)
	c.Service.Deadline = time.Hour
	require.ErrorContains(t, f.handler().Apply(c), "deadline of db.service has passed")
	require.Len(t, f.calls, 1)
}

func TestAServiceThatTakesItsTimeIsNotAwaitedForEver(t *testing.T) {
	f := newFake()
	c := stopped()
	f.slow = 1 << 30
	require.ErrorContains(t, f.handler().Apply(c), "still active")
	for _, state := range []string{"active", "deactivating", "failed"} {
		f.units["db.service"] = unit{"ActiveState": state, "Job": []any{uint32(7), "/job/7"}}
		f.calls = nil
		require.ErrorContains(t, f.handler().Revert(c), "db.service was started but is "+state+": see `systemctl status db.service`")
		require.Equal(t, []string{"start db.service"}, f.calls, "the timer stays until the service is up")
	}

	f.units["db.service"] = unit{"ActiveState": "active"}
	f.calls = nil
	f.slow = 0
	require.NoError(t, f.handler().Revert(c))
	require.Equal(t, []string{"stop db.timer"}, f.calls)
}

func TestForeignTimerIsLeftAlone(t *testing.T) {
	f := newFake()
	c := stopped()
	f.units["db.timer"] = unit{"ActiveState": "active", "LoadState": "loaded", "Description": "nightly"}
	require.ErrorContains(t, f.handler().Prepare(&c), "db.timer already exists")
	require.NoError(t, f.handler().Revert(c))
	require.Empty(t, f.calls)
}

func TestServicesThatCannotBeStoppedAloneAreRefused(t *testing.T) {
	for name, row := range map[string]struct {
		edit func(f *fake)
		says string
	}{
		"one that does not run": {
			func(f *fake) { f.units["db.service"]["ActiveState"] = "failed" }, "db.service is failed: wait until it is active",
		},
		"one of another cgroup": {
			func(f *fake) { f.units["db.service"]["ControlGroup"] = "/system.slice/x.service" }, "where the instance was found",
		},
		"one that another needs": {
			func(f *fake) { f.units["app.service"] = unit{"ActiveState": "active"} },
			"app.service is active and would be stopped with db.service",
		},
		"one that a connection starts": {
			func(f *fake) { f.units["db.socket"] = unit{"ActiveState": "active"} }, "db.socket is active and could start db.service",
		},
		"one that is only about to serve": {func(f *fake) { f.units["db.service"]["ActiveState"] = "activating" }, "wait until it is"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			c := stopped()
			row.edit(f)
			require.ErrorContains(t, f.handler().Prepare(&c), row.says)
			require.Empty(t, f.calls)
		})
	}
}
