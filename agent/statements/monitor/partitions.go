package monitor

import (
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// maxPartitions limits the relations that an instance remembers. Those with conventional names do not count.
const maxPartitions = 256

// partitionList has the partitions of a PostgreSQL instance whose names do not reveal their parents.
type partitionList []sqltext.Partition

// add returns the list with further partitions, and whether it had room for all of them.
func (l partitionList) add(found []sqltext.Partition) (_ partitionList, complete bool) {
	for _, p := range found {
		if isConventional(p) || slices.Contains(l, p) {
			continue
		}
		if len(l) == maxPartitions {
			return l, false
		}
		l = append(slices.Clip(l), p) // others can be reading it
	}
	return l, true
}

func isConventional(p sqltext.Partition) bool {
	return p.Table.Schema == p.Parent.Schema && p.Table.Matches(p.Parent.Name+sqltext.AnyPartition)
}

// widen returns rules that also cover the partitions and the parents of their tables, because a statement on either
// uses the same rows. The other partitions of a parent have other rows.
func (l partitionList) widen(rules []state.AuditRule) []state.AuditRule {
	widened := slices.Clone(rules)
	for i, rule := range rules {
		tables := slices.Concat(l.descendants(rule.Tables), l.ancestors(rule.Tables))
		slices.Sort(tables)
		widened[i].Tables = slices.Compact(tables)
	}
	return widened
}

// descendants returns the patterns, and those for their partitions at any depth.
func (l partitionList) descendants(patterns []string) []string {
	return reachable(patterns, func(pattern string) (next []string) {
		if !strings.HasSuffix(pattern, sqltext.AnyPartition) && !strings.HasSuffix(pattern, "*") {
			next = append(next, pattern+sqltext.AnyPartition)
		}
		for _, p := range l {
			if p.Parent.Matches(pattern) {
				next = append(next, p.Table.String())
			}
		}
		return next
	})
}

// ancestors returns the patterns, and those for their parents at any depth.
func (l partitionList) ancestors(patterns []string) []string {
	return reachable(patterns, func(pattern string) (next []string) {
		next = sqltext.ParentsByName(pattern)
		for _, p := range l {
			if p.Table.Matches(pattern) {
				next = append(next, p.Parent.String())
			}
		}
		return next
	})
}

// reachable returns the patterns, and all that step leads to.
func reachable(patterns []string, step func(pattern string) []string) []string {
	all := slices.Clone(patterns)
	seen := map[string]bool{}
	for i := 0; i < len(all); i++ {
		for _, next := range step(all[i]) {
			if !seen[next] {
				seen[next] = true
				all = append(all, next)
			}
		}
	}
	return all
}

// addPartitions extends the audit rules of an instance. Any goroutine may call it.
func (re *Records) addPartitions(id string, found []sqltext.Partition) {
	rules, complete := re.rules.addPartitions(id, found)
	if rules != "" {
		re.probe.digests.SetRules(id, rules)
	}
	if !complete && re.rules.applies(id) {
		now := time.Now()
		re.recorder.Missed(record.Gap{ID: id, Reason: record.GapCut, Since: now, Until: now}, 1)
	}
}
