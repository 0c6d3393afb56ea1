package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// postgresDefinition returns the size, the uniqueness, and the definition from USING on. The server withholds one
// that has a constant. pg_get_indexdef locks the table, and omits the tablespace.
const postgresDefinition = `/* mooring */ SELECT CASE WHEN x.relkind = 'i' THEN pg_relation_size(x.oid)
	ELSE (SELECT sum(p.relpages)::bigint FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhrelid WHERE h.inhparent = x.oid)
		* current_setting('block_size')::bigint END,
i.indisunique, CASE WHEN concat(i.indexprs, i.indpred) !~ '[{]CONST ' AND x.reltablespace = 0 THEN substr(pg_get_indexdef(x.oid),
	1 + length(format('CREATE %sINDEX %I ON %s%I.%I ', CASE WHEN i.indisunique THEN 'UNIQUE ' END, x.relname,
		CASE WHEN x.relkind = 'I' THEN 'ONLY ' END, n.nspname, c.relname))) END
FROM pg_class x JOIN pg_namespace n ON n.oid = x.relnamespace JOIN pg_index i ON i.indexrelid = x.oid
JOIN pg_class c ON c.oid = i.indrelid WHERE n.nspname = $1 AND x.relname = $2`

// Without a path, the definition qualifies the functions and operator classes of other schemas.
const postgresDefinitionSession = `/* mooring */ SELECT set_config('lock_timeout', '100ms', false), set_config('search_path', '', false)`

const (
	mysqlDefinition = `/* mooring */ SELECT COLUMN_NAME, SUB_PART, COLLATION, NON_UNIQUE, INDEX_TYPE FROM information_schema.STATISTICS
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND INDEX_NAME = ? ORDER BY SEQ_IN_INDEX`
	// Each partition has a row, whose name starts with TABLE#p# or TABLE#P#.
	mysqlIndexSize = `/* mooring */ SELECT SUM(stat_value) * @@innodb_page_size FROM mysql.innodb_index_stats
WHERE database_name = ? AND (table_name = ? OR table_name > CONCAT(?, '#') AND table_name < CONCAT(?, '$'))
AND index_name = ? AND stat_name = 'size'`
)

const (
	// An index with other options than these, such as a filter, is not described.
	mongoDefinitionPipeline = `[{"$indexStats": {}}, {"$match": {"name": {"$eq": %s}}}, {"$project": {"keys": {"$objectToArray": "$key"},
"unique": {"$toBool": "$spec.unique"}, "sparse": {"$toBool": "$spec.sparse"}, "options": {"$size": {"$setDifference": [
	{"$map": {"input": {"$objectToArray": "$spec"}, "in": "$$this.k"}},
	["v", "key", "name", "ns", "background", "unique", "sparse", "hidden"]]}}}}]`
	mongoIndexSizesPipeline = `[{"$collStats": {"storageStats": {}}}, {"$project": {"sizes": "$storageStats.indexSizes"}}]`
)

// Describe adds the size and the definition to some indexes of a server, with one request or two for each. What it cannot
// read stays empty.
func Describe(ctx context.Context, facts *Facts, what Survey, indexes []*agentpb.SuspectIndex) {
	s := &survey{Survey: what, ctx: ctx, Facts: facts}
	defer s.disconnect()

	describe := s.describeMySQLIndexes
	switch facts.Engine {
	case state.PostgreSQL:
		describe = s.describePostgresIndexes
	case state.MongoDB:
		describe = s.describeMongoIndexes
	}

	if len(indexes) > 0 {
		describe(indexes)
	}
}

func ddlOf(x *agentpb.SuspectIndex) indexddl.Existing {
	return indexddl.Existing{
		Schema:      x.GetSchema(),
		Table:       x.GetTable(),
		Name:        x.GetName(),
		Partitioned: x.GetPartitioned(),
	}
}

func (s *survey) describePostgresIndexes(indexes []*agentpb.SuspectIndex) {
	// A session keeps each table that it has opened in its memory.
	const perSession = 50
	type definitionRow struct {
		Bytes  int64
		Unique bool
		Using  string
	}

	byDatabase := func(a, b *agentpb.SuspectIndex) int { return cmp.Compare(a.GetDatabase(), b.GetDatabase()) }
	for i, x := range slices.SortedStableFunc(slices.Values(indexes), byDatabase) {
		if x.GetDatabase() != s.database || i%perSession == 0 {
			s.disconnect()
			s.database = x.GetDatabase()
			_, err := s.Ask(postgresDefinitionSession)
			if err != nil {
				return
			}
		}

		row, err := reply.QueryRow[definitionRow](s, postgresDefinition, x.GetSchema(), x.GetName())
		if err != nil {
			continue // it is locked or gone
		}
		x.Bytes = row.Bytes
		if strings.HasPrefix(row.Using, "USING ") {
			x.Definition = indexddl.Server{Engine: s.Engine}.Recreate(ddlOf(x), row.Unique, row.Using)
		}
	}
}

func (s *survey) describeMySQLIndexes(indexes []*agentpb.SuspectIndex) {
	hasSizes, _ := s.mayRead("mysql", "innodb_index_stats") // the sizes then stay unknown
	for _, x := range indexes {
		x.Definition = s.mysqlDefinitionOf(x)
		if hasSizes {
			table := x.GetTable()
			x.Bytes, _ = reply.QueryRow[int64](s, mysqlIndexSize, x.GetSchema(), table, table, table, x.GetName())
		}
	}
}

// mysqlDefinitionOf returns "" unless the index is a B-tree on columns.
func (s *survey) mysqlDefinitionOf(x *agentpb.SuspectIndex) string {
	type keyRow struct {
		Column    string
		Prefix    int
		Order     string
		NonUnique bool
		Method    string
	}
	rows, err := reply.Query[keyRow](s, mysqlDefinition, x.GetSchema(), x.GetTable(), x.GetName())
	if err != nil || len(rows) == 0 {
		return ""
	}

	server := indexddl.Server{Engine: s.Engine}
	var keys []string
	for _, row := range rows {
		if row.Column == "" || row.Column == "NULL" || row.Method != "BTREE" {
			return ""
		}

		key := server.Quote(row.Column)
		if row.Prefix > 0 {
			key += fmt.Sprintf("(%d)", row.Prefix)
		}
		if row.Order == "D" {
			key += " DESC"
		}
		keys = append(keys, key)
	}
	return server.Recreate(ddlOf(x), !rows[0].NonUnique, "("+strings.Join(keys, ", ")+")")
}

func (s *survey) describeMongoIndexes(indexes []*agentpb.SuspectIndex) {
	type definition struct {
		Keys []struct {
			K string
			V any
		}
		Unique  bool
		Sparse  bool
		Options int
	}
	type storage struct {
		Sizes map[string]float64
	}

	for _, x := range indexes {
		collection := quoted(x.GetTable())
		sizes, err := aggregate[storage](s, x.GetSchema(), collection, mongoIndexSizesPipeline)
		if err == nil && len(sizes) > 0 {
			x.Bytes = int64(sizes[0].Sizes[x.GetName()])
		}

		found, err := aggregate[definition](s, x.GetSchema(), collection, fmt.Sprintf(mongoDefinitionPipeline, quoted(x.GetName())))
		if err != nil || len(found) == 0 || found[0].Options > 0 {
			continue
		}

		var keys []string
		for _, key := range found[0].Keys {
			keys = append(keys, indexddl.JSON(key.K)+": "+indexddl.JSON(key.V))
		}
		x.Definition = indexddl.RecreateInMongoDB(ddlOf(x), keys, found[0].Unique, found[0].Sparse)
	}
}
