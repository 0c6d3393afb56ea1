package rules

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// maxRewriteBytes takes a few seconds to copy.
const maxRewriteBytes = 64 << 20

type tableKey struct {
	database string
	name     catalog.Name
}

type tablesByName map[tableKey]*catalog.Table

func (in *Input) tablesByName() tablesByName {
	tables := tablesByName{}
	for _, t := range in.Tables {
		tables[tableKey{t.Database, t.Name}] = t
	}
	return tables
}

// find returns nil for a table that was not read.
func (tables tablesByName) find(database string, name catalog.Name) *catalog.Table {
	return tables[tableKey{database, name}]
}

// rewrite returns the remedy for statements that block some tables while they copy them. It can be pasted only if all
// tables are known to be small, and then fails instead of making clients queue behind its lock.
func (in *Input) rewrite(database string, tables []*catalog.Table, statements []string) string {
	text := strings.Join(statements, " ")
	var bytes int64
	for _, t := range tables {
		if t == nil {
			return afterPlanning("tables of unknown size", text, database)
		}
		bytes += t.DataBytes
	}

	if bytes > maxRewriteBytes {
		return afterPlanning(size(bytes), text, database)
	}
	return inDatabase(in.withLockTimeout(text), database)
}

func (in *Input) withLockTimeout(statements string) string {
	return indexddl.Server{Engine: in.Engine}.WithLockTimeout(statements)
}

// afterPlanning returns a step, not a statement. It has no semicolon, so that no part of it runs if it is pasted.
func afterPlanning(amount, statements, database string) string {
	steps := strings.ReplaceAll(strings.TrimSuffix(statements, ";"), "; ", ", then ")
	return inDatabase("this blocks clients while it rewrites "+amount+", so use a maintenance window or an online tool: "+steps, database)
}
