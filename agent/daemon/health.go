package daemon

import "github.com/mooring-dev/mooring/agent/api/agentpb"

// Stale returns an error if the latest snapshot is too old to describe the present.
func (a *Agent) Stale() error { return a.snapshots.Stale() }

// Stuck returns an error if the tick makes no progress. A slow tick is not stuck.
func (a *Agent) Stuck() error { return a.snapshots.Stuck() }

// markStale removes the verdicts from a status, and adds the reason wherever clients look for problems. The instances
// and faults stay, so that users can still stop a fault.
func markStale(r *agentpb.StatusReply, reason error) {
	r.Unresolved = append(r.Unresolved, reason.Error())
	r.Capabilities = append(r.Capabilities, &agentpb.Capability{Name: "current-data", Detail: reason.Error()})
	for _, in := range r.GetInstances() {
		in.Error = reason.Error()
		in.Load, in.Recent, in.Diagnosis, in.Autoscale = nil, nil, nil, nil
	}
}
