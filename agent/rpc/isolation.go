package rpc

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// releaseCaps handles the withdrawal of agentpb.CapsUID.
func (a *Components) releaseCaps() (*agentpb.ApplyReply, error) {
	ended := state.Fault{
		UID: agentpb.CapsUID, Kind: "cap", Phase: state.FaultEnded, Reason: "stopped", Ended: time.Now(), Verified: true,
	}
	return &agentpb.ApplyReply{Fault: faultToPB(ended)}, a.Isolation.Suspend()
}

func limitsOf(l *agentpb.IOLimits) state.IOLimits {
	return state.IOLimits{
		ReadIOPS: l.GetReadIops(), WriteIOPS: l.GetWriteIops(),
		ReadBandwidth: l.GetReadBandwidth(), WriteBandwidth: l.GetWriteBandwidth(), Egress: l.GetEgress(),
	}
}

func isolationRulesOf(r *agentpb.IsolationRules) *state.IsolationRules {
	if r == nil {
		return nil
	}
	out := &state.IsolationRules{
		NodePool: r.GetNodePool(), Protect: r.GetProtect(), DiskIOPS: r.GetDiskIops(), DiskBandwidth: r.GetDiskBandwidth(),
		Throttle: r.GetThrottle(), ThrottleNamespaces: r.GetThrottleNamespaces(), Grades: map[string]state.Grade{},
	}
	for uid, grade := range r.GetGrades() {
		out.Grades[uid] = state.Grade(grade)
	}
	return out
}

func isolationToPB(s *state.Isolation) *agentpb.Isolation {
	if s == nil {
		return nil
	}

	r := &agentpb.Isolation{Grade: string(s.Grade), Unenforced: sanitizeAllUTF8(s.Unenforced), Capped: s.Capped}
	for _, l := range s.Limits {
		r.Limits = append(r.Limits, &agentpb.LimitStatus{
			Name: string(l.Name), PerSecond: l.PerSecond, Applied: l.Applied, AtLimit: durationpb.New(l.AtLimit),
		})
	}

	for _, n := range s.Neighbors {
		if n.Until.IsZero() || time.Since(n.Until) < time.Minute {
			r.Neighbors = append(r.Neighbors, &agentpb.NoisyNeighbor{
				Resource: string(n.Resource), Pod: n.Pod, Since: timeToPB(n.Since), Until: timeToPB(n.Until),
				Evidence: n.Evidence, Action: n.Action, Capped: n.Capped, Suspected: n.Suspected,
			})
		}
	}
	return r
}
