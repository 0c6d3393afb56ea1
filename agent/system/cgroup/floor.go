package cgroup

import (
	"fmt"
	"math"

	"github.com/mooring-dev/mooring/agent/api/units"
)

// minHeadroom is the minimum gap between memory usage and the limit. It allows a few new connections.
const minHeadroom = 64 << 20

// MemoryFloor returns the lowest safe memory limit in bytes: the unreclaimable usage plus 5% or 64 MiB,
// whichever is more. For example, 400 MiB in use gives 464 MiB, and 8 GiB gives 8.4 GiB. If memory.high follows the
// limit, the usage must fit below that.
func MemoryFloor(s Stat) int64 {
	return inUse(s) + headroom(s)
}

// inUse includes swapped memory, because the database will need it again.
func inUse(s Stat) int64 { return s.MemoryInUseBytes + s.SwappedBytes + s.InheritedBytes }

func headroom(s Stat) int64 {
	spare := max(inUse(s)/20, minHeadroom)
	if high := s.MemoryHighBytes; high > 0 && high < s.MemoryLimitBytes {
		spare += int64(float64(inUse(s)) * float64(s.MemoryLimitBytes-high) / float64(high))
	}
	return spare
}

func inUseText(s Stat) string {
	text := sizeText(roundUpMiB(inUse(s)))
	if s.SwappedBytes > 0 {
		text += ", " + sizeText(roundUpMiB(s.SwappedBytes)) + " of it swapped out"
	}
	if s.InheritedBytes > 0 {
		text += ", " + sizeText(roundUpMiB(s.InheritedBytes)) + " of it in the pod's memory-backed volumes"
	}
	return text
}

// FloorText explains the calculation of MemoryFloor, in whole MiB.
func FloorText(s Stat) string {
	used := roundUpMiB(inUse(s))
	spare := roundUpMiB(headroom(s))
	return fmt.Sprintf("%s in use + %s headroom = %s, the current minimum memory limit", inUseText(s), sizeText(spare),
		sizeText(used+spare))
}

// CheckMemory rejects a memory limit below MemoryFloor. With such a limit, the kernel may kill the
// database (cgroup v2), or evict its page cache and then fail the write (v1). Raising the limit or
// removing it (0) is always allowed. force skips the check.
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
	return units.FormatBytes(float64(n), nil)
}

func roundUpMiB(n int64) int64 {
	const mib = 1 << 20
	if n > math.MaxInt64-mib {
		return n
	}
	return (n + mib - 1) / mib * mib
}
