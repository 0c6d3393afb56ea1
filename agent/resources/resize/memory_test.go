package resize

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

func toMemory(mib int64) Spec { return Spec{Size: cgroup.Size{MemoryBytes: new(mib << 20)}} }

func TestReclaimPrecedesTheLimit(t *testing.T) {
	c := newCarried(t)
	var asked []Fit
	done := false
	c.a.fit = func(_ context.Context, ref string, want Fit, o FitOptions) (*Fitting, error) {
		asked = append(asked, want)
		return &Fitting{Instance: ref, Done: done, Step: "reclaiming page cache"}, nil
	}
	_, err := c.ask(toMemory(768))
	require.NoError(t, err)
	c.look()
	require.Equal(t, []Fit{{MemoryBytes: 768 << 20}}, asked)
	require.Equal(t, "reclaiming page cache", c.last().Step)
	_, memory := c.limits(t)
	require.Equal(t, "1073741824\n", memory)
	done = true
	r := c.carry()
	require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
	_, memory = c.limits(t)
	require.Equal(t, "805306368\n", memory)

	// A server may go on reading, and what was given to it is taken back all the same.
	_, _, err = c.a.stepper.Start(t.Context(), "r2", "orders", Spec{
		Size: toMemory(2048).Size,
		Soak: &crdtypes.Soak{Duration: "10m", Limits: []crdtypes.GuardLimit{{MaxThrottled: "10%"}}},
	}, Options{})
	require.NoError(t, err)
	c.look()
	_, _, err = c.a.stepper.Abort("orders")
	require.NoError(t, err)
	asked = nil
	c.a.fit = func(_ context.Context, _ string, want Fit, _ FitOptions) (*Fitting, error) {
		asked = append(asked, want)
		return nil, errors.New("the server reads into page cache as fast as it is taken back")
	}
	require.Equal(t, crdtypes.TargetRolledBack, c.carry().State)
	require.Equal(t, []Fit{{MemoryBytes: 768 << 20}}, asked)
	_, memory = c.limits(t)
	require.Equal(t, "805306368\n", memory)
}

func TestAnAbortedResizeTakesNoMorePageCache(t *testing.T) {
	for name, later := range map[string]time.Duration{"while it is taken": 0, "after the server has read all of it again": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCarried(t)
				pages := &cached{t: t, dir: c.Root + "/cgroup/db/orders", charged: 900 << 20, back: 1}
				pages.write()
				var steps atomic.Int32
				c.a.fit = c.a.Fit
				c.a.fitter.reclaim = func(g *cgroup.Group, bytes int64, limit time.Duration) error {
					steps.Add(1)
					return pages.reclaim(g, bytes, limit)
				}
				defer c.a.fitter.Close()
				_, err := c.ask(toMemory(512))
				require.NoError(t, err)
				c.look()
				require.Positive(t, steps.Load())
				time.Sleep(later)
				_, _, err = c.a.stepper.Abort("orders")
				require.NoError(t, err)
				require.Equal(t, crdtypes.TargetRolledBack, c.carry().State)
				time.Sleep(time.Second)
				asked := steps.Load()
				time.Sleep(time.Minute)
				require.Equal(t, asked, steps.Load())

				_, _, err = c.a.stepper.Start(t.Context(), "r2", "orders", toMemory(512), Options{})
				require.NoError(t, err)
				c.look()
				require.Equal(t, crdtypes.TargetResizing, c.last().State, c.last().Step)
				require.Greater(t, steps.Load(), asked, "it begins anew")
			})
		})
	}
}

func TestMemoryShrinkRollsBackOnSlowdown(t *testing.T) {
	for name, suffers := range map[string]struct {
		figure measure.Figure
		is     float64
		says   string
	}{
		"it waits for memory": {measure.Waiting + "memory", 0.3, "memoryStall 30% for 30s (limit: 10%)"},
		"its statements do":   {measure.P99, 0.05, "p99 50ms for"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCarried(t)
			began := c.now
			c.a.measured = func(id string, since, until time.Time) []measure.Measured {
				steps := c.measured(id, since, until)
				for i := range steps {
					f := steps[i].Figures
					f[measure.Rate] = 100
					f[measure.P99] = 0.01
					f[measure.Waiting+"memory"] = 0
					if steps[i].Start.After(began.Add(time.Minute)) {
						f[suffers.figure] = suffers.is
					}
				}
				return steps
			}
			_, err := c.ask(toMemory(768))
			require.NoError(t, err)
			c.look()
			_, memory := c.limits(t)
			require.Equal(t, "805306368\n", memory)
			r := c.carry()
			require.Equal(t, crdtypes.TargetRolledBack, r.State, r.Step)
			require.Contains(t, r.Step, suffers.says)
			_, memory = c.limits(t)
			require.Equal(t, "1073741824\n", memory)
		})
	}

	t.Run("who bears it keeps it", func(t *testing.T) {
		c := newCarried(t)
		_, err := c.ask(toMemory(768))
		require.NoError(t, err)
		r := c.carry()
		require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
		require.GreaterOrEqual(t, r.Ended.Sub(r.Began), guard.MemoryDuration)
	})
	t.Run("at once", func(t *testing.T) {
		c := newCarried(t)
		want := toMemory(768)
		want.AtOnce = true
		r, err := c.ask(want)
		require.NoError(t, err)
		require.Nil(t, r, "there is nothing to follow")
		_, memory := c.limits(t)
		require.Equal(t, "805306368\n", memory)
	})
}
