package autoscale

import (
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maintenanceCommands are background work even if a client sends them. MariaDB's ANALYZE SELECT is one too: it only
// returns a plan.
var maintenanceCommands = []string{"analyze", "analyse", "vacuum", "optimize"}

// isMaintenance takes a normalized text.
func isMaintenance(text string) bool {
	command, _, _ := strings.Cut(text, " ")
	return slices.Contains(maintenanceCommands, command)
}

// withoutMaintenance removes the maintenance statements from an interval, unless other long ones run beside them.
func withoutMaintenance(v state.Interval, before, now *state.Statements) state.Interval {
	if before == nil || now == nil || hasLongStatement(before) || hasLongStatement(now) {
		return v
	}
	v = v.Finished()
	v.Time = v.Time.Minus(maintenanceTime(before, now))
	return v
}

// maintenanceTime returns the time of the maintenance statements that have ended between two readings.
func maintenanceTime(before, now *state.Statements) (total state.TimeSplit) {
	for i := range now.Digests {
		d := &now.Digests[i]
		if !isMaintenance(d.Text) {
			continue
		}
		var earlier state.TimeSplit
		if at := slices.IndexFunc(before.Digests, func(b state.Digest) bool { return b.ID == d.ID }); at >= 0 {
			earlier = before.Digests[at].Time
		}
		total = total.Plus(d.Time.Since(earlier))
	}
	return total
}

// hasLongStatement reports whether a statement other than maintenance may have run for a second.
func hasLongStatement(s *state.Statements) bool {
	other := func(r state.RunningStatement) bool { return !isMaintenance(r.Text) }
	return s.OldestInFlight >= time.Second && (len(s.Running) == 0 || slices.ContainsFunc(s.Running, other))
}
