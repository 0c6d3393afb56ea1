package rpc

import "github.com/mooring-dev/mooring/agent/api/agentpb"

// markStale removes the verdicts from a status, and adds the reason wherever clients look for problems. The instances
// and faults stay, so that users can still stop a fault.
func markStale(r *agentpb.StatusReply, reason error) {
	r.Unresolved = append(r.Unresolved, reason.Error())
	r.Capabilities = append(r.Capabilities, &agentpb.Capability{Name: "current-data", Detail: reason.Error()})
	for _, in := range r.GetInstances() {
		in.Error = reason.Error()
		in.Load = nil
		in.Recent = nil
		in.Diagnosis = nil
		in.Autoscale = nil
	}
}
