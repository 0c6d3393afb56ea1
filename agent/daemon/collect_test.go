package daemon

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestTopologyIsReadAsOftenAsInstancesAreLookedFor(t *testing.T) {
	f := newFixture(t)
	synctest.Test(t, func(t *testing.T) {
		a := f.agent(t)
		before := a.Snapshot().Nodes
		require.NotEmpty(t, before)
		meminfo := filepath.Join(f.Root, "sys/devices/system/node/node0/meminfo")
		b, err := os.ReadFile(meminfo)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(meminfo, regexp.MustCompile(`MemFree: +\d+`).ReplaceAll(b, []byte("MemFree: 7")), 0o644))

		a.tick(t.Context())
		require.Equal(t, before, a.Snapshot().Nodes)

		time.Sleep(a.cfg.Discover)
		a.tick(t.Context())
		require.EqualValues(t, 7<<10, a.Snapshot().Nodes[0].FreeBytes)
		require.NotEqualValues(t, 7<<10, before[0].FreeBytes, "a snapshot does not change")
	})
}

func TestKillsOfAPodOutliveItsContainers(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/pod/db", "pg-0").PodUID = "u-1"
	f.AddInstance(t, "/pod/alone", "alone")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/pod/memory.events"), "oom 4\noom_kill 2\n")
	all := f.agent(t).Snapshot().Instances
	require.Len(t, all, 2)
	require.Zero(t, all[0].Resources.OOMKills, "its container was made after the kills")
	require.Equal(t, new(int64(2)), all[0].Resources.PodOOMKills)
	require.Nil(t, all[1].Resources.PodOOMKills, "what is above a unit is not its own")
}

func TestThrottlingOfAPodIsReported(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/pod/db", "pg-0").PodUID = "u-1"
	f.AddInstance(t, "/pod/alone", "alone")
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/pod/cpu.stat"), "usage_usec 1000\nthrottled_usec 2000000\n")
	a := f.agent(t)
	all := a.Snapshot().Instances
	require.Len(t, all, 2)
	require.Equal(t, new(2*time.Second), all[0].Resources.PodCPUThrottled)
	require.Nil(t, all[1].Resources.PodCPUThrottled, "other units share what is above a unit")

	fakenode.Write(t, filepath.Join(f.Root, "cgroup/pod/cpu.stat"), "usage_usec 1000\nthrottled_usec 5000000\n")
	a.tick(t.Context())
	require.Equal(t, 3*time.Second, a.Snapshot().Instances[0].Resources.CPUThrottled)
}

func TestUnreadableKillsOfAPodLeaveTheRest(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/pod/db", "pg-0").PodUID = "u-1"
	fakenode.Write(t, filepath.Join(f.Root, "cgroup/pod/memory.events"), "oom_kill many\n")
	s := f.agent(t).Snapshot()
	require.Len(t, s.Instances, 1)
	require.Empty(t, s.Instances[0].Err)
	require.EqualValues(t, 500, s.Instances[0].Resources.CPUMillicores)
	require.Nil(t, s.Instances[0].Resources.PodOOMKills)
	require.True(t, slices.ContainsFunc(s.Collectors, func(c state.Collector) bool {
		return c.Name == "resources" && strings.Contains(c.Err, "is not a key and a number")
	}), "%v", s.Collectors)
}

func TestTheSnapshotNamesDeclaredPodsWithoutAServer(t *testing.T) {
	f := newFixture(t)
	f.Result.Missing = []state.Declared{{Namespace: "db", Pod: "pg-0", Container: "pg", PodUID: "u-1"}}
	require.Equal(t, f.Result.Missing, f.agent(t).Snapshot().Missing)
}
