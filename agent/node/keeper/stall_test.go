package keeper

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// stalled is to stop a cgroup of version 1, whose one file says what it was told.
func stalled(t *testing.T) Duty {
	t.Helper()
	d := duty(t, change.Freeze, filepath.Join(t.TempDir(), "freezer.state"), "THAWED", "")
	file := *d.Changes[0].File
	file.New = "FROZEN"
	d.Changes = []change.Change{
		{Class: change.Stall, Stall: &change.StallRule{File: file, For: 20 * time.Millisecond, Every: 50 * time.Millisecond}},
	}
	d.Deadline = bootTime() + time.Minute
	return d
}

// stands says whether it is stopped at this moment.
func stands(t *testing.T, d Duty) bool {
	t.Helper()
	b, err := os.ReadFile(d.Changes[0].Stall.File.Path)
	require.NoError(t, err)
	return string(b) == "FROZEN\n"
}

// often says that it is stopped again and again.
func often(t *testing.T, d Duty) {
	t.Helper()
	before, err := Stalled(d.Changes[0].Stall)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		now, err := Stalled(d.Changes[0].Stall)
		return err == nil && now >= before+3
	}, 20*time.Second, time.Millisecond)
}

func TestAKeeperStallsAnInstanceFromApplyToRevert(t *testing.T) {
	dir := t.TempDir()
	d := stalled(t)
	h := Stalls{dir}
	c := d.Changes[0]
	require.NoError(t, h.Prepare(&c))
	require.Equal(t, "THAWED", c.Stall.File.Old)
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	never(t, "it stalls before it is on record", 100*time.Millisecond, func() bool { return stands(t, d) })
	require.NoError(t, h.Apply(c))
	often(t, d)
	require.NoError(t, h.Revert(c))
	require.False(t, stands(t, d))
	require.NoError(t, h.Revert(c), "twice is fine")
	never(t, "it stalls after the end", 200*time.Millisecond, func() bool { return stands(t, d) })
	require.NoError(t, Disarm(dir, "f1"))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, entries)
}

func TestStallsEndAtTheDeadlineWhenNobodyRevertsThem(t *testing.T) {
	dir := t.TempDir()
	d := stalled(t)
	h := Stalls{dir}
	c := d.Changes[0]
	require.NoError(t, h.Prepare(&c))
	require.NoError(t, Arm(dir, cgroups(t), "f1", d))
	require.NoError(t, h.Apply(c))
	require.NoError(t, Extend(dir, "f1", bootTime()+time.Second))
	require.Eventually(t, func() bool { _, err := os.Stat(c.Stall.Tally); return os.IsNotExist(err) }, 20*time.Second, time.Millisecond)
	require.Eventually(t, func() bool { return !stands(t, d) }, time.Minute, time.Millisecond)
	never(t, "it stalls after the end", 200*time.Millisecond, func() bool { return stands(t, d) })
	require.NoError(t, Disarm(dir, "f1"))
}

func TestDismissedKeeperResumesAllProcesses(t *testing.T) {
	d := stalled(t)
	d.Changes[0].Stall.For = time.Minute
	d.Changes[0].Stall.Every = time.Hour
	d.Changes[0].Stall.Tally = filepath.Join(t.TempDir(), "tally")
	d.Changes[0].Stall.File.Old = "THAWED"
	require.NoError(t, os.WriteFile(d.Changes[0].Stall.Tally, nil, 0o600))
	end := stall(d)
	require.Eventually(t, func() bool { return stands(t, d) }, 20*time.Second, time.Millisecond)
	end()
	require.False(t, stands(t, d))
}

// A keeper that was killed leaves the tally unlocked and the instance stopped.
func TestAStallWhoseKeeperWasKilledIsReverted(t *testing.T) {
	d := stalled(t)
	c := d.Changes[0]
	require.NoError(t, Stalls{t.TempDir()}.Prepare(&c))
	require.NoError(t, os.WriteFile(c.Stall.Tally, []byte("."), 0o600))
	require.NoError(t, os.WriteFile(c.Stall.File.Path, []byte("FROZEN\n"), 0o600))
	require.NoError(t, restore(d))
	require.False(t, stands(t, d))
	require.True(t, missing(c.Stall.Tally))
}
