package resize

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
)

func TestMemoryStepsDependOnTheEngine(t *testing.T) {
	for engine, want := range map[state.Engine][]int64{state.TiDB: {871, 741, 700}, state.PostgreSQL: {700}} {
		c := &carried{fixture: newFixture(t), t: t, now: time.Now()}
		c.AddInstance(t, "/db/orders", "orders").Engine = engine
		c.Files.Write = fakecgroup.Write
		c.start()
		var prepared []int64
		c.a.fit = func(_ context.Context, _ string, f Fit, _ FitOptions) (*Fitting, error) {
			prepared = append(prepared, f.MemoryBytes>>20)
			return &Fitting{Done: true}, nil
		}
		_, err := c.ask(Spec{Size: cgroup.Size{MemoryBytes: new(int64(700 << 20))}})
		require.NoError(t, err)
		require.Equal(t, crdtypes.TargetVerified, c.carry().State)
		require.Equal(t, want, prepared, engine)
	}
}

func TestStepWaitsForTheServerWithoutALogin(t *testing.T) {
	ft := newCarried(t).a.fitter
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	await := func(engine state.Engine, limit int64, lowered time.Duration) error {
		ft.memoryLowered = func(string) time.Time { return time.Now().Add(-lowered) }
		return ft.awaitFollowed(ctx, &fitAttempt{want: Fit{MemoryBytes: limit}}, &state.Instance{Engine: engine}, 2<<30)
	}
	require.ErrorIs(t, await(state.TiDB, 1<<30, time.Second), context.Canceled)
	require.NoError(t, await(state.TiDB, 1<<30, 91*time.Second))
	require.NoError(t, await(state.TiDB, 3<<30, time.Second))
	require.NoError(t, await(state.MySQL, 1<<30, time.Second))
}
