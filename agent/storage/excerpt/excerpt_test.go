package excerpt

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

var start = time.Date(2027, 1, 14, 2, 0, 0, 0, time.UTC)

// steps has 100 calls in each, which work for a second and wait for a CPU for another.
func steps(n int) []trend.Summary {
	split := state.TimeSplit{CPU: time.Second, RunQueue: time.Second}
	counts := trend.Counts{Calls: 100, Busy: split.Total(), Time: split}

	all := make([]trend.Summary, n)
	for i := range all {
		all[i] = trend.Summary{
			Start:      start.Add(time.Duration(i) * trend.Step),
			Length:     trend.Step,
			Statements: true,
			Total:      counts,
			LoadSplit:  split,
			CPU:        trend.Meter{Known: true, Total: time.Second},
			Digests:    []trend.DigestSummary{{ID: "d", Counts: counts}},
			Clients:    []string{"10.0.0.1"},
		}
	}
	return all
}

func timelineOf(points []trend.Summary, from time.Time, r *agentpb.TimelineRequest) *agentpb.Timeline {
	h := trendbook.History{Points: points, Texts: map[string]string{"d": "select ?"}}
	return Timeline(h, from, start.Add(time.Hour), r, func(s *trend.Summary) *agentpb.HistoryStep {
		return &agentpb.HistoryStep{Length: durationpb.New(s.Length), Calls: s.Total.Calls}
	})
}

func TestStepsStayApartAtAnEdgeAndAtANewRole(t *testing.T) {
	points := steps(60)
	for i := range 20 {
		points[i].Replication.SeemsReplica = true
	}

	got := timelineOf(points, start.Add(time.Second), &agentpb.TimelineRequest{Parts: 1})

	var calls []uint64
	var roles []string
	for _, s := range got.GetSteps() {
		calls = append(calls, s.GetCalls())
		roles = append(roles, s.GetDetail().GetRole())
		assert.Empty(t, s.GetDetail().GetClients())
	}
	assert.Equal(t, []uint64{100, 1900, 4000}, calls)
	assert.Equal(t, []string{"replica", "replica", "primary"}, roles)
	assert.Empty(t, got.GetStatements())
}

func TestAShortHistoryKeepsItsResolution(t *testing.T) {
	got := timelineOf(steps(12), start.Add(-time.Hour), &agentpb.TimelineRequest{Parts: 30, Statements: true})
	assert.Len(t, got.GetSteps(), 12)
	assert.Equal(t, "select ?", got.GetStatements()[0].GetText())
}

func TestRequestsQueueForACPUIfThoseAheadMostlyWaitForOne(t *testing.T) {
	points := steps(1)
	split := state.TimeSplit{CPU: time.Second, RunQueue: 2 * time.Second, Queued: 3 * time.Second}
	points[0].Total = trend.Counts{Calls: 100, Busy: split.Total(), Time: split}
	points[0].LoadSplit = split

	total := timelineOf(points, start, &agentpb.TimelineRequest{Parts: 1}).GetSteps()[0].GetDetail().GetTotal()
	assert.Zero(t, total.GetQueued())
	assert.InDelta(t, 5, total.GetContended(), 1e-6)
}

func TestOnlyThrottlingMakesTheWaitForACPUTheServersOwn(t *testing.T) {
	points := steps(2)
	points[1].Waits[trend.Throttled] = trend.Meter{Known: true, Total: time.Second}

	got := timelineOf(points, start, &agentpb.TimelineRequest{Parts: 30, Statements: true}).GetSteps()
	require.Len(t, got, 2)

	contended := got[0].GetDetail().GetStatements()[0]
	assert.InDelta(t, 1, contended.GetContended(), 1e-6)
	assert.Zero(t, contended.GetThrottled())

	throttled := got[1].GetDetail().GetStatements()[0]
	assert.InDelta(t, 1, throttled.GetThrottled(), 1e-6)
	assert.Zero(t, throttled.GetContended())
}
