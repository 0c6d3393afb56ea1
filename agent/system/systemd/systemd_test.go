//go:build systemd

package systemd

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// units writes unit files that are gone after the test and the next boot.
func units(t *testing.T, files map[string]string) {
	t.Helper()
	m, err := dbus.NewWithContext(context.Background()) // it is needed after the test's end
	require.NoError(t, err)
	t.Cleanup(m.Close)
	for name, text := range files {
		path := "/run/systemd/system/" + name
		require.NoError(t, os.MkdirAll("/run/systemd/system", 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		t.Cleanup(func() { require.NoError(t, os.Remove(path)) })
	}
	require.NoError(t, m.ReloadContext(t.Context()))
	for name := range files {
		done := make(chan string, 1)
		_, err := m.StartUnitContext(t.Context(), name, "replace", done)
		require.NoError(t, err)
		require.Equal(t, "done", <-done)
		t.Cleanup(func() {
			_, err := m.StopUnitContext(context.Background(), name, "replace", nil)
			require.NoError(t, err)
		})
	}

}

const sleeper = "[Service]\nExecStart=/bin/sleep 600\n"

func sleeping(d time.Duration) change.Change {
	return change.Change{Class: change.Service, Service: &change.ServiceStop{
		Unit:     "db-for-a-test@1.service",
		Group:    "/system.slice/system-db\\x2dfor\\x2da\\x2dtest.slice/db-for-a-test@1.service",
		Deadline: bootTime() + d,
	}}
}

func TestSystemdStartsTheServiceAgain(t *testing.T) {
	detail, err := Probe()
	require.NoError(t, err)
	t.Log(detail)
	units(t, map[string]string{"db-for-a-test@1.service": sleeper})
	h := New()
	c := sleeping(15 * time.Second)
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, h.Apply(c))
	now, err := h.Observe(c.Service)
	require.NoError(t, err)
	require.Equal(t, []string{"stopped", "db-for-a-test@1.timer"}, now)
	// Nobody does anything, except that a reload must not postpone the deadline.
	m, err := dbus.NewWithContext(t.Context())
	require.NoError(t, err)
	defer m.Close()
	elapse := func() any {
		timer, err := m.GetUnitTypePropertiesContext(t.Context(), "db-for-a-test@1.timer", "Timer")
		require.NoError(t, err)
		return timer["NextElapseUSecMonotonic"]
	}
	before := elapse()
	time.Sleep(2 * time.Second)
	require.NoError(t, m.ReloadContext(t.Context()))
	require.InDelta(t, before, elapse(), float64(time.Second.Microseconds()))
	require.Eventually(t, func() bool {
		now, err = h.Observe(c.Service)
		require.NoError(t, err)
		return now[0] == "started"
	}, time.Minute, 50*time.Millisecond)
	require.Less(t, (bootTime() - c.Service.Deadline).Abs(), 2*time.Second)
	require.NoError(t, h.Revert(c))
	now, err = h.Observe(c.Service)
	require.NoError(t, err)
	require.Equal(t, []string{"started"}, now)

	t.Run("or does so before, when the fault is stopped", func(t *testing.T) {
		c.Service.Deadline = bootTime() + time.Minute
		require.NoError(t, h.Prepare(&c))
		require.NoError(t, h.Apply(c))
		require.NoError(t, h.Revert(c))
		now, err := h.Observe(c.Service)
		require.NoError(t, err)
		require.Equal(t, []string{"started"}, now)
		require.NoError(t, h.Prepare(&c), "nothing of the timer is left")
	})
	t.Run("and never stops another with it", func(t *testing.T) {
		units(t, map[string]string{"app-for-a-test.service": "[Unit]\nRequires=db-for-a-test@1.service\n" + sleeper})
		require.ErrorContains(t, h.Prepare(&c), "app-for-a-test.service is active and would be stopped with")
	})
}

func TestLimitsOutliveADaemonReload(t *testing.T) {
	const (
		name  = "limited-for-a-test.service"
		group = "/system.slice/limited-for-a-test.service"
	)
	units(t, map[string]string{name: sleeper + "MemoryMax=64M\n"})
	m, err := dbus.NewWithContext(t.Context())
	require.NoError(t, err)
	defer m.Close()
	file := "/sys/fs/cgroup" + group + "/memory.max"
	reloaded := func(kept bool) string {
		require.NoError(t, os.WriteFile(file, []byte("134217728"), 0))
		if kept {
			require.NoError(t, New().Keep(Limits{Unit: name, Group: group, MemoryBytes: 128 << 20, KeepMemory: true}))
		}
		require.NoError(t, m.ReloadContext(t.Context()))
		time.Sleep(time.Second) // systemd writes limits when it has nothing else to do
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(b)
	}
	require.Equal(t, "67108864\n", reloaded(false))
	require.Equal(t, "134217728\n", reloaded(true))
}
