package injector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/chaos"
)

func TestASecondFaultOfTheSameFamilyIsRefused(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a := f.agent(t)
	a.faults.faults["first"] = &activeFault{
		Fault: state.Fault{UID: "first", Kind: "freeze", Instance: in.ID, Phase: state.FaultActive, Deadline: time.Now().Add(time.Minute)},
	}
	_, _, err := a.faults.Start(t.Context(), chaos.Spec{UID: "second", Kind: "freeze", Instance: "orders", Duration: time.Second},
		Options{})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "first")
	delete(a.faults.faults, "first")
}

func TestTwoAgentsDoNotBreakOneInstance(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	f.AddInstance(t, "/db/ledger", "ledger")
	first, _ := leased(t, f)
	second := f.agentIn(t, t.TempDir())
	done := &nothing{}
	second.faults.executor = executor.New(map[change.Class]change.Handler{change.IO: done}, second.journal)
	second.tick(t.Context())

	start := func(a *testAgent, uid, instance, operations string, o Options) error {
		_, _, err := a.faults.Start(t.Context(), chaos.Spec{
			UID: uid, Kind: "io-error", Instance: instance, Duration: time.Minute, Params: map[string]string{"operations": operations},
		}, o)
		return err
	}
	require.NoError(t, start(second, "tried", "orders", "read", Options{DryRun: true}))
	require.NoError(t, start(first, "reads", "orders", "read", Options{}), "a dry run keeps no lock")
	require.NoError(t, start(first, "writes", "orders", "write", Options{}))
	for _, uid := range []string{"reads", "writes"} {
		for _, o := range []Options{{DryRun: true}, {}} {
			err := start(second, "rival", "orders", "read", o)
			require.ErrorIs(t, err, reject.ErrRefused)
			require.ErrorContains(t, err, `another agent has a fault on instance "/db/orders"`)
		}
		require.Zero(t, done.applied)
		_, err := first.faults.Stop(uid)
		require.NoError(t, err)
	}
	require.NoError(t, start(second, "rival", "orders", "read", Options{}))
	require.NoError(t, start(first, "beside", "ledger", "read", Options{}))
}

func TestAFaultThatNeedsNoCgroupDoesWithoutItsLock(t *testing.T) {
	f := newFixture(t)
	in := f.AddInstance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	unopened := &activeFault{target: *in}
	unopened.target.Cgroup.Version = 1
	unopened.target.Cgroup.Paths = nil
	_, err := a.host.Open(&unopened.target)
	require.Error(t, err)
	require.NoError(t, a.faults.lockCgroup(unopened))
	require.Nil(t, unopened.lock)
}
