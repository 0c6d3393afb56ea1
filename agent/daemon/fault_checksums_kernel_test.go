//go:build kernel

package daemon

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// A PostgreSQL server that reads its tables with a wrong byte notices, and has lost
// nothing afterwards.
func TestPostgresNoticesCorruptReads(t *testing.T) {
	dir := dbserver.Dir(t)
	group := dbserver.Cgroup(t)
	db := dbserver.Postgres(t, dir, dbserver.Port(t), group)
	in := state.Instance{
		ID:      "orders",
		Name:    "orders",
		Engine:  state.PostgreSQL,
		MainPID: slices.Min(dbserver.PIDs(t, group)),
		DataDir: filepath.Join(dir, "postgres"),
		Cgroup:  state.Cgroup{Version: 2, Path: "/" + filepath.Base(group), ID: dbserver.CgroupID(t, group)},
	}
	var st unix.Stat_t
	require.NoError(t, unix.Stat(in.DataDir, &st))
	in.DataDevice = state.Device{Major: unix.Major(st.Dev), Minor: unix.Minor(st.Dev)}

	cfg := Default()
	cfg.NodeName = "n1"
	cfg.Probe = "off"
	cfg.StateDir = t.TempDir()
	a, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	f := &fixture{}
	f.Result.Instances = []state.Instance{in}
	a.discoverFrom(f)
	a.capabilities = []state.Capability{{Name: "disk-corruption", OK: true}}
	a.tick(t.Context())

	client := dbserver.DialPostgres(t, "tcp4", db.Address())
	// A table that is larger than all of its buffers has to be read each time.
	require.False(t, client.Query("CREATE TABLE big AS SELECT n, repeat('x', 1000) FROM generate_series(1, 40000) n; CHECKPOINT").Error)
	const all = "SELECT count(*) FROM big"
	require.False(t, client.Query(all).Error)
	spec := chaos.Spec{
		UID: "1", Kind: "disk-corruption", Instance: "orders", Duration: time.Minute,
		Params: map[string]string{"accept": "damage", "percent": "100"},
	}
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.NoError(t, a.handlers.Of(change.IO).(injector.Renewer).Renew(time.Minute)) // nobody renews leases here
	require.True(t, client.Query(all).Error, "a page with a wrong byte is no page")
	ended, err := a.StopFault("1")
	require.NoError(t, err)
	require.Positive(t, ended.Hits)
	require.True(t, ended.Verified, ended.Err)
	require.Empty(t, ended.Residue)
	require.False(t, client.Query(all).Error)
}
