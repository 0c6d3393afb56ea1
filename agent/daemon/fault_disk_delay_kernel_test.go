//go:build kernel

package daemon

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// The volume of an instance is delayed, and is afterwards what it was.
func TestADelayedVolumeGetsItsTableBack(t *testing.T) {
	a, in := tangible(t)
	v := dbserver.NewVolume(t, "data")
	in.DataDir = v.Mount
	in.DataDevice = state.Device{Major: v.Major, Minor: v.Minor}
	a.capabilities = append(a.capabilities, state.Capability{Name: "disk-delay", OK: true})
	a.tick(t.Context())
	before := v.Table(t)
	spec := chaos.Spec{UID: "1", Kind: "disk-delay", Instance: "orders", Duration: time.Minute, Params: map[string]string{"delay": "20ms"}}
	_, changes, err := a.StartFault(t.Context(), spec, injector.Options{DryRun: true})
	require.NoError(t, err)
	require.Len(t, changes, 1)
	require.Equal(t, before, v.Table(t), "a dry run changes nothing")
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.NotEqual(t, before, v.Table(t))
	dbserver.Run(t, "dd", "if=/dev/zero", "of="+v.Mount+"/file", "bs=4k", "count=4", "oflag=dsync")
	ended, err := a.StopFault("1")
	require.NoError(t, err)
	require.True(t, ended.Verified, ended.Err)
	require.Empty(t, ended.Residue)
	require.Positive(t, ended.Hits)
	require.Equal(t, before, v.Table(t))

	// The next agent has nothing but what this one has on its disk.
	spec.UID = "2"
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.NotEqual(t, before, v.Table(t))
	cfg := a.cfg
	cfg.StateDir = t.TempDir()
	require.NoError(t, os.CopyFS(cfg.StateDir, os.DirFS(a.cfg.StateDir)))
	next, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(next.Close)
	require.Equal(t, before, v.Table(t))
	require.True(t, next.faultNamed(t, "2").Verified)
}
