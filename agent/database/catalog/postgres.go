package catalog

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Postgres reads the catalog of the database to which it is connected. That needs no privilege.
type Postgres struct{ reply.Querier }

const postgresFind = `/* mooring */ SELECT n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname = ANY (ARRAY(SELECT json_array_elements_text($1::json)::name)) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
AND c.relpersistence <> 't' ORDER BY 1, 2 LIMIT %d`

// postgresTable returns a Table in JSON. A collation of C makes any B-tree serve LIKE.
const postgresTable = `/* mooring */ SELECT json_build_object(
'Parent', (SELECT p.relname FROM pg_inherits h JOIN pg_class p ON p.oid = h.inhparent WHERE h.inhrelid = c.oid LIMIT 1),
'Rows', c.reltuples::bigint, 'Modified', pg_stat_get_mod_since_analyze(c.oid),
'DataBytes', pg_table_size(c.oid), 'IndexBytes', pg_indexes_size(c.oid),
'Analyzed', greatest(pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid)),
'Columns', (SELECT json_agg(json_build_object('Name', a.attname, 'Class', CASE
	WHEN t.typcategory IN ('B', 'E') THEN 'flag' WHEN t.typcategory = 'S' THEN 'text'
	WHEN t.typcategory IN ('A', 'G') OR t.typname IN ('json', 'jsonb', 'xml', 'tsvector', 'geometry', 'vector') THEN 'unordered'
	END) ORDER BY a.attnum)
	FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped),
'Indexes', (SELECT json_agg(json_build_object('Name', x.relname, 'Primary', i.indisprimary, 'Unique', i.indisunique,
	'Partial', i.indpred IS NOT NULL, 'Invalid', NOT i.indisvalid, 'Ordered', m.amname = 'btree', 'Hash', m.amname = 'hash',
	'Keys', (SELECT json_agg(json_build_object('Column', a.attname,
		'Expression', CASE WHEN a.attname IS NULL THEN pg_get_indexdef(i.indexrelid, k + 1, true) END,
		'Descending', i.indoption[k] & 1 = 1,
		'Pattern', o.opcname LIKE '%pattern_ops' OR coalesce(nullif(l.collname, 'default'), d.datcollate) IN ('C', 'POSIX'))
		ORDER BY k)
		FROM generate_series(0, i.indnkeyatts - 1) k JOIN pg_opclass o ON o.oid = i.indclass[k]
		LEFT JOIN pg_collation l ON l.oid = i.indcollation[k]
		LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[k])) ORDER BY x.relname)
	FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_am m ON m.oid = x.relam WHERE i.indrelid = c.oid))
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_database d ON d.datname = current_database()
WHERE n.nspname = $1 AND c.relname = $2 AND c.relkind IN ('r', 'p', 'm')`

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
	for _, index := range t.Indexes {
		for i := range index.Keys {
			index.Keys[i].readExpression()
		}
	}
	return t, nil
}

var caseFunction = regexp.MustCompile(`^(lower|upper)\(("(?:[^"]|"")+"|[^"'():]+)(?:::text)?\)$`)

// readExpression recognizes a change of case, and removes the literals from any expression.
func (k *Key) readExpression() {
	const maxExpression = 200
	if m := caseFunction.FindStringSubmatch(k.Expression); m != nil {
		k.Function, k.Column = m[1], m[2]
		if quoted, ok := strings.CutPrefix(m[2], `"`); ok {
			k.Column = strings.ReplaceAll(strings.TrimSuffix(quoted, `"`), `""`, `"`)
		}
	}
	dialect := sqltext.PostgreSQL | sqltext.Complete | sqltext.SafeCharset
	k.Expression = string(sqltext.AppendNormalized(nil, dialect, []byte(k.Expression), maxExpression))
}
