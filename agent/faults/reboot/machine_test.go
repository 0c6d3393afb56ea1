package reboot

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// world is a machine with one clock, made of files, that says when it goes down.
type world struct {
	*Handler
	alarm string
	went  chan bool
}

func newWorld(t *testing.T) *world {
	t.Helper()
	sys := t.TempDir()
	dir := filepath.Join(sys, "class/rtc/rtc0")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "since_epoch"), []byte("1000\n"), 0o644))
	w := &world{
		Handler: New(sys, func() time.Duration { return time.Hour }),
		alarm:   filepath.Join(dir, "wakealarm"),
		went:    make(chan bool, 1),
	}
	w.set(t, "")
	w.grace = 0
	w.syncDisks = func() {}
	w.cpuinfo = filepath.Join(sys, "cpuinfo")
	w.vendor = filepath.Join(sys, "vendor")
	w.down = func(off bool) error {
		w.went <- off
		return errors.New("this is a test")
	}
	return w
}

func (w *world) set(t *testing.T, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(w.alarm, []byte(text), 0o644))
}

func (w *world) reads(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(w.alarm)
	require.NoError(t, err)
	return string(b)
}

func stop(off bool) change.Change {
	return change.Change{Class: change.Machine, Machine: &change.MachineStop{Off: off, Deadline: time.Hour + 5*time.Minute}}
}

func TestAMachineThatIsSwitchedOffHasAnAlarmFirst(t *testing.T) {
	w := newWorld(t)
	c := stop(true)
	require.NoError(t, w.Prepare(&c))
	require.Equal(t, int64(1300), c.Machine.Alarm)
	require.Empty(t, w.reads(t), "nothing is done yet")
	require.NoError(t, w.Apply(c))
	require.Equal(t, "1300", w.reads(t))
	require.True(t, <-w.went)
	require.Eventually(t, func() bool { return w.Failed() == "the node did not go down: this is a test" }, time.Minute, time.Millisecond)
	lines, err := Observe(c.Machine)
	require.NoError(t, err)
	require.Equal(t, []string{"alarm at 1300"}, lines)

	t.Run("which is taken back when it is up before", func(t *testing.T) {
		require.NoError(t, newWorld(t).Revert(c), "the next agent knows the journal alone")
		require.Equal(t, "0", w.reads(t))
	})
	t.Run("and another one is left alone", func(t *testing.T) {
		w.set(t, "2000\n")
		require.NoError(t, w.Revert(c))
		require.Equal(t, "2000\n", w.reads(t))
	})
}

func TestRestartCanBeCancelled(t *testing.T) {
	w := newWorld(t)
	c := stop(false)
	require.NoError(t, w.Prepare(&c))
	require.NoError(t, w.Apply(c))
	require.False(t, <-w.went)
	require.Empty(t, w.reads(t))

	w.grace = time.Hour
	require.NoError(t, w.Apply(c))
	require.NoError(t, w.Revert(c))
	require.False(t, w.pending.timer.Stop(), "it is stopped already")
	require.Empty(t, w.went)
	require.Empty(t, w.Failed())
}

func TestARestartSyncsUnlessNoSyncIsSet(t *testing.T) {
	for _, noSync := range []bool{false, true} {
		w := newWorld(t)
		c := stop(false)
		c.Machine.NoSync = noSync
		synced := false
		w.syncDisks = func() { synced = true }
		require.NoError(t, w.Apply(c))
		require.False(t, <-w.went)
		require.Equal(t, !noSync, synced)
	}
}

func TestPowerOffNeedsAWakeAlarm(t *testing.T) {
	w := newWorld(t)
	c := stop(true)
	require.NoError(t, w.Prepare(&c))
	writes := make(chan bool)
	goOn := make(chan bool)
	w.syncDisks = func() { writes <- true; <-goOn }
	require.NoError(t, w.Apply(c))
	<-writes
	require.NoError(t, w.Revert(c), "while disks are written to")
	require.Equal(t, "0", w.reads(t))
	close(goOn)
	require.Never(t, func() bool { return len(w.went) > 0 }, 50*time.Millisecond, time.Millisecond)

	w.set(t, "")
	w.syncDisks = func() {}
	goes := make(chan bool)
	w.down = func(bool) error {
		goes <- true
		<-goes
		return errors.New("this is a test")
	}
	require.NoError(t, w.Apply(c))
	<-goes
	require.ErrorContains(t, w.Revert(c), "going down")
	require.Equal(t, "1300", w.reads(t), "it needs the alarm")
	goes <- true
	require.Eventually(t, func() bool { return w.Revert(c) == nil }, time.Minute, time.Millisecond, "it did not go")
	require.Equal(t, "0", w.reads(t))

	w.set(t, "")
	w.boot = func() time.Duration { return time.Hour + 5*time.Minute - minTimeToAlarm + time.Second }
	require.NoError(t, w.Apply(c))
	require.Eventually(t, func() bool { return w.Failed() != "" }, time.Minute, time.Millisecond)
	require.Contains(t, w.Failed(), "only 29s of the fault remained")
}

func TestVirtualMachinesAreKnown(t *testing.T) {
	for name, tt := range map[string]struct {
		cpuinfo, vendor string
		want            bool
	}{
		"a server":             {"processor\t: 0\nflags\t\t: fpu vme\nbugs\t: hypervisor\n", "QEMU\n", false},
		"a virtual one":        {"processor\t: 0\nflags\t\t: fpu hypervisor vme\n", "Dell Inc.\n", true},
		"a server of Arm":      {"processor\t: 0\nFeatures\t: fp asimd\n", "Huawei\n", false},
		"a virtual one of Arm": {"processor\t: 0\nFeatures\t: fp asimd\n", "QEMU\n", true},
		"Arm in a cloud":       {"processor\t: 0\nFeatures\t: fp asimd\n", "Alibaba Cloud\n", true},
		"Arm without SMBIOS":   {"processor\t: 0\nFeatures\t: fp asimd\n", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			require.NoError(t, os.WriteFile(w.cpuinfo, []byte(tt.cpuinfo), 0o644))
			if tt.vendor != "" {
				require.NoError(t, os.WriteFile(w.vendor, []byte(tt.vendor), 0o644))
			}
			require.Equal(t, tt.want, w.virtual())
		})
	}
}

func TestAMachineThatWouldStayOffIsNotSwitchedOff(t *testing.T) {
	for name, tt := range map[string]struct {
		edit func(*testing.T, *world, *change.MachineStop)
		want string
	}{
		"its clock has no alarm": {
			func(t *testing.T, w *world, _ *change.MachineStop) { require.NoError(t, os.Remove(w.alarm)) },
			"no real-time clock with a wake alarm",
		},
		"its alarm is taken": {
			func(t *testing.T, w *world, _ *change.MachineStop) { w.set(t, "1200\n") }, "is already set (", /* by whom nobody knows */
		},
		"its clock tells no time": {func(t *testing.T, w *world, _ *change.MachineStop) {
			require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(w.alarm), "since_epoch"), []byte("noon"), 0o644))
		}, "read the real-time clock"},
		"it could not be off by then": {
			func(_ *testing.T, _ *world, m *change.MachineStop) { m.Deadline = time.Hour + 30*time.Second },
			"would be off for 30s, but the minimum is 1m0s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := stop(true)
			tt.edit(t, w, c.Machine)
			require.ErrorContains(t, w.Prepare(&c), tt.want)
		})
	}

	t.Run("its alarm cannot be set", func(t *testing.T) {
		w := newWorld(t)
		c := stop(true)
		require.NoError(t, w.Prepare(&c))
		require.NoError(t, os.Remove(w.alarm))
		require.NoError(t, os.Mkdir(w.alarm, 0o755))
		require.ErrorContains(t, w.Apply(c), "set the wake alarm")
		require.Nil(t, w.pending)
	})
}
