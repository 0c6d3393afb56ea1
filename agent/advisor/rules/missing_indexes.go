package rules

import (
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// reindexLeftover matches the names that REINDEX CONCURRENTLY gives its copies.
var reindexLeftover = regexp.MustCompile(`_cc(new|old)\d*$`)

func invalidIndexes(in *Input, r *result) {
	if !mayBePrimary(in) {
		r.notApplicable("only the primary knows which indexes are still being built")
		return
	}
	r.describe("find out why building it failed, and create it again if it is needed; no query uses it, but writes may maintain it",
		"checked the indexes of %s", units.Counted(len(in.Tables), "table"))

	for _, t := range in.Tables {
		for i := range t.Indexes {
			x := &t.Indexes[i]
			if !x.Invalid {
				continue
			}

			reindex := "REINDEX INDEX CONCURRENTLY " + in.identifier(t.Schema, x.Name)
			evidence := "is invalid"
			var remedy string
			switch leftover := reindexLeftover.MatchString(x.Name); {
			case t.BuildingIndex:
				r.add(IndexName(t, x), "inspect again when the build has ended",
					"is invalid, and may still be being built").Tentative = true
				continue
			case t.Partitioned:
				remedy = "create the index on each partition that lacks it, and attach those with ALTER INDEX ... ATTACH PARTITION"
			case x.Unique && !leftover: // it may already reject new duplicates, so it must not be dropped
				evidence = "is invalid, so its values may not be unique"
				remedy = "remove the duplicate rows, then run " + reindex
			case x.Fixed:
				remedy = reindex + ";"
			default:
				remedy = indexddl.Server{Engine: in.Engine}.Drop(indexddl.Index{Schema: t.Schema, Table: t.Table, Name: x.Name})
			}
			r.add(IndexName(t, x), inDatabase(remedy, t.Database), "%s", evidence)
		}
	}
}

// unindexedForeignKeys judges a partitioned table by its partitions, which have copies of its keys.
func unindexedForeignKeys(in *Input, r *result) {
	r.describe("create the index, or exempt the key if the rows that it refers to are never deleted",
		"checked the foreign keys of tables with at least %d rows", minRows)

	tables := in.tablesByName()
	server := indexddl.Server{Engine: in.Engine}
	reported := map[string]bool{}
	for _, key := range in.Risks.References {
		t := tables.find(key.Database, key.From)
		if key.Indexed || t == nil || t.Partitioned || t.LikelyRows() < minRows {
			continue
		}

		index := indexddl.Index{Schema: t.Schema, Table: t.Table}
		for _, column := range key.Columns {
			index.Keys = append(index.Keys, server.Quote(column))
		}
		index.Name = indexddl.Name(t.Table, index.Keys...)

		// A key to a partitioned table has a copy for each partition.
		remedy := inDatabase(strings.Join(server.Create(index), " "), t.Database)
		if reported[remedy] {
			continue
		}
		reported[remedy] = true

		r.add(dotted(tableName(t), key.Name), remedy, "has no index on (%s), so each delete in %s scans about %d rows",
			strings.Join(key.Columns, ", "), dotted(key.To.Schema, key.To.Table), t.LikelyRows())
	}
}
