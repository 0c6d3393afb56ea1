package daemon

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

type countingStream struct {
	grpc.ServerStream
	ctx  context.Context
	sent int
}

func (s *countingStream) Context() context.Context        { return s.ctx }
func (s *countingStream) Send(*agentpb.StatusReply) error { s.sent++; return nil }

func TestSlowAgentIsStaleButNotStuck(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/pod/db", "pg-0")
	synctest.Test(t, func(t *testing.T) {
		a := f.agent(t)
		s := NewServer(a, a.log)
		finish := make(chan struct{})
		defer close(finish)
		go a.snapshots.Run(t.Context(), time.Second, func(context.Context) {
			<-finish
			a.snapshots.Publish(a.Snapshot())
		})
		watched := func() int {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			stream := &countingStream{ctx: ctx}
			require.NoError(t, s.Watch(&agentpb.WatchRequest{}, stream))
			return stream.sent
		}
		for range 5 {
			time.Sleep(20 * time.Second)
			require.NoError(t, a.Stuck())
			a.snapshots.Advance("statements")
		}
		_, err := s.Explain(t.Context(), &agentpb.ExplainRequest{Instance: "pg-0"})
		require.ErrorContains(t, err, "stale: it is 1m40s old")
		status, err := s.Status(t.Context(), nil)
		require.NoError(t, err)
		require.Contains(t, status.GetInstances()[0].GetError(), "stale")
		doctor, err := s.Capabilities(t.Context(), nil)
		require.NoError(t, err)
		require.Contains(t, doctor.String(), "stale")
		require.Zero(t, watched(), "a controller that reconnects would take the status for a new one")

		time.Sleep(time.Minute)
		require.ErrorContains(t, a.Stuck(), `collector "statements"`)

		finish <- struct{}{}
		synctest.Wait()
		require.NoError(t, a.Stuck())
		require.NoError(t, a.Stale())
		require.Equal(t, 1, watched())
	})
}

func TestAnEmergencyStopDoesNotWaitForATick(t *testing.T) {
	f := newFixture(t)
	f.AddInstance(t, "/pod/db", "pg-0")
	synctest.Test(t, func(t *testing.T) {
		a := f.agent(t)
		snap := a.Snapshot()
		start := time.Now()
		snap.Instances[0].Deferred = true
		snap.Faults = []state.Fault{{UID: "f", Phase: state.FaultActive}}
		status, err := NewServer(a, a.log).Status(t.Context(), nil)
		require.NoError(t, err)
		require.Len(t, status.GetFaults(), 1)
		require.Zero(t, time.Since(start))
	})
}
