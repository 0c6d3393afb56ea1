package fakenode

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// AnonymousBytes returns the anonymous memory that the processes of a real cgroup have on a NUMA node. It counts their
// pages, because memory.numa_stat on Linux 5.10 is off by up to 32 pages per CPU.
func AnonymousBytes(t testing.TB, cgroup string, node int) int64 {
	t.Helper()
	var pages int64
	for _, pid := range strings.Fields(Read(t, filepath.Join(cgroup, "cgroup.procs"))) {
		maps, _ := os.ReadFile(filepath.Join("/proc", pid, "numa_maps")) // a process that has exited has no pages
		for line := range strings.Lines(string(maps)) {
			pages += anonymousPages(t, line, node)
		}
	}
	return pages * int64(os.Getpagesize())
}

// anonymousPages returns the pages that a line of numa_maps has on a node. It returns 0 if the mapping also has pages
// of a file, because the line does not say which pages are where.
func anonymousPages(t testing.TB, line string, node int) int64 {
	t.Helper()
	var anonymous, all, there int64
	for _, field := range strings.Fields(line) {
		key, text, _ := strings.Cut(field, "=")
		if key != "anon" && !strings.HasPrefix(key, "N") {
			continue
		}

		n, err := strconv.ParseInt(text, 10, 64)
		require.NoError(t, err)
		if key == "anon" {
			anonymous = n
			continue
		}

		all += n
		if key == "N"+strconv.Itoa(node) {
			there = n
		}
	}

	if anonymous != all {
		return 0
	}
	return there
}
