package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// minGCPercent is half of Go's default. It trades a few millicores for a quarter of the heap.
	minGCPercent = 50
	// An idle instance causes more garbage than it keeps, so a small heap may grow by headroomEach for each instance
	// before it is collected, up to maxHeadroom.
	headroomEach = 512 << 10
	maxHeadroom  = 32 << 20
)

// paceCollector sets when the next garbage collection starts, after each one until ctx ends. GOGC takes precedence.
func paceCollector(ctx context.Context, latest func() *state.Snapshot) {
	if os.Getenv("GOGC") != "" {
		return
	}

	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for ctx.Err() == nil {
		instances := 0
		snap := latest()
		if snap != nil {
			instances = len(snap.Instances)
		}

		metrics.Read(live)
		debug.SetGCPercent(gcPercent(live[0].Value.Uint64(), instances))
		awaitCollection(ctx)
	}
}

func gcPercent(liveBytes uint64, instances int) int {
	if liveBytes == 0 { // before the first collection
		return minGCPercent
	}

	headroom := min(uint64(instances)*headroomEach, maxHeadroom)
	return max(minGCPercent, int(100*headroom/liveBytes))
}

// awaitCollection returns after the next garbage collection, or when ctx ends.
func awaitCollection(ctx context.Context) {
	collected := make(chan struct{})
	runtime.AddCleanup(new(*int), func(c chan struct{}) { close(c) }, collected)

	select {
	case <-ctx.Done():
	case <-collected:
	}
}
