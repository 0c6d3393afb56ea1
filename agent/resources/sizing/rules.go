package sizing

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// The rules in this file turn usage into limits. The autoscaler applies them to seconds, and advice to weeks.

const (
	// cpuUnit is the granularity of limits under systemd, in millicores.
	cpuUnit    = 10
	memoryUnit = 16 << 20
	// busyPercent is the CPU usage above which a limit is too low.
	busyPercent = 90
	// Memory is full at fullPercent of what the server's cache leaves, and at the latest at criticalPercent of the limit.
	fullPercent     = 85
	criticalPercent = 95
	// In a new limit, unreclaimable memory takes at most targetPercent.
	targetPercent = 70
	// unknownCache is the size of a cache that is bounded, but whose bound only a login would show.
	unknownCache = -1
)

// CPULimit returns the limit for a usage, in millicores. A small instance needs relatively more headroom, because a few
// statements use up its quota for one period.
func CPULimit(used int64, bursty bool) int64 {
	headroom := max(used/4, min(used/2, 250))
	if bursty {
		headroom *= 2
	}
	return roundUp(max(1, used+headroom), cpuUnit)
}

// CPUFull reports whether a usage is too close to the limit.
func CPUFull(used, limit int64) bool { return 100*used > busyPercent*limit }

// Memory is an instance's memory usage in bytes.
type Memory struct {
	// WorkingSet includes recently used file pages.
	Unreclaimable, WorkingSet int64
	// Cache is the result of CacheSize.
	Cache int64
}

// CacheSize returns how much unreclaimable memory a server's cache may take. It is negative if the bound is unknown.
func CacheSize(in *state.InstanceStatus) int64 {
	switch kind := in.Engine.Traits().Cache; {
	case in.Active != nil && in.Active.Cache != nil:
		if size := in.Active.Cache.Bytes; size < in.Resources.MemoryLimitBytes { // a larger one bounds nothing
			return size
		}
	case kind != "" && kind != state.Redis: // Redis has no bound by default
		return unknownCache
	case in.Usage != nil && in.Usage.Group != nil:
		return in.Usage.Group.MemoryKinds["shmem"] // PostgreSQL's shared buffers
	}
	return 0
}

// Least returns the smallest limit that is not full. Page cache fills any limit, so it does not count. The server's
// cache cannot outgrow its size, so it needs little headroom.
func (m Memory) Least() int64 {
	cache := min(m.Cache, m.Unreclaimable)
	if m.Cache == unknownCache {
		cache = m.Unreclaimable
	}
	return max(cache+(m.Unreclaimable-cache)*100/fullPercent, m.Unreclaimable*100/criticalPercent)
}

// Grown returns the limit for an instance whose memory is full.
func (m Memory) Grown() int64 { return roundUp(m.Unreclaimable*100/targetPercent, memoryUnit) }

// Enough returns the limit below which no decrease goes. It holds the working set, and a cache that has yet to fill.
func (m Memory) Enough() int64 {
	return cmp.Or(max(m.Grown(), roundUp(max(m.WorkingSet, m.Cache)*100/fullPercent, memoryUnit)), memoryUnit)
}

// Smaller returns the limit after one step of a decrease. A smaller saving is not worth a resize.
func Smaller(limit int64) int64 { return limit * 4 / 5 }

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }
