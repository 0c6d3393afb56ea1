package trendbook

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// ticks passes one snapshot per second through Intervals and a Book. It returns the intervals and the merged steps.
func ticks(seconds int, edit func(second int, s *state.Snapshot, in *state.InstanceStatus)) (all []state.Interval, _ trend.Summary) {
	var iv Intervals
	b := NewBook()
	for second := range seconds + 1 {
		s := snapshot(time.Duration(second)*time.Second, 1, 1)
		edit(second, s, &s.Instances[0])
		iv.Report(s)
		b.Add(s)
		all = append(all, s.Instances[0].Interval)
	}
	return all, trend.Merge(b.Since("i0", time.Time{}), trend.Digests)
}

func TestTheActiveProbeIsNotWorkload(t *testing.T) {
	all, sum := ticks(10, func(second int, _ *state.Snapshot, in *state.InstanceStatus) {
		n := uint64(second)
		spent := state.TimeSplit{CPU: time.Duration(second) * time.Millisecond}
		in.Active = &state.Active{Digests: []string{"probe", "unlisted"}}
		in.Operations = []state.Operation{{Name: "select", Count: n, Sum: spent.CPU, Native: map[int]uint64{-79: n}}}
		in.Statements = &state.Statements{Time: spent, Digests: []state.Digest{{
			ID: "probe", Time: spent, Duration: state.Distribution{Count: n, Sum: spent.CPU, Native: map[int]uint64{-19: n}},
		}}}
	})
	require.False(t, all[0].Measured())
	require.True(t, all[1].Idle())
	require.True(t, sum.Interval().Idle())
	require.Zero(t, sum.Total)
	require.Zero(t, sum.P99)
	require.Empty(t, sum.Digests)
}

func TestRunDelayOfEndedThrottlingIsNotContention(t *testing.T) {
	for throttled, contended := range map[time.Duration]bool{0: true, 4 * time.Second: false} {
		all, _ := ticks(1, func(_ int, _ *state.Snapshot, in *state.InstanceStatus) {
			in.UsageBefore = &state.Usage{Time: begin.Add(-5 * time.Second), Tasks: state.TaskUsage{Threads: 1}, Group: &state.GroupUsage{}}
			in.Usage = &state.Usage{
				Time: begin, Tasks: state.TaskUsage{Threads: 1, RunDelay: 4 * time.Second},
				Group: &state.GroupUsage{CPU: state.CPUUsage{Usage: time.Second, Throttled: throttled}},
			}
		})
		require.Equal(t, contended, all[1].WaitsForCPU())
	}
}

func TestRunDelayOfEndedLoadIsNotContention(t *testing.T) {
	all, _ := ticks(1, func(_ int, _ *state.Snapshot, in *state.InstanceStatus) {
		in.UsageBefore = &state.Usage{Time: begin.Add(-5 * time.Second), Tasks: state.TaskUsage{Threads: 1}, Group: &state.GroupUsage{}}
		in.Usage = &state.Usage{
			Time: begin, Tasks: state.TaskUsage{Threads: 1, RunDelay: 4 * time.Second},
			Group: &state.GroupUsage{CPU: state.CPUUsage{Usage: 40 * time.Second}},
		}
	})
	require.False(t, all[1].WaitsForCPU())
}

func TestStepsRecordChanges(t *testing.T) {
	all, sum := ticks(20, func(second int, s *state.Snapshot, in *state.InstanceStatus) {
		in.Resources.CPUMillicores = 1000
		in.Active = &state.Active{Role: state.RoleReplica}
		s.Faults = []state.Fault{{UID: "other", Kind: "freeze", Instance: "other"}}
		if second >= 2 {
			in.Resources.CPUMillicores = 2000
		}
		if second == 4 {
			s.Faults = []state.Fault{{Kind: "cpu-throttle", Instance: in.ID}}
			in.Resources.CPUMillicores = 10
		} else if second > 4 {
			s.Faults = []state.Fault{{Kind: "cpu-throttle", Instance: in.ID, Phase: state.FaultEnded}}
		}

		in.Isolation = &state.Isolation{Capped: second == 7}
		if second >= 12 {
			in.MainPID = 2
			in.Active.Role = state.RolePrimary
			in.Operations = append(in.Operations, state.Operation{Name: "ddl", Count: 1},
				state.Operation{Name: "ddl", Count: 5, Error: true})
			in.Statements.Digests = []state.Digest{{ID: "d", Operation: "ddl", Duration: state.Distribution{Count: 1}}}
		}
	})
	var details []string
	for _, c := range sum.Changes {
		details = append(details, c.Detail)
	}

	require.Equal(t, []string{
		"CPU limit from 1000m to 2000m", "cpu-throttle started", "cpu-throttle ended", "capped as a noisy neighbor", "released",
		"the server restarted", "from replica to primary", "digest d",
	}, details)
	for second, v := range all {
		require.Equal(t, second == 2 || second == 4 || second == 5, v.Disturbed(), "second %d", second)
	}
}

func TestStepsKeepActivityAndBoundedLoad(t *testing.T) {
	_, sum := ticks(20, func(second int, _ *state.Snapshot, in *state.InstanceStatus) {
		n := uint64(100 + second)
		in.Operations = []state.Operation{{Name: "auth", Count: n}, {Name: "auth", Count: 2 * n, Error: true}}
		in.Statements.Transactions = []state.Transaction{{Duration: state.Distribution{Count: n, Sum: time.Duration(n) * time.Second}}}
		in.Usage = &state.Usage{Network: &state.NetworkUsage{RetransmittedSegments: int64(n)}}
		if second > 5 {
			in.Active = &state.Active{Counters: map[state.EngineCounter]uint64{state.Deadlocks: n}}
		}
		in.Sessions = &state.Sessions{Sampled: []state.NamedLoad{{Dimension: "user", Name: "batch", Time: time.Second}}}
		for i := range 50 {
			in.Sessions.Sampled = append(in.Sessions.Sampled, state.NamedLoad{Dimension: "user", Name: fmt.Sprint(second, i), Time: 1})
		}
	})
	require.Equal(t, trend.Activity{
		Logins: 60, FailedLogins: 40, Transactions: 20, TransactionTime: 20 * time.Second,
		HasNetwork: true, Retransmissions: 20, HasEngine: true, Deadlocks: 10,
	}, sum.Activity)
	require.Equal(t, state.NamedLoad{Dimension: "user", Name: "batch", Time: 20 * time.Second}, sum.NamedLoad[0])
	require.Equal(t, []state.NamedLoad{{Dimension: "user", Name: state.LoadOther, Time: 996}}, sum.NamedLoad[trend.MaxNames:])
}

func TestTheLastSecondsOfAServerAreKept(t *testing.T) {
	b := NewBook()
	for second := range 20 {
		b.Add(snapshot(time.Duration(second)*time.Second, 1-second/14, 1))
	}
	last, _ := b.Last("i0")
	require.Equal(t, begin.Add(13*time.Second), last.End())
	require.EqualValues(t, 300, last.Total.Calls)
}
