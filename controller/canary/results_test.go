package canary

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const second = time.Second

// script returns a ledger with one write per interval for each period, which has the outcome at the same index.
func script(periods []span, outcomes ...outcome) *ledger {
	l := newLedger()
	for i, p := range periods {
		for at := p.start; at < p.end; at += interval {
			l.attempts, l.lastTick = append(l.attempts, attempt{at, at + time.Millisecond, outcomes[i]}), at+interval
		}
	}
	return l
}

func results(l *ledger, present []bool) *v1alpha1.CanaryStatus {
	status := &v1alpha1.CanaryStatus{}
	summarize(status, l, newHistory(), injection{span: span{10 * second, 20 * second}}, present)
	return status
}

func TestAPauseOfTheCanaryIsNotDowntime(t *testing.T) {
	l := script([]span{{0, 12 * second}, {17 * second, 30 * second}}, acknowledged, acknowledged)
	l.pauses = []span{{12*second - interval, 17 * second}}
	status := results(l, nil)
	require.Nil(t, status.Downtime)
	require.Contains(t, status.Message, "the canary itself did not run for 5.1s")

	l = script([]span{{0, 12 * second}, {13 * second, 30 * second}}, acknowledged, acknowledged)
	l.pauses = []span{{12*second - interval, 13 * second}}
	require.Zero(t, results(l, nil).Downtime.Total)

	// Writes fail before and after this pause.
	l = script([]span{{0, 10 * second}, {10 * second, 12 * second}, {17 * second, 20 * second}, {20 * second, 30 * second}},
		acknowledged, rejected, rejected, acknowledged)
	l.pauses = []span{{12*second - interval, 17 * second}}
	require.Equal(t, 10*second+interval, results(l, nil).Downtime.Total.Duration)
}

func TestWritesThatNeverResumeAreOngoingDowntime(t *testing.T) {
	status := results(script([]span{{0, 10 * second}, {10 * second, 30 * second}}, acknowledged, unanswered), nil)
	require.True(t, status.Downtime.Ongoing)
	require.Nil(t, status.LostCommits)
	require.EqualValues(t, 200, status.UnknownWrites.Count)
	require.Len(t, status.UnknownWrites.Writes, maxUnknownWrites)
	require.Nil(t, status.UnknownWrites.Writes[0].Committed)
	require.Equal(t, []string{"Fault"}, steps(status.Timeline))
}

func TestOnlyAcknowledgedCommitsOfThisFaultCountAsLost(t *testing.T) {
	l := script([]span{{0, 2 * second}, {2 * second, 3 * second}, {3 * second, 10 * second},
		{10 * second, 10*second + 2*interval}, {15 * second, 30 * second}},
		acknowledged, rejected, acknowledged, unanswered, acknowledged)
	present := slices.Repeat([]bool{true}, len(l.attempts)+1)
	for _, number := range []int{20, 98, 99, 100, 102} { // 20 was lost in an earlier outage
		present[number] = false
	}
	status := results(l, present)
	require.EqualValues(t, 3, status.LostCommits.Count)
	require.Equal(t, 2*interval, status.LostCommits.Window.End.Sub(status.LostCommits.Window.Start.Time))
	require.True(t, *status.UnknownWrites.Writes[0].Committed)
	require.False(t, *status.UnknownWrites.Writes[1].Committed)
	require.Len(t, status.Downtime.Periods, 1)
}

func TestALateAnswerOfAFrozenPrimaryIsNotSplitBrain(t *testing.T) {
	h := newHistory()
	h.add("old", 0)
	h.add("new", 0)
	accept := func(pod string, sent, done time.Duration) {
		h.answered(pod, pod, span{sent, done}, probeResult{writable: true}, 0)
	}
	accept("old", 1*second, 1*second+1)
	for at := 3 * second; at < 9*second; at += second {
		accept("new", at, at+1)
	}
	accept("old", 2*second, 9*second)
	accept("new", 9*second+1, 9*second+2)
	require.Empty(t, h.splits)
	require.Contains(t, h.unobserved, "old")

	accept("old", 10*second, 10*second+1)
	accept("new", 11*second, 11*second+1)
	require.Equal(t, []splitBrain{{span{9 * second, 10 * second}, []string{"new", "old"}}}, h.splits)
}

func TestTheTimelineLeavesOutALabelThatFollowsThePromotion(t *testing.T) {
	l := script([]span{{0, 10 * second}, {15 * second, 30 * second}}, acknowledged, acknowledged)
	for at, want := range map[time.Duration][]string{
		12 * second: {"Fault", "Detection old", "Promotion new", "FirstWrite", "Rejoined old"},
		16 * second: {"Fault", "Promotion new", "FirstWrite", "Rejoined old"},
	} {
		h := newHistory()
		h.events = []event{
			{becameWritable, second, "old", "a"}, {markedDown, at, "old", "unready"},
			{becameWritable, 14 * second, "new", "b"}, {caughtUpAsReplica, 25 * second, "old", ""},
		}
		outages, _ := l.outages()
		require.Equal(t, want, steps(timeline(l, h, injection{span: span{10 * second, 11 * second}}, outages)))
	}
}

func TestTheTargetOfAMultiPrimaryClusterRejoins(t *testing.T) {
	l := script([]span{{0, 10 * second}, {15 * second, 30 * second}}, acknowledged, acknowledged)
	h := newHistory()
	h.multiPrimary = true
	h.events = []event{
		{becameWritable, second, "survivor", "a"}, {becameWritable, second, "target", "b"},
		{caughtUpAsPrimary, 15 * second, "survivor", ""}, {caughtUpAsPrimary, 25 * second, "target", ""},
	}
	fault := injection{span{10 * second, 11 * second}, []string{"target"}}
	outages, _ := l.outages()
	require.Equal(t, []string{"Fault", "FirstWrite", "Rejoined target"}, steps(timeline(l, h, fault, outages)))
	require.Equal(t, []string{"Fault", "Rejoined target"}, steps(timeline(l, h, fault, nil)))
}
