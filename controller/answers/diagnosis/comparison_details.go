package diagnosis

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// detailTime limits the wait for plans and settings, on which no verdict depends.
	detailTime = 3 * time.Second
	// These limit the statements that get their plans, and the shards whose primaries' settings are compared.
	maxPlanned       = 5
	maxComparedMoves = 4
)

// addDetails adds the plans of the statements that have changed most, and the settings in which a new primary differs
// from the previous one.
func (d *comparedDatabase) addDetails(ctx context.Context, r *query.Comparison) {
	ctx, cancel := context.WithTimeout(ctx, detailTime)
	defer cancel()

	var wg sync.WaitGroup
	planned := map[query.Trend]int{}
	for i := range r.Statements {
		s := &r.Statements[i]
		planned[s.Trend]++
		changed := s.Trend == query.TrendSlower || s.Trend == query.TrendFaster || s.Trend == query.TrendUncertain
		if changed && planned[s.Trend] <= maxPlanned && agentpb.IsStatement(s.Digest) {
			wg.Go(func() { d.addPlans(ctx, r, s) })
		}
	}

	var moved []query.Group
	for _, x := range r.Differences {
		if x.Role == state.RolePrimary && x.Name == "pod" && len(moved) < maxComparedMoves {
			moved = append(moved, x.Group)
		}
	}
	settings := make([][]query.Difference, len(moved))
	for i, g := range moved {
		wg.Go(func() { settings[i] = d.settingDifferences(ctx, r, g) })
	}

	wg.Wait()
	r.Differences = append(r.Differences, slices.Concat(settings...)...)

	lacksPlan := func(s query.StatementChange) bool {
		return s.Trend == query.TrendSlower && s.PlanAfter.Value == nil && agentpb.IsStatement(s.Digest)
	}
	hasCatalog := slices.ContainsFunc(d.servers, func(x *compared) bool { return state.Engine(x.After.GetEngine()).Catalog() != "" })
	if hasCatalog && len(r.Statements) > 0 && lacksPlan(r.Statements[0]) {
		r.Notes = append(r.Notes,
			"no plan is known for the slower statement: `kubectl mooring query-plan POD "+r.Statements[0].Digest+"` says why")
	}
}

// busiest returns the server that did most of a group's work in each period. Either can be nil.
func (d *comparedDatabase) busiest(r *query.Comparison, g query.Group) (before, after *compared) {
	for _, x := range r.Groups {
		if x.Group == g {
			before = d.serverOf(cmp.Or(x.MembersBefore...), func(c *compared) *agentpb.Timeline { return c.Before })
			after = d.serverOf(cmp.Or(x.MembersAfter...), func(c *compared) *agentpb.Timeline { return c.After })
		}
	}
	return before, after
}

func (d *comparedDatabase) addPlans(ctx context.Context, r *query.Comparison, s *query.StatementChange) {
	before, after := d.busiest(r, s.Groups[0])
	s.PlanAfter.Value = d.planAt(ctx, after, s.Digest, r.After.To.Add(planLag))
	s.PlanBefore.Value = d.planAt(ctx, before, cmp.Or(s.FormerDigest, s.Digest), r.Before.To)

	// A plan that was last seen before the change says nothing about the time after it.
	if s.PlanAfter.Value.GetLastSeen().AsTime().Before(r.Before.To) {
		s.PlanAfter.Value = nil
	}
}

// planLag is how long the agent can take to notice a plan.
const planLag = time.Minute

// planAt returns the latest plan that was first seen up to a time, or nil.
func (d *comparedDatabase) planAt(ctx context.Context, x *compared, digest string, at time.Time) *agentpb.ExecutionPlan {
	if x == nil {
		return nil
	}

	reply, err := d.plan(ctx, x.server, d.period, digest, false)
	if err != nil {
		return nil
	}

	for _, plan := range reply.GetPlans() {
		if !plan.GetFirstSeen().AsTime().After(at) {
			return plan
		}
	}
	return nil
}

func (d *comparedDatabase) settingDifferences(ctx context.Context, r *query.Comparison, g query.Group) []query.Difference {
	before, after := d.busiest(r, g)
	was := d.settingsOf(ctx, before)
	is := d.settingsOf(ctx, after)

	var all []query.Difference
	for _, name := range slices.Sorted(maps.Keys(was)) {
		value, known := is[name]
		if known && value != was[name] {
			all = append(all, query.Difference{Group: g, Name: name, Before: was[name], After: value})
		}
	}
	return all
}

// settingsOf returns those of the server's last inspection, with its version.
func (d *comparedDatabase) settingsOf(ctx context.Context, x *compared) map[string]string {
	if d.Inspector == nil || x == nil || !x.Running {
		return nil
	}

	reply, err := d.Inspector.Inspect(ctx, x.Node, &agentpb.InspectRequest{
		Namespace: d.namespace,
		Instance:  x.server.Instance.GetId(),
		NotBefore: timestamppb.New(d.period.created),
		NoText:    d.period.hidesTexts(x.server),
	})
	if err != nil || reply.GetVersion() == "" {
		return nil
	}

	settings := map[string]string{"version": reply.GetVersion()}
	maps.Copy(settings, reply.GetSettings())
	return settings
}
