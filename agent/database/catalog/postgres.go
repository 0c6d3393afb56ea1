package catalog

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Postgres reads the catalog of the database to which it is connected. That needs no privilege.
type Postgres struct{ reply.Querier }

const postgresFind = `/* mooring */ SELECT n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname = ANY (ARRAY(SELECT json_array_elements_text($1::json)::name)) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
AND c.relpersistence <> 't' ORDER BY c.relpages DESC, 1, 2 LIMIT %d`

// postgresTable returns a Table in JSON.
const postgresTable = `/* mooring */ SELECT json_build_object(` + postgresSizeAndIndexes + `,
'Parent', parent.relname, 'ParentSchema', parent.nspname, 'Partition', c.relispartition, 'RowSecurity', c.relrowsecurity,
'TrigramSchema', (SELECT s.nspname FROM pg_extension e JOIN pg_namespace s ON s.oid = e.extnamespace WHERE e.extname = 'pg_trgm'),
'Columns', (` + postgresColumnList + `), 'ReferencedBy', (` + postgresReferrers + `), 'Partitions', (` + postgresPartitions + `))
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_database d ON d.datname = current_database()
LEFT JOIN LATERAL (SELECT p.relname, s.nspname FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhparent
	JOIN pg_namespace s ON s.oid = p.relnamespace WHERE h.inhrelid = c.oid LIMIT 1) parent ON true
WHERE n.nspname = $1 AND c.relname = $2 AND c.relkind IN ('r', 'p', 'm')`

// postgresSizeAndIndexes has the fields that a table shares with its partitions. A collation of C makes any B-tree serve LIKE.
const postgresSizeAndIndexes = `
'Rows', c.reltuples::bigint, 'Modified', pg_stat_get_mod_since_analyze(c.oid), 'FullScans', pg_stat_get_numscans(c.oid),
'DataBytes', pg_table_size(c.oid), 'IndexBytes', pg_indexes_size(c.oid), 'Partitioned', c.relkind = 'p',
'Analyzed', greatest(pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid)),
'Indexes', (SELECT json_agg(json_build_object('Name', x.relname, 'Primary', i.indisprimary, 'Unique', i.indisunique,
	'Partial', i.indpred IS NOT NULL, 'Invalid', NOT i.indisvalid, 'Ordered', m.amname = 'btree', 'Hash', m.amname = 'hash',
	'Method', m.amname, 'Scans', pg_stat_get_numscans(x.oid),
	'Attached', (SELECT p.relname FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhparent WHERE h.inhrelid = x.oid),
	'Plain', i.indnatts = i.indnkeyatts AND i.indexprs IS NULL AND i.indpred IS NULL AND NOT i.indisunique AND NOT i.indisexclusion
		AND NOT EXISTS (SELECT FROM generate_series(0, i.indnkeyatts - 1) k JOIN pg_opclass o ON o.oid = i.indclass[k]
		JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[k] WHERE NOT o.opcdefault OR a.attcollation <> i.indcollation[k]),
	'Restricted', (SELECT json_agg(a.attname) FROM pg_attribute a
		WHERE a.attrelid = c.oid AND strpos(i.indpred::text, ':varattno ' || a.attnum || ' ') > 0),
	'Keys', (SELECT json_agg(json_build_object('Column', a.attname,
		'Expression', CASE WHEN a.attname IS NULL THEN pg_get_indexdef(i.indexrelid, k + 1, true) END,
		'Descending', i.indoption[k] & 1 = 1, 'NullsReversed', i.indoption[k] & 3 IN (1, 2),
		'Pattern', o.opcname LIKE '%pattern_ops' OR coalesce(nullif(l.collname, 'default'), d.datcollate) IN ('C', 'POSIX'))
		ORDER BY k)
		FROM generate_series(0, i.indnkeyatts - 1) k JOIN pg_opclass o ON o.oid = i.indclass[k]
		LEFT JOIN pg_collation l ON l.oid = i.indcollation[k]
		LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[k])) ORDER BY x.relname)
	FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_am m ON m.oid = x.relam WHERE i.indrelid = c.oid)`

// postgresColumnList gives an array of fixed-size elements the type "array". A string whose collation is not
// deterministic gets the type "collated", because only B-trees and hash indexes respect such a collation.
const postgresColumnList = `SELECT json_agg(json_build_object('Name', a.attname,
	'Class', CASE WHEN t.typcategory IN ('B', 'E') THEN 'flag' WHEN t.typcategory = 'S' THEN 'text'
		WHEN t.typcategory IN ('A', 'G') OR t.typname IN ('json', 'jsonb', 'xml', 'tsvector', 'geometry', 'vector')
			OR t.typcategory = 'U' AND NOT EXISTS (SELECT FROM pg_opclass o JOIN pg_am m ON m.oid = o.opcmethod
			WHERE o.opcintype = t.oid AND o.opcdefault AND m.amname = 'btree') THEN 'unordered' END,
	'Type', CASE WHEN EXISTS (SELECT FROM pg_collation l WHERE l.oid = a.attcollation AND NOT l.collisdeterministic) THEN 'collated'
		WHEN t.typcategory = 'A' AND (SELECT typlen > 0 FROM pg_type WHERE oid = t.typelem) THEN 'array' ELSE t.typname END,
	'Bytes', CASE WHEN t.typlen > 0 THEN t.typlen WHEN t.typcategory IN ('N', 'I', 'R') THEN 0
		WHEN t.typname IN ('varchar', 'bpchar') AND greatest(a.atttypmod, own.typtypmod) > 4
		THEN (greatest(a.atttypmod, own.typtypmod) - 4) * pg_encoding_max_length(d.encoding) ELSE -1 END) ORDER BY a.attnum)
FROM pg_attribute a JOIN pg_type own ON own.oid = a.atttypid JOIN pg_type t ON t.oid = coalesce(nullif(own.typbasetype, 0), own.oid)
WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped`

// postgresReferrers finds foreign keys through pg_depend, because pg_constraint has no index on the referenced table.
const postgresReferrers = `SELECT json_agg(json_build_object('Schema', s.nspname, 'Table', r.relname, 'Cascades', f.confdeltype = 'c',
	'Columns', (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = r.oid AND attnum = ANY (f.conkey)),
	'UpdateCascades', f.confupdtype = 'c',
	'Referenced', (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (f.confkey)))
	ORDER BY r.relpages DESC, f.oid)
FROM pg_constraint f JOIN pg_class r ON r.oid = f.conrelid JOIN pg_namespace s ON s.oid = r.relnamespace
WHERE f.oid = ANY (ARRAY(SELECT objid FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = c.oid
	AND classid = 'pg_constraint'::regclass LIMIT 2000)) AND f.confrelid = c.oid AND f.conparentid = 0`

const postgresPartitions = `WITH RECURSIVE below (oid, path) AS (
	SELECT inhrelid, ARRAY[inhrelid] FROM pg_inherits WHERE inhparent = c.oid AND c.relkind = 'p'
	UNION ALL SELECT inhrelid, path || inhrelid FROM pg_inherits JOIN below ON inhparent = below.oid)
SELECT json_agg(json_build_object('Schema', n.nspname, 'Table', c.relname, 'Level', cardinality(path),` + postgresSizeAndIndexes +
	`) ORDER BY path)
FROM below JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind <> 'f'`

// Find implements Reader.
func (p Postgres) Find(names []string) ([]Name, error) {
	list, _ := json.Marshal(names) // strings always encode
	return reply.Query[Name](p, fmt.Sprintf(postgresFind, maxFound), string(list))
}

// Table implements Reader.
func (p Postgres) Table(name Name) (*Table, error) {
	rows, err := reply.Query[*Table](p, postgresTable, name.Schema, name.Table)
	if len(rows) == 0 {
		return nil, err
	}
	t := rows[0]
	if t == nil {
		return nil, reply.ErrMalformed
	}

	t.Name = name
	t.readExpressions()
	if t.Partitioned {
		t.addPartitions()
	}
	return t, nil
}

// addPartitions gives a partitioned table the sizes and counters of its partitions, and the age of the oldest statistics.
func (t *Table) addPartitions() {
	t.Rows = 0
	t.Modified = 0
	t.Analyzed = time.Time{}

	for i := range t.Partitions {
		p := &t.Partitions[i]
		p.readExpressions()
		if p.Partitioned {
			continue
		}

		t.Rows += max(0, p.Rows)
		t.Modified += p.Modified
		t.DataBytes += p.DataBytes
		t.IndexBytes += p.IndexBytes
		t.FullScans += p.FullScans
		if !p.Analyzed.IsZero() && (t.Analyzed.IsZero() || p.Analyzed.Before(t.Analyzed)) {
			t.Analyzed = p.Analyzed
		}
	}
}

func (t *Table) readExpressions() {
	for _, index := range t.Indexes {
		for i := range index.Keys {
			index.Keys[i].readExpression()
		}
	}
}

var caseFunction = regexp.MustCompile(`^(lower|upper)\(("(?:[^"]|"")+"|[^"'():]+)(?:::text)?\)$`)

// readExpression recognizes a change of case, and removes the literals from any expression.
func (k *Key) readExpression() {
	const maxExpression = 200
	if m := caseFunction.FindStringSubmatch(k.Expression); m != nil {
		k.Function = m[1]
		k.Column = m[2]
		if quoted, ok := strings.CutPrefix(m[2], `"`); ok {
			k.Column = strings.ReplaceAll(strings.TrimSuffix(quoted, `"`), `""`, `"`)
		}
	}
	dialect := sqltext.PostgreSQL | sqltext.Complete | sqltext.SafeCharset
	k.Expression = string(sqltext.AppendNormalized(nil, dialect, []byte(k.Expression), maxExpression))
}
