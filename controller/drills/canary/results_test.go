package canary

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const second = time.Second

// script returns a ledger with one write per interval for each period, which has the outcome at the same index.
func script(periods []span, outcomes ...outcome) *ledger {
	l := newLedger()
	for i, p := range periods {
		for at := p.start; at < p.end; at += interval {
			l.attempts = append(l.attempts, attempt{sent: at, done: at + time.Millisecond, outcome: outcomes[i]})
			l.lastTick = at + interval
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
	require.Contains(t, h.misses, "old")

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
		outages, _ := l.outages(l.attempts, minStall)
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
	fault := injection{span: span{10 * second, 11 * second}, targets: []string{"target"}}
	outages, _ := l.outages(l.attempts, minStall)
	require.Equal(t, []string{"Fault", "FirstWrite", "Rejoined target"}, steps(timeline(l, h, fault, outages)))
	require.Equal(t, []string{"Fault", "Rejoined target"}, steps(timeline(l, h, fault, nil)))
}

func TestAnInstanceIsUnobservedUnlessItCannotHaveAcceptedWrites(t *testing.T) {
	for name, c := range map[string]struct {
		kind, target string
		// err is the result of the instance's probes from 11s until back. With nil, they hang.
		err        error
		back       time.Duration
		replicaFor time.Duration
		blocked    []string
		unobserved bool
	}{
		"partitioned":                    {kind: "net-partition", target: "pg-1", back: 20 * second, unobserved: true},
		"a standby since before":         {kind: "net-partition", target: "pg-1", back: 20 * second, replicaFor: time.Hour},
		"a standby since a restart":      {kind: "net-partition", target: "pg-1", back: 20 * second, replicaFor: second, unobserved: true},
		"frozen":                         {kind: "freeze", target: "pg-1", back: 20 * second},
		"silent after the freeze":        {kind: "freeze", target: "pg-1", back: 28 * second, unobserved: true},
		"silent while another is frozen": {kind: "freeze", target: "pg-2", back: 20 * second, unobserved: true},
		"killed":                         {kind: "process-kill", target: "pg-1", err: syscall.ECONNREFUSED, back: 28 * second},
		"refused by the fault": {
			kind:       "net-refuse",
			target:     "pg-1",
			err:        syscall.ECONNREFUSED,
			back:       20 * second,
			unobserved: true,
		},
		"down during another's fault": {kind: "net-refuse", target: "pg-2", err: syscall.ECONNREFUSED, back: 20 * second},
		"blocked by a network policy": {
			kind:       "pod-kill",
			err:        syscall.ECONNREFUSED,
			back:       time.Hour,
			blocked:    []string{"pg-1"},
			unobserved: true,
		},
		"starting":          {kind: "pod-kill", target: "pg-1", err: errNotServing, back: 28 * second},
		"rejects the login": {kind: "pod-kill", target: "pg-1", err: errDenied, back: 20 * second, unobserved: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory()
			h.add("pg-0", 0)
			h.add("pg-1", 0)
			for at := second; at < 30*second; at += probeInterval {
				switch {
				case at < 11*second, at >= c.back:
					h.answered("pg-1", "b", span{at, at}, probeResult{replicaFor: c.replicaFor}, 0)
				case c.err != nil:
					h.failed("pg-1", at, c.err)
				}
				h.answered("pg-0", "a", span{at, at}, probeResult{writable: true}, 0)
			}

			got := h.splitBrain(newLedger(), injection{span{10 * second, 20 * second}, []string{c.target}, c.kind, c.blocked})
			require.Equal(t, c.unobserved, slices.Equal(got.Unobserved, []string{"pg-1"}))
		})
	}
}

func TestTheBlindSpotIsTheLongestGapBeforeTheFailover(t *testing.T) {
	l := script([]span{{0, 5 * second}, {6 * second, 11 * second}, {11*second + 400*time.Millisecond, 13 * second},
		{18 * second, 19 * second}, {20 * second, 30 * second}}, slices.Repeat([]outcome{acknowledged}, 5)...)
	lost := results(l, slices.Repeat([]bool{true}, len(l.attempts)+1)).LostCommits
	require.Equal(t, 501*time.Millisecond, lost.BlindSpot.Duration)
}
