//go:build kernel

package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// TestSeveralNetworkFaultsEndOneByOne has them on one instance, each with its own end.
func TestSeveralNetworkFaultsEndOneByOne(t *testing.T) {
	a, in := tangible(t)
	before := traces(t, in)
	together := map[string]string{
		"replica":   "net-delay delay=100ms peers=10.0.0.7",
		"statement": "statement-error statement=commit",
		"all":       "net-loss percent=1 direction=both",
		"names":     "dns-error",
	}
	for _, uid := range []string{"replica", "statement", "all", "names"} {
		require.NoError(t, a.breakAs(t, uid, together[uid]))
	}
	require.ErrorContains(t, a.breakAs(t, "again", "net-bandwidth rate=1Mi"),
		`already has fault "replica" (net-delay) for the same packets`)
	require.ErrorContains(t, a.breakAs(t, "fifth", "net-reset"), "maximum of 4 concurrent faults like net-reset")

	for _, uid := range []string{"statement", "replica", "names", "all"} {
		f, err := a.StopFault(uid)
		require.NoError(t, err)
		require.True(t, f.Verified, f.Err)
		require.Empty(t, f.Residue)
		delete(together, uid)
		for other := range together {
			require.Equal(t, state.FaultActive, a.faultNamed(t, other).Phase)
		}
	}
	require.Equal(t, before, traces(t, in))
}

// TestALogIsFullWhileReadsFail has two faults on the files of one volume.
func TestALogIsFullWhileReadsFail(t *testing.T) {
	a, in := tangible(t)
	file := filepath.Join(in.DataDir, "folder/table")
	require.NoError(t, os.WriteFile(file, []byte("rows"), 0o600))
	require.NoError(t, a.breakAs(t, "log", "disk-full path=base"))
	require.NoError(t, a.breakAs(t, "reads", "io-error operations=read"))
	require.ErrorContains(t, a.breakAs(t, "again", "io-error path=base/1"), `already has fault "log" (disk-full) for the same files`)
	a.requireReadFails(t, file)
	for _, uid := range []string{"reads", "log"} {
		f, err := a.StopFault(uid)
		require.NoError(t, err)
		require.True(t, f.Verified, f.Err)
		require.Empty(t, f.Residue)
		require.NoError(t, readIn(t, heldDir, file))
	}
}

// TestALimitDoesNotWaitForTheHooksOfFiles ends one while the programs of another fault are still to be detached.
func TestALimitDoesNotWaitForTheHooksOfFiles(t *testing.T) {
	a, in := tangible(t)
	file := filepath.Join(in.DataDir, "folder/table")
	require.NoError(t, os.WriteFile(file, []byte("rows"), 0o600))
	before := traces(t, in)
	require.NoError(t, a.breakAs(t, "reads", "io-error operations=read"))
	require.NoError(t, a.breakAs(t, "limit", "cpu-throttle cpu=0.5"))
	a.requireReadFails(t, file)

	drain := a.faults.Deactivate("reads")
	require.NoError(t, readIn(t, heldDir, file), "the fault is over before anything slow is done")
	limit, err := a.StopFault("limit")
	require.NoError(t, err)
	require.True(t, limit.Verified, limit.Err)
	drain()

	reads, err := a.StopFault("reads")
	require.NoError(t, err)
	require.True(t, reads.Verified, reads.Err)
	require.NotZero(t, reads.Hits, "they were read before the rule went")
	require.Equal(t, before, traces(t, in))
}

// TestCPUBurnUnderAThrottle has a limit lowered and used up at a time.
func TestCPUBurnUnderAThrottle(t *testing.T) {
	a, in := tangible(t)
	require.NoError(t, os.WriteFile(filepath.Join("/sys/fs/cgroup", in.Cgroup.Path, "cpu.max"), []byte("100000 100000"), 0))
	a.capabilities = append(a.capabilities, state.Capability{Name: "load", OK: true})
	a.tick(t.Context())
	before := traces(t, in)
	for _, order := range [][]string{{"throttle", "burn"}, {"burn", "throttle"}} {
		for _, kind := range order {
			text := map[string]string{"throttle": "cpu-throttle cpu=0.5", "burn": "cpu-burn"}[kind]
			require.NoError(t, a.breakAs(t, order[0]+kind, text))
		}

		require.Eventually(t, func() bool {
			return a.faultNamed(t, order[0]+"throttle").Hits > 0 && a.faultNamed(t, order[0]+"burn").Hits > 0
		}, time.Minute, 10*time.Millisecond)
		for _, kind := range order {
			f, err := a.StopFault(order[0] + kind)
			require.NoError(t, err)
			require.True(t, f.Verified, f.Err)
			require.Empty(t, f.Residue)
		}
		require.Equal(t, before, traces(t, in))
	}
}

// TestTheNextAgentEndsEachOfSeveralNetworkFaults starts one on what the first has on its disk.
func TestTheNextAgentEndsEachOfSeveralNetworkFaults(t *testing.T) {
	a, in := tangible(t)
	before := traces(t, in)
	require.NoError(t, a.breakAs(t, "replica", "net-delay delay=100ms peers=10.0.0.7"))
	require.NoError(t, a.breakAs(t, "all", "net-loss percent=1 direction=both"))
	require.NotEqual(t, before, traces(t, in))
	cfg := a.cfg
	cfg.StateDir = t.TempDir()
	require.NoError(t, os.CopyFS(cfg.StateDir, os.DirFS(a.cfg.StateDir)))
	next, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(next.Close)
	require.Equal(t, before, traces(t, in))
	for _, uid := range []string{"replica", "all"} {
		f := next.faultNamed(t, uid)
		require.Equal(t, state.FaultEnded, f.Phase)
		require.True(t, f.Verified, f.Err)
		require.Empty(t, f.Residue)
	}
}
