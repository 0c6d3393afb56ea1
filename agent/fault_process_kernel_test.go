//go:build kernel

package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/internal/fault"
	"github.com/mooring-dev/mooring/agent/internal/reject"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/bpf/kerneltest"
	"github.com/mooring-dev/mooring/chaos"
)

// A checkpoint waits for the one process that makes it, and nobody else does.
func TestOneProcessOfPostgresHangs(t *testing.T) {
	db := kerneltest.Postgres(t, kerneltest.Dir(t), kerneltest.Port(t), kerneltest.Cgroup(t))
	a, in := tangible(t)
	in.Cgroup = state.Cgroup{Version: 2, Path: "/" + filepath.Base(db.Cgroup), ID: kerneltest.CgroupID(t, db.Cgroup)}
	a.capabilities = append(a.capabilities, state.Capability{Name: "process-kill", OK: true})
	a.tick(t.Context())
	spec := chaos.Spec{UID: "1", Kind: "process-hang", Instance: "orders", Duration: time.Minute, Params: map[string]string{"process": "archiver"}}
	_, _, err := a.StartFault(t.Context(), spec, fault.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, `"postgres: logical replication launcher"`)
	spec.Params["process"] = "postgres"
	_, changes, err := a.StartFault(t.Context(), spec, fault.Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, changes[0], `("postgres")`, "its first process alone is called that")

	client, asks := kerneltest.DialPostgres(t, "tcp4", db.Address()), kerneltest.DialPostgres(t, "tcp4", db.Address())
	waits := func() bool {
		r := asks.Query("SELECT 1 FROM pg_stat_activity WHERE query = 'CHECKPOINT' AND wait_event = 'CheckpointStart'")
		return slices.Contains(r.Types, 'D')
	}
	spec.Params["process"] = "checkpointer"
	_, changes, err = a.StartFault(t.Context(), spec, fault.Options{})
	require.NoError(t, err)
	require.Contains(t, changes[0], `"postgres: checkpointer"`)
	client.Start(kerneltest.Message('Q', "CHECKPOINT\x00"))
	require.Eventually(t, waits, time.Minute, 10*time.Millisecond)
	time.Sleep(2 * time.Second)
	require.True(t, waits())
	f, err := a.StopFault("1")
	require.NoError(t, err)
	require.True(t, f.Verified, f.Err)
	require.Empty(t, f.Residue)
	require.False(t, client.Receive().Error)

	// The next agent has nothing but what this one has on its disk.
	spec.UID = "2"
	_, _, err = a.StartFault(t.Context(), spec, fault.Options{})
	require.NoError(t, err)
	cfg := a.cfg
	cfg.StateDir = t.TempDir()
	require.NoError(t, os.CopyFS(cfg.StateDir, os.DirFS(a.cfg.StateDir)))
	next, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(next.Close)
	require.True(t, next.faultNamed(t, "2").Verified)
	require.False(t, client.Query("CHECKPOINT").Error)
}
