//go:build kernel

package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// A checkpoint waits for the one process that makes it, and nobody else does.
func TestOneProcessOfPostgresHangs(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	a, in := tangible(t)
	in.Cgroup = state.Cgroup{Version: 2, Path: "/" + filepath.Base(db.Cgroup), ID: dbserver.CgroupID(t, db.Cgroup)}
	a.capabilities = append(a.capabilities, state.Capability{Name: "process-kill", OK: true})
	a.tick(t.Context())
	spec := chaos.Spec{
		UID:      "1",
		Kind:     "process-hang",
		Instance: "orders",
		Duration: time.Minute,
		Params:   map[string]string{"process": "archiver"},
	}
	_, _, err := a.StartFault(t.Context(), spec, injector.Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, `"postgres: logical replication launcher"`)
	spec.Params["process"] = "postgres"
	_, changes, err := a.StartFault(t.Context(), spec, injector.Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, changes[0], `("postgres")`, "its first process alone is called that")

	client := dbserver.DialPostgres(t, "tcp4", db.Address())
	asks := dbserver.DialPostgres(t, "tcp4", db.Address())
	waits := func() bool {
		r := asks.Query("SELECT 1 FROM pg_stat_activity WHERE query = 'CHECKPOINT' AND wait_event = 'CheckpointStart'")
		return slices.Contains(r.Types, 'D')
	}
	spec.Params["process"] = "checkpointer"
	_, changes, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.Contains(t, changes[0], `"postgres: checkpointer"`)
	client.Start(dbserver.Message('Q', "CHECKPOINT\x00"))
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
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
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
