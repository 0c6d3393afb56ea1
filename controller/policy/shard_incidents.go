package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// The kind of a shard's incident is the shard's state.

const (
	// primaryGrace is how long a switchover may leave a shard without a primary.
	primaryGrace = 45 * time.Second
	// failoverGrace applies instead if the primary is confirmed to be down. That has an incident of its own.
	failoverGrace = 30 * time.Second
	// splitGrace is how long the old primary's last report may overlap with the new one's, apart from the probe's period.
	splitGrace = 15 * time.Second
	// recreationGrace is how long a deleted or restarted replica may take to return. By then, the inventory has dropped a member
	// that nothing expects.
	recreationGrace = 5 * time.Minute
	// maxEvidence is the MaxItems of Incident.Evidence.
	maxEvidence = 8
)

var shardAdvice = map[v1alpha1.ShardState]string{
	v1alpha1.ShardTwoPrimaries: "stop the writes to the unintended primary, then compare the data of both before you rebuild it " +
		"as a replica",
	v1alpha1.ShardNoPrimary: "find out why the operator or the cluster has not promoted a replica; before you promote one, " +
		"confirm that the previous primary has stopped",
	v1alpha1.ShardNoMembers: "check the pods and their nodes with kubectl describe, and start the last primary first; keep " +
		"the volumes, because they have the only copies",
	v1alpha1.ShardNoSpareCopy: "restore the lost member or add a replica; until then, do not restart or drain the primary",
}

// IsShardIncident reports whether an incident is about the state of a shard.
func IsShardIncident(in v1alpha1.Incident) bool {
	return shardAdvice[v1alpha1.ShardState(in.Kind)] != ""
}

// OpenShardIncident returns the ongoing incident of a shard, or nil.
func OpenShardIncident(all []v1alpha1.Incident, s *v1alpha1.ShardStatus) *v1alpha1.Incident {
	for i := range all {
		if in := &all[i]; in.Until == nil && IsShardIncident(*in) && in.Cluster == s.Cluster && in.Shard == s.Name {
			return in
		}
	}
	return nil
}

// ShardInDoubt reports whether a shard may be unable to serve. That includes a switchover, and the time before an
// incident starts.
func ShardInDoubt(s v1alpha1.ShardState) bool {
	return s == v1alpha1.ShardNoPrimary || s == v1alpha1.ShardTwoPrimaries || s == v1alpha1.ShardNoMembers
}

// shardCase decides whether the state of a shard is an incident. The policy's status has the incidents of the members.
type shardCase struct {
	*v1alpha1.ShardStatus
	policy *v1alpha1.DatabasePolicy
	// pods has the members that exist, by name.
	pods map[string]*inventory.Member
	now  time.Time
}

// shardIncidents adds the incidents that start. It returns those that continue, and when to check again.
func shardIncidents(
	p *v1alpha1.DatabasePolicy, probed []inventory.Member, now time.Time,
) (ongoing []v1alpha1.Incident, again time.Duration) {
	pods := map[string]*inventory.Member{}
	for i := range probed {
		pods[probed[i].Pod.Name] = &probed[i]
	}

	for i := range p.Status.ShardStates {
		c := shardCase{&p.Status.ShardStates[i], p, pods, now}
		if open := OpenShardIncident(p.Status.Incidents, c.ShardStatus); open != nil && c.continues(open) {
			ongoing = append(ongoing, *open)
			continue
		}

		subject, grace := c.subject()
		if subject == nil {
			continue
		}
		if wait := grace - now.Sub(c.Since.Time); wait > 0 {
			again = sooner(again, wait)
			continue
		}

		in := c.incident(subject)
		if open := openIncident(p.Status.Incidents, in.Pod, in.Kind); open != nil {
			open.Cluster = in.Cluster
			open.Shard = in.Shard // the shard has a new name
		} else {
			p.Status.Incidents = append(p.Status.Incidents, in)
		}
		ongoing = append(ongoing, in)
	}
	return ongoing, again
}

// continues reports whether an incident lasts. It needs evidence to end, which a restart of an agent is not.
func (c shardCase) continues(in *v1alpha1.Incident) bool {
	diverged := func(x v1alpha1.ShardMember) bool { return x.Copy == v1alpha1.CopyDiverged }
	switch was := v1alpha1.ShardState(in.Kind); {
	case was == v1alpha1.ShardTwoPrimaries && slices.ContainsFunc(c.Members, diverged):
		return true
	case was == v1alpha1.ShardNoSpareCopy && len(c.expected()) < 2:
		return false // the replica was removed on purpose
	case was == v1alpha1.ShardNoMembers:
		return c.State == was
	default:
		return c.State == was || c.State == v1alpha1.ShardUnknown
	}
}

func (c shardCase) expected() []v1alpha1.ShardMember {
	return slices.DeleteFunc(slices.Clone(c.Members), func(x v1alpha1.ShardMember) bool { return x.Copy == v1alpha1.CopyRemoved })
}

// first returns the last primary if it matches, or else the first member that does, or nil.
func (c shardCase) first(matches func(v1alpha1.ShardMember) bool) (found *v1alpha1.ShardMember) {
	for _, x := range c.expected() {
		if matches(x) && (found == nil || x.Pod == c.Primary) {
			found = &x
		}
	}
	return found
}

func (c shardCase) isDown(x v1alpha1.ShardMember) bool {
	return openIncident(c.policy.Status.Incidents, x.Pod, KindMemberDown) != nil && x.Copy != v1alpha1.CopyCurrent
}

// isCutOff reports whether a member is lost only to the control plane. It can still serve its clients.
func (c shardCase) isCutOff(x v1alpha1.ShardMember) bool {
	return c.pods[x.Pod] != nil && c.pods[x.Pod].State.Is == v1alpha1.MemberCutOff
}

// isAwaited reports whether a member has no pod, although its StatefulSet or the other voters still expect it. Other
// members without a pod may have been removed on purpose.
func (c shardCase) isAwaited(x v1alpha1.ShardMember) bool {
	ownsSlots := state.Engine(c.policy.Spec.Engine).Description().PrimariesVote && x.Votes != nil && *x.Votes && len(c.pods) > 0
	return x.Copy == v1alpha1.CopyMissing && (x.StatefulSet != "" || ownsSlots || c.now.Sub(x.Since.Time) > recreationGrace)
}

// hasFailed reports whether a member of a shard that has served is unavailable, and is not being deleted.
func (c shardCase) hasFailed(x v1alpha1.ShardMember) bool {
	m := c.pods[x.Pod]
	return c.isAwaited(x) || c.Primary != "" && m != nil && m.Pod.DeletionTimestamp == nil
}

// subject returns the member to which an incident would belong, or nil, and how long the state must last first.
func (c shardCase) subject() (*v1alpha1.ShardMember, time.Duration) {
	isPrimary := func(x v1alpha1.ShardMember) bool { return x.Pod == c.Primary }
	down := c.first(c.isDown)
	switch c.State {
	case v1alpha1.ShardTwoPrimaries:
		return c.first(isPrimary), splitGrace + cmp.Or(c.policy.Spec.Probe, &v1alpha1.ActiveProbe{}).Read.Period.Duration
	case v1alpha1.ShardNoPrimary:
		if cut := c.first(c.isCutOff); cut != nil && isPrimary(*cut) {
			return nil, 0
		}
		if down != nil && isPrimary(*down) {
			return down, failoverGrace
		}
		// In a new shard, the pods can be ready before the first election.
		if c.Primary == "" && down == nil {
			return c.first(func(x v1alpha1.ShardMember) bool { return x.Reported }), recreationGrace
		}
		return c.first(func(v1alpha1.ShardMember) bool { return true }), primaryGrace
	case v1alpha1.ShardNoMembers:
		// Next to known shards, a member without a shard belongs to one of them. A single server has its own incident.
		stray := c.Name == "" && slices.ContainsFunc(c.policy.Status.ShardStates, func(s v1alpha1.ShardStatus) bool {
			return s.Cluster == c.Cluster && s.Name != ""
		})
		single := len(c.policy.Status.ShardStates) == 1 && len(c.expected()) == 1 && down != nil
		if stray || single || c.first(c.isCutOff) != nil {
			return nil, 0
		}
		if down != nil {
			return down, 0
		}

		if failed := c.first(c.hasFailed); failed != nil {
			return failed, primaryGrace
		}
		// The pods of a shard that is removed on purpose do not stay for long.
		return c.first(func(x v1alpha1.ShardMember) bool { return c.Primary != "" && c.pods[x.Pod] != nil }), recreationGrace
	case v1alpha1.ShardNoSpareCopy:
		if down != nil {
			return down, 0
		}
		// A new replica can be unready for as long as it copies the data.
		return c.first(func(x v1alpha1.ShardMember) bool {
			return c.isAwaited(x) || x.Copy == v1alpha1.CopyUnavailable && x.Reported && c.hasFailed(x)
		}), recreationGrace
	}
	return nil, 0
}

func (c shardCase) incident(subject *v1alpha1.ShardMember) v1alpha1.Incident {
	in := v1alpha1.Incident{
		Pod: subject.Pod, Node: subject.Node, Cluster: c.Cluster, Shard: c.Name, Kind: string(c.State),
		Severity: agentpb.HealthCritical, Title: kube.Clip(c.title(subject)), Next: shardAdvice[c.State], Since: c.Since,
	}
	if c.State == v1alpha1.ShardNoSpareCopy {
		in.Severity = agentpb.HealthWarning
	}

	for _, x := range c.expected() {
		in.Evidence = append(in.Evidence, kube.Clip(c.describe(x)))
	}

	in.Evidence = in.Evidence[:min(len(in.Evidence), maxEvidence)]
	return in
}

func (c shardCase) title(subject *v1alpha1.ShardMember) string {
	shard := "shard " + c.Name
	if c.Name == "" {
		shard = "cluster " + c.Cluster
	}

	switch {
	case c.State == v1alpha1.ShardTwoPrimaries:
		primaries := c.primaries()
		count := "two"
		if len(primaries) > 2 {
			count = fmt.Sprint(len(primaries))
		}
		return fmt.Sprintf("%s has %s primaries: %s", shard, count, strings.Join(primaries, " and "))
	case c.State == v1alpha1.ShardNoPrimary:
		return shard + " has no primary, so it cannot be written"
	case c.State == v1alpha1.ShardNoMembers:
		return shard + " has no running member"
	case c.Failover != nil && c.Failover.From == subject.Pod && !c.Failover.Time.Before(&subject.Since):
		return fmt.Sprintf("%s has failed over from %s to %s, and has no spare copy", shard, subject.Pod, c.Primary)
	}
	return fmt.Sprintf("%s has lost %s, so its primary %s has no spare copy", shard, subject.Pod, c.Primary)
}

func (c shardCase) primaries() (pods []string) {
	for _, x := range c.Members {
		if m := c.pods[x.Pod]; m != nil && m.ReportedRole == v1alpha1.Primary && !m.Unavailable() {
			pods = append(pods, x.Pod)
		}
	}
	return pods
}

// describe returns a sentence about one member.
func (c shardCase) describe(x v1alpha1.ShardMember) string {
	name := x.Pod
	m := c.pods[x.Pod]
	if x.Node != "" {
		name += " on " + x.Node
	}
	if x.Pod == c.Primary && x.Copy != v1alpha1.CopyDiverged && c.State != v1alpha1.ShardNoSpareCopy {
		name += ", the last primary,"
	}

	switch {
	case m == nil:
		return name + " has no pod"
	case m.State.Down:
		return name + " is " + string(m.State.Is)
	case m.Pod.DeletionTimestamp != nil:
		return name + " is terminating"
	case !kube.PodReady(m.Pod):
		return name + " is not ready"
	case m.Unavailable():
		return name + " does not serve: " + cmp.Or(m.Detached, m.Unresponsive)
	case m.ReportedRole == v1alpha1.Primary:
		return name + " reports that it is a primary"
	case m.IsCopy():
		return name + " runs as a " + cmp.Or(string(m.Role), "member with an unknown role")
	}
	return m.WhyNoCopy()
}

// addShardHealth lowers the health of a policy to that of its shards. Two primaries are each critical.
func addShardHealth(st *v1alpha1.DatabasePolicyStatus) {
	for i := range st.ShardStates {
		s := &st.ShardStates[i]
		in := OpenShardIncident(st.Incidents, s)
		switch fine := st.Health == agentpb.HealthOK || st.Health == agentpb.HealthSilenced; {
		case in == nil && fine && ShardInDoubt(s.State):
			st.Health = agentpb.HealthUnknown
		case in != nil && st.Health != agentpb.HealthCritical:
			st.Health = in.Severity
		}
		if in == nil || in.Kind != string(v1alpha1.ShardTwoPrimaries) {
			continue
		}

		for j := range st.Instances {
			if row := &st.Instances[j]; slices.ContainsFunc(s.Members, func(x v1alpha1.ShardMember) bool { return x.Pod == row.Pod }) {
				row.Health = in.Severity
				row.Finding = kube.Clip(fmt.Sprintf("%s (%s)", in.Title, in.Kind))
			}
		}
	}
}
