package daemon

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestResizesAreCountedByHowTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCarried(t)
		ask := func(r *agentpb.ApplyRequest, millicores int64, inSteps bool) {
			size := &agentpb.Size{CpuMillicores: &millicores}
			r.Instance = "orders"
			r.Desired = &agentpb.ApplyRequest_Size{Size: size}
			if inSteps {
				r.Desired = &agentpb.ApplyRequest_Resize{Resize: &agentpb.Resize{Size: size}}
			}
			_, _ = NewServer(c.a, c.a.log).Apply(t.Context(), r)
		}
		ended := func(phase, reason string) uint64 {
			return c.a.resizes.Stats().Ended[state.ResizeEnd{Phase: phase, Reason: reason}].Count
		}

		ask(&agentpb.ApplyRequest{}, 600, true) // more is given at once
		ask(&agentpb.ApplyRequest{}, 500, false)
		ask(&agentpb.ApplyRequest{DryRun: true}, 600, false)
		ask(&agentpb.ApplyRequest{DryRun: true}, 600, true)
		ask(&agentpb.ApplyRequest{Epoch: 1}, 500, false)
		ask(&agentpb.ApplyRequest{}, 5, false)
		ask(&agentpb.ApplyRequest{}, 100000, true)
		gone, leave := context.WithCancel(t.Context())
		leave()
		_, err := NewServer(c.a, c.a.log).Apply(gone, &agentpb.ApplyRequest{
			Instance: "orders",
			Desired:  &agentpb.ApplyRequest_Size{Size: &agentpb.Size{CpuMillicores: new(int64(600))}},
		})
		require.ErrorContains(t, err, "canceled the request")
		require.EqualValues(t, 1, ended("Refused", "later"))
		require.EqualValues(t, 2, ended("Verified", ""))
		require.EqualValues(t, 1, ended("Refused", "invalid"))
		require.EqualValues(t, 1, ended("Refused", "no_room"))

		c.needs = 350
		ask(&agentpb.ApplyRequest{}, 320, true)
		c.look()
		c.a.tick(t.Context())
		require.Equal(t, []state.Resize{{Instance: "/db/orders", Phase: "Soaking", Percent: c.last().Percent}},
			c.a.Snapshot().Resizes.UnderWay)
		ask(&agentpb.ApplyRequest{}, 600, false)
		require.EqualValues(t, 1, ended("Refused", "not_allowed"))
		c.carry()
		c.a.tick(t.Context())
		require.Empty(t, c.a.Snapshot().Resizes.UnderWay)
		back := c.a.Snapshot().Resizes.Ended[state.ResizeEnd{Phase: "RolledBack"}]
		require.EqualValues(t, 1, back.Count)
		require.Greater(t, back.Took, 10*time.Second)
	})
}

func TestResizesAreAskedForByTheirLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCarried(t)
		s := NewServer(c.a, c.a.log)
		ask := func(d *agentpb.Resize) (*agentpb.ApplyReply, error) {
			return s.Execute(t.Context(),
				&agentpb.ApplyRequest{Uid: "r1", Instance: "orders", Desired: &agentpb.ApplyRequest_Resize{Resize: d}})
		}
		size := &agentpb.Size{CpuMillicores: new(int64(400))}
		for _, d := range []*agentpb.Resize{
			{}, {Size: size, Soak: durationpb.New(time.Minute)}, {Size: size, Limits: []*agentpb.GuardLimit{{MaxP99: "1s"}}},
		} {
			_, err := ask(d)
			require.ErrorIs(t, err, reject.ErrInvalid)
		}
		reply, err := ask(&agentpb.Resize{Size: &agentpb.Size{CpuMillicores: new(int64(800))}})
		require.NoError(t, err)
		require.Nil(t, reply.Resizing, "there is nothing to watch")
		require.EqualValues(t, 800, reply.GetResources().GetCpuMillicores())

		reply, err = ask(&agentpb.Resize{
			Size:   size,
			AtOnce: true,
			Soak:   durationpb.New(time.Minute),
			Limits: []*agentpb.GuardLimit{{MaxThrottled: "20%", For: "30s"}},
		})
		require.NoError(t, err)
		require.Equal(t, "Resizing", reply.GetResizing().GetState())
		c.look()
		require.EqualValues(t, 400, c.cpu(), "in one step")
		for range 5 {
			c.look()
			require.Equal(t, "Soaking", c.a.components().StatusToPB(c.a.Snapshot()).GetInstances()[0].GetResizing().GetState())
		}
		require.Equal(t, crdtypes.TargetVerified, c.carry().State)
		require.Equal(t, "30s", string(c.last().Limits[0].For))
		told := func() *agentpb.Resizing {
			return c.a.components().StatusToPB(c.a.Snapshot()).GetInstances()[0].GetResizing()
		}
		require.EqualValues(t, 100, told().GetPercent())
		time.Sleep(resize.Retention + time.Second)
		require.Nil(t, told())
	})
}

// carried is an agent whose instance is throttled while it has fewer millicores than it needs. It runs in a synctest bubble.
type carried struct {
	t     *testing.T
	a     *Agent
	limit string // the instance's cpu.max
	needs int64
}

func newCarried(t *testing.T) *carried {
	f := newFixture(t)
	f.AddInstance(t, "/db/orders", "orders")
	c := &carried{t: t, limit: filepath.Join(f.Root, "cgroup/db/orders/cpu.max")}
	f.Files.Write = fakecgroup.Write
	f.history = c
	c.a = f.agent(t)
	return c
}

func (c *carried) cpu() int64 { return fakenode.LimitOf(fakenode.Read(c.t, c.limit)) / 100 }

func (c *carried) Measured(_ string, since, until time.Time) (steps []measure.Measured) {
	throttled := 0.0
	if c.cpu() < c.needs {
		throttled = 0.4
	}
	for at := since; !at.Add(10 * time.Second).After(until); at = at.Add(10 * time.Second) {
		steps = append(steps, measure.Measured{
			Start: at,
			Step:  measure.Step{Seconds: 10, Figures: measure.Figures{measure.Waiting + "throttled": throttled}},
		})
	}
	return steps
}

func (c *carried) last() *resize.Operation { return c.a.resizes.Status(&c.a.Snapshot().Instances[0]) }

// look advances the clock and the resize.
func (c *carried) look() {
	time.Sleep(10 * time.Second)
	c.a.resizes.Advance(c.t.Context(), "/db/orders")
}

// carry advances the resize to its end.
func (c *carried) carry() *resize.Operation {
	for i := 0; c.a.resizes.Resizing("/db/orders"); i++ {
		require.Less(c.t, i, 100, "the resize does not end: %+v", c.last())
		c.look()
	}
	return c.last()
}

func TestUninstallIsRejectedDuringAResize(t *testing.T) {
	c := newCarried(t)
	_, _, err := c.a.resizes.Start(t.Context(), "r1", "orders", resize.Spec{Size: cgroup.Size{CPUMillicores: new(int64(250))}},
		resize.Options{})
	require.NoError(t, err)
	require.ErrorContains(t, c.a.undoAll(t.Context(), io.Discard), `the resize of "/db/orders" is still in progress`)
}
