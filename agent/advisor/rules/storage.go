package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// Below minRows, neither dead rows nor a scan for a foreign key delay a client.
	minRows = 10_000
	// maxXIDAge is half of the age at which PostgreSQL stops accepting writes.
	maxXIDAge = 1_000_000_000
	// Files are bloated if they could release minFreeBytes, and maxFreeShare of their size.
	minFreeBytes = 8 << 20
	maxFreeShare = 2.0 / 3
)

func crashSafeTables(in *Input, r *result) {
	r.describe("convert the table, or exempt it if its rows can be lost", "checked %s", units.Counted(len(in.Tables), "table"))

	tables := in.tablesByName()
	referenced := map[*catalog.Table][]*catalog.Table{}
	for _, key := range in.Risks.References {
		if to := tables.find(key.Database, key.To); to != nil && to.Volatile != "" {
			from := tables.find(key.Database, key.From)
			referenced[from] = append(referenced[from], to)
		}
	}

	for _, t := range in.Tables {
		switch t.Volatile {
		case "":
		case catalog.Unlogged:
			r.add(tableName(t), in.setLogged(t, referenced), "is unlogged: a crash empties it, and no standby has its rows")
		default:
			risk := "a crash can corrupt it, and a rollback does not undo its changes"
			if t.Volatile == "MEMORY" {
				risk = "a restart empties it"
			}
			convert := "ALTER TABLE " + in.identifier(t.Schema, t.Table) + " ENGINE = InnoDB, ROW_FORMAT = DYNAMIC;"
			r.add(tableName(t), in.rewrite("", []*catalog.Table{t}, []string{convert}), "uses the engine %s: %s", t.Volatile, risk)
		}
	}
}

// setLogged first converts the unlogged tables to which a table refers, as PostgreSQL requires.
func (in *Input) setLogged(t *catalog.Table, referenced map[*catalog.Table][]*catalog.Table) string {
	const maxTables = 16 // more would not fit into a remedy
	var seen, ordered []*catalog.Table
	var visit func(*catalog.Table)
	visit = func(t *catalog.Table) {
		if len(seen) >= maxTables || slices.Contains(seen, t) {
			return
		}
		seen = append(seen, t)
		for _, to := range referenced[t] {
			visit(to)
		}
		ordered = append(ordered, t)
	}
	visit(t)
	if len(seen) == maxTables {
		return ""
	}

	var statements []string
	for _, t := range ordered {
		statements = append(statements, "ALTER TABLE "+in.identifier(t.Schema, t.Table)+" SET LOGGED;")
	}
	return in.rewrite(t.Database, ordered, statements)
}

var autovacuum = []requirement{
	{
		engines: postgres,
		setting: "autovacuum",
		want:    "on",
		risk:    "dead rows accumulate, and statistics go stale",
	},
	{
		engines: postgres,
		setting: "track_counts",
		want:    "on",
		risk:    "autovacuum does not learn which tables need it",
	},
}

func vacuum(in *Input, r *result) {
	enforce(autovacuum)(in, r)
	r.describe("if a vacuum does not help, end the oldest transaction, and see prepared-transactions and replication-slots",
		"checked autovacuum and %s", units.Counted(len(in.Tables), "table"))

	for _, t := range in.Tables {
		table := in.identifier(t.Schema, t.Table)
		var evidence, statements []string
		if t.AutovacuumOff {
			evidence = append(evidence, "has autovacuum_enabled off")
			statements = append(statements, "ALTER TABLE "+table+" RESET (autovacuum_enabled);")
		}

		live := max(0, t.Rows)
		switch {
		case t.XIDAge > maxXIDAge:
			evidence = append(evidence,
				fmt.Sprintf("has rows that are not frozen after %d transactions; writes stop at about %d", t.XIDAge, 2*maxXIDAge))
			statements = append(statements, "VACUUM (FREEZE) "+table+";")
		case t.DeadRows >= minRows && t.DeadRows > live:
			share := float64(t.DeadRows) / float64(t.DeadRows+live)
			evidence = append(evidence, fmt.Sprintf("has about %d dead rows, which is %s of all", t.DeadRows, units.Percent(share)))
			statements = append(statements, "VACUUM (ANALYZE) "+table+";")
		}

		if len(evidence) > 0 {
			r.add(tableName(t), inDatabase(strings.Join(statements, " "), t.Database), "%s", strings.Join(evidence, ", and "))
		}
	}
}

func isBloated(space catalog.Space) bool {
	return space.FreeBytes >= minFreeBytes && float64(space.FreeBytes) > maxFreeShare*float64(space.Bytes)
}

func bloat(in *Input, r *result) {
	r.describe("rebuild it unless new rows will soon fill the space; a rebuild needs free space for a copy",
		"checked %s", units.Counted(len(in.Tables), "table"))

	for _, t := range in.Tables {
		table := in.identifier(t.Schema, t.Table)
		switch {
		case isBloated(t.RowSpace):
			remedy := in.withLockTimeout("ALTER TABLE " + table + " FORCE, ALGORITHM=INPLACE, LOCK=NONE;")
			switch {
			case in.Engine == state.PostgreSQL:
				remedy = inDatabase("rebuild it with pg_repack, or in a maintenance window with VACUUM FULL "+table, t.Database)
			case t.DataBytes > maxRewriteBytes || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return !x.Ordered }):
				remedy = "rebuild it with an online tool, or in a maintenance window with OPTIMIZE TABLE " + table
			}
			r.add(tableName(t), remedy, "takes %s, of which about %s are unused", size(t.RowSpace.Bytes), size(t.RowSpace.FreeBytes))
		case isBloated(t.IndexSpace):
			// Unlike a statement for one index, this stays valid if another remedy drops the index.
			r.add(tableName(t), inDatabase("REINDEX TABLE CONCURRENTLY "+table+";", t.Database),
				"has large indexes that take %s, of which about %s are unused", size(t.IndexSpace.Bytes), size(t.IndexSpace.FreeBytes))
		}
	}
}
