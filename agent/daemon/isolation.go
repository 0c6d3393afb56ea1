package daemon

import (
	"path/filepath"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/resources/isolation"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

func (a *Agent) newIsolation(volumes isolation.Volumes) *isolation.Manager {
	return isolation.New(isolation.Config{
		Host: a.host, Log: a.log, Journal: a.journal, Executor: a.writer.Executor(), Policy: a.policy, Faults: a.faults,
		Volumes: volumes, Systemd: systemd.NewUnits(filepath.Join(a.cfg.ProcRoot, "1/root")), Pods: a.sources.running,
		Resizing: func(id string) bool { return a.resizes.Resizing(id) }, StaleUnit: a.writer.Units().Stale, Kubelet: a.kubelet,
	})
}

// faultsAndCaps presents a CPU cap as a fault, so that no component records it as the size of an instance.
type faultsAndCaps struct {
	*injector.Manager
	isolation *isolation.Manager
}

func (f faultsAndCaps) ActiveOn(id string) (uid string, ok bool) {
	if f.isolation.CPUCapped(id) {
		return agentpb.CapsUID, true
	}
	return f.Manager.ActiveOn(id)
}

// releaseCaps handles the withdrawal of agentpb.CapsUID.
func (a *Agent) releaseCaps() (*agentpb.ApplyReply, error) {
	ended := state.Fault{
		UID: agentpb.CapsUID, Kind: "cap", Phase: state.FaultEnded, Reason: "stopped", Ended: time.Now(), Verified: true,
	}
	return &agentpb.ApplyReply{Fault: faultToPB(ended)}, a.isolation.Suspend()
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

// isolationOutline returns the part of an instance's isolation whose changes are sent immediately.
func isolationOutline(s *state.Isolation) (parts []any) {
	if s == nil {
		return nil
	}
	for _, l := range s.Limits {
		parts = append(parts, l.Name, l.PerSecond, l.Applied)
	}
	return append(parts, s.Grade, s.Unenforced, s.Neighbors, s.Capped)
}
