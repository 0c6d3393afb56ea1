//go:build kernel

package devmapper

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// delay is theirs than a write takes on a slow machine.
const delay = 300 * time.Millisecond

// delayOf is a change that delays a volume's writes.
func delayOf(v *dbserver.Volume) change.Change {
	return change.Change{Class: change.Table, Table: &change.TableSwap{Major: v.Major, Minor: v.Minor, Write: delay}}
}

// write is how long a write to a file takes that ends on the disk.
func write(t *testing.T, path string) time.Duration {
	t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|unix.O_DSYNC, 0o600)
	require.NoError(t, err)
	defer file.Close()
	_, err = file.Write(make([]byte, 4096)) // which may be the first in its block
	require.NoError(t, err)
	begun := time.Now()
	_, err = file.WriteAt(make([]byte, 4096), 0)
	require.NoError(t, err)
	return time.Since(begun)
}

// quickest is the time of the best of some writes: a busy machine is no slow disk.
func quickest(t *testing.T, path string) time.Duration {
	t.Helper()
	return kerneltest.Fastest(delay, func() time.Duration { return write(t, path) })
}

func TestDelays(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	neighbour := dbserver.NewVolume(t, "neighbour")
	h := New("/sys")
	c := delayOf(v)
	before := v.Table(t)
	theirs := neighbour.Table(t)
	file := filepath.Join(v.Mount, "file")

	detail, err := Probe()
	require.NoError(t, err)
	require.Regexp(t, `^by dm-delay \d+\.\d+\.\d+$`, detail)

	// Somebody writes all the time, and never gets an error.
	stop := make(chan struct{})
	stopped := make(chan error, 1)
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
			}
			if err := os.WriteFile(filepath.Join(v.Mount, "busy"), make([]byte, 64<<10), 0o600); err != nil {
				stopped <- err
				return
			}
		}
	}()

	require.Less(t, quickest(t, file), delay)
	require.NoError(t, h.Prepare(&c))
	require.Equal(t, "data", c.Table.Name)
	require.Equal(t, before, strings.Join(c.Table.Old, "\n"))
	require.Equal(t, before, v.Table(t), "to prepare changes nothing")
	require.NoError(t, h.Apply(c))
	require.GreaterOrEqual(t, quickest(t, file), delay)
	require.Less(t, quickest(t, filepath.Join(neighbour.Mount, "file")), delay)
	require.Equal(t, theirs, neighbour.Table(t))
	hits, err := h.Hits(c)
	require.NoError(t, err)
	require.Positive(t, hits)
	again := delayOf(v)
	require.ErrorContains(t, h.Prepare(&again), "only linear segments can be delayed")

	// Another process has nothing but the change.
	require.NoError(t, New("/sys").Revert(c))
	require.Equal(t, before, v.Table(t))
	require.Less(t, quickest(t, file), delay)
	require.NoError(t, h.Revert(c), "once more is no error")
	require.Equal(t, before, v.Table(t))
	close(stop)
	require.NoError(t, <-stopped)
}

func TestATableThatSomebodyElseHasChangedStays(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	h := New("/sys")
	c := delayOf(v)
	before := v.Table(t)
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, h.Apply(c))
	lines, err := h.Read(c)
	require.NoError(t, err)
	require.False(t, Theirs(c, lines))
	other := strings.ReplaceAll(v.Table(t), " 300", " 7")
	v.Load(t, other)
	lines, err = h.Read(c)
	require.NoError(t, err)
	require.True(t, Theirs(c, lines))
	require.NoError(t, h.Revert(c))
	require.Equal(t, other, v.Table(t))
	v.Load(t, before)
	require.ErrorContains(t, h.Apply(change.Change{Class: change.Table, Table: &change.TableSwap{
		Major: v.Major, Minor: v.Minor, Name: "data", Old: []string{"0 8 linear 7:9 0"},
	}}), "has changed since")
}

// LVM loads a table, suspends the volume and resumes it when its other devices are ready.
func TestWhileSomebodyElseChangesADeviceItIsLeftAlone(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	h := New("/sys")
	c := delayOf(v)
	before := v.Table(t)
	waiting := func() string { return strings.TrimSpace(dbserver.Run(t, "dmsetup", "table", "--inactive", "data")) }
	require.NoError(t, h.Prepare(&c))
	table, err := delayed(*c.Table)
	require.NoError(t, err)
	delaying := strings.Join(table, "\n")
	theirs := strings.ReplaceAll(delaying, " 300", " 7") // the same data behind it
	dbserver.Run(t, "dmsetup", "load", "data", "--table", theirs)
	require.ErrorIs(t, h.Apply(c), errBusy)
	require.Equal(t, theirs, waiting())
	dbserver.Run(t, "dmsetup", "clear", "data")

	require.NoError(t, h.Apply(c))
	dbserver.Run(t, "dmsetup", "load", "data", "--table", theirs)
	require.ErrorIs(t, h.Revert(c), errBusy)
	dbserver.Run(t, "dmsetup", "suspend", "--noflush", "--nolockfs", "data")
	err = h.Revert(c)
	left := waiting()
	state := dbserver.Run(t, "dmsetup", "info", "-c", "--noheadings", "-o", "suspended", "data")
	dbserver.Run(t, "dmsetup", "resume", "--noudevsync", "data")
	require.ErrorIs(t, err, errBusy)
	require.Equal(t, theirs, left)
	require.Equal(t, "Suspended", strings.TrimSpace(state))
	require.NoError(t, h.Revert(c))
	require.Equal(t, theirs, v.Table(t), "theirs is in force")
	v.Load(t, before)

	// An agent was killed between the two calls of a swap.
	dbserver.Run(t, "dmsetup", "load", "data", "--table", delaying)
	require.ErrorIs(t, h.Prepare(&c), errBusy)
	require.NoError(t, h.Revert(c))
	dbserver.Run(t, "dmsetup", "resume", "--noudevsync", "data")
	require.Equal(t, before, v.Table(t))
	require.NoError(t, h.Prepare(&c))
}

func TestStorageThatHangsDoesNotHoldUpTheAgent(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	before := v.Table(t)
	loop := strings.Fields(before)[3]
	dbserver.Run(t, "dmsetup", "create", "--noudevsync", "lower", "--table", "0 262144 linear "+loop+" 0")
	lower := strings.TrimSpace(dbserver.Run(t, "dmsetup", "info", "-c", "--noheadings", "--separator", ":", "-o", "major,minor", "lower"))
	v.Load(t, strings.ReplaceAll(before, loop, lower))
	h := New("/sys")
	c := delayOf(v)
	require.NoError(t, h.Prepare(&c))

	dbserver.Run(t, "dmsetup", "suspend", "--noflush", "--nolockfs", "lower")
	file, err := os.OpenFile(v.Path, os.O_RDONLY|unix.O_DIRECT, 0)
	require.NoError(t, err)
	page, err := unix.Mmap(-1, 0, 4096, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // as O_DIRECT wants it
	require.NoError(t, err)
	read := make(chan error, 1)
	go func() {
		_, err := unix.Pread(int(file.Fd()), page, 0)
		read <- err
	}()
	require.Eventually(t, func() bool {
		b, err := os.ReadFile(filepath.Join("/sys/dev/block", c.Table.Device(), "inflight"))
		return err == nil && strings.Fields(string(b))[0] != "0"
	}, 45*time.Second, 10*time.Millisecond)
	err = h.Apply(c)
	dbserver.Run(t, "dmsetup", "resume", "--noudevsync", "lower")
	require.ErrorContains(t, err, "did not finish within")
	require.NoError(t, <-read)
	require.NoError(t, file.Close())
	require.Equal(t, c.Table.Old, strings.Split(v.Table(t), "\n"))
	write(t, filepath.Join(v.Mount, "file"))

	v.Load(t, before)
	dbserver.Run(t, "dmsetup", "remove", "--noudevsync", "--retry", "lower")
}

func TestSharedDeviceCannotBeDelayed(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	h := New("/sys")
	disk := change.Change{Class: change.Table, Table: &change.TableSwap{Major: 7, Minor: 0, Write: delay}}
	require.ErrorContains(t, h.Prepare(&disk), "device 7:0 is not a device-mapper device")
	require.NoError(t, h.Revert(disk), "one that is gone has nothing to be taken back")
	_, err := h.Read(disk)
	require.ErrorIs(t, err, ErrGone)

	file, err := os.Open(v.Path)
	require.NoError(t, err)
	c := delayOf(v)
	require.ErrorContains(t, h.Prepare(&c), "is open 2 times")
	require.NoError(t, file.Close())
	require.NoError(t, h.Prepare(&c))

	dbserver.Run(t, "dmsetup", "suspend", "--noflush", "--nolockfs", "data")
	err = h.Prepare(&c)
	dbserver.Run(t, "dmsetup", "resume", "data")
	require.ErrorContains(t, err, "another program is changing device")
}
