package diagnosis

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/policy"
)

// storedShard is a shard in a policy's status.
type storedShard struct {
	*v1alpha1.ShardStatus
	policy *v1alpha1.DatabasePolicy
}

func (s storedShard) has(pod string) bool {
	return slices.ContainsFunc(s.Members, func(x v1alpha1.ShardMember) bool { return x.Pod == pod && x.Copy != v1alpha1.CopyRemoved })
}

func (s storedShard) incident() *v1alpha1.Incident {
	return policy.OpenShardIncident(s.policy.Status.Incidents, s.ShardStatus)
}

func (s storedShard) hadIncident(o outage) bool {
	return o.policy == s.policy && policy.IsShardIncident(o.Incident) && o.Cluster == s.Cluster && o.Shard == s.Name
}

// databaseOfPod returns the database in which a pod is or was a member, or "".
func (p *period) databaseOfPod(pod string) string {
	for _, s := range p.shards {
		if slices.ContainsFunc(s.Members, func(x v1alpha1.ShardMember) bool { return x.Pod == pod }) {
			return s.Database
		}
	}
	return ""
}

// sharesIncident reports whether an outage is the ongoing incident of a pod's shard.
func (p *period) sharesIncident(pod string, o outage) bool {
	return o.Until == nil && slices.ContainsFunc(p.shards, func(s storedShard) bool { return s.hadIncident(o) && s.has(pod) })
}

// addShardStates completes the shards of a database from their stored states, and puts their incidents first.
func (p *period) addShardStates(d *query.Database) {
	var found []query.MemberFinding
	for _, s := range p.shards {
		if s.Database != d.Name {
			continue
		}
		for _, o := range p.outages {
			if s.hadIncident(o) {
				found = append(found, query.MemberFinding{Finding: query.Message[*agentpb.Finding]{Value: o.finding()}})
			}
		}
		addShardState(d, s)
	}

	slices.SortStableFunc(found, func(a, b query.MemberFinding) int {
		x := a.Finding.Value
		y := b.Finding.Value
		return cmp.Or(ordering.TrueFirst(d.Counts(x), d.Counts(y)), query.CompareHealth(x.Severity, y.Severity))
	})
	others := slices.DeleteFunc(d.Findings, func(x query.MemberFinding) bool {
		same := func(f query.MemberFinding) bool { return f.Finding.Value.Title == x.Finding.Value.GetTitle() }
		return slices.ContainsFunc(found, same)
	})
	d.Findings = slices.Concat(found, others)
	slices.SortStableFunc(d.Findings, func(a, b query.MemberFinding) int {
		return ordering.TrueFirst(d.Counts(a.Finding.Value), d.Counts(b.Finding.Value))
	})
	// A missing spare copy must not hide harm to the clients.
	harm := slices.IndexFunc(d.Findings, func(x query.MemberFinding) bool {
		f := x.Finding.Value
		return d.Counts(f) && f.GetSeverity() == agentpb.HealthCritical && f.GetKind() != policy.KindMemberDown
	})
	if harm > 0 && d.Findings[0].Finding.Value.GetKind() == policy.KindNoSpareCopy {
		first := d.Findings[harm]
		d.Findings = slices.Insert(slices.Delete(d.Findings, harm, harm+1), 0, first)
	}
	d.Findings = d.Findings[:min(len(d.Findings), maxDatabaseFindings)]
}

func addShardState(d *query.Database, s storedShard) {
	in := s.incident()
	if d.Live && in == nil && policy.ShardInDoubt(s.State) {
		d.Doubt = fmt.Sprintf("shard %s is in the state %s, as during a start, a switchover or a removal; check again in a minute",
			cmp.Or(s.Name, s.Cluster), s.State)
	}
	if s.Name == "" {
		return
	}
	stored := func(m query.Member) bool { return s.has(m.Pod) }
	i := slices.IndexFunc(d.Shards, func(x query.Shard) bool { return slices.ContainsFunc(x.Members, stored) })
	if i < 0 && (in == nil || slices.ContainsFunc(d.Members(), stored)) {
		return // it was removed, or it has the configuration servers
	}
	if i < 0 {
		i = len(d.Shards)
		d.Shards = append(d.Shards, sumShard(s.Name, nil, d.From, d.To))
	}
	shard := &d.Shards[i]

	shard.State = string(s.State)
	if in == nil {
		return
	}

	if d.Live {
		shard.Severity = in.Severity
	}
	for _, x := range s.Members {
		listed := slices.ContainsFunc(shard.Members, func(m query.Member) bool { return m.Pod == x.Pod })
		if x.Copy == v1alpha1.CopyMissing && !listed {
			shard.Members = append(shard.Members, query.Member{
				Name: x.Pod, Pod: x.Pod, Node: x.Node, State: string(x.Copy), Health: agentpb.HealthUnknown,
			})
		}
	}
}

func isAboutShard(f *agentpb.Finding) bool {
	return policy.IsShardIncident(v1alpha1.Incident{Kind: f.GetKind()})
}
