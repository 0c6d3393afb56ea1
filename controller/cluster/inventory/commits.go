package inventory

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// A replica knows only what it has received. This file compares it with its primary, and finds the members that the
// primary's commits need.

// CommitRule is what a primary's commits need from other servers.
type CommitRule struct {
	Needed int
	// Setting names the rule in messages.
	Setting string
	// Unidentified counts the standbys that acknowledge commits, and that no address or name ties to a pod.
	Unidentified int
}

// AcknowledgersLeft counts the servers that would still acknowledge a primary's commits. A lost member may be any of
// the unidentified standbys.
func (r *CommitRule) AcknowledgersLeft(primary Member, shard []Member, lost func(Member) bool) int {
	identified := 0
	unidentified := r.Unidentified
	for _, m := range shard {
		switch {
		case m.Pod.UID == primary.Pod.UID:
		case m.Acknowledges == nil && lost(m):
			unidentified--
		case m.Acknowledges != nil && *m.Acknowledges && !lost(m) && m.SharesShard(primary):
			identified++
		}
	}
	return identified + max(0, unidentified)
}

// ObservedRole returns the role that the server reports, or else the one in its files. It ignores labels.
func (m Member) ObservedRole() v1alpha1.Role {
	return cmp.Or(m.ReportedRole, v1alpha1.Role(m.configured.GetRole()))
}

// CommitRule returns the rule of a member that is a primary, or nil if it is unknown.
func (m Member) CommitRule() *CommitRule {
	d := m.report.GetDurability()
	switch {
	case m.ObservedRole() != v1alpha1.Primary:
	case d != nil:
		return &CommitRule{Needed: int(d.GetNeeded()), Setting: kube.Clip(d.GetRule()), Unidentified: m.unidentified}
	case m.configured != nil && m.configured.Needed != nil:
		return &CommitRule{Needed: int(m.configured.GetNeeded()), Setting: "synchronous_standby_names"}
	}
	return nil
}

// HasDataOf reports whether m is confirmed to have the data of a primary, up to its last seconds.
func (m Member) HasDataOf(primary Member) bool {
	group := m.replication.GetGroup() // the members of a group measure themselves against it
	sameGroup := group != "" && group == primary.replication.GetGroup() && m.MayShareShard(primary)
	return m.Copy == v1alpha1.CopyCurrent && (sameGroup || m.confirmed && m.SharesShard(primary))
}

// NeedsPolling reports whether the member's copy can change without an event, because it follows from positions.
func (m Member) NeedsPolling() bool {
	return m.ReportedRole == v1alpha1.Replica && m.report.GetDurability().GetLog() != ""
}

// compareWithPrimary corrects what the members of a shard say by what their primary shows.
func compareWithPrimary(shard []*Member) {
	primaries := primariesOf(shard)
	if len(primaries) != 1 || primaries[0].report.GetDurability() == nil {
		return
	}

	primary := primaries[0]
	replicas := slices.DeleteFunc(slices.Clone(shard), func(m *Member) bool { return m == primary })
	if primary.report.GetDurability().GetListed() {
		compareStandbys(primary, replicas)
		return
	}

	for _, m := range replicas {
		comparePosition(primary, m)
	}
}

// compareStandbys is for a primary that lists its replicas.
func compareStandbys(primary *Member, replicas []*Member) {
	hosts := indexHosts(replicas)
	listed := map[*Member]*agentpb.Standby{}
	var unidentified []*agentpb.Standby
	for _, s := range primary.report.GetDurability().GetStandbys() {
		m := hosts.standby(s, primary.Pod.Namespace)
		switch {
		case m == nil:
			unidentified = append(unidentified, s)
		case listed[m] == nil || s.GetConfirmed(): // the connection of a restarted replica can linger
			listed[m] = s
		}
	}
	for _, s := range unidentified {
		if s.GetAcknowledges() && !s.GetBehind() {
			primary.unidentified++
		}
	}

	var unlisted []*Member
	for _, m := range replicas {
		s := listed[m]
		if s != nil {
			m.Acknowledges = new(s.GetAcknowledges() && !s.GetBehind())
			m.compared(s.GetConfirmed(), s.GetBehind())
			continue
		}
		if primary.unidentified == 0 {
			m.Acknowledges = new(false)
		}
		if m.Copy == v1alpha1.CopyCurrent && (m.Upstream == "" || m.Upstream == primary.Pod.Name) {
			unlisted = append(unlisted, m)
		}
	}
	compareUnlisted(primary, unlisted, unidentified)
}

// compareUnlisted handles replicas that claim to follow a primary whose list does not name them. A proxy can hide
// their addresses, and then only what holds for all unidentified standbys holds for each of them.
func compareUnlisted(primary *Member, replicas []*Member, unidentified []*agentpb.Standby) {
	confirmed := true
	behind := true
	for _, s := range unidentified {
		confirmed = confirmed && s.GetConfirmed()
		behind = behind && s.GetBehind()
	}

	for _, m := range replicas {
		switch {
		case len(unidentified) == len(replicas):
			m.compared(confirmed, behind)
		case len(unidentified) == 0 && m.Upstream == primary.Pod.Name:
			m.Copy = v1alpha1.CopyStopped
			m.Contradicted = true
		}
	}
}

// comparePosition is for a primary that does not list its replicas.
func comparePosition(primary, m *Member) {
	own := m.report.GetDurability()
	due := primary.report.GetDurability()
	switch {
	case m.OutOfSync(), m.Copy == v1alpha1.CopyNoData:
		m.Acknowledges = new(false)
	case own != nil:
		m.Acknowledges = new(own.GetAcknowledges())
	case m.replication.GetGroup() != "":
		m.Acknowledges = m.Votes
	}

	if own.GetLog() == "" || own.GetLog() != due.GetLog() || m.Copy != v1alpha1.CopyCurrent {
		return
	}

	m.confirmed = own.GetOffset() >= due.GetOffset()
	if !m.confirmed {
		m.Copy = v1alpha1.CopyBehind
		m.Contradicted = true
	}
}

// compared records what the primary says about a replica.
func (m *Member) compared(confirmed, behind bool) {
	m.confirmed = confirmed
	if !behind || m.Copy != v1alpha1.CopyCurrent && m.Copy != v1alpha1.CopyStopped {
		return
	}
	m.Contradicted = true
	m.Stale = true
	if m.Copy == v1alpha1.CopyCurrent {
		m.Copy = v1alpha1.CopyBehind
		m.CopyNote = "has lacked changes of its primary for more than " + state.MaxCopyLag.String()
	}
}

// storedCommits returns ShardStatus.Commits.
func storedCommits(present, primaries []*Member) *v1alpha1.ShardCommits {
	if len(primaries) == 0 || primaries[0].CommitRule() == nil {
		return nil
	}

	rule := primaries[0].CommitRule()
	commits := &v1alpha1.ShardCommits{Needed: int32(rule.Needed)}
	if rule.Needed == 0 {
		return commits
	}

	commits.Rule = rule.Setting
	for _, m := range present {
		if m.Acknowledges != nil && *m.Acknowledges {
			commits.From = append(commits.From, m.Pod.Name)
		}
	}
	return commits
}
