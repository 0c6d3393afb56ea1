package measure

import (
	"slices"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// withoutResultSet has the operations whose rows the statement probe counts in the MySQL protocol, or that have none.
var withoutResultSet = []string{"insert", "update", "delete", "replace", "copy", "fetch", "ddl", "txn", "set", "prepare", "ping", "auth"}

// RowsUnknown reports whether a count of rows is zero only because the probe does not count MySQL's result sets.
func RowsUnknown(engine state.Engine, operation string, rows uint64) bool {
	return rows == 0 && engine.Wire() == state.WireMySQL && !slices.Contains(withoutResultSet, operation)
}

// RowsOf formats the rows of a record. It returns "" if they are unknown.
func RowsOf(r *agentpb.Record) string {
	if RowsUnknown(state.Engine(r.GetEngine()), r.GetOperation(), r.GetRows()) {
		return ""
	}
	return strconv.FormatUint(r.GetRows(), 10)
}
