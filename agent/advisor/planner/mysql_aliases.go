package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	mysqlViewDefinition = `/* mooring */ SELECT LEFT(VIEW_DEFINITION, 16384) FROM information_schema.VIEWS
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`
	// maxViews limits the names of one statement that are looked up as views.
	maxViews = 16
)

// isAliased reports whether MySQL's plan names a table of the statement or of a view, and not a temporary one.
func isAliased(n *node) bool { return n.Table != "" && !strings.HasPrefix(n.Table, "<") }

// tablesWithViews returns the tables of a statement, and those of its views until each alias of the plan is among them.
func (m *mysql) tablesWithViews(d *draft, root *node) ([]sqlshape.Table, error) {
	tables := d.statement.Query.Structure().Tables
	for i := 0; i < min(len(tables), maxViews) && hasUnknownAlias(root, tables); i++ {
		name := d.nameOf(tables[i])
		definitions, err := reply.Query[string](m, mysqlViewDefinition, name.Schema, name.Table)
		if err != nil {
			return nil, err
		}

		for _, definition := range definitions {
			tokens, _ := sqlshape.Tokenize(sqltext.MySQL, definition) // a shortened one can end inside quotes
			tables = append(tables, tokens.Structure().Tables...)
		}
	}
	return tables, nil
}

func hasUnknownAlias(root *node, tables []sqlshape.Table) bool {
	for n := range root.All() {
		isKnown := slices.ContainsFunc(tables, func(t sqlshape.Table) bool { return strings.EqualFold(t.Alias, n.Table) })
		if isAliased(n) && len(n.Children) == 0 && !isKnown {
			return true
		}
	}
	return false
}

// resolveAliases sets the tables of a plan that names only their aliases. An unknown alias is usually a table's name.
func (d *draft) resolveAliases(root *node, tables []sqlshape.Table) {
	used := map[int]bool{}
	for n := range root.All() {
		if !isAliased(n) {
			continue
		}

		// Subqueries can use one alias for different tables.
		match := sqlshape.Table{Name: n.Table}
		for i, t := range tables {
			if !strings.EqualFold(t.Alias, n.Table) {
				continue
			}
			match = t
			if !used[i] {
				used[i] = true
				break
			}
		}

		if !strings.EqualFold(match.Name, n.Table) {
			n.Alias = n.Table
		}
		n.Schema = cmp.Or(match.Schema, d.database)
		n.Table = match.Name
	}
}

func (d *draft) nameOf(t sqlshape.Table) catalog.Name {
	return catalog.Name{Schema: cmp.Or(t.Schema, d.database), Table: t.Name}
}
