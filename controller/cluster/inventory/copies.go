package inventory

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// A member's shard and role say where it belongs, not that it has the data. This file decides which members are copies
// and voters, from what their servers report and what the policy's status has stored.

// notCopy completes a sentence about a pod that is no copy.
var notCopy = map[v1alpha1.CopyState]string{
	v1alpha1.CopyUnknown:     "no longer reports its replication to the probe",
	v1alpha1.CopyPassive:     "is configured not to take over",
	v1alpha1.CopyNoData:      "stores no data",
	v1alpha1.CopyBehind:      "lags by more than " + state.MaxCopyLag.String(),
	v1alpha1.CopyStopped:     "does not replicate from the primary",
	v1alpha1.CopyEmpty:       "has not received any data since it started",
	v1alpha1.CopyRecovering:  "is still recovering its data",
	v1alpha1.CopyDiverged:    "is in a shard with two primaries",
	v1alpha1.CopyUnavailable: "is unavailable",
	v1alpha1.CopyMissing:     "is missing",
}

// IsCopy reports whether the member is known or assumed to be able to take over its shard.
func (m Member) IsCopy() bool {
	return m.Copy == v1alpha1.CopyCurrent || m.Copy == v1alpha1.CopyAssumed
}

// OutOfSync reports whether the member responds, but is known to lack data that it should have.
func (m Member) OutOfSync() bool { return outOfSync(m.Copy) }

func outOfSync(c v1alpha1.CopyState) bool {
	return slices.Contains([]v1alpha1.CopyState{
		v1alpha1.CopyBehind, v1alpha1.CopyStopped, v1alpha1.CopyEmpty, v1alpha1.CopyRecovering, v1alpha1.CopyDiverged,
	}, c)
}

// WhyNoCopy returns a sentence that starts with the pod's name. It does not change with the lag.
func (m Member) WhyNoCopy() string {
	return m.Pod.Name + " " + cmp.Or(m.CopyNote, notCopy[m.Copy], notCopy[v1alpha1.CopyUnavailable])
}

// IsVoter reports whether the member is known to vote.
func (m Member) IsVoter() bool { return m.Votes != nil && *m.Votes }

// Electorate returns the members that may vote on the same failover as m, and the number of voters that their servers
// count, or 0. That number includes voters outside the policy.
func (m Member) Electorate(p *v1alpha1.DatabasePolicy, all []Member) (members []Member, counted int) {
	acrossShards := state.Engine(p.Spec.Engine).Description().PrimariesVote
	for _, o := range all {
		// Without clusterLabel, each labeled shard is a cluster of its own.
		sameDatabase := o.OperatorCluster == m.OperatorCluster && (p.Spec.ClusterLabel == "" || o.Cluster == m.Cluster)
		if acrossShards && sameDatabase || !acrossShards && m.MayShareShard(o) {
			members = append(members, o)
			if n := int(o.report.GetVoters()); n > 0 {
				counted = min(cmp.Or(counted, n), n)
			}
		}
	}
	return members, counted
}

// currentReport returns the probe's result, unless it is too old to say anything about the present.
func currentReport(p *v1alpha1.DatabasePolicy, a *agentpb.Active, now time.Time) *agentpb.Active {
	const missedReads = 3
	maxAge := max(maxRoleAge, missedReads*p.Spec.Probe.Read.Period.Duration)
	recent := func(x *agentpb.ActiveProbe) bool {
		// After an error, the agent backs off and keeps only what the error says.
		return x.GetKind() == state.ProbeRead && (x.GetError() != "" || now.Sub(x.GetEnded().AsTime()).Abs() <= maxAge)
	}
	if !a.GetUp() || !slices.ContainsFunc(a.GetProbes(), recent) {
		return nil
	}
	return a
}

// reportedCopy returns what a server says about its own copy, or "". If it names no state, its role and lag decide.
func reportedCopy(a *agentpb.Active) v1alpha1.CopyState {
	switch said := v1alpha1.CopyState(a.GetCopy()); {
	case a == nil:
	case said == v1alpha1.CopyCurrent, said == v1alpha1.CopyPassive, said == v1alpha1.CopyNoData, outOfSync(said):
		return said
	case said != "":
		return v1alpha1.CopyUnknown // from a newer agent
	case a.GetRole() == state.RolePrimary:
		return v1alpha1.CopyCurrent
	case a.Replicating != nil && !a.GetReplicating():
		return v1alpha1.CopyStopped
	case a.GetLag().AsDuration() > state.MaxCopyLag:
		return v1alpha1.CopyBehind
	case a.Lag != nil || a.LagBytes != nil:
		return v1alpha1.CopyCurrent
	}
	return ""
}

// judgeCopies sets Copy and Votes for members that have their probe results and shards.
func judgeCopies(p *v1alpha1.DatabasePolicy, all []Member) {
	stored := storedMembers(p)
	for i := range all {
		all[i].judgeAlone(p, stored[all[i].Pod.Name].ShardMember)
	}
	for key, members := range byShardKey(all) {
		if key.shard != "" {
			compareWithPrimary(members)
			judgeShard(p, members, stored)
		}
		judgeZones(members, stored)
	}
}

func (m *Member) judgeAlone(p *v1alpha1.DatabasePolicy, was v1alpha1.ShardMember) {
	m.ReplacedAt = was.ReplacedAt
	if p.Spec.Probe == nil {
		was = v1alpha1.ShardMember{} // nothing could correct it
	}

	said := reportedCopy(m.report)
	op := operators.Of(m.Pod)
	m.reported = said != "" || was.Reported
	m.Votes = was.Votes
	switch {
	case m.report != nil && m.report.Votes != nil:
		m.Votes = m.report.Votes
	case op.NonVoters.Match(m.Pod.Labels):
		m.Votes = new(false)
	case said != "" && !outOfSync(said):
		m.Votes = nil // its role may have changed
	}

	switch {
	case m.Unavailable():
		m.Copy = v1alpha1.CopyUnavailable
	case op.Arbiters.Match(m.Pod.Labels):
		m.Copy = v1alpha1.CopyNoData
	case said != "":
		m.Copy = said
	case outOfSync(was.Copy):
		m.Copy = was.Copy
	case was.Reported:
		m.Copy = v1alpha1.CopyUnknown
	default:
		m.Copy = v1alpha1.CopyAssumed
	}
}

// judgeShard corrects what the members say by what they show together.
func judgeShard(p *v1alpha1.DatabasePolicy, shard []*Member, stored map[string]storedMember) {
	primaries := primariesOf(shard)
	byName := map[string]*Member{}
	for _, m := range shard {
		byName[m.Pod.Name] = m
	}

	split := splitBrain(p, shard, primaries)
	voteMoved := state.Engine(p.Spec.Engine).Description().PrimariesVote &&
		slices.ContainsFunc(shard, func(m *Member) bool { return m.report.GetVotes() })
	judged := make([]v1alpha1.CopyState, len(shard))
	for i, m := range shard {
		was := stored[m.Pod.Name]
		leads := slices.Contains(primaries, m)
		if voteMoved && m.report == nil {
			m.Votes = new(false)
		}

		last := byName[was.primary]
		orphaned := len(primaries) == 0 && was.primary != "" && (last == nil || last.Unavailable())
		judged[i] = m.Copy
		switch {
		case !m.Unavailable() && m.isVacantPrimary() && len(primaries) > 0:
			judged[i] = v1alpha1.CopyEmpty // it has lost its data, and with that its place as a replica
		case m.Unavailable(), m.Copy == v1alpha1.CopyNoData:
		case split:
			judged[i] = v1alpha1.CopyDiverged
		case leads && (m.Copy == v1alpha1.CopyStopped || m.Copy == v1alpha1.CopyUnknown):
			judged[i] = v1alpha1.CopyAssumed // only its label names it, and a primary has no source to follow
		case orphaned && m.Copy == v1alpha1.CopyStopped && was.Copy == v1alpha1.CopyCurrent:
			judged[i] = v1alpha1.CopyCurrent // it followed the primary for as long as there was one
		case !leads && m.IsCopy():
			judged[i] = cmp.Or(brokenUpstream(m, byName, primaries), m.Copy)
		}
	}

	for i, m := range shard {
		m.Copy = judged[i]
	}
}

// isVacantPrimary reports whether a server calls itself a primary but is responsible for no data, as one without slots.
func (m *Member) isVacantPrimary() bool {
	return m.report.GetRole() == state.RolePrimary && reportedCopy(m.report) == v1alpha1.CopyNoData
}

// primariesOf returns the serving members that report that they are primaries, or else those that are labeled so.
func primariesOf(shard []*Member) []*Member {
	var reported, labeled []*Member
	for _, m := range shard {
		switch {
		case m.Unavailable(), m.Copy == v1alpha1.CopyNoData, m.isVacantPrimary():
		case m.report.GetRole() == state.RolePrimary:
			reported = append(reported, m)
		case m.Role == v1alpha1.Primary:
			labeled = append(labeled, m)
		}
	}

	if reported != nil {
		return reported
	}
	return labeled
}

// splitBrain reports whether several servers report that they are the primary of a shard that should have one.
func splitBrain(p *v1alpha1.DatabasePolicy, shard, primaries []*Member) bool {
	if len(primaries) < 2 || primaries[0].report.GetRole() != state.RolePrimary {
		return false
	}
	m := primaries[0]
	mysql := state.Engine(p.Spec.Engine).Wire() == state.WireMySQL
	if m.MultiPrimary || mysql && m.replication.GetGroup() != "" || operators.Of(m.Pod).Topology == operators.MultiPrimary {
		return false
	}
	// Otherwise, servers that are all primaries can be independent, or a cluster that the probe does not know: see allPrimary.
	hasOnePrimary := !mysql && (m.shardSource == shardFixed || m.shardSource == shardProbed || m.OperatorRole)
	return hasOnePrimary || len(primaries) == 2 || len(primaries) < len(shard)
}

// brokenUpstream returns the state of a replica whose changes do not come from a current primary, or "". A replica
// measures its lag only against its own source.
func brokenUpstream(m *Member, shard map[string]*Member, primaries []*Member) v1alpha1.CopyState {
	for range len(shard) {
		m = shard[m.Upstream]
		switch {
		case m == nil, slices.Contains(primaries, m):
			return ""
		case m.Copy == v1alpha1.CopyNoData, m.OutOfSync() && len(primaries) > 0:
			return m.Copy
		case m.Unavailable() && len(primaries) > 0:
			return v1alpha1.CopyStopped
		}
	}
	return ""
}

// judgeZones finds the zones that have lost their data. A single server without any is normal in a larger zone, and so
// is a zone that was never seen with data.
func judgeZones(members []*Member, stored map[string]storedMember) {
	zoneOf := func(m *Member) string { return m.Pod.Labels[operators.Of(m.Pod).ZoneLabel] }
	if !slices.ContainsFunc(members, func(m *Member) bool { return m.Copy == v1alpha1.CopyNoData && zoneOf(m) != "" }) {
		return
	}

	hasData := map[string]bool{}
	hadData := map[string]bool{}
	for _, m := range members {
		if was := stored[m.Pod.Name]; was.ReplacedAt != nil || was.Reported && was.Copy != v1alpha1.CopyNoData {
			hadData[zoneOf(m)] = true
		}
		if m.Copy != v1alpha1.CopyNoData {
			hasData[zoneOf(m)] = true
		}
	}

	for _, m := range members {
		if len(hasData) > 0 && !hasData[zoneOf(m)] && hadData[zoneOf(m)] {
			m.Copy = v1alpha1.CopyEmpty
		}
	}
}

// shardKey identifies a shard in a policy, or the members of a cluster whose shard is unknown.
type shardKey struct{ cluster, shard string }

func byShardKey(all []Member) map[shardKey][]*Member {
	shards := map[shardKey][]*Member{}
	for i := range all {
		key := shardKey{all[i].Cluster, all[i].Shard}
		shards[key] = append(shards[key], &all[i])
	}
	return shards
}
