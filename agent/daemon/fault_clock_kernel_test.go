//go:build kernel

package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestPostgresHasAWrongClockUntilTheFaultOrTheServerEnds(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	a, in := tangible(t)
	in.Cgroup = state.Cgroup{Version: 2, Path: "/" + filepath.Base(db.Cgroup), ID: dbserver.CgroupID(t, db.Cgroup)}
	a.capabilities = append(a.capabilities, state.Capability{Name: "clock-skew", OK: true})
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(kernel.Lease / 3) {
			_ = a.handlers.Of(change.Clock).(injector.Renewer).Renew(time.Minute) // a lost lease fails the test below
		}
	}()
	spec := chaos.Spec{
		UID:      "1",
		Kind:     "clock-skew",
		Instance: "orders",
		Duration: time.Minute,
		Params:   map[string]string{"accept": "damage", "offset": "10m"},
	}
	serverIs := func(pid int) {
		started, err := proc.Started("/proc", pid)
		require.NoError(t, err)
		in.MainPID = pid
		in.MainStarted = started
		a.tick(t.Context())
	}
	ahead := func() bool {
		c := dbserver.DialPostgres(t, "tcp4", db.Address())
		defer c.Close()
		return slices.Contains(c.Query(fmt.Sprintf("SELECT WHERE now() > to_timestamp(%d)",
			time.Now().Add(5*time.Minute).Unix())).Types, 'D')
	}

	serverIs(os.Getpid())
	_, _, err := a.StartFault(t.Context(), spec, injector.Options{DryRun: true})
	require.ErrorIs(t, err, reject.ErrRefused, "a program in Go")

	serverIs(slices.Min(dbserver.PIDs(t, db.Cgroup)))
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{DryRun: true})
	require.NoError(t, err)
	require.False(t, ahead())
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.True(t, ahead())
	f, err := a.StopFault("1")
	require.NoError(t, err)
	require.False(t, ahead())
	require.NotZero(t, f.Hits)
	require.True(t, f.Verified, f.Err)
	require.Empty(t, f.Residue)

	spec.UID = "2"
	_, _, err = a.StartFault(t.Context(), spec, injector.Options{})
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(in.MainPID, syscall.SIGINT))
	require.Eventually(t, func() bool { return len(a.faults.Unfinished()) == 0 }, 45*time.Second, 100*time.Millisecond,
		"it would have no effect on the next server")
	require.True(t, a.faultNamed(t, "2").Verified)
}
