package main

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// maxProcs bounds GOMAXPROCS. The pod has no CPU limit, so each garbage collection would otherwise wake threads
	// on all CPUs of the node, including those of pinned databases.
	maxProcs = 4
	// gcPercent is half of Go's default. It trades a few millicores for a quarter of the heap.
	gcPercent = 50
	// reservePercent of the memory limit is left for the executable, helper processes and kernel objects.
	reservePercent = 15
	// tuneInterval is how often the memory limit is updated. Maps are loaded later, and a pod can be resized.
	tuneInterval = 30 * time.Second
)

// tuneRuntime configures the Go runtime until ctx ends. GOMAXPROCS, GOGC and GOMEMLIMIT take precedence.
func tuneRuntime(ctx context.Context, cgroupRoot string, log *slog.Logger) {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) > maxProcs {
		runtime.GOMAXPROCS(maxProcs)
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	for {
		limit, err := cgroup.OwnMemoryLimit(cgroupRoot)
		if err != nil {
			log.Warn("cannot read the agent's memory limit; set GOMEMLIMIT if it has one", "component", "agent", "err", err)
			return
		}
		debug.SetMemoryLimit(goMemoryLimit(limit, mapBytes("/proc/self")))
		select {
		case <-ctx.Done():
			return
		case <-time.After(tuneInterval):
		}
	}
}

// goMemoryLimit returns what BPF maps and the reserve leave of a cgroup's limit. It has a minimum, because maps are not
// charged to the cgroup before Linux 5.11, and can then exceed its limit.
func goMemoryLimit(cgroupLimit, maps int64) int64 {
	if cgroupLimit == 0 {
		return math.MaxInt64
	}
	return max(cgroupLimit/4, cgroupLimit-cgroupLimit/100*reservePercent-maps)
}

// mapBytes returns the size of the BPF maps that a process has open (bpf_map_show_fdinfo in kernel/bpf/syscall.c).
// process is its directory in procfs.
func mapBytes(process string) (total int64) {
	descriptors, _ := os.ReadDir(process + "/fd") // without them, the reserve has to cover the maps
	seen := map[int64]bool{}
	for _, fd := range descriptors {
		link, _ := os.Readlink(process + "/fd/" + fd.Name()) // empty if the descriptor was closed
		if link != "anon_inode:bpf-map" {
			continue // most are cgroup files, ten for each instance
		}

		info, _ := os.ReadFile(process + "/fdinfo/" + fd.Name()) // empty if it was closed since
		field := func(key string) int64 {
			_, rest, _ := strings.Cut(string(info), "\n"+key+":\t")
			value, _, _ := strings.Cut(rest, "\n")
			n, _ := strconv.ParseInt(value, 10, 64)
			return n
		}
		if id := field("map_id"); id != 0 && !seen[id] {
			seen[id] = true
			total += field("memlock")
		}
	}
	return total
}
