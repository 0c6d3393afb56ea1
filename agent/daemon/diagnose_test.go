package daemon

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/rpc"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

var diagnosisStart = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// twoTenants has an hour of history. shop/orders-0 was throttled in the first ten minutes, and has a neighbor now.
func twoTenants(t *testing.T) *rpc.Server { return twoTenantsThrottledFor(t, 10*time.Minute) }

func twoTenantsThrottledFor(t *testing.T, length time.Duration) *rpc.Server {
	a := bareAgent(t)
	for second := 0; second <= 3600; second += 10 {
		snap := busy(diagnosisStart.Add(time.Duration(second)*time.Second), second)
		own := &snap.Instances[0]
		own.Namespace = "shop"
		own.Pod = "orders-0"
		own.Declared = &state.Declared{Policy: "shop/orders"}
		own.Resources.CPUThrottled = min(own.Resources.CPUThrottled, length)
		own.Isolation = &state.Isolation{Neighbors: []state.NoisyNeighbor{{
			Resource: state.SharedCPU, Pod: "payroll/batch", Evidence: "payroll usage", Action: "payroll grade", Since: snap.Time,
		}}}
		snap.Instances[1].Instance = state.Instance{ID: "payroll/orders-0/pg", Namespace: "payroll", Pod: "orders-0"}
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}
	return NewServer(a, nil)
}

func TestDiagnoseRevealsNothingOfOtherNamespaces(t *testing.T) {
	s := twoTenants(t)
	ctx := t.Context()

	for name, ask := range map[string]func(*agentpb.PodWindow) (fmt.Stringer, error){
		"Diagnose": func(w *agentpb.PodWindow) (fmt.Stringer, error) { return s.Diagnose(ctx, w.DiagnoseRequest()) },
		"PodCounters": func(w *agentpb.PodWindow) (fmt.Stringer, error) {
			return s.PodCounters(ctx, &agentpb.PodCountersRequest{Window: w})
		},
		"ListIncidents": func(w *agentpb.PodWindow) (fmt.Stringer, error) {
			return s.ListIncidents(ctx, &agentpb.ListIncidentsRequest{Window: w})
		},
		"ReadTimeline": func(w *agentpb.PodWindow) (fmt.Stringer, error) {
			return s.ReadTimeline(ctx, &agentpb.TimelineRequest{Window: w, Parts: 2, Statements: true})
		},
	} {
		reply, err := ask(&agentpb.PodWindow{Namespace: "shop", Pod: "orders-0"})
		require.NoError(t, err, name)
		require.NotContains(t, reply.String(), "payroll", name)

		for _, w := range []*agentpb.PodWindow{
			nil, {Namespace: "shop", Pod: "missing"}, {Namespace: "shop", Pod: "orders-0", Instance: "payroll/orders-0/pg"},
		} {
			_, err := ask(w)
			require.Error(t, err, name)
			require.NotContains(t, err.Error(), "payroll", name)
		}
	}

	reply, err := s.Diagnose(ctx, &agentpb.DiagnoseRequest{Namespace: "shop", Pod: "orders-0"})
	require.NoError(t, err)
	require.Contains(t, reply.String(), "shop/orders-0/pg")
	require.Contains(t, reply.String(), "another pod on the node competes for the CPU")
	require.InDelta(t, 100, reply.Digests[0].CallsPerSecond, 0.01)
	require.Len(t, reply.Steps, 30)
}

func TestDiagnoseLooksBack(t *testing.T) {
	s := twoTenants(t)
	at := func(offset time.Duration) string {
		reply, err := s.Diagnose(t.Context(), &agentpb.DiagnoseRequest{
			Namespace: "shop", Pod: "orders-0", Until: timestamppb.New(diagnosisStart.Add(offset)), Since: durationpb.New(time.Minute),
		})
		if err != nil {
			return err.Error()
		}
		return reply.String()
	}
	past := at(7 * time.Minute)
	require.Contains(t, past, "cpu-throttled")
	require.NotContains(t, past, "kubectl mooring resize", "the throttling has ended since")
	require.Contains(t, past, "widened:true")
	require.Contains(t, past, "5-minute steps")
	require.NotContains(t, past, "noisy-neighbor")
	ended, err := s.Diagnose(t.Context(), &agentpb.DiagnoseRequest{
		Namespace: "shop", Pod: "orders-0", Until: timestamppb.New(diagnosisStart.Add(12 * time.Minute)),
	})
	require.NoError(t, err)
	require.Equal(t, diagnosisStart.Add(10*time.Minute), ended.Explain.Findings[0].Until.AsTime())
	require.NotContains(t, at(30*time.Minute), "cpu-throttled")
	require.Contains(t, at(-time.Minute), "starts at 2026-03-01T12:00:00Z")

	s.Agent.Snapshots.Publish(&state.Snapshot{Time: diagnosisStart.Add(time.Hour)})
	require.Contains(t, at(7*time.Minute), "cpu-throttled", "after the server has exited")
}

func TestAdviceIsWordedForTheCaller(t *testing.T) {
	s := twoTenantsThrottledFor(t, time.Hour)
	throttling := func(r *agentpb.ExplainReply) *agentpb.Finding {
		i := slices.IndexFunc(r.Findings, func(f *agentpb.Finding) bool { return f.Kind == "cpu-throttled" })
		require.GreaterOrEqual(t, i, 0)
		return r.Findings[i]
	}
	from := func(listener net.Addr) *agentpb.ExplainReply {
		reply, err := s.Diagnose(peer.NewContext(t.Context(), &peer.Peer{LocalAddr: listener}), &agentpb.DiagnoseRequest{
			Namespace: "shop", Pod: "orders-0",
		})
		require.NoError(t, err)
		return reply.Explain
	}
	local := from(&net.UnixAddr{Net: "unix"})
	remote := from(&net.TCPAddr{})
	require.Contains(t, throttling(local).Next, "mooringctl top")
	require.False(t, local.ForKubectl)
	require.Contains(t, throttling(remote).Next, "kubectl mooring top")
	require.Contains(t, throttling(remote).Next, "kubectl mooring resize -n shop --policy orders")
	require.True(t, remote.ForKubectl)
	require.NotContains(t, remote.String(), "mooringctl")
	require.Equal(t, "raise-cpu", throttling(remote).Advice[0].Action)
	require.Equal(t, "cpu", throttling(remote).Cause.GetResource())
}

func TestCountersOfAPastWindow(t *testing.T) {
	reply, err := twoTenants(t).PodCounters(t.Context(), &agentpb.PodCountersRequest{Window: &agentpb.PodWindow{
		Namespace: "shop", Pod: "orders-0", Until: timestamppb.New(diagnosisStart.Add(10 * time.Minute)),
	}})
	require.NoError(t, err)
	require.EqualValues(t, 300, reply.Counters.Time.Seconds-reply.Before.Time.Seconds)
	require.EqualValues(t, 30000, reply.Counters.Instances[0].Digests[0].Counts.Calls)
}

func TestLiveCountersComeWithAnEarlierReading(t *testing.T) {
	a := bareAgent(t)
	s := NewServer(a, nil)

	for second := range 25 {
		snap := busy(diagnosisStart.Add(time.Duration(second)*time.Second), second)
		snap.Instances[0].Namespace = "shop"
		snap.Instances[0].Pod = "orders-0"
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
		if second < 10 { // the instance has no history yet
			continue
		}

		window := &agentpb.PodWindow{Namespace: "shop", Pod: "orders-0"}
		reply, err := s.PodCounters(t.Context(), &agentpb.PodCountersRequest{Window: window, Earlier: true})
		require.NoError(t, err)
		require.InDelta(t, 8, reply.Counters.Time.Seconds-reply.Before.Time.Seconds, 5)
		require.NotRegexp(t, `SELECT|select \?`, reply.Before.String())

		frame := screen.Build(screen.Samples(reply.Before), screen.Samples(reply.Counters), 1, "load")
		require.InDelta(t, 100, frame.Digests[0].Calls, 1e-6)
		require.Contains(t, frame.Digests[0].Text, "SELECT")
		require.Len(t, frame.Running, 1)
		require.Zero(t, frame.Partial, "the earlier losses do not count")
	}
}
