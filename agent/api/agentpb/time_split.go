package agentpb

import "github.com/mooring-dev/mooring/agent/api/state"

// State converts a split, which may be nil.
func (x *TimeSplit) State() state.TimeSplit {
	return state.TimeSplit{
		CPU: x.GetCpu().AsDuration(), RunQueue: x.GetRunQueue().AsDuration(), Disk: x.GetDisk().AsDuration(),
		Client: x.GetClient().AsDuration(), Asleep: x.GetAsleep().AsDuration(), Unattributed: x.GetUnattributed().AsDuration(),
		Queued: x.GetQueued().AsDuration(), DiskReadBytes: x.GetDiskReadBytes(),
	}
}
