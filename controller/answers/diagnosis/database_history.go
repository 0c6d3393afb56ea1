package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// These limit the reply for a large database. The latest are kept.
const (
	maxChanges   = 100
	maxIncidents = 100
)

// sameFailover is how far apart the label, the server and the controller can report one promotion.
const sameFailover = time.Minute

// sumSeries adds up the members that were measured. It returns nil if there are none.
func sumSeries(members []*measured, from, to time.Time) *query.Series {
	s := &query.Series{Total: sumMeasured(members, from, to)}
	if s.Total == nil {
		return nil
	}

	for start, end := range partsOf(from, to) {
		calls := float32(unknown)
		latency := float32(unknown)
		errors := float32(unknown)
		if a := sumMeasured(members, start, end); a != nil {
			calls = shortFloat(a.CallsPerSecond)
			if a.MeanSeconds > 0 {
				latency = shortFloat(a.MeanSeconds)
			}
			if !a.ErrorsUnknown {
				errors = shortFloat(a.ErrorsPerSecond)
			}
		}

		s.Calls = append(s.Calls, calls)
		s.Latency = append(s.Latency, latency)
		s.Errors = append(s.Errors, errors)
	}
	return s
}

// addChanges lists the failovers and the changes of the members.
func (p *period) addChanges(d *query.Database, members []*measured, reply *query.Reply) {
	add := func(c query.Change) {
		repeated := slices.ContainsFunc(d.Changes, func(o query.Change) bool {
			failovers := c.Kind == query.ChangeFailover && o.Kind == query.ChangeFailover
			return failovers && o.Member == c.Member && o.Time.Sub(c.Time).Abs() < sameFailover
		})
		if !repeated && !c.Time.Before(d.From) && !c.Time.After(d.To) {
			d.Changes = append(d.Changes, c)
		}
	}
	for _, s := range p.shards {
		if f := s.Failover; f != nil && s.Database == d.Name {
			detail := fmt.Sprintf("the primary of shard %s changed from %s to %s", s.Name, f.From, s.Primary)
			add(query.Change{Time: f.Time.Time, Kind: query.ChangeFailover, Member: s.Primary, Detail: detail})
		}
	}

	for _, in := range reply.Instances {
		i := slices.IndexFunc(members, func(m *measured) bool { return slices.Contains(m.names, in.Name) })
		if i < 0 {
			continue
		}

		for _, c := range in.Diagnosis.Value.GetExplain().GetChanges() {
			x := query.Change{Time: c.GetTime().AsTime(), Kind: c.GetKind(), Member: members[i].Name, Detail: c.GetDetail()}
			promoted := x.Kind == string(state.ChangeRole) && x.Detail == "from "+state.RoleReplica+" to "+state.RolePrimary
			if promoted && !p.splitsShard(members[i], x.Time) {
				x.Kind = query.ChangeFailover
				x.Detail = x.Member + " became the primary"
			}
			add(x)
		}
	}

	// A migration on every shard must not displace a failover.
	slices.SortStableFunc(d.Changes, func(a, b query.Change) int {
		return cmp.Or(ordering.TrueFirst(a.Kind == query.ChangeFailover, b.Kind == query.ChangeFailover), b.Time.Compare(a.Time))
	})
	d.Changes = d.Changes[:min(len(d.Changes), maxChanges)]
	slices.SortStableFunc(d.Changes, func(a, b query.Change) int { return a.Time.Compare(b.Time) })
}

// splitsShard reports whether a promotion has made a member the second primary of its shard, which is no failover.
func (p *period) splitsShard(m *measured, at time.Time) bool {
	return slices.ContainsFunc(p.outages, func(o outage) bool {
		return o.Kind == string(v1alpha1.ShardTwoPrimaries) && o.Shard == m.Shard && o.Since.Sub(at).Abs() < sameFailover
	})
}

// addIncidents lists the incidents without their evidence, the latest first. An open page repeats this on every member,
// so a large database gets only those of the period.
func (s Service) addIncidents(ctx context.Context, namespace string, spec question, d *query.Database) {
	d.WholeHistory = len(d.Members()) <= maxTopServers
	if d.WholeHistory {
		spec.At = nil
		spec.WindowSeconds = historySeconds
	}

	var all []query.MemberFinding
	for _, server := range s.incidentList(ctx, namespace, spec) {
		if server.Error != "" {
			d.MissingHistory = append(d.MissingHistory, server.Name)
		}
		pod, _, _ := strings.Cut(server.Name, " ") // see formerServer
		for _, in := range server.Diagnosis.Value.GetIncidents().GetItems() {
			x := query.MemberFinding{Member: pod, Finding: query.Message[*agentpb.Finding]{Value: in.Finding}}
			if isAboutShard(in.Finding) {
				x.Member = ""
			}
			all = append(all, x)
		}
	}
	slices.SortStableFunc(all, func(a, b query.MemberFinding) int {
		x := a.Finding.Value
		y := b.Finding.Value
		return cmp.Or(ordering.TrueFirst(x.GetUntil() == nil, y.GetUntil() == nil), y.GetSince().AsTime().Compare(x.GetSince().AsTime()))
	})
	d.Incidents = all[:min(len(all), maxIncidents)]
}
