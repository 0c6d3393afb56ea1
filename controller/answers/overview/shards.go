package overview

import (
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/policy"
)

// withShardStates adds the stored state of their shards to the instances of a policy. If a shard has an incident, it
// also lists the members without a pod, or the database could vanish from the fleet. An empty pod selects all.
func withShardStates(p *v1alpha1.DatabasePolicy, pod string, all []query.InstanceState) []query.InstanceState {
	byPod := map[string]int{}
	for i := range all {
		byPod[all[i].Pod] = i
	}

	for i := range p.Status.ShardStates {
		s := &p.Status.ShardStates[i]
		state := query.ShardState{Is: string(s.State)}
		in := policy.OpenShardIncident(p.Status.Incidents, s)
		lost := policy.OpenRouteIncident(p.Status.Incidents, s)
		if lost != nil && (in == nil || in.Severity != agentpb.HealthCritical) {
			in = lost
		}
		if in != nil {
			state.Is = in.Kind
			state.Severity = in.Severity
			state.Title = in.Title
		}

		for _, m := range s.Members {
			at, exists := byPod[m.Pod]
			if !exists && (in == nil || m.Copy != v1alpha1.CopyMissing || pod != "") {
				continue
			}
			if !exists {
				at = len(all)
				all = append(all, query.InstanceState{
					Namespace: p.Namespace, Pod: m.Pod, Node: m.Node, Engine: string(p.Spec.Engine), Policy: p.Name,
					Grade: string(p.Spec.Grade), Cluster: s.Cluster, Database: s.Database,
					Health: agentpb.HealthCritical, Trouble: "the pod is missing",
				})
			}

			x := &all[at]
			x.Shard = s.Name
			x.ShardState = state
			if in != nil && (state.Is == string(v1alpha1.ShardTwoPrimaries) || in == lost && in.Pod == m.Pod) {
				x.Health = in.Severity
				x.Trouble = in.Title
				x.Finding = true
			}
		}
	}
	return all
}
