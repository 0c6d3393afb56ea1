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

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	// maxProcs bounds GOMAXPROCS. The pod has no CPU limit, so each garbage collection would otherwise wake threads
	// on all CPUs of the node, including those of pinned databases.
	maxProcs = 4
	// reservePercent of the memory limit is left for the executable, helper processes and kernel objects.
	reservePercent = 15
	// tuneInterval is how often the memory limit is updated. Maps are loaded later, and a pod can be resized.
	tuneInterval = 30 * time.Second
)

// tuneRuntime configures the Go runtime until ctx ends. GOMAXPROCS and GOMEMLIMIT take precedence.
func tuneRuntime(ctx context.Context, cgroupRoot string, log *slog.Logger) {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) > maxProcs {
		runtime.GOMAXPROCS(maxProcs)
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
		debug.SetMemoryLimit(goMemoryLimit(limit, mapBytes("/proc/self/fdinfo", anonymousDescriptors())))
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

// anonymousDescriptors lists the agent's descriptors that belong to no file, such as BPF maps. Most others are cgroup
// files, ten for each instance.
func anonymousDescriptors() (anonymous []string) {
	dir, err := os.Open("/proc/self/fd")
	if err != nil {
		return nil // the reserve has to cover the maps
	}
	defer dir.Close()

	names, _ := dir.Readdirnames(0) // likewise for those after an error
	for _, name := range names {
		fd, _ := strconv.Atoi(name) // all names are numbers

		// Unlike fstatfs, this does not wait for the server of a network file system.
		var st unix.Statx_t
		err := unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE, &st)
		if err == nil && st.Mode&unix.S_IFMT == 0 {
			anonymous = append(anonymous, name)
		}
	}
	return anonymous
}

// mapBytes returns the size of the BPF maps among some descriptors (bpf_map_show_fdinfo in kernel/bpf/syscall.c).
// fdinfo is that directory of their process.
func mapBytes(fdinfo string, descriptors []string) (total int64) {
	seen := map[int64]bool{}
	for _, fd := range descriptors {
		info, _ := safefile.ReadKernelFile(fdinfo + "/" + fd) // empty if it was closed since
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
