package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// memoryGoal is what the garbage collector works towards in a small cluster.
const memoryGoal = 40 << 20

// keepSmall has the garbage collector keep this process small until ctx ends.
func keepSmall(ctx context.Context) {
	every := time.NewTicker(time.Second)
	defer every.Stop()
	var before uint64
	for {
		used, allocated := memoryNow()
		debug.SetMemoryLimit(memoryLimit(used))
		debug.SetGCPercent(gcPercent(used, allocated-before))
		before = allocated
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
	}
}

// memoryLimit is the limit for a process that has so much in use. It must not come near
// that: the collector would run without end, and take half of all processors for it.
func memoryLimit(inUse uint64) int64 { return max(memoryGoal, 2*int64(inUse)) }

// gcPercent is how much garbage there may be, in percent of what is in use: that of five seconds, so
// that there is little while little happens, and the collector is not in the way in a storm.
func gcPercent(inUse, aSecond uint64) int { return int(min(max(100*5*aSecond/max(inUse, 1), 20), 50)) }

// memoryNow returns what objects took when they were counted last and stacks take now, and what
// was ever allocated, in bytes.
func memoryNow() (inUse, allocated uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() + s[1].Value.Uint64(), s[2].Value.Uint64()
}
