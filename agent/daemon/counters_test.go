package daemon

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/rpc"
)

// busy is a node with one instance that was watched for so long.
func busy(at time.Time, seconds int) *state.Snapshot {
	n := uint64(100 * seconds)
	split := state.TimeSplit{CPU: 1, RunQueue: 2, Disk: 3, Client: 4, Asleep: 5, Unattributed: 6, DiskReadBytes: 7, Queued: 8}
	return &state.Snapshot{
		Time: at, NodeName: "n1", Version: "v", Probe: state.Probe{Mode: "fentry", Lost: map[string]uint64{"ring": 3}},
		Instances: []state.InstanceStatus{{
			Instance: state.Instance{
				ID:      "shop/orders-0/pg",
				Name:    "orders",
				Engine:  state.PostgreSQL,
				MainPID: 7,
				Cgroup:  state.Cgroup{ID: 9},
			},
			Resources: state.Resources{
				CPUMillicores:    1000,
				CPUUsage:         time.Duration(seconds) * time.Second / 2,
				CPUThrottled:     time.Duration(seconds) * time.Second,
				MemoryLimitBytes: 8,
				MemoryInUseBytes: 4,
				OOMKills:         1,
				NodeBytes:        map[int]int64{0: 4},
			},
			Placement: &state.Placement{Node: 0},
			Operations: []state.Operation{
				{Name: "select", Count: n, Sum: time.Duration(n) * time.Millisecond, Rows: n, Native: map[int]uint64{-80: n}},
			},
			Statements: &state.Statements{
				Traffic:           state.Traffic{Blocked: time.Second, SeenBytes: 5, SocketBytes: 6},
				InFlight:          1,
				OldestInFlight:    2,
				OpenTransactions:  3,
				OldestTransaction: 4,
				Connections:       5,
				Errors:            []state.ErrorCount{{Code: "40001", Count: n / 10}},
				Digests: []state.Digest{
					{
						ID:        "d",
						Operation: "select",
						Text:      "SELECT \xff" + strings.Repeat("é", 300),
						Rows:      n,
						Duration:  state.Distribution{Count: n, Sum: time.Duration(n) * time.Millisecond, Native: map[int]uint64{-20: n}},
						Batched:   2,
						Abandoned: 3,
						Time:      split,
					},
				},
				Abandoned: 4,
				Time:      split,
				TLSText:   &state.TLSText{State: state.TLSTextSampled, Share: 0.25},
				Running:   []state.RunningStatement{{Digest: "d", Operation: "select", Text: "select ?", Age: time.Second, Blocked: true}},
			},
		}, {Instance: state.Instance{ID: "other"}}},
	}
}

func TestExplainAndCountersOverTheServer(t *testing.T) {
	a := bareAgent(t)
	s := NewServer(a, nil)
	ctx := context.Background()
	code := func(err error) codes.Code { return status.Code(err) }
	_, err := s.Explain(ctx, &agentpb.ExplainRequest{Instance: "orders"})
	require.Equal(t, codes.FailedPrecondition, code(err))
	_, err = s.Counters(ctx, &agentpb.CountersRequest{})
	require.Equal(t, codes.FailedPrecondition, code(err))
	now := time.Now()
	look := func(i int) {
		snap := busy(now.Add(time.Duration(i-60)*time.Second), i)
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}
	look(0)
	_, err = s.Explain(ctx, &agentpb.ExplainRequest{Instance: "orders"})
	require.Equal(t, codes.FailedPrecondition, code(err))
	require.ErrorContains(t, err, "no history yet")
	for i := 1; i <= 60; i++ {
		look(i)
	}

	page, err := s.Explain(ctx, &agentpb.ExplainRequest{Instance: "orders"})
	require.NoError(t, err)
	require.Equal(t, "cpu-throttled", page.Findings[0].Kind)
	require.Equal(t, "critical", page.Findings[0].Severity)
	_, err = proto.Marshal(page)
	require.NoError(t, err)
	for _, d := range []time.Duration{0, -time.Second, time.Second, 15 * 24 * time.Hour} {
		_, err = s.Explain(ctx, &agentpb.ExplainRequest{Instance: "orders", Since: durationpb.New(d)})
		require.Equal(t, codes.InvalidArgument, code(err))
	}

	_, err = s.Explain(ctx, &agentpb.ExplainRequest{Instance: "nobody"})
	require.Equal(t, codes.InvalidArgument, code(err))
	r, err := s.Counters(ctx, &agentpb.CountersRequest{Instance: "orders"})
	require.NoError(t, err)
	require.Len(t, r.Instances, 1)
	require.LessOrEqual(t, len(r.Instances[0].Digests[0].Text), rpc.DefaultTextBytes)
	_, err = s.Counters(ctx, &agentpb.CountersRequest{Instance: "nobody"})
	require.Equal(t, codes.InvalidArgument, code(err))
}
