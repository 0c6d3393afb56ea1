package agent

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/change"
	"github.com/mooring-dev/mooring/chaos"
)

func TestTwoAgentsDoNotBreakOneInstance(t *testing.T) {
	f := newFixture(t)
	f.instance(t, "/db/orders", "orders")
	f.instance(t, "/db/ledger", "ledger")
	first, _ := leased(t, f)
	cfg := first.cfg
	cfg.StateDir = t.TempDir()
	second, err := newWith(cfg, slog.New(slog.DiscardHandler), f.files)
	require.NoError(t, err)
	t.Cleanup(second.Close)
	done := &nothing{}
	second.source, second.capabilities = f, first.capabilities
	second.breaker = change.NewExecutor(map[change.Class]change.Handler{change.IO: done}, second.journal)
	second.tick(t.Context())

	start := func(a *Agent, uid, instance, operations string, o FaultOptions) error {
		_, _, err := a.StartFault(t.Context(), chaos.Spec{
			UID: uid, Kind: "io-error", Instance: instance, Duration: time.Minute, Params: map[string]string{"operations": operations},
		}, o)
		return err
	}
	require.NoError(t, start(second, "tried", "orders", "read", FaultOptions{DryRun: true}))
	require.NoError(t, start(first, "reads", "orders", "read", FaultOptions{}), "a dry run keeps no lock")
	require.NoError(t, start(first, "writes", "orders", "write", FaultOptions{}))
	for _, uid := range []string{"reads", "writes"} {
		for _, o := range []FaultOptions{{DryRun: true}, {}} {
			err := start(second, "rival", "orders", "read", o)
			require.ErrorIs(t, err, ErrRefused)
			require.ErrorContains(t, err, `another agent has a fault on instance "/db/orders"`)
		}
		require.Zero(t, done.applied)
		_, err := first.StopFault(uid)
		require.NoError(t, err)
	}
	require.NoError(t, start(second, "rival", "orders", "read", FaultOptions{}))
	require.NoError(t, start(first, "beside", "ledger", "read", FaultOptions{}))
}

func TestAFaultThatNeedsNoCgroupDoesWithoutItsLock(t *testing.T) {
	f := newFixture(t)
	in := f.instance(t, "/db/orders", "orders")
	a, _ := leased(t, f)
	unopened := &fault{on: *in}
	unopened.on.Cgroup.Version, unopened.on.Cgroup.Paths = 1, nil
	_, err := a.open(&unopened.on)
	require.Error(t, err)
	require.NoError(t, a.exclude(unopened))
	require.Nil(t, unopened.lock)
}
