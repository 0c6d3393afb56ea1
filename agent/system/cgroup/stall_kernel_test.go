//go:build kernel

package cgroup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Whether a busy process runs is counted by the kernel.
func TestABusyProcessUsesNoProcessorDuringAStall(t *testing.T) {
	g := group2(t)
	startIn(t, 8, child2)
	plan, err := g.PlanFreeze()
	require.NoError(t, err)
	freeze := change.Change{Class: change.Freeze, File: &plan}
	require.NoError(t, Files{}.Prepare(&freeze))
	for range 5 {
		var used []time.Duration
		stood, err := Stall(plan, time.Minute, func() bool {
			used = append(used, stat(t, g).CPUUsage)
			return len(used) == 20
		})
		require.NoError(t, err)
		require.True(t, stood)
		require.Equal(t, used[10], used[19], "the first looks may come before all of it is counted")
		require.True(t, usageGrows(t, g))
	}

	const long = 50 * time.Millisecond
	begun := time.Now()
	_, err = Stall(plan, long, func() bool { return false })
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Since(begun), long)
}

func TestAStallIsOverWhenItIsNotWantedAnyMore(t *testing.T) {
	g := group2(t)
	startIn(t, 8, child2)
	plan, err := g.PlanFreeze()
	require.NoError(t, err)
	plan.Old = "0"
	begun := time.Now()
	_, err = Stall(plan, time.Hour, func() bool { return time.Since(begun) > 100*time.Millisecond })
	require.NoError(t, err)
	require.True(t, usageGrows(t, g))
	plan.CgroupID++
	_, err = Stall(plan, time.Hour, func() bool { return false })
	require.ErrorIs(t, err, ErrGone)
}
