package fakecgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestMemoryLimitWrites has 400 MiB in use and 1 GiB charged, and limits for which the
// kernel was seen to do the same.
func TestMemoryLimitWrites(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		file, value      string
		err              error
		limit            string
		charged, killed  int64
		usage, processes string
	}{
		"version 2, above what is charged": {
			file:      "memory.max",
			value:     "2147483648",
			limit:     "2147483648",
			usage:     "memory.current",
			charged:   1024 * mib,
			processes: "7",
		},
		"version 2, into page cache": {
			file:      "memory.max",
			value:     "536870912",
			limit:     "536870912",
			usage:     "memory.current",
			charged:   456 * mib,
			processes: "7",
		},
		"version 2, into what is in use": {
			file:    "memory.max",
			value:   "268435456",
			limit:   "268435456",
			usage:   "memory.current",
			charged: 128 * mib,
			killed:  1,
		},
		"version 2, in version 1's words": {
			file:      "memory.max",
			value:     "-1",
			err:       unix.EINVAL,
			limit:     "max",
			usage:     "memory.current",
			charged:   1024 * mib,
			processes: "7",
		},
		"version 1, into page cache": {
			file:      "memory.limit_in_bytes",
			value:     "536870912",
			limit:     "536870912",
			usage:     "memory.usage_in_bytes",
			charged:   512 * mib,
			processes: "7",
		},
		"version 1, into what is in use": {
			file:      "memory.limit_in_bytes",
			value:     "268435456",
			err:       unix.EBUSY,
			limit:     "max",
			usage:     "memory.usage_in_bytes",
			charged:   400 * mib,
			processes: "7",
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for file, text := range map[string]string{
				c.file:          "max",
				c.usage:         "1073741824",
				"memory.stat":   "anon 419430400\ntotal_rss 419430400",
				"memory.events": "oom 0\noom_kill 0",
				"cgroup.procs":  "7",
			} {
				require.NoError(t, put(dir, file, text))
			}

			f, err := os.OpenFile(filepath.Join(dir, c.file), os.O_WRONLY, 0)
			require.NoError(t, err)
			defer f.Close()
			require.ErrorIs(t, Write(int(f.Fd()), c.file, c.value), c.err)
			require.Equal(t, c.limit, read(dir, c.file))
			require.Equal(t, c.charged, number(dir, c.usage))
			require.Equal(t, c.killed, keys(dir, "memory.events")["oom_kill"])
			require.Equal(t, c.processes, read(dir, "cgroup.procs"))
		})
	}
}
