package clockfault

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestAnOldRedisKeepsItsClock(t *testing.T) {
	l := kerneltest.NewLibrary()
	l.Symbols[1].Name = uint32(len(l.Names))
	l.Names = l.Names + "aeMain\x00"
	_, err := timeStub(l.File(nil))
	require.ErrorContains(t, err, "a Redis before 6.2")
}

func TestAServerWithTooManyProcessesKeepsItsClock(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(root+"/7/task/7", 0o755))
	require.NoError(t, os.WriteFile(root+"/7/stat", []byte("7 (postgres) S"+strings.Repeat(" 5", 30)), 0o644))
	require.NoError(t, os.WriteFile(root+"/7/status", []byte("Name:\tpostgres\nSeccomp:\t0\n"), 0o644))
	has := func(n int) {
		require.NoError(t, os.WriteFile(root+"/7/task/7/children", []byte(strings.Repeat("8 ", n-1)), 0o644))
	}
	f := NewClockFaults(root)
	r := change.ClockRule{PID: 7, Started: 5}
	has(maxSkewedProcesses + 1)
	require.ErrorContains(t, f.Check(r), "the server has 251 processes")
	require.NoError(t, f.Crowded(r))
	has(2*maxSkewedProcesses + 1)
	require.ErrorContains(t, f.Crowded(r), "the server has 501 processes")
}

func TestAnOffsetHasNoNegativeMicroseconds(t *testing.T) {
	for offset, want := range map[time.Duration][2]int64{
		time.Hour: {3600, 0}, -time.Hour: {-3600, 0}, 1500 * time.Millisecond: {1, 500_000}, -time.Millisecond: {-1, 999_000},
	} {
		rule := encodeSkew(change.ClockRule{Offset: offset})
		require.Equal(t, want, [2]int64{rule.Seconds, rule.Microseconds}, offset)
	}
}
