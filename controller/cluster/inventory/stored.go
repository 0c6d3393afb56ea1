package inventory

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// memberHistory equals the retention of the agents' history.
	memberHistory = 14 * 24 * time.Hour
	// maxRemoved is how many removed members a shard lists.
	maxRemoved = 8
)

// storedMember is a member in a policy's status, with its shard and that shard's primary.
type storedMember struct {
	v1alpha1.ShardMember
	key     shardKey
	primary string
}

func storedMembers(p *v1alpha1.DatabasePolicy) map[string]storedMember {
	all := map[string]storedMember{}
	for _, s := range p.Status.ShardStates {
		for _, x := range s.Members {
			all[x.Pod] = storedMember{x, shardKey{s.Cluster, s.Name}, s.Primary}
		}
	}
	return all
}

// WithMissing returns all plus a stand-in for each member that the policy expects and that has no pod. A failed pod
// gets the shard and the vote that it had.
func WithMissing(p *v1alpha1.DatabasePolicy, all []Member) []Member {
	if state.Engine(p.Spec.Engine).Traits().Stateless {
		return all
	}

	all = slices.Clone(all)
	absent := storedMembers(p)
	operatorClusters := map[shardKey]string{}
	for i := range all {
		m := &all[i]
		if x, ok := absent[m.Pod.Name]; ok && m.Copy == "" && m.Cluster == x.key.cluster {
			m.Shard = x.key.shard
			m.Votes = x.Votes
		}
		delete(absent, m.Pod.Name)
		operatorClusters[shardKey{m.Cluster, m.Shard}] = m.OperatorCluster
		operatorClusters[shardKey{cluster: m.Cluster}] = m.OperatorCluster
	}

	for _, name := range slices.Sorted(maps.Keys(absent)) {
		if x := absent[name]; x.Copy != v1alpha1.CopyRemoved {
			m := standIn(p.Namespace, name, x.Node)
			m.Cluster = x.key.cluster
			m.Shard = x.key.shard
			m.Votes = x.Votes
			m.Copy = v1alpha1.CopyMissing
			m.OperatorCluster = cmp.Or(operatorClusters[x.key], operatorClusters[shardKey{cluster: m.Cluster}])
			all = append(all, m)
		}
	}
	return all
}

// standIn returns a member whose pod is not ready. The budget identifies pods by UID, so each needs its own.
func standIn(namespace, name, node string) Member {
	return Member{Pod: &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID(name)},
		Spec:       corev1.PodSpec{NodeName: node},
	}}
}

// ShardStates returns status.shardStates for a policy whose members have their probe results. It equals the stored
// value while nothing changes.
func (inv *Inventory) ShardStates(
	ctx context.Context, p *v1alpha1.DatabasePolicy, all []Member, at time.Time,
) []v1alpha1.ShardStatus {
	now := metav1.NewTime(at).Rfc3339Copy()
	absent := storedMembers(p)
	present := byShardKey(all)
	rows := map[shardKey][]v1alpha1.ShardMember{}
	newcomers := map[shardKey][]int{}
	renamed := map[shardKey]shardKey{}
	for i := range all {
		m := &all[i]
		key := shardKey{m.Cluster, m.Shard}
		was, known := absent[m.Pod.Name]
		delete(absent, m.Pod.Name)
		if !known || was.key.shard == "" && key.shard != "" {
			newcomers[key] = append(newcomers[key], len(rows[key]))
		}
		if known && was.key.shard != "" && present[was.key] == nil {
			renamed[was.key] = key
		}
		rows[key] = append(rows[key], m.stored(was.ShardMember, now))
	}

	for _, name := range slices.Sorted(maps.Keys(absent)) {
		x := absent[name].ShardMember
		key := cmp.Or(renamed[absent[name].key], absent[name].key)
		if x.Copy != v1alpha1.CopyRemoved {
			setCopy(&x, v1alpha1.CopyMissing, now)
			expected, certain := inv.expects(ctx, p, x, key, all, at)
			if heirs := newcomers[key]; len(heirs) > 0 && !(expected && certain) {
				expected = false
				newcomers[key] = heirs[1:]
				rows[key][heirs[0]].ReplacedAt = &now
			} else if was := absent[name]; was.Copy == v1alpha1.CopyUnavailable && !(expected && certain) {
				// The replacement can start while the failed pod still exists.
				if i := slices.IndexFunc(present[key], func(m *Member) bool {
					return m.Pod.CreationTimestamp.After(was.Since.Time)
				}); i >= 0 {
					rows[key][i].ReplacedAt = &now
				}
			}

			if !expected {
				x.Copy = v1alpha1.CopyRemoved
				x.Votes = nil // since remains when it was last seen
			}
		}
		rows[key] = append(rows[key], x)
	}

	before := map[shardKey]v1alpha1.ShardStatus{}
	for _, s := range p.Status.ShardStates {
		before[shardKey{s.Cluster, s.Name}] = s
	}

	maintenance := inv.searchMaintenance(all, at)
	maintenance.onlyMixed = true
	var shards []v1alpha1.ShardStatus
	for key, members := range rows {
		members = withoutExpired(members, at)
		if len(members) > 0 {
			s := v1alpha1.ShardStatus{Name: key.shard, Cluster: key.cluster, Members: members}
			s.Maintenance = maintenance.stored(ctx, present[key], before[key].Maintenance)
			summarize(p, &s, before[key], present[key], now)
			shards = append(shards, s)
		}
	}
	return withinLimit(shards)
}

// stored returns a member's entry, given the previous one.
func (m *Member) stored(x v1alpha1.ShardMember, now metav1.Time) v1alpha1.ShardMember {
	if node := m.Pod.Spec.NodeName; node != "" && node != x.Node {
		if left := (v1alpha1.EarlierNode{Node: x.Node, Until: now}); x.Node != "" {
			x.EarlierNodes = slices.DeleteFunc(slices.Clone(x.EarlierNodes), func(e v1alpha1.EarlierNode) bool {
				return e.Node == node || e.Node == x.Node
			})
			x.EarlierNodes = slices.Insert(x.EarlierNodes, 0, left)
			x.EarlierNodes = x.EarlierNodes[:min(len(x.EarlierNodes), v1alpha1.MaxEarlierNodes)]
		}
		x.Node = node
	}

	x.Pod = m.Pod.Name
	x.StatefulSet = ""
	x.Reported = m.reported
	x.Votes = m.Votes
	if owner := metav1.GetControllerOfNoCopy(m.Pod); owner != nil && owner.APIVersion == "apps/v1" && owner.Kind == "StatefulSet" {
		x.StatefulSet = owner.Name
	}

	setCopy(&x, m.Copy, now)
	return x
}

func setCopy(x *v1alpha1.ShardMember, is v1alpha1.CopyState, now metav1.Time) {
	if x.Copy != is {
		x.Copy = is
		x.Since = now
	}
}

func isRemoved(x v1alpha1.ShardMember) bool { return x.Copy == v1alpha1.CopyRemoved }

// withoutExpired drops what no agent has a history of any more, and sorts the members by name.
func withoutExpired(members []v1alpha1.ShardMember, now time.Time) []v1alpha1.ShardMember {
	expired := func(e v1alpha1.EarlierNode) bool { return now.Sub(e.Until.Time) > memberHistory }
	slices.SortFunc(members, func(a, b v1alpha1.ShardMember) int {
		return cmp.Or(b.Since.Compare(a.Since.Time), cmp.Compare(a.Pod, b.Pod))
	})
	var kept []v1alpha1.ShardMember
	removed := 0
	for _, x := range members {
		if isRemoved(x) {
			removed++
			if removed > maxRemoved || now.Sub(x.Since.Time) > memberHistory {
				continue
			}
		}
		x.EarlierNodes = slices.DeleteFunc(slices.Clone(x.EarlierNodes), expired)
		kept = append(kept, x)
	}

	slices.SortFunc(kept, func(a, b v1alpha1.ShardMember) int { return cmp.Compare(a.Pod, b.Pod) })
	return kept
}

// summarize sets the state of a shard from the members that have a pod.
func summarize(p *v1alpha1.DatabasePolicy, s *v1alpha1.ShardStatus, was v1alpha1.ShardStatus, present []*Member, now metav1.Time) {
	var primaries []*Member
	if s.Name != "" {
		primaries = primariesOf(present)
	}

	s.Primary = was.Primary
	s.Since = was.Since
	s.Database = was.Database
	s.Failover = was.Failover
	s.Commits = storedCommits(present, primaries)
	if len(present) > 0 {
		s.Database = present[0].Database
	}
	if len(primaries) > 0 && !slices.ContainsFunc(primaries, func(m *Member) bool { return m.Pod.Name == was.Primary }) {
		s.Primary = primaries[0].Pod.Name
		if was.Primary != "" && !primaries[0].MultiPrimary {
			s.Failover = &v1alpha1.ShardFailover{From: was.Primary, Time: now}
		}
	}

	for _, m := range primaries {
		if m.report != nil && m.report.ReadOnly != nil && (s.AcceptsWrites == nil || !*s.AcceptsWrites) {
			s.AcceptsWrites = new(!m.report.GetReadOnly())
		}
	}
	if slices.ContainsFunc(s.Members, func(x v1alpha1.ShardMember) bool { return !isRemoved(x) }) {
		s.State = shardState(p, s, was.State, present, primaries)
	}
	if s.State == v1alpha1.ShardNoPrimary || s.State == v1alpha1.ShardNoMembers || s.State == v1alpha1.ShardStandby {
		s.AcceptsWrites = new(false)
	}

	if s.State != was.State || was.Since.IsZero() {
		s.Since = now
	}
}

func shardState(p *v1alpha1.DatabasePolicy, s *v1alpha1.ShardStatus, was v1alpha1.ShardState, present, primaries []*Member,
) v1alpha1.ShardState {
	var running, copies, withoutData, withoutRole int
	for _, m := range present {
		switch {
		case m.Unavailable():
			continue
		case m.Copy == v1alpha1.CopyNoData:
			withoutData++
		case m.Role == "" && reportedCopy(m.report) == "": // also if the server rejects the probe's account
			withoutRole++
		}

		running++
		if m.IsCopy() {
			copies++
		}
	}
	switch {
	case running == 0:
		return v1alpha1.ShardNoMembers
	case s.Name == "":
		return v1alpha1.ShardUnknown
	case splitBrain(p, present, primaries):
		return v1alpha1.ShardTwoPrimaries
	case s.AcceptsWrites != nil && !*s.AcceptsWrites:
		return readOnlyState(p, present, primaries[0])
	case len(primaries) > 0 && copies > 1:
		return v1alpha1.ShardWritable
	case len(primaries) > 0:
		return v1alpha1.ShardNoSpareCopy
	case withoutData == len(present):
		return v1alpha1.ShardEmpty
	case withoutRole > 0:
		return v1alpha1.ShardUnknown
	case isStandby(s.Primary, present), was == v1alpha1.ShardStandby && isStandby("", present):
		return v1alpha1.ShardStandby
	}
	return v1alpha1.ShardNoPrimary
}

// readOnlyState returns the state of a shard whose primary rejects writes.
func readOnlyState(p *v1alpha1.DatabasePolicy, present []*Member, primary *Member) v1alpha1.ShardState {
	switch {
	case primary.report.GetRole() == state.RoleReplica && primary.Upstream == "":
		return v1alpha1.ShardStandby // operators label the leader of a standby cluster as the primary
	case primary.report.GetRole() == state.RoleReplica:
		return v1alpha1.ShardUnknown // the label is outdated
	case state.Engine(p.Spec.Engine).Wire() == state.WireMySQL && len(present) > 1:
		return v1alpha1.ShardNoPrimary // as after a switchover that stopped halfway
	}
	return v1alpha1.ShardUnknown // the setting can be deliberate, or apply only to the probe's account
}

// isStandby reports whether a shard without a primary follows one elsewhere. If it had a primary, that one must do so,
// because the other members count as current for a while after they have lost it.
func isStandby(lastPrimary string, present []*Member) bool {
	return slices.ContainsFunc(present, func(m *Member) bool {
		current := m.Copy == v1alpha1.CopyCurrent && reportedCopy(m.report) == v1alpha1.CopyCurrent
		delayed := m.Copy == v1alpha1.CopyPassive && m.report.GetReplicating()
		return (current || delayed) && m.Upstream == "" && (lastPrimary == "" || lastPrimary == m.Pod.Name)
	})
}

// withinLimit sorts the shards. If they have too many members, it drops the removed ones, and then the last shards.
func withinLimit(shards []v1alpha1.ShardStatus) []v1alpha1.ShardStatus {
	slices.SortFunc(shards, func(a, b v1alpha1.ShardStatus) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Name, b.Name))
	})
	total := 0
	for _, s := range shards {
		total += len(s.Members)
	}
	if total <= v1alpha1.MaxShardMembers {
		return shards
	}

	var kept []v1alpha1.ShardStatus
	free := v1alpha1.MaxShardMembers
	for _, s := range shards {
		s.Members = slices.DeleteFunc(s.Members, isRemoved)
		if len(s.Members) > 0 && len(s.Members) <= free {
			kept = append(kept, s)
			free = free - len(s.Members)
		}
	}
	return kept
}
