package rpc

import (
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
)

// recentPeriod is how far back agentpb.Recent reaches.
const recentPeriod = 10 * time.Minute

// recentToPB summarizes an instance's last steps. It runs for every status, so it avoids the cost of trend.Merge.
func recentToPB(in *state.InstanceStatus, steps []trend.Summary) *agentpb.Recent {
	if len(steps) == 0 {
		return nil
	}

	r := &agentpb.Recent{}
	var length, oldest time.Duration
	var sum state.Interval
	var unread state.Unread
	for i := range steps {
		s := &steps[i]
		length = length + s.Length
		oldest = max(oldest, s.OldestTransaction)
		sum = sum.Plus(s.Interval())
		r.Requests = r.Requests + s.Total.Calls
		unread = unread.Plus(s.Unread)
	}

	r.Length = durationpb.New(length)
	last := &steps[len(steps)-1]
	if last.CPU.Known && last.Waits[trend.Throttled].Known {
		r.ThrottledShare = new(sum.ThrottledShare())
	}
	if last.Statements {
		r.Unread = unreadToPB(unread)
		r.Trend = loadTrend(steps, last.End().Add(-recentPeriod), last.End(), func(s *trend.Summary) (time.Duration, bool) {
			return s.Total.Active(), s.Statements
		})
		if !mayHideTransaction(in.Sessions) {
			r.OldestTransaction = durationpb.New(oldest)
		}
	}
	return r
}

func mayHideTransaction(s *state.Sessions) bool {
	return s != nil && (s.Silent+s.Unreadable > 0 || slices.Contains(s.Notes, monitor.NoteUnlisted))
}
