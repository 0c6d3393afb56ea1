package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// liveTopSeconds is the shortest window of the history.
	liveTopSeconds = 30
	// maxDatabaseFindings limits the reply when a fault hits every member.
	maxDatabaseFindings = 50
)

// Database answers a query of that type.
func (s Service) Database(ctx context.Context, namespace string, request query.PeriodRequest) (*query.Database, error) {
	spec := question{v1alpha1.QueryDiagnose, request}
	if spec.Database == "" || spec.Pod != "" {
		return nil, errors.New("a query of type Database requires spec.database, and takes no spec.pod")
	}

	reply, err := s.ask(ctx, namespace, spec)
	if err != nil {
		return nil, err
	}
	if len(reply.Databases) == 0 {
		return nil, fmt.Errorf("%w in database %q of namespace %q", ErrNoInstance, spec.Database, namespace)
	}

	d := reply.Databases[0]
	if spec.Digest == "" {
		s.addIncidents(ctx, namespace, spec, d)
	}
	return d, nil
}

// membersOf returns the servers of a database, and the gateways in front of them.
func membersOf(all []inventory.Server, database string) []inventory.Server {
	own := slices.DeleteFunc(slices.Clone(all), func(x inventory.Server) bool { return x.Database != database })
	return slices.DeleteFunc(slices.Clone(all), func(x inventory.Server) bool {
		return x.Database != database && !(x.Gateway() && slices.ContainsFunc(own, x.Serves))
	})
}

// summedDatabases returns the members of the selected databases. Top omits those that have one shard, no incident of it,
// and few enough members to list.
func (p *period) summedDatabases(
	all, selected []inventory.Server, spec question,
) map[string][]inventory.Server {
	if spec.Pod != "" || spec.Type != v1alpha1.QueryTop && spec.Type != v1alpha1.QueryDiagnose {
		return nil
	}
	if spec.Database != "" {
		return map[string][]inventory.Server{spec.Database: membersOf(all, spec.Database)}
	}

	sizes := map[string]int{}
	for _, x := range selected {
		sizes[x.Database]++
	}

	summed := map[string][]inventory.Server{}
	sharded := comparedCopies(selected, nil)
	for name, size := range sizes {
		troubled := slices.ContainsFunc(p.shards, func(s storedShard) bool { return s.Database == name && s.incident() != nil })
		if name != "" && (spec.Type == v1alpha1.QueryDiagnose || sharded[name] != nil || troubled || size > maxTopServers) {
			summed[name] = membersOf(all, name)
		}
	}
	return summed
}

// listedServers returns those that get an entry of their own. The counters of a large database would not fit in a reply.
func listedServers(
	selected []inventory.Server, summed map[string][]inventory.Server, spec question,
) []inventory.Server {
	if spec.Type != v1alpha1.QueryTop || len(selected) <= maxTopServers {
		return selected
	}
	return slices.DeleteFunc(slices.Clone(selected), func(x inventory.Server) bool { return summed[x.Database] != nil })
}

// addDatabases sums up each database, with the findings that the reply already has.
func (s Service) addDatabases(
	ctx context.Context, namespace string, spec question,
	summed map[string][]inventory.Server, former []inventory.Server, reply *query.Reply,
) error {
	if len(summed) == 0 {
		return nil
	}
	if spec.Type == v1alpha1.QueryTop && spec.At == nil {
		spec.WindowSeconds = liveTopSeconds
	}

	spec.Type = v1alpha1.QueryDiagnose
	p, err := s.periodOf(ctx, namespace, spec)
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(summed)) {
		members := s.measure(ctx, summed[name], former, spec, p)
		d := &query.Database{Name: name, Live: spec.At == nil}
		d.From, d.To = measuredPeriod(members, p)
		d.Widened = slices.ContainsFunc(members, func(m *measured) bool { return m.widened })
		for _, m := range members {
			m.addDowntime(d.From, d.To, p.outages)
		}

		addFindings(d, members, reply)
		addMembers(d, members)
		p.addShardStates(d)
		p.addChanges(d, members, reply)
		d.Conclude()
		reply.Databases = append(reply.Databases, d)
	}
	return nil
}

// roleOf prefers what the server reports to the pod's label. in may be nil.
func roleOf(in *agentpb.Instance) string { return cmp.Or(inventory.LastReportedRole(in), in.GetRole()) }

func (m *measured) describe(from, to time.Time) query.Member {
	x := query.Member{
		Name: m.Name, Pod: m.Pod.Name, Node: m.Pod.Spec.NodeName, Engine: m.Instance.GetEngine(), Role: roleOf(m.Instance),
		State: string(m.State.Is), Health: m.health, Reason: m.reason, Upstream: m.Upstream, Activity: m.between(from, to),
	}
	if m.err != nil {
		x.Error = errorText(m.err)
	}
	if active := m.Instance.GetActive(); active != nil && x.Role != state.RolePrimary {
		x.LagBytes = active.LagBytes
		if lag := cmp.Or(active.GetLag(), m.Instance.GetLoad().GetReplicationDelay()); lag != nil {
			x.LagSeconds = new(lag.AsDuration().Seconds())
		}
	}
	return x
}

// addMembers groups the members into gateways and shards, and sums up their load.
func addMembers(d *query.Database, members []*measured) {
	slices.SortStableFunc(members, func(a, b *measured) int {
		// Shorter names come first, so that shard 2 precedes shard 10.
		return cmp.Or(len(a.Shard)-len(b.Shard), cmp.Compare(a.Shard, b.Shard),
			cmp.Compare(roleOf(a.Instance), roleOf(b.Instance)))
	})
	var shards, gateways [][]*measured
	for _, m := range members {
		d.Gaps = append(d.Gaps, m.gaps...)
		switch last := len(shards) - 1; {
		case state.Engine(m.Instance.GetEngine()).Traits().Stateless || m.Gateway():
			d.Gateways = append(d.Gateways, m.describe(d.From, d.To))
			gateways = append(gateways, []*measured{m})
		case isConfigServer(m.Server):
			d.ConfigServers = append(d.ConfigServers, m.describe(d.From, d.To))
		case last >= 0 && m.Shard != "" && shards[last][0].Shard == m.Shard:
			shards[last] = append(shards[last], m)
		default:
			shards = append(shards, []*measured{m})
		}
	}

	for _, copies := range shards {
		d.Shards = append(d.Shards, sumShard(copies[0].Shard, copies, d.From, d.To))
	}

	d.Statements = sumStatements(shards)
	d.ShardSeries = sumSeries(slices.Concat(shards...), d.From, d.To)
	d.GatewayStatements = sumStatements(gateways)
	d.GatewaySeries = sumSeries(slices.Concat(gateways...), d.From, d.To)
}

// measuredPeriod omits the time before the first member's history starts, and includes all that an agent has widened.
func measuredPeriod(members []*measured, p period) (from, to time.Time) {
	from = slices.MaxFunc([]time.Time{p.until.Add(-liveTopSeconds * time.Second), p.since}, time.Time.Compare)
	to = p.until
	for _, m := range members {
		for _, step := range m.steps {
			start := step.start
			if !m.widened && start.Before(p.since) {
				start = p.since
			}
			if start.Before(from) {
				from = start
			}
			if m.widened && step.end.After(to) {
				to = step.end
			}
		}
	}
	return from, to
}
