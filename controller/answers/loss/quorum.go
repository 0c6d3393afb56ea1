package loss

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// electorate is the members whose majority a shard needs.
type electorate struct {
	members []inventory.Member
	voters  []inventory.Member
	// total includes the voters outside the policy.
	total int
	// acrossShards is true for a Redis Cluster, whose shards share one electorate.
	acrossShards bool
}

func addElectorates(d *clusters.Database, shards []*shard) {
	shared := map[string]*electorate{}
	for _, s := range shards {
		first := s.members[0]
		if !s.engine.Description().PrimariesVote {
			s.electorate = s.memberElectorate()
			continue
		}

		e, known := shared[first.Pod.Name]
		if !known {
			members, counted := first.Electorate(d.Policy, d.Members)
			e = primaryElectorate(members, counted)
			for _, m := range members {
				shared[m.Pod.Name] = e
			}
		}
		s.electorate = e
	}
}

// memberElectorate returns nil unless the shard's members elect its primary, or all must agree with a majority.
func (s *shard) memberElectorate() *electorate {
	votes := slices.ContainsFunc(s.members, inventory.Member.IsVoter) || s.isMultiPrimary() ||
		s.engine.Traits().Coordinator || s.engine.Wire() == state.WireMongoDB
	if !votes {
		return nil
	}

	members, counted := s.members[0].Electorate(s.policy, s.members)
	return newElectorate(members, counted, func(m inventory.Member) bool { return m.Votes == nil || *m.Votes })
}

// primaryElectorate returns nil unless the members form a Redis Cluster.
func primaryElectorate(members []inventory.Member, counted int) *electorate {
	sharded := func(m inventory.Member) bool { return m.IsVoter() || operators.Of(m.Pod).Topology == operators.Sharded }
	if !slices.ContainsFunc(members, sharded) {
		return nil
	}

	e := newElectorate(members, counted, func(m inventory.Member) bool {
		return m.IsVoter() || m.Votes == nil && m.Role == v1alpha1.Primary
	})
	e.acrossShards = true
	return e
}

func newElectorate(members []inventory.Member, counted int, votes func(inventory.Member) bool) *electorate {
	e := &electorate{members: members}
	for _, m := range members {
		if votes(m) {
			e.voters = append(e.voters, m)
		}
	}
	e.total = max(counted, len(e.voters))
	return e
}

// check returns WritesContinue if a majority remains.
func (e *electorate) check(lost nodeSet) (query.Writes, string) {
	left := len(lost.survivors(e.voters))
	outside := e.total - len(e.voters)
	switch {
	case 2*left > e.total:
		return query.WritesContinue, ""
	case e.total == 0:
		return query.WritesUnknown, "its voters are unknown: set spec.probe in the policy"
	case 2*(left+outside) > e.total:
		return query.WritesUnknown, fmt.Sprintf("%d of %d voters remain, and %d more are outside the policy", left, e.total, outside)
	}
	return query.WritesStop, fmt.Sprintf("no quorum: %d of %d voters remain", left, e.total)
}

// rangesWithout is for engines that keep three copies of each range, anywhere on their servers or one in each zone.
func (s *shard) rangesWithout(lost nodeSet) outcome {
	// A zone is hit if it loses any server, and gone if it loses all.
	hit := map[string]bool{}
	left := map[string]bool{}
	all := map[string]bool{}
	unit := "servers"
	for _, m := range s.members {
		zone := m.Pod.Labels[operators.Of(m.Pod).ZoneLabel]
		if zone != "" {
			unit = "zones"
		}
		domain := cmp.Or(zone, "pod/"+m.Pod.Name)
		all[domain] = true
		if lost.spares(m) && !m.OutOfSync() {
			left[domain] = true
		} else {
			hit[domain] = true
		}
	}

	count := fmt.Sprintf("%d of %d %s", len(hit), len(all), unit)
	switch {
	case len(hit) <= 1 && len(all) >= 3:
		return s.outcome(query.WritesContinue, "")
	case len(left) < min(2, len(all)):
		return s.outcome(query.WritesStop, "no quorum without "+count)
	}
	return s.outcome(query.WritesUnknown, count+" are affected, and any two can hold the majority of a range: check the placement rules")
}

// spreadOutages accounts for the default of a Redis Cluster, which refuses all requests while any slot has no server.
func spreadOutages(outcomes []outcome) {
	broken := map[*electorate]string{}
	for _, o := range outcomes {
		e := o.shard.electorate
		if o.writes == query.WritesStop && e != nil && e.acrossShards {
			broken[e] = o.shard.name
		}
	}

	for i := range outcomes {
		o := &outcomes[i]
		name, found := broken[o.shard.electorate]
		if found && o.writes != query.WritesStop {
			o.writes = query.WritesUnknown
			o.reason = "it stops with shard " + name + ", unless cluster-require-full-coverage is no"
		}
	}
}
