package placement

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/numa"
)

// attended is an instance with clients, of which only moves and history are looked at.
type attended struct {
	a     *reporter
	in    state.Instance
	count uint64
	took  map[int]uint64
}

func newAttended() *attended {
	return &attended{
		a:    &reporter{migrations: newMigrations(newAssignments()), trends: trendbook.NewBook()},
		in:   state.Instance{ID: "orders", Cgroup: state.Cgroup{ID: 7}},
		took: map[int]uint64{},
	}
}

// goes on for some time, in which statements take about 2 to the power of exponent seconds.
func (b *attended) goes(d time.Duration, exponent int) (last *state.LastMove) {
	for range d / time.Second {
		time.Sleep(time.Second)
		b.took = maps.Clone(b.took) // snapshots share it
		b.took[8*exponent] += 100
		b.count += 100
		s := &state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{{
			Instance:   b.in,
			Statements: &state.Statements{},
			Operations: []state.Operation{{Name: "select", Count: b.count, Native: b.took}},
		}}}
		b.a.trends.Add(s)
		b.a.ReportImpact(s)
		last = s.Instances[0].LastMove
	}
	return last
}

func TestMoveImpactIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAttended()
		b.goes(5*time.Minute, 4)
		require.Nil(t, b.goes(time.Minute, 0))
		m, err := b.a.migrations.begin(&b.in, numa.NewCPUSet(1))
		require.NoError(t, err)
		m.all.Store(1 << 30)
		began := time.Now()
		during := b.goes(20*time.Minute, 2) // longer than single steps are remembered
		require.Zero(t, during.Ended)
		require.Zero(t, during.After)
		b.a.migrations.finish(&b.in, m)
		ended := time.Now()
		b.goes(time.Minute, 1)
		last := b.goes(time.Hour, 5)
		require.Equal(t, []any{"1", began, ended}, []any{last.To, last.Began, last.Ended})
		for when, tt := range map[*state.StatementTimes]time.Duration{
			&last.Before: time.Second,
			&last.During: 4 * time.Second,
			&last.After:  2 * time.Second,
		} {
			require.InEpsilon(t, tt, when.P99, 0.1)
			require.InEpsilon(t, tt, when.P50, 0.1)
		}
		require.InDelta(t, time.Minute, last.Before.Measured, float64(trend.Step))
		require.InDelta(t, 20*time.Minute, last.During.Measured, float64(2*trend.Step))
		require.InDelta(t, time.Minute, last.After.Measured, float64(trend.Step))

	})
}

func TestResumedMoveIsCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newAttended()
		b.goes(time.Minute, 0)
		move := func(bytes int64, back bool) *state.LastMove {
			m, err := b.a.migrations.begin(&b.in, numa.NewCPUSet(1))
			require.NoError(t, err)
			m.all.Store(bytes)
			m.rollingBack.Store(back)
			b.goes(time.Minute, 0)
			b.a.migrations.finish(&b.in, m)
			return b.goes(time.Second, 0)
		}
		require.Nil(t, move(0, false), "it was there already")
		require.Nil(t, move(1<<30, true), "it is where it was")
		first := move(1<<30, false)
		b.a.migrations.assignments.setGoal(b.in.Cgroup.ID, numa.NewCPUSet(1))
		again := move(0, false)
		require.Equal(t, first.Began, again.Began)
		require.True(t, again.Ended.After(first.Ended))

	})
}
