package kerneltest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// NewCgroup creates a cgroup until the end of the test and returns its directory.
func NewCgroup(t *testing.T, path string) string {
	t.Helper()
	dir := CgroupDir(path)
	require.NoError(t, CreateCgroup(dir))
	t.Cleanup(func() { require.NoError(t, RemoveCgroup(dir)) })
	return dir
}

// SleepUntil sleeps to a time of the boot clock.
func SleepUntil(t *testing.T, at time.Duration) {
	t.Helper()
	ts := unix.NsecToTimespec(int64(at))
	for unix.ClockNanosleep(unix.CLOCK_BOOTTIME, unix.TIMER_ABSTIME, &ts, nil) == unix.EINTR {
	}

	require.NoError(t, unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts))
	require.GreaterOrEqual(t, time.Duration(ts.Nano()), at)
}
