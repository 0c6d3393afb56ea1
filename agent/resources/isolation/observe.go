package isolation

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
)

func gradeOf(rules *state.IsolationRules, podUID string) state.Grade {
	return cmp.Or(rules.Grades[podUID], state.GradeNormal)
}

// observe converts a snapshot to the detector's input. The caller holds mu.
func (m *Manager) observe(
	snap *state.Snapshot, rules *state.IsolationRules, declared []state.Declared,
) map[string]*neighbor.Pod {
	node := m.capper.node
	node.refresh(snap)
	all := make(map[string]*neighbor.Pod, len(node.pods))
	for _, p := range node.pods {
		all[p.UID] = &neighbor.Pod{
			UID: p.UID, Namespace: p.Namespace, Name: p.Name, System: p.System, Grade: gradeOf(rules, p.UID),
			Workload: p.Controller,
		}
	}

	for i := range declared {
		if d, p := &declared[i], all[declared[i].PodUID]; p != nil {
			p.Database = true
			p.Declared = true
			p.Cluster = d.Cluster
			p.Limits = d.Limits
			// Without a cluster label, the cluster is named after the policy, and another policy can select members.
			if d.Policy == d.Namespace+"/"+d.Cluster {
				p.Cluster = ""
			}
		}
	}

	for uid, in := range node.instances {
		if p := all[uid]; p != nil {
			p.Observe(in, snap.Time)
			p.Interval = m.skipped[in.ID].Plus(p.Interval)
		}
	}
	return all
}
