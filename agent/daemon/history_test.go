package daemon

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

func TestHistoryTellsNoTextsOfStatements(t *testing.T) {
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	h := trendbook.History{ID: "orders", Engine: "postgresql", Texts: map[string]string{"00c0ffee": "SELECT salary FROM staff"}}
	for i := range 24 {
		took := trend.Counts{Calls: 1000, Busy: time.Second}
		if i >= 18 {
			took.Busy = 10 * time.Second
		}
		h.Points = append(h.Points, trend.Summary{
			Start: begin.Add(time.Duration(i) * trend.Step), Length: trend.Step, Statements: true, Total: took,
			Digests: []trend.DigestSummary{{ID: "00c0ffee", Counts: took}},
		})
	}
	text := historyToPB(h, begin, begin.Add(24*trend.Step), true).String()
	require.Contains(t, text, "digest 00c0ffee")
	require.NotContains(t, text, "salary")
}

func TestHistoryTellsWhatAnInstanceDid(t *testing.T) {
	a := bareAgent(t)
	s := NewServer(a, nil)
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	ask := func(instance string, from, to int) (*agentpb.HistoryReply, error) {
		at := func(i int) *timestamppb.Timestamp { return timestamppb.New(begin.Add(time.Duration(i) * time.Second)) }
		return s.History(t.Context(), &agentpb.HistoryRequest{Instance: instance, Since: at(from), Until: at(to)})
	}
	_, err := ask("orders", 0, 60)
	require.Equal(t, codes.FailedPrecondition, status.Code(err), err)
	for i := range 61 {
		snap := busy(begin.Add(time.Duration(i)*time.Second), i)
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}
	whole, err := ask("orders", 0, 60)
	require.NoError(t, err)
	require.Len(t, whole.Steps, 6)
	require.Equal(t, begin, whole.Remembered.AsTime())
	require.NotEmpty(t, whole.Findings)
	step := whole.Steps[0]
	require.True(t, step.Statements)
	require.EqualValues(t, 1000, step.Calls)
	require.EqualValues(t, 100, step.ErrorCodes["40001"])
	require.Equal(t, 5*time.Second, step.CpuUsed.AsDuration())
	now, err := s.Status(t.Context(), &agentpb.StatusRequest{})
	require.NoError(t, err)
	load := now.Instances[0].Load
	require.InDelta(t, 100, load.GetStatementsPerSecond(), 0.01)
	require.InDelta(t, 0.5, load.GetCpuCores(), 0.001)
	require.Positive(t, load.GetP99().AsDuration())
	require.EqualValues(t, 4, step.GetMemoryInUseBytes())
	require.Positive(t, step.P50.AsDuration())
	require.GreaterOrEqual(t, step.P99.AsDuration(), step.P50.AsDuration())
	require.Equal(t, 10*time.Second, step.Waits["throttled"].AsDuration())
	require.Nil(t, step.Replication)
	_, err = proto.Marshal(whole)
	require.NoError(t, err)

	// Steps that reach into the time are whole, and nothing beyond it is told.
	some, err := ask("orders", 15, 30)
	require.NoError(t, err)
	require.Len(t, some.Steps, 2)
	require.Equal(t, begin.Add(10*time.Second), some.Steps[0].Start.AsTime())

	// An instance that is gone is known by its ID.
	a.snapshots.Publish(&state.Snapshot{Time: begin.Add(time.Minute)})
	gone, err := ask("shop/orders-0/pg", 0, 60)
	require.NoError(t, err)
	require.Len(t, gone.Steps, 6)
	_, err = ask("orders", 0, 60)
	require.Equal(t, codes.FailedPrecondition, status.Code(err), err)

	for _, wrong := range [][2]int{{0, 0}, {5, 4}, {0, 7 * 3600}} {
		_, err = ask("orders", wrong[0], wrong[1])
		require.Equal(t, codes.InvalidArgument, status.Code(err), err)
	}
	_, err = s.History(t.Context(), &agentpb.HistoryRequest{Instance: "orders"})
	require.Equal(t, codes.InvalidArgument, status.Code(err), err)
}

func TestHistoryTellsWhichRoleAServerHad(t *testing.T) {
	begin := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return begin.Add(time.Duration(s) * time.Second) }
	h := trendbook.History{ID: "orders", Points: []trend.Summary{{Start: begin, Length: time.Minute}}, Roles: []trendbook.RoleStep{
		{Since: at(1), Known: true, Up: true, Role: "replica"}, {Since: at(10), After: at(5), Known: true, Up: true, Role: "primary"},
		{Since: at(20), After: at(15), Known: true}, {Since: at(30), After: at(20)},
	}}
	told := func(since, until int) (all []string) {
		for _, r := range historyToPB(h, at(since), at(until), true).Roles {
			all = append(all, fmt.Sprint(r.Since.Seconds-begin.Unix(), r.After.GetSeconds()-begin.Unix(), r.Up != nil, r.GetUp(), " ", r.Role))
		}
		return all
	}
	require.Equal(t, []string{"10 5 true true primary", "20 15 true false ", "30 20 false false "}, told(10, 60))
	require.Equal(t, []string{"10 5 true true primary"}, told(12, 20))
	require.Nil(t, historyToPB(h, at(0), at(60), true).Roles[0].After)
	require.Empty(t, told(0, 1))
}

func TestHistoryHasTheOldestRunningStatement(t *testing.T) {
	step := stepToPB(&trend.Summary{Gauges: trend.Gauges{OldestInFlight: time.Minute, OldestAtWork: 7 * time.Second}})
	require.Equal(t, 7*time.Second, step.GetOldestRunning().AsDuration())
}
