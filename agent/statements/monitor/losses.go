package monitor

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// lossQuiet is how long an audit must lose nothing before its gap ends.
const lossQuiet = 5 * time.Second

// lossTracker follows the losses of an instance from tick to tick.
type lossTracker struct {
	lost   map[string]uint64
	ticked time.Time
	gap    record.Gap
}

// update returns the audit gap that is ongoing or has just ended, if there is one. An audit loss without another
// reason is a request that cannot be read, which is left to gapTracker.
func (t *lossTracker) update(id string, lost map[string]uint64, now time.Time) (record.Gap, bool) {
	grew := func(reason string) bool { return lost[reason] > t.lost[reason] }
	causes := []string{"connections_full", "pids_full", "unresolved", "texts", "records", "sessions", "budget"}
	report := t.gap.Ongoing
	if grew("audit") && slices.ContainsFunc(causes, grew) {
		if !t.gap.Ongoing {
			t.gap = record.Gap{ID: id, Reason: record.GapLost, Since: cmp.Or(t.ticked, now), Ongoing: true}
		}
		t.gap.Until = now
		report = true
	} else if now.Sub(t.gap.Until) >= lossQuiet {
		t.gap.Ongoing = false
	}

	t.lost = lost
	t.ticked = now
	return t.gap, report
}

// recordLosses records audit gaps, and forgets the users that a lost login may have replaced.
func (mo *Monitor) recordLosses(instances []state.InstanceStatus, now time.Time) {
	kept := make(map[string]lossTracker, len(instances))
	sessions := map[string]bool{}
	for i := range instances {
		in := &instances[i]
		t := mo.losses[in.ID]
		if s := in.Statements; s != nil {
			mo.keepLosses(in, &t, now)
			if s.Lost["sessions"] > t.lost["sessions"] {
				sessions[in.ID] = true
			}
			if gap, ok := t.update(in.ID, s.Lost, now); ok && audits(mo.policyOf(&in.Instance)) {
				mo.records.recorder.Gap(gap)
			}
		}
		kept[in.ID] = t
	}

	mo.losses = kept
	if len(sessions) > 0 {
		mo.records.recorder.SessionsLostOf(func(id string) bool { return sessions[id] })
	}
}
