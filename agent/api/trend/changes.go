package trend

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxChanges is the number of changes of one kind that a summary keeps.
const maxChanges = 8

// SchemaChanges returns the successful DDL between two samples.
func SchemaChanges(old, now *Sample) (all []state.Change) {
	unnamed := Increase(now.ddl, old.ddl)
	for i := range now.Digests {
		if d := &now.Digests[i]; d.Operation == ddl {
			if c := d.Counts.minus(old.Digest(d.ID).Counts); c.Calls > c.Errors {
				all = append(all, state.Change{Time: now.Time, Kind: state.ChangeDDL, Detail: "digest " + d.ID, Digest: d.ID})
				unnamed = Reduced(unnamed, c.Calls-c.Errors)
			}
		}
	}

	if unnamed > 0 {
		all = append(all, state.Change{Time: now.Time, Kind: state.ChangeDDL, Detail: "a statement outside the top digests"})
	}
	return all
}

// JoinChanges returns the latest changes of each kind, so that frequent DDL cannot displace a restart. Repeated DDL
// is listed once. It modifies neither list.
func JoinChanges(all, next []state.Change) []state.Change {
	if len(next) == 0 {
		return all
	}

	var kept []state.Change
	count := map[state.ChangeKind]int{}
	for _, c := range slices.Backward(slices.Concat(all, next)) {
		repeated := c.Kind == state.ChangeDDL && slices.ContainsFunc(kept, func(k state.Change) bool { return k.Detail == c.Detail })
		if !repeated && count[c.Kind] < maxChanges {
			kept = append(kept, c)
			count[c.Kind]++
		}
	}

	slices.Reverse(kept)
	return kept
}
