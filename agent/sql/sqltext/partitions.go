package sqltext

import (
	"regexp"
	"slices"
	"strings"
)

// AnyPartition ends a pattern of TableUse.Matches. It stands for what tools and manuals append to the name of a table
// to name one of its partitions, such as _2027, _y2027m01, _p3 or _default.
const AnyPartition = "\x02"

// partitionSuffix also matches a folded number, and the wildcard of a pattern.
var partitionSuffix = regexp.MustCompile(`(_(default|(part|[pymqwdh])?_?[0-9?*][0-9?*ymqwdh]*))+$`)

// ParentsByName returns the tables of which a name would be a partition by convention, at any depth.
func ParentsByName(name string) (parents []string) {
	if len(name) > longestName {
		return nil
	}

	first := len(name) - len(partitionSuffix.FindString(name))
	for i := max(first, 1); i < len(name); i++ {
		if name[i] == '_' && name[i-1] != '_' && name[i-1] != '*' && partitionSuffix.FindString(name[i:]) == name[i:] {
			parents = append(parents, name[:i])
		}
	}
	return parents
}

// Partition is a PostgreSQL table whose rows are also those of its parent.
type Partition struct{ Table, Parent TableUse }

// Partitions returns the partitions and inheriting tables that a normalized PostgreSQL text creates or attaches.
func Partitions(normalized string) (found []Partition) {
	if !strings.Contains(normalized, " partition ") && !strings.Contains(normalized, " inherit") {
		return nil
	}

	for tokens := range statementsOf(nameTokens(normalized)) {
		if tokens[0] != "create" && tokens[0] != "alter" {
			continue
		}
		tables := subjects(tokens, 0)
		if len(tables) < 2 {
			continue
		}

		first, second := tables[0], tables[1]
		at := slices.Index(tokens, "partition")
		switch {
		case tokenAt(tokens, at-1) == "attach":
			found = append(found, Partition{Table: second, Parent: first})
		case at >= 0 && tokenAt(tokens, at+1) == "of", slices.Contains(tokens, "inherit"):
			found = append(found, Partition{Table: first, Parent: second})
		case slices.Contains(tokens, "inherits"):
			for _, parent := range subjects(append([]string{"drop"}, tokens[slices.Index(tokens, "inherits"):]...), 0) {
				found = append(found, Partition{Table: first, Parent: parent})
			}
		}
	}
	return found
}
