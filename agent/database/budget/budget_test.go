package budget

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func budgetOf(in *state.InstanceStatus) *Budget {
	return New(func() *state.InstanceStatus { return in })
}

func TestPacedWorkTakesATenthOfACPUOrOfTheLimit(t *testing.T) {
	for millicores, want := range map[int64]time.Duration{0: 10 * time.Second, 8000: 10 * time.Second, 250: 40 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			b := budgetOf(&state.InstanceStatus{Resources: state.Resources{CPUMillicores: millicores}})
			start := time.Now()
			for range 100 {
				b.Spend(10 * time.Millisecond)
				require.NoError(t, b.Afford(time.Second), "it leaves the burst to plans")
				require.NoError(t, b.Wait(t.Context(), Burst))
			}
			require.Equal(t, want, time.Since(start))
		})
	}
}

func TestTimeThatIsSpentIsDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budgetOf(&state.InstanceStatus{})
		time.Sleep(time.Hour)
		require.ErrorIs(t, b.Afford(Burst+time.Millisecond), errTime, "idle time does not add up")

		b.Spend(Burst + time.Second)
		require.ErrorIs(t, b.Afford(0), errTime)
		require.NoError(t, b.Continue())

		ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
		defer cancel()
		require.ErrorIs(t, b.Wait(ctx, 0), errTime)
		require.NoError(t, ctx.Err(), "it must not wait in vain")

		b.Spend(overdraft)
		require.ErrorIs(t, b.Continue(), errTime)
	})
}

func TestMemoryAndLocksFollowTheLimitAndWhatIsFree(t *testing.T) {
	in := &state.InstanceStatus{}
	b := budgetOf(in)
	require.EqualValues(t, unlimitedMemory, b.Memory())

	in.Resources.MemoryLimitBytes = 1000 << 20
	require.EqualValues(t, 20<<20, b.Memory())
	require.EqualValues(t, 250<<20, b.Headroom())
	in.Resources.MemoryInUseBytes = 960 << 20
	require.EqualValues(t, 10<<20, b.Memory())
	require.NoError(t, b.Continue())

	in.Resources.MemoryInUseBytes = 990 << 20
	require.ErrorContains(t, b.Continue(), "free memory")
	_, err := b.Connect(t.Context())
	require.ErrorContains(t, err, "free memory")

	require.EqualValues(t, 512, Locks(6400, 100))
	require.EqualValues(t, 100, Locks(6400, 6000))
	require.Zero(t, Locks(6400, 7000))
}

func TestTheLastConnectionsAreLeftToClients(t *testing.T) {
	count := []state.Supply{{Kind: state.SupplyConnections, Used: 14, Limit: 17}}
	b := budgetOf(&state.InstanceStatus{Active: &state.Active{Supplies: count}})
	release, err := b.Connect(t.Context())
	require.NoError(t, err)
	_, err = b.Connect(t.Context())
	require.ErrorContains(t, err, "14 of the server's 17 connections", "the first one is not counted yet")

	release()
	_, err = b.Connect(t.Context())
	require.NoError(t, err)
	require.NoError(t, b.Continue())
	count[0].Used = 17
	require.ErrorContains(t, b.Continue(), "17 of the server's 17 connections")
}

func TestALoginWaitsForTheFirstCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counted := time.Now().Add(time.Second)
		ledger := Ledger{Latest: func() *state.Snapshot {
			in := state.InstanceStatus{Instance: state.Instance{ID: "db"}, Active: &state.Active{}}
			if time.Now().After(counted) {
				in.Active.Supplies = []state.Supply{{Kind: state.SupplyConnections, Used: 16, Limit: 17}}
			}
			return &state.Snapshot{Instances: []state.InstanceStatus{in}}
		}}
		b := ledger.Of("db")
		_, err := b.Connect(t.Context())
		require.ErrorContains(t, err, "16 of the server's 17 connections")

		_, err = ledger.Of("gone").Connect(t.Context())
		require.ErrorIs(t, err, errUnmeasured)
		require.Same(t, b, ledger.Of("db"))
	})
}
