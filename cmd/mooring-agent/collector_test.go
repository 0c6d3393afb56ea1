package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestOnlyASmallHeapOnALargeNodeGrowsMore(t *testing.T) {
	require.Equal(t, 50, gcPercent(0, 100))
	require.Equal(t, 50, gcPercent(10<<20, 8))
	require.Equal(t, 100, gcPercent(20<<20, 40))
	require.Equal(t, 160, gcPercent(20<<20, 100))
	require.Equal(t, 50, gcPercent(64<<20, 1000))
}

func currentGCPercent() uint64 {
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(percent)
	return percent[0].Value.Uint64()
}

func TestCollectorIsPacedAfterEachCollection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	var latest atomic.Pointer[state.Snapshot]

	t.Setenv("GOGC", "100")
	paceCollector(t.Context(), latest.Load)
	require.EqualValues(t, 100, currentGCPercent())

	t.Setenv("GOGC", "")
	ctx, cancel := context.WithCancel(t.Context())
	var pacer sync.WaitGroup
	pacer.Go(func() { paceCollector(ctx, latest.Load) })
	defer pacer.Wait()
	defer cancel()
	require.Eventually(t, func() bool { return currentGCPercent() == minGCPercent }, time.Minute, time.Millisecond)

	latest.Store(&state.Snapshot{Instances: make([]state.InstanceStatus, 100)})
	require.Eventually(t, func() bool {
		runtime.GC()
		return currentGCPercent() > minGCPercent
	}, time.Minute, time.Millisecond)
}
