package loss

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const needsProbe = ": set spec.probe in the policy, or check its login"

// without decides whether the shard accepts writes after a loss.
func (s *shard) without(after aftermath) outcome {
	o := s.membersWithout(after)

	f := s.failover
	if o.writes == query.WritesContinue && f.KeepsPrimaryWith != "" {
		api := after.api(f)
		if !api.works() {
			return s.outcome(query.WritesUnknown,
				api.reason+"; without the API, it demotes the primary unless "+f.KeepsPrimaryWith+" is on")
		}
	}
	return o
}

func (s *shard) membersWithout(after aftermath) outcome {
	lost := after.lost
	survivors := lost.survivors(s.members)
	traits := s.engine.Traits()
	switch {
	case len(survivors) == 0 && len(lost.survivors(s.strangers)) > 0:
		return s.outcome(query.WritesUnknown, "no known member remains, but other pods may belong to the shard"+needsProbe)
	case len(survivors) == 0:
		return s.outcome(query.WritesStop, "no member remains")
	case s.engine.Gateway() || traits.Stateless:
		return s.outcome(query.WritesContinue, "")
	case traits.Sharded:
		return s.rangesWithout(lost)
	case !s.identified && !traits.Coordinator && !s.isMultiPrimary():
		return s.outcome(query.WritesUnknown,
			"it is unknown which pods hold the same data: set spec.probe or spec.shardLabel in the policy")
	}

	if s.electorate != nil {
		writes, reason := s.electorate.check(lost)
		if writes != query.WritesContinue {
			return s.outcome(writes, reason)
		}
	}
	if traits.Coordinator || s.isMultiPrimary() || !slices.ContainsFunc(s.members, lost.takes) {
		return s.outcome(query.WritesContinue, "")
	}

	primaries := s.primaries()
	switch {
	case len(primaries) == 0:
		return s.outcome(query.WritesUnknown, "its primary is unknown: set spec.probe or spec.role in the policy")
	case len(primaries) > 1:
		return s.outcome(query.WritesUnknown, "it has several primaries")
	case lost.spares(primaries[0]):
		return s.commitsWithout(primaries[0], after)
	}
	return s.failOver(primaries[0], after)
}

func (s *shard) isMultiPrimary() bool {
	return s.engine.Traits().MultiPrimary || slices.ContainsFunc(s.members, func(m inventory.Member) bool {
		return m.MultiPrimary || operators.Of(m.Pod).Topology == operators.MultiPrimary
	})
}

// primaries trusts a label only if the server says nothing.
func (s *shard) primaries() []inventory.Member {
	var primaries []inventory.Member
	for _, m := range s.members {
		if cmp.Or(m.ObservedRole(), m.Role) == v1alpha1.Primary && m.Copy != v1alpha1.CopyNoData {
			primaries = append(primaries, m)
		}
	}
	return primaries
}

// commitsWithout is for a primary that survives, but may need the replicas that do not.
func (s *shard) commitsWithout(primary inventory.Member, after aftermath) outcome {
	lost := after.lost
	rule := primary.CommitRule()
	losesData := func(m inventory.Member) bool { return lost.takes(m) && m.Copy != v1alpha1.CopyNoData }
	switch {
	case !slices.ContainsFunc(s.members, losesData):
		return s.outcome(query.WritesContinue, "")
	case rule == nil:
		return s.outcome(query.WritesUnknown, "it is unknown whether commits need the lost replicas"+needsProbe)
	}

	gone := func(m inventory.Member) bool { return !lost.spares(m) }
	left := rule.AcknowledgersLeft(primary, s.members, gone)
	if left >= rule.Needed {
		return s.outcome(query.WritesContinue, "")
	}

	reason := fmt.Sprintf("commits need %s (%s), and %d would acknowledge them", units.Counted(rule.Needed, "replica"), rule.Setting, left)
	mayAcknowledge := func(m inventory.Member) bool { return m.Acknowledges == nil && m.Pod != primary.Pod && !gone(m) }
	switch {
	case s.engine.Wire() == state.WireMySQL && s.electorate == nil:
		return s.outcome(query.WritesUnknown, reason+": they wait until the timeout of that setting")
	case s.failover.StandbysSetting != "":
		return s.replaceStandbys(primary, after, reason)
	case slices.ContainsFunc(s.members, mayAcknowledge):
		return s.outcome(query.WritesUnknown, reason+" for certain")
	}
	return s.outcome(query.WritesStop, reason)
}

// failOver is for a primary that is lost.
func (s *shard) failOver(primary inventory.Member, after aftermath) outcome {
	o := s.findSuccessors(primary, after.lost.survivors(s.members))
	if o.writes == query.WritesStop {
		return o
	}
	if s.electorate != nil {
		o.promoter = "its own election"
		return o
	}

	promoter := after.promotion(s)
	if promoter.writes == query.WritesStop {
		return s.outcome(promoter.writes, promoter.reason)
	}

	o = s.requireSynchronous(o, after.lost)
	o.promoter = s.failover.Promoter
	if o.writes == query.WritesFailOver {
		o.writes = promoter.writes
		o.reason = promoter.reason
	}
	return o
}

// findSuccessors decides whether the surviving replicas could take over.
func (s *shard) findSuccessors(primary inventory.Member, survivors []inventory.Member) outcome {
	var current, unconfirmed []inventory.Member
	var unfit []string
	replicas := 0
	for _, m := range survivors {
		if m.Copy != v1alpha1.CopyNoData {
			replicas++
		}
		switch m.Copy {
		case v1alpha1.CopyCurrent:
			current = append(current, m)
		case v1alpha1.CopyAssumed, v1alpha1.CopyUnknown:
			unconfirmed = append(unconfirmed, m)
		default:
			unfit = append(unfit, m.WhyNoCopy())
		}
	}

	o := s.outcome(query.WritesFailOver, "")
	o.primary = primary
	o.successors = current
	rule := primary.CommitRule()
	switch {
	case len(current) == 0 && len(unconfirmed) == 0:
		return s.outcome(query.WritesStop, "no replica can take over: "+list(unfit))
	case len(current) == 0:
		o.writes = query.WritesUnknown
		o.reason = "nothing confirms the data on " + list(podNames(unconfirmed)) + needsProbe
		o.successors = unconfirmed
	case rule != nil && rule.Needed > replicas-1:
		o.writes = query.WritesUnknown
		o.reason = fmt.Sprintf("commits need %s (%s), and a new primary would have %d: they stop unless its setting differs",
			units.Counted(rule.Needed, "replica"), rule.Setting, replicas-1)
	}
	return o
}

func list(items []string) string { return strings.Join(kube.ClipList(items, 4), ", ") }
