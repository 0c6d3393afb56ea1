package cgroup

import (
	"fmt"
	"math"

	"github.com/mooring-dev/mooring/agent/state"
)

// minHeadroom is the least that a memory limit leaves above what is in use: a
// few new connections' worth.
const minHeadroom = 64 << 20

// MemoryFloor returns the smallest memory limit in bytes that is safe to set
// now: what is in use plus headroom, which is 5 % of it (rounded down) or
// 64 MiB, whichever is more. 400 MiB in use give 464 MiB; 8 GiB give 8.4 GiB.
func MemoryFloor(s Stat) int64 {
	return inUse(s) + headroom(s)
}

// inUse counts what is swapped out: the database will want it back.
func inUse(s Stat) int64 { return s.MemoryInUseBytes + s.SwappedBytes }

func headroom(s Stat) int64 {
	return max(inUse(s)/20, minHeadroom)
}

func inUseText(s Stat) string {
	text := sizeText(roundUpMiB(inUse(s)))
	if s.SwappedBytes > 0 {
		text += ", " + sizeText(roundUpMiB(s.SwappedBytes)) + " of it swapped out"
	}
	return text
}

// FloorText says how MemoryFloor comes about, in whole MiB.
func FloorText(s Stat) string {
	used, spare := roundUpMiB(inUse(s)), roundUpMiB(headroom(s))
	return fmt.Sprintf("%s in use + %s headroom = %s, the current minimum memory limit", inUseText(s), sizeText(spare), sizeText(used+spare))
}

// CheckMemory refuses a memory limit below MemoryFloor, because the kernel
// answers such a limit by killing the database (version 2) or by refusing it
// after having thrown out its page cache (version 1). 0 is no limit. Raising
// the limit is never refused, and force refuses nothing.
func CheckMemory(s Stat, newLimit int64, force bool) error {
	raises := newLimit == 0 || s.MemoryLimitBytes > 0 && newLimit >= s.MemoryLimitBytes
	if force || raises || newLimit >= MemoryFloor(s) {
		return nil
	}
	return fmt.Errorf("memory limit %s is below what the database has in use (%s) plus headroom (%s): "+
		"reduce the database's cache first, or use --force and risk an OOM kill",
		sizeText(newLimit), inUseText(s), sizeText(headroom(s)))
}

// sizeText formats a size or a limit. From 1Mi up, it rounds down to whole Mi.
func sizeText(n int64) string {
	if n == 0 {
		return "none"
	}
	if n >= 1<<20 {
		n = n >> 20 << 20
	}
	return state.FormatBytes(float64(n), nil)
}

func roundUpMiB(n int64) int64 {
	const mib = 1 << 20
	if n > math.MaxInt64-mib {
		return n
	}
	return (n + mib - 1) / mib * mib
}
