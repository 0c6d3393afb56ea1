package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const defaultCityLabel = "topology.kubernetes.io/region"

func (c *cluster) inspection() *v1alpha1.InspectionSpec {
	return cmp.Or(c.policy.Spec.Inspection, &v1alpha1.InspectionSpec{})
}

func (c *cluster) grade() v1alpha1.Grade { return cmp.Or(c.policy.Spec.Grade, v1alpha1.GradeNormal) }

func (c *cluster) isImportant() bool {
	return c.grade() == v1alpha1.GradeCore || c.grade() == v1alpha1.GradeImportant
}

// placed groups pods by the value of a label of their nodes. Those whose nodes lack it are under "".
func (c *cluster) placed(copies []inventory.Member, label string) map[string][]inventory.Member {
	places := map[string][]inventory.Member{}
	for _, m := range copies {
		place := c.labels[m.Pod.Spec.NodeName][label]
		places[place] = append(places[place], m)
	}
	return places
}

func podNames(members []inventory.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, m.Pod.Name)
	}
	return join(names)
}

// placement judges the copies of each shard whose nodes have a label. judge returns what is wrong, or "".
func (c *cluster) placement(name, label, field string, judge func(copies []inventory.Member) string) *agentpb.CheckResult {
	out := &agentpb.CheckResult{
		Name: name, Group: agentpb.GroupPlacement, Summary: fmt.Sprintf("checked the label %s for grade %s", label, c.grade()),
		Remedy: "add copies where they are missing, with a topology spread constraint on " + label,
	}
	if c.policy.Spec.Engine == v1alpha1.Engine(state.TiDB) {
		return notApplicable(out, "TiDB's servers store no data; the policy of TiKV has this check")
	}
	members := slices.DeleteFunc(slices.Clone(c.members), func(m inventory.Member) bool { return !storesData(m) })
	shards, unknown := inventory.ByShard(members)
	if len(shards) == 0 || !c.sharded() && c.policy.Spec.ShardLabel == "" {
		shards = [][]inventory.Member{members}
		unknown = nil
	}
	var gap, remedy string
	if unknown != nil || c.sharded() && len(members) > 0 && members[0].Shard == "" {
		gap = "it is unknown which members are copies of the same data"
		remedy = "set spec.probe or spec.shardLabel, or exempt the check"
	}
	for _, copies := range shards {
		if unlabeled := c.placed(copies, label)[""]; unlabeled != nil && len(copies) > 1 {
			gap = fmt.Sprintf("the nodes of %s lack the label %s", podNames(unlabeled), label)
			remedy = "label the nodes, or name another label in spec.inspection." + field
		} else if len(copies) > 0 {
			if wrong := judge(copies); wrong != "" {
				out.Items = append(out.Items, &agentpb.CheckItem{Object: cmp.Or(copies[0].Shard, c.name), Evidence: wrong})
			}
		}
	}

	out.Incomplete = gap != ""
	if out.Incomplete && out.Items == nil {
		out.Summary = gap
		out.Remedy = remedy
	}

	return out
}

func notApplicable(c *agentpb.CheckResult, why string) *agentpb.CheckResult {
	return &agentpb.CheckResult{Name: c.Name, Group: c.Group, Result: agentpb.CheckNotApplicable, Summary: why}
}

// racks requires that the copies in one city use two racks.
func racks(c *cluster) *agentpb.CheckResult {
	spec := c.inspection()
	label := inventory.RackLabel(c.policy)
	cityLabel := cmp.Or(spec.CityLabel, defaultCityLabel)
	var doubt string
	out := c.placement("racks", label, "rackLabel", func(copies []inventory.Member) string {
		if len(copies) == 1 && c.isImportant() {
			return "has only one copy"
		}
		doubt = cmp.Or(doubt, c.partlyLabeled(copies, label, cityLabel, v1alpha1.ZoneLabel))
		cities := c.placed(copies, cityLabel)
		for _, city := range slices.Sorted(maps.Keys(cities)) {
			// Racks in different zones can have the same name.
			local := cities[city]
			if len(local) > 1 && len(c.placed(local, label)) == 1 && len(c.placed(local, v1alpha1.ZoneLabel)) == 1 {
				return fmt.Sprintf("has %s in the same rack, %s", podNames(local), c.labels[local[0].Pod.Spec.NodeName][label])
			}
		}
		return ""
	})
	unlabeled := out.Incomplete && out.Items == nil && spec.RackLabel == ""
	if c.grade() == v1alpha1.GradeLongTail || !c.isImportant() && (len(c.members) == 1 || unlabeled) {
		return notApplicable(out, fmt.Sprintf("grade %s needs two racks only if it has copies on nodes with rack labels", c.grade()))
	}

	if doubt != "" && out.Items == nil {
		out.Incomplete = true
		out.Summary = doubt
		out.Remedy = "label the nodes"
	}
	return out
}

// partlyLabeled describes copies whose racks have the same name, and of which only some have one of the labels that
// would tell such racks apart. It returns "" if there are none.
func (c *cluster) partlyLabeled(copies []inventory.Member, rackLabel string, labels ...string) string {
	byRack := c.placed(copies, rackLabel)
	for _, rack := range slices.Sorted(maps.Keys(byRack)) {
		for _, label := range labels {
			places := c.placed(byRack[rack], label)
			if places[""] != nil && len(places) > 1 {
				return fmt.Sprintf("the nodes of %s lack the label %s", podNames(places[""]), label)
			}
		}
	}

	return ""
}

// cities requires two copies in one city and, for the grade Core, one elsewhere.
func cities(c *cluster) *agentpb.CheckResult {
	label := cmp.Or(c.inspection().CityLabel, defaultCityLabel)
	out := c.placement("cities", label, "cityLabel", func(copies []inventory.Member) string {
		places := c.placed(copies, label)
		most := 0
		for _, local := range places {
			most = max(most, len(local))
		}

		switch {
		case most < 2:
			return "has no two copies in the same city"
		case len(places) < 2 && c.grade() == v1alpha1.GradeCore:
			return "has no copy outside " + c.labels[copies[0].Pod.Spec.NodeName][label]
		}
		return ""
	})
	if !c.isImportant() {
		return notApplicable(out, "only the grades Core and Important have a rule for cities")
	}
	return out
}
