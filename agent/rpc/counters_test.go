package rpc

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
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

func TestCountersArriveAsTheyWereCounted(t *testing.T) {
	snap := busy(time.Now().UTC(), 5)
	pb := CountersToPB(snap, "", 100)
	wire, err := proto.Marshal(pb)
	require.NoError(t, err)
	var back agentpb.CountersReply
	require.NoError(t, proto.Unmarshal(wire, &back))
	require.LessOrEqual(t, len(pb.Instances[0].Digests[0].Text), 100)
	got := screen.Samples(&back)
	require.Len(t, got, 2)
	want := trend.SampleOf(snap, &snap.Instances[0])
	want.Digests[0].Text = got[0].Digests[0].Text
	require.Equal(t, want, got[0])
	require.Len(t, CountersToPB(snap, "other", 1).Instances, 1)
	for w := range trend.WaitCount {
		name, ok := trend.WaitOf(w.String())
		require.True(t, ok)
		require.Equal(t, w, name)
	}
}

func TestTheCallsOfADigestIncludeTheBatchedOnes(t *testing.T) {
	var in agentpb.Instance
	statementsToPB(&in, busy(time.Now(), 1).Instances[0].Statements)
	d := in.GetDigests()[0]
	require.Equal(t, []uint64{102, 2, 3}, []uint64{d.GetDuration().GetCount(), d.GetBatched(), d.GetAbandoned()})
	require.Equal(t, time.Duration(2), d.GetTimeSplit().GetRunQueue().AsDuration())
	require.Equal(t, time.Duration(8), d.GetTimeSplit().GetQueued().AsDuration())
	require.Equal(t, uint64(4), in.GetTraffic().GetAbandoned())
	require.Equal(t, "select ?", in.GetOpen().GetRunning()[0].GetText())
	require.InDelta(t, 0.25, in.GetTlsText().GetShare(), 0)
}

func TestMeasuredWaitsArriveToo(t *testing.T) {
	s := trend.Sample{
		Fsync:       trend.Latency{Known: true, Count: 3, Sum: 4, Histogram: trend.Histogram{Schema: 1, Buckets: map[int]uint64{2: 3}}},
		Replication: trend.Replication{Known: true, Delay: 5, Bytes: 6},
	}
	s.Waits[trend.IO] = trend.Meter{Known: true, Total: 7}
	got := screen.Samples(&agentpb.CountersReply{Instances: []*agentpb.Counters{sampleToPB(s, 1)}})[0]
	require.Equal(t, s.Fsync, got.Fsync)
	require.Equal(t, s.Replication, got.Replication)
	require.Equal(t, s.Waits, got.Waits)
	require.False(t, got.Block.Known)
}
