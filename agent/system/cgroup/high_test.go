package cgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryHighKeepsItsShareOfTheLimit(t *testing.T) {
	kept := want(-1, 2048, true)
	kept.KeepHigh = true
	for name, c := range map[string]struct {
		high string
		size Size
		want []string
	}{
		"growth":      {"805306368\n", want(-1, 2048, true), []string{"memory.max=2147483648", "memory.high=1610612736"}},
		"decrease":    {"805306368\n", want(-1, 512, true), []string{"memory.high=402653184", "memory.max=536870912"}},
		"no limit":    {"805306368\n", want(-1, 0, true), []string{"memory.max=max"}},
		"none is set": {"max\n", want(-1, 2048, true), []string{"memory.max=2147483648"}},
		"a service":   {"805306368\n", kept, []string{"memory.max=2147483648"}},
	} {
		t.Run(name, func(t *testing.T) {
			tr := tree2()
			tr["pod/db/memory.max"] = "1073741824\n"
			tr["pod/db/memory.high"] = c.high
			g := open(t, tr.make(t, t.TempDir()), 2)
			s, err := g.Stat()
			require.NoError(t, err)
			plan, err := g.PlanResize(s, c.size)
			require.NoError(t, err)
			require.Equal(t, c.want, listed(plan))
		})
	}
}

func TestUsageMustFitBelowMemoryHigh(t *testing.T) {
	s := Stat{MemoryLimitBytes: 4 << 30, MemoryInUseBytes: 1 << 30}
	require.NoError(t, CheckMemory(s, 1200<<20, false))
	s.MemoryHighBytes = 3 << 30
	require.Error(t, CheckMemory(s, 1200<<20, false), "it would be throttled from 900Mi")
	require.NoError(t, CheckMemory(s, 1500<<20, false))
}

func TestMemoryOfEarlierContainersCountsAgainstThePod(t *testing.T) {
	for version, c := range map[int]struct {
		tree                tree
		dir, limit, counter string
	}{
		1: {tree1(), "memory/pod/", "memory.limit_in_bytes", "total_shmem "},
		2: {tree2(), "pod/", "memory.max", "shmem "},
	} {
		c.tree[c.dir+"memory.stat"] = c.counter + "1000\n"
		c.tree[c.dir+"db/memory.stat"] = c.counter + "200\n"
		c.tree[c.dir+"sidecar/memory.stat"] = c.counter + "100\n"
		for limit, want := range map[string]int64{"1073741824\n": 700, "9223372036854771712\n": 0} {
			c.tree[c.dir+c.limit] = limit
			got, err := open(t, c.tree.make(t, t.TempDir()), version).InheritedMemory()
			require.NoError(t, err)
			require.Equal(t, want, got, "cgroup v%d, pod limit %s", version, limit)
		}
	}
}
