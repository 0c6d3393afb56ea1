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

// Relation says that a statement on Parent uses the rows of Table. Table is a partition of Parent or inherits from it,
// unless Parent is a view.
type Relation struct {
	Table, Parent TableUse
	View          bool `json:",omitempty"`
}

// ViewOf returns the relations between a view and the tables that it reads.
func ViewOf(view TableUse, tables TableUses) (found []Relation) {
	view.Does = 0
	for u := range tables.All() {
		if u.Does&Reads != 0 {
			u.Does = 0
			found = append(found, Relation{Table: u, Parent: view, View: true})
		}
	}
	return found
}

// Relations returns those that a normalized text creates. Only in PostgreSQL is a partition a table of its own.
func Relations(d Dialect, normalized string) []Relation {
	switch d.Engine() {
	case PostgreSQL:
		return append(partitionsIn(normalized), viewsIn(d, normalized)...)
	case MySQL:
		return viewsIn(d, normalized)
	}
	return nil
}

func viewsIn(d Dialect, normalized string) (found []Relation) {
	if !strings.Contains(normalized, " view ") {
		return nil
	}

	for tokens := range statementsOf(nameTokens(normalized)) {
		head := tokens[:queryStart(tokens)]
		at := slices.Index(head, "view")
		if at < 0 || tokens[0] != "create" && tokens[0] != "alter" {
			continue
		}

		named := subjects(append([]string{"create"}, head[at:]...), 0)
		if len(named) > 0 {
			found = append(found, ViewOf(named[0], listOf(statementUses(d, tokens)))...)
		}
	}
	return found
}

// partitionsIn returns the partitions and inheriting tables that a text creates or attaches.
func partitionsIn(normalized string) (found []Relation) {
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

		first := tables[0]
		second := tables[1]
		at := slices.Index(tokens, "partition")
		switch {
		case tokenAt(tokens, at-1) == "attach":
			found = append(found, Relation{Table: second, Parent: first})
		case at >= 0 && tokenAt(tokens, at+1) == "of", slices.Contains(tokens, "inherit"):
			found = append(found, Relation{Table: first, Parent: second})
		case slices.Contains(tokens, "inherits"):
			for _, parent := range subjects(append([]string{"drop"}, tokens[slices.Index(tokens, "inherits"):]...), 0) {
				found = append(found, Relation{Table: first, Parent: parent})
			}
		}
	}
	return found
}
