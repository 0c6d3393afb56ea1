//go:build kernel

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/agent/internal/fault"
	"github.com/mooring-dev/mooring/agent/internal/reject"
	"github.com/mooring-dev/mooring/agent/proc"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/bpf"
	"github.com/mooring-dev/mooring/bpf/kerneltest"
	"github.com/mooring-dev/mooring/chaos"
)

func TestPostgresHasAWrongClockUntilTheFaultOrTheServerEnds(t *testing.T) {
	db := kerneltest.Postgres(t, kerneltest.Dir(t), kerneltest.Port(t), kerneltest.Cgroup(t))
	a, in := tangible(t)
	in.Cgroup = state.Cgroup{Version: 2, Path: "/" + filepath.Base(db.Cgroup), ID: kerneltest.CgroupID(t, db.Cgroup)}
	a.capabilities = append(a.capabilities, state.Capability{Name: "clock-skew", OK: true})
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(bpf.Lease / 3) {
			_ = a.handlers.Of(change.Clock).(fault.Renewer).Renew(time.Minute) // a lost lease fails the test below
		}
	}()
	spec := chaos.Spec{UID: "1", Kind: "clock-skew", Instance: "orders", Duration: time.Minute, Params: map[string]string{"accept": "damage", "offset": "10m"}}
	serverIs := func(pid int) {
		started, err := proc.Started("/proc", pid)
		require.NoError(t, err)
		in.MainPID, in.MainStarted = pid, started
		a.tick(t.Context())
	}
	ahead := func() bool {
		c := kerneltest.DialPostgres(t, "tcp4", db.Address())
		defer c.Close()
		return slices.Contains(c.Query(fmt.Sprintf("SELECT WHERE now() > to_timestamp(%d)", time.Now().Add(5*time.Minute).Unix())).Types, 'D')
	}

	serverIs(os.Getpid())
	_, _, err := a.StartFault(t.Context(), spec, fault.Options{DryRun: true})
	require.ErrorIs(t, err, reject.ErrRefused, "a program in Go")

	serverIs(slices.Min(kerneltest.PIDs(t, db.Cgroup)))
	_, _, err = a.StartFault(t.Context(), spec, fault.Options{DryRun: true})
	require.NoError(t, err)
	require.False(t, ahead())
	_, _, err = a.StartFault(t.Context(), spec, fault.Options{})
	require.NoError(t, err)
	require.True(t, ahead())
	f, err := a.StopFault("1")
	require.NoError(t, err)
	require.False(t, ahead())
	require.NotZero(t, f.Hits)
	require.True(t, f.Verified, f.Err)
	require.Empty(t, f.Residue)

	spec.UID = "2"
	_, _, err = a.StartFault(t.Context(), spec, fault.Options{})
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(in.MainPID, syscall.SIGINT))
	require.Eventually(t, func() bool { return len(a.faults.Unfinished()) == 0 }, 45*time.Second, 100*time.Millisecond, "it would have no effect on the next server")
	require.True(t, a.faultNamed(t, "2").Verified)
}
