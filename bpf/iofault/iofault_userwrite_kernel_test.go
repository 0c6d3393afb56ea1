//go:build kernel

package iofault

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/clockfault"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// The kernels of the test machine log each program with the helper. Linux 6.13 removed the warning.
func TestOnlyFaultsLoadProgramsThatWriteUserMemory(t *testing.T) {
	const warning = "bpf_probe_write_user"
	log := dbserver.KernelLog(t)
	for _, feature := range []kernel.Feature{ProbeReads(t.Context()), clockfault.ProbeClock(t.Context())} {
		require.True(t, feature.OK, "%s: %s", feature.Name, feature.Detail)
	}
	f, err := OpenIOFaults()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	// No cgroup has this ID, so the rules affect nothing.
	failing := change.IORule{CgroupID: 1 << 60, Major: 1, Write: true, Errno: 5, PPM: 1, Deadline: kernel.BootTime() + time.Hour}
	require.NoError(t, f.Set("failing", failing))
	require.NotContains(t, log(), warning)

	writers := func() (n int) {
		for name := range f.links {
			if strings.HasPrefix(name, "on_exit_") {
				n++
			}
		}
		return n
	}
	require.Zero(t, writers())
	corrupting := failing
	corrupting.Place = 1
	corrupting.Write = false
	corrupting.Errno = 0
	corrupting.Alter = true
	corrupting.Inode = 2
	require.NoError(t, f.Set("corrupting", corrupting))
	require.Equal(t, 2, writers())
	require.NoError(t, f.Clear("corrupting"))
	require.Zero(t, writers(), "they must not outlive their fault")
	require.Len(t, f.links, 1, "the other fault continues")

	// The warning is rate-limited, so one load might not be logged.
	tryClock := func() error { return new(clockfault.ClockFaults).Try() }
	for name, try := range map[string]func() error{"reads": TryAlteredReads, "clock": tryClock} {
		log()
		for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(log(), warning); time.Sleep(time.Second) {
			require.True(t, time.Now().Before(deadline), "the kernel logs no warning for %s", name)
			require.NoError(t, try(), name)
		}
	}
}
