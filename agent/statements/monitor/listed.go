package monitor

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/activity"
)

// ReportListedSessions adds the sessions that their servers list to the instances whose statements are not monitored.
// Call it after Report.
func (mo *Monitor) ReportListedSessions(next *state.Snapshot) {
	if mo.activity.server == nil {
		return
	}
	kept := make(map[string]*instanceSessions, len(next.Instances))
	for i := range next.Instances {
		in := &next.Instances[i]
		own := mo.activity.instances[in.ID]
		if own == nil {
			own = &instanceSessions{}
		}

		kept[in.ID] = own
		if in.Statements != nil {
			continue
		}

		p := mo.policyOf(&in.Instance)
		sample := activity.Sample{Time: time.Now(), Instance: &in.Instance, NoText: p.NoText || p.DigestsOff}
		in.Sessions = own.UpdateFromServer(sample, mo.activity.server)
		mo.markUnknownPolicy(in)
	}
	mo.activity.instances = kept
}
