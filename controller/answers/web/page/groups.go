package page

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// aggregate aggregates instances. Rates, CPU and memory are sums, and latency and lag are maximums. The
// result has a limit only if every instance has one.
func aggregate(all []query.InstanceState) query.InstanceState {
	sum := query.InstanceState{Figures: measure.Figures{}}
	cpu := true
	memory := true
	for i := range all {
		x := &all[i]
		for f, v := range x.Figures {
			if f == measure.P99 || f == measure.Lag {
				sum.Figures[f] = max(sum.Figures[f], v)
			} else {
				sum.Figures[f] += v
			}
		}

		sum.CPULimit += x.CPULimit
		sum.MemoryLimit += x.MemoryLimit
		cpu = cpu && x.CPULimit > 0
		memory = memory && x.MemoryLimit > 0
		sum.Faults = append(sum.Faults, x.Faults...)
	}

	if !cpu {
		sum.CPULimit = 0
	}
	if !memory {
		sum.MemoryLimit = 0
	}
	return sum
}

// group contains the instances of one host or one database cluster.
type group struct {
	namespace, name string
	// trouble describes the group's problems, or is empty.
	trouble string
	all     []query.InstanceState
}

// grouped adds each instance to its group in known, and creates the group if necessary. The function of
// returns an instance's group.
func grouped(known []group, all []query.InstanceState, of func(*query.InstanceState) group) []group {
	type key struct{ namespace, name string }
	at := map[key]int{}
	for i, x := range known {
		at[key{x.namespace, x.name}] = i
	}

	for i := range all {
		x := of(&all[i])
		n, there := at[key{x.namespace, x.name}]
		if !there {
			n = len(known)
			at[key{x.namespace, x.name}] = n
			known = append(known, x)
		}
		known[n].all = append(known[n].all, all[i])
	}

	for i := range known {
		x := &known[i]
		x.trouble = and(x.trouble, troubled(x.all))
	}
	return known
}

// worstFirst sorts groups with problems first, then by namespace and name.
func worstFirst(all []group) {
	slices.SortFunc(all, func(a, b group) int {
		return cmp.Or(cmp.Compare(min(len(b.trouble), 1), min(len(a.trouble), 1)), cmp.Compare(a.namespace, b.namespace),
			cmp.Compare(a.name, b.name))
	})
}

// and joins two problem descriptions, either of which can be empty.
func and(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + ", " + b
}

// troubled describes how many instances have problems, or returns "" if none has.
func troubled(all []query.InstanceState) string {
	n := 0
	for i := range all {
		if all[i].Trouble != "" {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d with problems", n, len(all))
}

// clustersPerFleetPage have about as many rows as a page of instances.
const clustersPerFleetPage = rowsPerPage / 4

const sums = "For a group of instances, p99 and lag show the worst instance. The other columns show the sum of the measured values."

func (f Fleet) byHost() g.Node {
	var known []group
	if f.Namespace == "" && f.filter == (filter{}) {
		for i := range f.Machines {
			known = append(known, group{name: f.Machines[i].Name, trouble: nodeProblems(&f.Machines[i])})
		}
	}

	all := grouped(known, f.Instances, func(i *query.InstanceState) group { return group{name: i.Node} })
	worstFirst(all)
	shown, links := pageOf(f.request, all, rowsPerPage)
	titles := slices.Concat([]string{"Host", "State", "Instances"}, loadTitles)
	return g.Group{
		table("numbers", titles, g.Map(shown, func(x group) g.Node {
			name := g.Text("not scheduled")
			if x.name != "" {
				name = h.A(h.Href(f.viewURL(ByInstance, x.name)), g.Text(x.name))
			}
			sum := aggregate(x.all)
			return row(titles, slices.Concat([]g.Node{name, stateCell(sum.Faults, x.trouble, "ready"), g.Text(strconv.Itoa(len(x.all)))},
				loadCells(&sum))...)
		})),
		links,
		h.P(h.Class("soft"), g.Text(sums)),
	}
}

// byCluster renders either the gateways or the data nodes, grouped by database cluster. none is the
// message for an empty list.
func (f Fleet) byCluster(gateways bool, none string) g.Node {
	own := slices.DeleteFunc(slices.Clone(f.Instances), func(i query.InstanceState) bool { return i.Gateway != gateways })
	if len(own) == 0 {
		return h.P(h.Class("soft"), g.Text(none))
	}
	all := grouped(nil, own, func(i *query.InstanceState) group { return group{namespace: i.Namespace, name: i.Cluster} })
	for i := range all {
		// A filter may hide the primary.
		if f.Host == "" && f.filter == (filter{}) && lacksPrimary(all[i].all) {
			all[i].trouble = and(all[i].trouble, "primary unknown")
		}
	}
	worstFirst(all)

	shown, links := pageOf(f.request, all, clustersPerFleetPage)
	return g.Group{table("numbers", instanceTitles, g.Map(shown, group.rows)), links, h.P(h.Class("soft"), g.Text(sums))}
}

// lacksPrimary reports whether the instances include a replica but no primary.
func lacksPrimary(all []query.InstanceState) bool {
	has := func(role string) bool {
		return slices.ContainsFunc(all, func(i query.InstanceState) bool { return i.Role == role })
	}
	return has("replica") && !has("primary")
}

// rows renders a summary row for a database cluster, followed by its instances.
func (x group) rows() g.Node {
	own := g.Map(x.all, func(i query.InstanceState) g.Node { return instanceRow(&i) })
	if len(x.all) < 2 && x.trouble == troubled(x.all) {
		return own
	}

	count := "1 instance"
	if len(x.all) > 1 {
		count = strconv.Itoa(len(x.all)) + " instances"
	}

	sum := aggregate(x.all)
	titles := slices.Concat([]string{"Cluster", "State", "Namespace", "", "", ""}, loadTitles)
	return g.Group{h.Tr(h.Class("sum"), cells(titles, slices.Concat([]g.Node{
		g.Text(cmp.Or(x.name, "no name")), stateCell(sum.Faults, x.trouble, "ready"), g.Text(x.namespace), g.Text(count), nil, nil,
	}, loadCells(&sum))...)), own}
}
