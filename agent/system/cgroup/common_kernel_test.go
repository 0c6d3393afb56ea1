//go:build kernel || kernelv1

package cgroup

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// What both versions of cgroups have to show, each in a test of its own.

// resizeOf plans a size of a container and its pod.
func resizeOf(t *testing.T, g *Group, cpu, memory *int64) []change.FileChange {
	t.Helper()
	now, err := g.Stat()
	require.NoError(t, err)
	plan, err := g.PlanResize(now, Size{CPUMillicores: cpu, MemoryBytes: memory, Parents: true})
	require.NoError(t, err)
	return plan
}

func burstsAndShrinks(t *testing.T, g *Group, dir, pod string) {
	burst := func(percent int64) {
		plan, err := g.PlanBurst(percent, true)
		require.NoError(t, err)
		for _, b := range plan {
			apply(t, change.File, b.FileChange)
		}
	}
	apply(t, change.File, resizeOf(t, g, pointer(1000), nil)...)
	if !isFile(filepath.Join(dir, g.fs.burstFile())) {
		_, err := g.PlanBurst(50, true)
		require.ErrorContains(t, err, "this kernel does not support CPU burst")
		return
	}
	burst(50)
	s, err := g.Stat()
	require.NoError(t, err)
	require.EqualValues(t, 500, s.CPUBurstMillicores)
	require.Equal(t, "0", get(t, pod, g.fs.burstFile()), "a pod without a limit needs none")
	_, _, _, err = g.CPUControl()
	require.ErrorContains(t, err, "CPU burst is enabled")

	burst(0)
	apply(t, change.File, resizeOf(t, g, pointer(200), nil)...)
	plan, err := g.PlanBurst(50, true)
	require.NoError(t, err)
	require.True(t, plan[0].Lost)
	burst(50)
	require.Equal(t, "10000", get(t, dir, g.fs.burstFile()))
}

// anyResizeIsTakenBackAnywhere draws sizes, and takes each back after any of its writes or leaves it. The
// kernel refuses none of them, no container has more than its pod in between, and what is taken back reads as
// before. limits are the files of the pod and of the container, for CPU and for memory.
func anyResizeIsTakenBackAnywhere(t *testing.T, g *Group, limits [2][2]string) {
	read := func() (all [2][2]string) {
		for i := range limits {
			all[i] = [2]string{get(t, limits[i][0]), get(t, limits[i][1])}
		}
		return all
	}
	number := func(text string) int64 {
		n, err := strconv.ParseInt(strings.Fields(text)[0], 10, 64)
		require.NoError(t, err)
		return n
	}
	for i, first := range []string{"100000", "268435456"} {
		put(t, limits[i][0], first)
		put(t, limits[i][1], first)
	}

	rapid.Check(t, func(rt *rapid.T) {
		before := read()
		plan := resizeOf(t, g, pointer(rapid.Int64Range(100, 4000).Draw(rt, "CPU")),
			pointer(rapid.Int64Range(128, 2048).Draw(rt, "MiB")*mib))
		writes := rapid.IntRange(0, len(plan)+1).Draw(rt, "writes")
		var done []change.Change
		for _, file := range plan[:min(writes, len(plan))] {
			done = append(done, apply(t, change.File, file)...)
			for _, l := range read() {
				require.GreaterOrEqual(rt, number(l[0]), number(l[1]), "after %s", file.Path)
			}
		}

		if writes <= len(plan) {
			revert(t, done)
			require.Equal(rt, before, read())
		}
	})
	s, err := g.Stat()
	require.NoError(t, err)
	require.Zero(t, s.OOMKills)
}
