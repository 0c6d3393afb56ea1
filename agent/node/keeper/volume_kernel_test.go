//go:build kernel

package keeper

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/devmapper"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// Nobody but the keeper is there to give the volume its table back.
func TestAKeeperEndsTheDelayOfAVolume(t *testing.T) {
	v := dbserver.NewVolume(t, "data")
	before := v.Table(t)
	delays := devmapper.New("/sys")
	c := change.Change{Class: change.Table, Table: &change.TableSwap{Major: v.Major, Minor: v.Minor, Read: time.Second, Write: time.Second}}
	require.NoError(t, delays.Prepare(&c))
	dir := t.TempDir()
	deadline := bootTime() + 15*time.Second
	require.NoError(t, Arm(dir, "/sys/fs/cgroup", "f1", Duty{Changes: []change.Change{c}, Deadline: deadline}))
	t.Cleanup(func() { require.NoError(t, Disarm(dir, "f1")) })
	require.NoError(t, delays.Apply(c))
	require.NotEqual(t, before, v.Table(t))
	require.Less(t, bootTime(), deadline)
	require.Eventually(t, func() bool { return v.Table(t) == before }, 45*time.Second, 50*time.Millisecond)
	require.GreaterOrEqual(t, bootTime(), deadline)
}
