package policy

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// KindNoSpareCopy is the kind of finding for a replica that leaves its primary as the only copy.
	KindNoSpareCopy = string(v1alpha1.ShardNoSpareCopy)
	// copyGrace is how long a replica may take to connect, as after a switchover.
	copyGrace = 45 * time.Second
	// shardInterval is the polling interval for what causes no event: the owner of a missing member, the end of
	// maintenance, and positions in a log.
	shardInterval = 30 * time.Second
)

// copyIncidents returns, by pod, the incidents that the stored shards amount to, and when to check them again.
func (r *Reconciler) copyIncidents(
	p *v1alpha1.DatabasePolicy, probed []inventory.Member,
) (incidents map[string]*v1alpha1.Incident, again time.Duration) {
	incidents = map[string]*v1alpha1.Incident{}
	members := map[string]inventory.Member{}
	for _, m := range probed {
		members[m.Pod.Name] = m
	}

	for _, s := range p.Status.ShardStates {
		for _, x := range s.Members {
			m := members[x.Pod]
			if x.Copy == v1alpha1.CopyMissing || len(s.Maintenance) > 0 || m.NeedsPolling() {
				again = sooner(again, shardInterval)
			}
			if !m.OutOfSync() || r.agentReportsReplication(p, m) {
				continue
			}

			in, wait := r.copyIncident(p, s, x, m)
			again = sooner(again, wait)
			if in != nil {
				incidents[x.Pod] = in
			}
		}
	}
	return incidents, again
}

// copyIncident returns the incident of a member that is out of sync, or how long that may still take. If its shard has
// another copy, only a member that cannot notice this itself has one.
func (r *Reconciler) copyIncident(
	p *v1alpha1.DatabasePolicy, s v1alpha1.ShardStatus, x v1alpha1.ShardMember, m inventory.Member,
) (in *v1alpha1.Incident, wait time.Duration) {
	kind := explain.KindReplication
	title := fmt.Sprintf("%s does not receive the changes of %s", x.Pod, s.Primary)
	if s.State == v1alpha1.ShardNoSpareCopy {
		kind = KindNoSpareCopy
		title = fmt.Sprintf("%s cannot take over, so %s is the only copy of its shard", x.Pod, s.Primary)
	}

	wait = copyGrace - r.now().Sub(slices.MaxFunc([]time.Time{x.Since.Time, s.Since.Time}, time.Time.Compare))
	switch {
	case openIncident(p.Status.Incidents, x.Pod, kind) != nil, m.Stale:
	case x.Copy == v1alpha1.CopyRecovering: // the first synchronization is no incident, but it does not end one
		return nil, 0
	case kind != KindNoSpareCopy && !m.Contradicted:
		return nil, 0
	case wait > 0:
		return nil, wait
	}
	return &v1alpha1.Incident{
		Pod: x.Pod, Node: x.Node, Cluster: s.Cluster, Shard: s.Name,
		Kind: kind, Severity: agentpb.HealthWarning, Since: x.Since, Title: title,
		Evidence: []string{m.WhyNoCopy()},
		Next: fmt.Sprintf("check the replica's log and %s, its password for the primary, and the network between them",
			state.Engine(p.Spec.Engine).Description().ReplicationViews),
	}, 0
}

// agentReportsReplication reports whether a member's own agent has an incident for the same cause.
func (r *Reconciler) agentReportsReplication(p *v1alpha1.DatabasePolicy, m inventory.Member) bool {
	in, _ := r.inventory.InstanceOf(p, m)
	d := in.GetDiagnosis()
	return slices.Contains(d.GetSilenced(), explain.KindReplication) ||
		slices.ContainsFunc(d.GetFindings(), func(f *agentpb.Finding) bool {
			return f.GetKind() == explain.KindReplication && f.GetUntil() == nil
		})
}
