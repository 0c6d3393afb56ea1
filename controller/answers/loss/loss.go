// Package loss predicts what survives the loss of nodes: which shards accept writes, whether the promoted replicas can
// carry their primaries' peaks, and which pods can be recreated. It does no I/O.
package loss

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// nodeSet has the names of the lost nodes.
type nodeSet map[string]bool

// Model simulates losses in one snapshot. Its results name only what belongs to one namespace, but they account for the
// pods of all.
type Model struct {
	snapshot *clusters.Snapshot
	// namespace is empty for all.
	namespace string
	// exposed has the shards that the loss of each node can affect.
	exposed   map[string][]*shard
	loads     loads
	promoters *promoters
}

// NewModel returns the model for a namespace, or for all if that is empty.
func NewModel(snapshot *clusters.Snapshot, namespace string) *Model {
	m := &Model{
		snapshot:  snapshot,
		namespace: namespace,
		exposed:   map[string][]*shard{},
		loads:     newLoads(snapshot),
		promoters: newPromoters(snapshot.Cluster),
	}
	for i := range snapshot.Databases {
		for _, s := range shardsOf(&snapshot.Databases[i]) {
			for _, node := range s.nodes(m.promoters.controlPlane) {
				m.exposed[node] = append(m.exposed[node], s)
			}
		}
	}
	return m
}

func (m *Model) shows(namespace string) bool { return m.namespace == "" || m.namespace == namespace }

// Concerns reports whether a node has a database of the namespace.
func (m *Model) Concerns(n *fit.Node) bool {
	declared := func(s *shard) bool { return m.shows(s.policy.Namespace) }
	return slices.ContainsFunc(m.exposed[n.Name], declared) || len(m.undeclared(n)) > 0 || m.mayHideDatabases(n)
}

// mayHideDatabases reports whether a node has pods of the namespace that only its silent agent could tell from databases.
func (m *Model) mayHideDatabases(n *fit.Node) bool {
	return m.snapshot.Silent[n.Name] && slices.ContainsFunc(n.Pods, func(pod *fit.Pod) bool {
		return pod.Member == nil && m.shows(pod.Namespace)
	})
}

// concernsOthers reports whether a node may have a database that the results leave out.
func (m *Model) concernsOthers(n *fit.Node) bool {
	declared := func(s *shard) bool { return !m.shows(s.policy.Namespace) }
	undeclared := func(in *agentpb.Instance) bool { return !m.shows(in.GetNamespace()) }
	foreign := func(pod *fit.Pod) bool { return !m.shows(pod.Namespace) }
	return slices.ContainsFunc(m.exposed[n.Name], declared) || slices.ContainsFunc(m.snapshot.Undeclared[n.Name], undeclared) ||
		m.snapshot.Silent[n.Name] && slices.ContainsFunc(n.Pods, foreign)
}

func (m *Model) countDatabases() int {
	count := 0
	for _, d := range m.snapshot.Databases {
		if m.shows(d.Policy.Namespace) && len(d.Members) > 0 {
			count++
		}
	}
	for _, n := range m.snapshot.Nodes {
		count += len(m.undeclared(n))
	}
	return count
}

// Simulate loses all nodes of a domain at once.
func (m *Model) Simulate(d Domain) query.Loss {
	after := aftermath{
		promoters: m.promoters,
		lost:      nodeSet{},
		recreated: m.recreate(d.Nodes),
	}
	loss := query.Loss{
		Without:         d.Name,
		Nodes:           len(d.Nodes),
		OtherNamespaces: slices.ContainsFunc(d.Nodes, m.concernsOthers),
	}
	for _, n := range d.Nodes {
		after.lost[n.Name] = true
		if m.mayHideDatabases(n) {
			loss.NotChecked = append(loss.NotChecked, "databases without a policy on "+n.Name+", whose agent does not respond")
		}
	}

	loss.Shards = m.shards(d.Nodes, after)
	loss.Pods = m.podRows(after.recreated)

	isOther := func(row query.PodFit) bool { return m.snapshot.Pod(row.Namespace, row.Pod).Member == nil }
	loss.Conclude(slices.DeleteFunc(slices.Clone(loss.Pods), isOther))
	return loss
}

func (m *Model) shards(nodes []*fit.Node, after aftermath) []query.ShardLoss {
	var rows []query.ShardLoss
	var outcomes []outcome
	seen := map[*shard]bool{}
	for _, n := range nodes {
		rows = append(rows, m.undeclared(n)...)
		for _, s := range m.exposed[n.Name] {
			if !seen[s] {
				seen[s] = true
				outcomes = append(outcomes, s.without(after))
			}
		}
	}
	spreadOutages(outcomes)

	promoted := promotions(outcomes)
	for _, o := range outcomes {
		row := o.row(after.lost)
		if !m.shows(row.Namespace) || row.Lost == nil && row.Writes == query.WritesContinue {
			continue
		}
		if len(o.successors) > 0 {
			row.Peak = new(m.loads.check(o, promoted))
		}
		rows = append(rows, row)
	}

	slices.SortFunc(rows, func(a, b query.ShardLoss) int {
		return cmp.Or(
			Compare(b.Verdict(), a.Verdict()),
			cmp.Compare(a.Namespace, b.Namespace),
			cmp.Compare(a.Policy, b.Policy),
			cmp.Compare(a.Shard, b.Shard),
		)
	})
	return rows
}

// undeclared has a row for each database on a node that no policy declares.
func (m *Model) undeclared(n *fit.Node) []query.ShardLoss {
	var rows []query.ShardLoss
	for _, in := range m.snapshot.Undeclared[n.Name] {
		if !m.shows(in.GetNamespace()) {
			continue
		}
		name := cmp.Or(in.GetPod(), in.GetId())
		rows = append(rows, query.ShardLoss{
			Namespace: in.GetNamespace(),
			Shard:     name,
			Lost:      []string{name},
			Writes:    query.WritesUnknown,
			Reason:    "no DatabasePolicy declares it",
		})
	}
	return rows
}

// Compare sorts the rows of a table by their words, from the best to the worst.
func Compare(a, b query.LossVerdict) int {
	order := []query.LossVerdict{query.Survives, query.LossUnknown, query.Degraded, query.Outage}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}
