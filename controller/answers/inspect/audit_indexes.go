package inspect

import (
	"context"
	"slices"

	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// decideDrops adds the clusters of a database that the audit does not show, because their members can use an index too.
func (x audit) decideDrops(ctx context.Context, clusters []*cluster, shown []reading) *indexplan.Drops {
	isRead := map[string]bool{}
	for _, r := range shown {
		isRead[r.Pod.Name] = true
	}

	var others []*cluster
	for _, c := range clusters {
		isShown := false
		for _, m := range c.members {
			isShown = isShown || isRead[m.Pod.Name]
		}
		if !isShown && c.databaseKey().hasIndexes() {
			others = append(others, c)
		}
	}
	return indexplan.DecideDrops(membersOf(slices.Concat(shown, x.readAll(ctx, others))))
}

// showDrops replaces the checks of indexes, which each agent has decided alone, by a cluster's part of the database's plan.
func (c *cluster) showDrops(checks []query.AuditCheck, drops *indexplan.Drops, readings []reading) {
	var pods []string
	for _, r := range readings {
		pods = append(pods, r.Pod.Name)
	}

	for i, check := range checks {
		if indexplan.IsDropCheck(check.Name) {
			checks[i] = c.conclude(drops.Check(check.Name, pods))
		}
	}
}
