package explain

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/agent/trend"
)

// maxGaps limits the gaps that a page lists.
const maxGaps = 5

// activity describes the counters of the window that no rule judges.
func (v *view) activity() (out []string) {
	s, a := &v.window, v.window.Activity
	if a.Logins > 0 {
		out = append(out, fmt.Sprintf("logins: %d, of which %d are known to have failed", a.Logins, a.FailedLogins))
	}
	if a.Transactions > 0 {
		out = append(out, fmt.Sprintf("transactions: %s, mean %s, %d rolled back",
			rate(s.Rate(a.Transactions)), duration(a.TransactionTime/time.Duration(a.Transactions)), a.Rollbacks))
	}
	if a.HasNetwork {
		out = append(out, "network: "+counted(int(a.Retransmissions), "TCP retransmission"))
	}
	var server []string
	add := func(n uint64, text string) {
		if n > 0 { // an engine without the counter also has 0
			server = append(server, text)
		}
	}
	add(a.CacheHits+a.CacheMisses, percent(ratio(float64(a.CacheHits), float64(a.CacheHits+a.CacheMisses)))+" cache hits")
	add(a.LogBytes, bytes(int64(min(a.LogBytes, math.MaxInt64)))+" of log")
	add(a.Checkpoints, counted(int(a.Checkpoints), "checkpoint"))
	add(a.Deadlocks, counted(int(a.Deadlocks), "deadlock"))
	if len(server) > 0 {
		out = append(out, "server counters: "+strings.Join(server, ", "))
	}
	return out
}

// changes returns the changes of the window, with the texts of their statements.
func (v *view) changes() (all []state.Change) {
	for _, c := range v.window.Changes {
		if text := v.h.Texts[c.Digest]; text != "" {
			c.Detail = text
		}
		all = append(all, c)
	}
	return all
}

// missingPeriods describes the gaps between the points of the window.
func (v *view) missingPeriods() (out []string) {
	for i := v.first + 1; i < len(v.points); i++ {
		from := v.points[i-1].End()
		if gap := v.points[i].Start.Sub(from); gap >= trend.Step/10 {
			out = append(out, fmt.Sprintf("%s from %s UTC: a gap in the history", duration(gap), from.UTC().Format(time.DateTime)))
		}
	}
	if len(out) > maxGaps {
		out = append(out[:maxGaps], counted(len(out)-maxGaps, "later gap"))
	}
	return out
}
