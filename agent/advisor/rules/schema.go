package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

const noLimits = "the policy sets no spec.inspection.limits"

func dotted(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ".")
}

func tableName(t *catalog.Table) string { return dotted(t.Database, t.Schema, t.Table) }

// IndexName identifies an index on a server.
func IndexName(t *catalog.Table, x *catalog.Index) string { return dotted(tableName(t), x.Name) }

// inDatabase says where a statement for PostgreSQL has to run.
func inDatabase(statement, database string) string {
	if database == "" {
		return statement
	}
	return fmt.Sprintf("%s -- in database %q", statement, database)
}

func primaryKeys(in *Input, r *result) {
	r.describe("add a primary key on the columns that identify a row; without one, replication scans or rejects its changes",
		"checked %s", units.Counted(len(in.Tables), "table"))
	for _, t := range in.Tables {
		if t.Keyless {
			remedy := "ALTER TABLE " + in.identifier(t.Schema, t.Table) + " ADD PRIMARY KEY (COLUMNS);"
			r.add(tableName(t), inDatabase(remedy, t.Database), "has no primary key")
		}
	}
}

func staleStatistics(in *Input, r *result) {
	r.describe("analyze the table, and check why the server does not do that by itself", "checked %s",
		units.Counted(len(in.Tables), "table"))
	for _, t := range in.Tables {
		if !t.StaleStatistics() {
			continue
		}
		remedy := "ANALYZE TABLE " + in.identifier(t.Schema, t.Table) + ";"
		if in.Engine == state.PostgreSQL {
			remedy = inDatabase("ANALYZE "+in.identifier(t.Schema, t.Table)+";", t.Database)
		}
		r.add(tableName(t), remedy, "has about %d rows, and %d changes since it was analyzed", max(0, t.Rows), t.Modified)
	}
}

func databaseSize(in *Input, r *result) {
	limit := in.Policy.GetDatabaseBytes()
	sizes := map[string]int64{}
	largest := int64(0)
	if limit == 0 {
		r.notApplicable(noLimits)
		return
	}

	for _, t := range in.Tables {
		sizes[cmp.Or(t.Database, t.Schema)] += t.DataBytes
	}

	for name, bytes := range sizes {
		largest = max(largest, bytes)
		if bytes > limit {
			r.add(name, "", "has %s of tables and indexes", size(bytes))
		}
	}
	r.describe("archive old rows, or shard the database", "the largest has %s, and the limit is %s", size(largest), size(limit))
}

func tableSize(in *Input, r *result) {
	maxBytes := in.Policy.GetTableBytes()
	maxRows := in.Policy.GetTableRows()
	if maxBytes == 0 {
		r.notApplicable(noLimits)
		return
	}

	r.describe("archive old rows, or partition the table", "checked %s against %s and %d rows",
		units.Counted(len(in.Tables), "table"), size(maxBytes), maxRows)
	for _, t := range in.Tables {
		if !t.Partitioned && !t.Partition && (t.DataBytes > maxBytes || t.Rows > maxRows) {
			r.add(tableName(t), "", "has about %d rows and %s, and no partitions", max(0, t.Rows), size(t.DataBytes))
		}
	}
}

func schemaCount(in *Input, r *result) {
	limit := int(in.Policy.GetSchemas())
	seen := map[[2]string]bool{}
	counts := map[string]int{}
	most := 0
	if limit == 0 {
		r.notApplicable(noLimits)
		return
	}

	for _, t := range in.Tables {
		if key := [2]string{t.Database, t.Schema}; !seen[key] {
			seen[key] = true
			counts[t.Database]++
		}
	}

	for database, n := range counts {
		most = max(most, n)
		if n > limit {
			r.add(cmp.Or(database, "server"), "", "has tables in %d schemas", n)
		}
	}

	r.describe("drop schemas, or move them to another database", "found %s with tables, and the limit is %d",
		units.Counted(most, "schema"), limit)
}

func forbid(feature catalog.Feature, noun string) func(*Input, *result) {
	return func(in *Input, r *result) {
		if !slices.Contains(in.Policy.GetForbid(), string(feature)) {
			r.notApplicable("the policy does not forbid " + noun + "s")
			return
		}
		r.describe("move its logic into the application, then drop it", "the policy forbids %ss", noun)
		for _, o := range in.Objects {
			if o.Feature == feature {
				r.add(dotted(o.Database, o.Schema, o.Table, o.Name), inDatabase(in.drop(o), o.Database), "is a %s", noun)
			}
		}
	}
}

func (in *Input) drop(o catalog.Object) string {
	if in.Engine == state.MongoDB {
		return indexddl.Collection(o.Schema, o.Name) + ".drop()"
	}
	return in.withLockTimeout(in.dropInSQL(o))
}

func (in *Input) dropInSQL(o catalog.Object) string {
	switch onPostgres := in.Engine == state.PostgreSQL; {
	case o.Feature == catalog.ForeignKeys:
		return fmt.Sprintf("ALTER TABLE %s DROP %s %s;", in.identifier(o.Schema, o.Table), o.Kind, in.identifier(o.Name))
	case o.Feature == catalog.Triggers && onPostgres:
		return fmt.Sprintf("DROP TRIGGER %s ON %s;", in.identifier(o.Name), in.identifier(o.Schema, o.Table))
	case o.Feature == catalog.Procedures && onPostgres:
		return fmt.Sprintf("DROP %s %s(%s);", o.Kind, in.identifier(o.Schema, o.Name), o.Arguments)
	}
	return fmt.Sprintf("DROP %s %s;", o.Kind, in.identifier(o.Schema, o.Name))
}
