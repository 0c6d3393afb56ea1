package loss

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/pace"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// Domain is a set of nodes that fail together.
type Domain struct {
	Name  string
	Nodes []*fit.Node
}

// Answer simulates the losses that a value of --without names. A pool, if not empty, restricts them to its nodes.
func (m *Model) Answer(ctx context.Context, without, pool string) (*query.Losses, error) {
	nodes := m.snapshot.Nodes
	if pool != "" {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *fit.Node) bool { return !n.Matches(pool) })
	}

	reply := &query.Losses{
		Time:      m.snapshot.Time,
		Losses:    []query.Loss{},
		Databases: m.countDatabases(),
	}
	domains, unchecked, err := m.domains(without, nodes)
	if err != nil {
		return nil, err
	}
	reply.Unchecked = unchecked

	for _, d := range domains {
		err := pace.Question.Yield(ctx)
		if err != nil {
			return nil, err
		}

		reply.Checked++
		reply.OtherNamespaces = reply.OtherNamespaces || slices.ContainsFunc(d.Nodes, m.concernsOthers)
		if len(domains) == 1 || slices.ContainsFunc(d.Nodes, m.Concerns) {
			reply.Losses = append(reply.Losses, m.Simulate(d))
		}
	}
	slices.SortStableFunc(reply.Losses, func(a, b query.Loss) int { return Compare(b.Verdict, a.Verdict) })
	return reply, nil
}

func (m *Model) domains(without string, nodes []*fit.Node) (domains []Domain, unchecked []string, err error) {
	key, value, isLabel := strings.Cut(without, "=")
	key = strings.TrimSpace(key)
	value = strings.TrimSpace(value)
	if !isLabel {
		domains, err = named(key, nodes)
		return domains, nil, err
	}

	valueOf := m.labelReader(key)
	byValue := map[string][]*fit.Node{}
	for _, n := range nodes {
		byValue[valueOf(n)] = append(byValue[valueOf(n)], n)
	}
	unlabeled := slices.DeleteFunc(byValue[""], func(n *fit.Node) bool { return !m.Concerns(n) })
	delete(byValue, "")
	if len(unlabeled) > 0 {
		unchecked = []string{fmt.Sprintf("%s with databases and without a label for %s, such as %s",
			units.Counted(len(unlabeled), "node"), key, unlabeled[0].Name)}
	}

	values := slices.Sorted(maps.Keys(byValue))
	if len(values) == 0 {
		return nil, nil, fmt.Errorf("no node has a label for %q: label the nodes, or name another label", key)
	}
	if value == query.Each {
		for _, v := range values {
			domains = append(domains, Domain{key + "=" + v, byValue[v]})
		}
		return domains, unchecked, nil
	}

	// A rack without its zone stands for the racks with that name in all zones.
	d := Domain{Name: key + "=" + value}
	for _, v := range values {
		if v == value || strings.HasSuffix(v, "/"+value) {
			d.Nodes = append(d.Nodes, byValue[v]...)
		}
	}
	if d.Nodes == nil {
		return nil, nil, fmt.Errorf("no node has %s: choose one of %s", d.Name, strings.Join(kube.ClipList(values, 8), ", "))
	}

	// Another kind of label, such as one for a hardware model, need not be on every node.
	if key != "zone" && key != "rack" {
		unchecked = nil
	}
	return []Domain{d}, unchecked, nil
}

// named returns the nodes of a list as one domain, or a domain for each node.
func named(list string, nodes []*fit.Node) ([]Domain, error) {
	var domains []Domain
	if list == query.Each {
		for _, n := range nodes {
			domains = append(domains, Domain{n.Name, []*fit.Node{n}})
		}
		return domains, nil
	}

	var d Domain
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimPrefix(strings.TrimSpace(name), "node/")
		i := slices.IndexFunc(nodes, func(n *fit.Node) bool { return n.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("node %q not found: use a node's name, LABEL=VALUE, each or LABEL=each", name)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
			d.Nodes = append(d.Nodes, nodes[i])
		}
	}
	d.Name = strings.Join(names, ",")
	return []Domain{d}, nil
}

// labelReader also understands "zone" and "rack", for nodes that have no label with that very name.
func (m *Model) labelReader(key string) func(*fit.Node) string {
	switch key {
	case "zone":
		return func(n *fit.Node) string { return cmp.Or(n.Zone(), n.Labels[key]) }
	case "rack":
		keys := append(m.rackLabels(), inventory.DefaultRackLabel, key)
		return func(n *fit.Node) string {
			var rack string
			for _, key := range keys {
				rack = cmp.Or(rack, n.Rack(key))
			}
			return strings.TrimPrefix(rack, "/")
		}
	}
	return func(n *fit.Node) string { return n.Labels[key] }
}

// rackLabels lists the labels that the namespace's policies name for racks.
func (m *Model) rackLabels() []string {
	var keys []string
	for _, d := range m.snapshot.Databases {
		key := inventory.RackLabel(d.Policy)
		if m.shows(d.Policy.Namespace) && key != inventory.DefaultRackLabel && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}
