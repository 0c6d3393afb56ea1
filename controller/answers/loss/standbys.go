package loss

import (
	"slices"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// replaceStandbys is for a surviving primary that lacks synchronous standbys, under a promoter that rewrites their list.
func (s *shard) replaceStandbys(primary inventory.Member, after aftermath, lack string) outcome {
	f := s.failover
	promoter := after.promotion(s)
	if !promoter.works() {
		return s.outcome(promoter.writes, lack+"; "+promoter.reason)
	}

	candidates := 0
	for _, m := range after.lost.survivors(s.members) {
		if m.Pod != primary.Pod && m.Copy == v1alpha1.CopyCurrent {
			candidates++
		}
	}
	if candidates < primary.CommitRule().Needed {
		return s.outcome(query.WritesUnknown, lack+": whether "+f.Promoter+" lets them continue depends on "+f.StandbysSetting)
	}

	o := s.outcome(query.WritesContinue, "commits pause until "+f.Promoter+" names another synchronous standby")
	o.promoter = f.Promoter
	return o
}

// requireSynchronous restricts a failover to the standbys that the promoter accepts. A commit can be on any of the sets
// of standbys that the rule allows, so fewer must be lost than it needs.
func (s *shard) requireSynchronous(o outcome, lost nodeSet) outcome {
	f := s.failover
	rule := o.primary.CommitRule()
	switch {
	case !f.OnlySynchronous && f.OnlySynchronousWith == "":
		return o
	case rule == nil:
		return s.outcome(query.WritesUnknown, "it is unknown whether "+f.Promoter+" promotes only a synchronous standby"+needsProbe)
	case rule.Needed == 0:
		return o
	}

	var gone, perhapsGone int
	for _, m := range s.members {
		switch {
		case m.Pod == o.primary.Pod || lost.spares(m):
		case m.Acknowledges == nil:
			perhapsGone++
		case *m.Acknowledges:
			gone++
		}
	}

	const lack = "no remaining standby is certain to have all commits"
	isAsynchronous := func(m inventory.Member) bool { return m.Acknowledges != nil && !*m.Acknowledges }
	synchronous := slices.DeleteFunc(slices.Clone(o.successors), isAsynchronous)
	certain := gone+perhapsGone < rule.Needed && len(synchronous) > 0
	switch {
	case certain && f.OnlySynchronous:
		o.successors = synchronous
	case certain:
	case !f.OnlySynchronous:
		return s.outcome(query.WritesUnknown, lack+", so "+f.Promoter+" promotes none if "+f.OnlySynchronousWith+" is on")
	case gone >= rule.Needed:
		return s.outcome(query.WritesStop, lack+", so "+f.Promoter+" promotes none")
	default:
		return s.outcome(query.WritesUnknown, "it is unknown whether a standby that "+f.Promoter+" may promote remains")
	}
	return o
}
