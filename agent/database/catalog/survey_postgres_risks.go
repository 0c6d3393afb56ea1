package catalog

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// postgresStorage continues the JSON object of a table c with its Storage.
const postgresStorage = `'Volatile', CASE WHEN c.relpersistence = 'u' AND c.relkind = 'r' THEN '` + Unlogged + `' END,
'DeadRows', pg_stat_get_dead_tuples(c.oid), 'XIDAge', CASE WHEN c.relkind <> 'p' THEN age(c.relfrozenxid) END,
'AutovacuumOff', (SELECT NOT option_value::bool FROM pg_options_to_table(c.reloptions) WHERE option_name = 'autovacuum_enabled'),
'BuildingIndex', CASE WHEN EXISTS (SELECT FROM pg_index i WHERE i.indrelid = c.oid AND NOT i.indisvalid OFFSET 0)
	THEN EXISTS (SELECT FROM pg_stat_get_progress_info('CREATE INDEX') p WHERE p.relid = c.oid OFFSET 0) END,
`

const (
	postgresSlotsQuery = `/* mooring */ SELECT slot_name, database, active, greatest(0, pg_wal_lsn_diff(
CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, restart_lsn))::bigint
FROM pg_replication_slots WHERE NOT temporary ORDER BY active LIMIT %d`
	postgresPreparedQuery = `/* mooring */ SELECT gid, database, extract(epoch FROM now() - prepared)::bigint
FROM pg_prepared_xacts ORDER BY prepared LIMIT %d`

	// Any user who may create a schema could have made functions of these names.
	postgresFunctionsQuery = `/* mooring */ SELECT count(*) = 2 FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
WHERE n.nspname = 'mooring' AND (SELECT bool_and(rolsuper) FROM pg_roles WHERE oid IN (n.nspowner, p.proowner))
AND (p.proname, oidvectortypes(p.proargtypes)) IN (('sequence_value', 'oid'), ('row_width', 'oid, smallint[]'))
AND has_schema_privilege(n.oid, 'USAGE') AND has_function_privilege(p.oid, 'EXECUTE')`
)

// The following queries return a page of the objects after an OID, which is their first column.

// postgresSequencesQuery takes the expression for a sequence's value. The columns that hold the values are its owner,
// those that have it in their default, and the foreign keys to both.
const postgresSequencesQuery = `/* mooring */ SELECT q.seqrelid, q.nspname, q.relname, q.seqtypid::regtype, q.seqmin, q.seqmax,
q.seqincrement < 0, q.seqcycle, %s,
(WITH filled (rel, num) AS (
	SELECT d.refobjid, d.refobjsubid::int2 FROM pg_depend d
	WHERE d.classid = 'pg_class'::regclass AND d.objid = q.seqrelid AND d.refclassid = 'pg_class'::regclass
	UNION SELECT f.adrelid, f.adnum FROM pg_depend d JOIN pg_attrdef f ON f.oid = d.objid
	WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = q.seqrelid AND d.classid = 'pg_attrdef'::regclass
), holding AS (
	SELECT rel, num FROM filled
	UNION SELECT k.conrelid, k.conkey[array_position(k.confkey, num)] FROM filled, LATERAL (
		SELECT k.* FROM pg_depend d JOIN pg_constraint k ON k.oid = d.objid WHERE d.refclassid = 'pg_class'::regclass
		AND d.refobjid = rel AND d.refobjsubid = num AND d.classid = 'pg_constraint'::regclass AND k.confrelid = rel OFFSET 0) k
) SELECT json_agg(json_build_object('Schema', (SELECT nspname FROM pg_namespace WHERE oid = t.relnamespace), 'Table', t.relname,
	'Column', t.attname, 'Type', t.atttypid::regtype, 'Entangled', t.relhassubclass
	OR EXISTS (SELECT FROM pg_attribute g WHERE g.attrelid = rel AND g.attgenerated <> '' OFFSET 0)
	OR EXISTS (SELECT FROM pg_depend d WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = rel AND d.refobjsubid = num
		AND d.classid NOT IN ('pg_class'::regclass, 'pg_constraint'::regclass, 'pg_attrdef'::regclass) OFFSET 0)) ORDER BY rel, num)
FROM holding, LATERAL (SELECT t.relnamespace, t.relname, t.relhassubclass, a.attname, a.atttypid
	FROM pg_attribute a JOIN pg_class t ON t.oid = a.attrelid WHERE a.attrelid = rel AND a.attnum = num
	AND a.atttypid IN ('int2'::regtype, 'int4'::regtype) AND a.attinhcount = 0 AND t.relkind IN ('r', 'p') OFFSET 0) t)
FROM (SELECT q.*, c.relname, n.nspname FROM pg_sequence q JOIN pg_class c ON c.oid = q.seqrelid
	JOIN pg_namespace n ON n.oid = c.relnamespace WHERE q.seqrelid > $1::oid AND c.oid > $1::oid AND ` + postgresUserSchema + `
	AND (c.relpersistence = 'p' OR NOT pg_is_in_recovery()) ORDER BY q.seqrelid LIMIT $2::int) q ORDER BY q.seqrelid`

// These are NULL if the value is hidden. A sequence has none before its first use.
const (
	sequenceValueByFunction = `coalesce(mooring.sequence_value(q.seqrelid), q.seqstart)`
	sequenceValueByGrant    = `CASE WHEN has_sequence_privilege(q.seqrelid, 'SELECT, USAGE')
THEN coalesce(pg_sequence_last_value(q.seqrelid), q.seqstart) END`
)

// An index serves a foreign key if it starts with all of its columns, or has only such columns. Its only condition may be
// IS NOT NULL on one of them. That is matched in the stored form, because printing it would lock the table.
const postgresReferencesQuery = `/* mooring */ SELECT k.oid, k.nspname, k.relname, k.conname,
(SELECT nspname FROM pg_namespace WHERE oid = (SELECT relnamespace FROM pg_class WHERE oid = k.confrelid)),
(SELECT relname FROM pg_class WHERE oid = k.confrelid),
(SELECT json_agg(attname ORDER BY array_position(k.conkey, attnum)) FROM pg_attribute
	WHERE attrelid = k.conrelid AND attnum = ANY (k.conkey)),
EXISTS (SELECT FROM pg_index i WHERE i.indrelid = k.conrelid AND i.indisvalid
	AND (i.indpred IS NULL
		OR substring(i.indpred::text FROM '^[{]NULLTEST :arg [{]VAR :varno 1 :varattno ([0-9]+) [^{]*:nulltesttype 1 ')::int2 = ANY (k.conkey))
	AND (i.indkey::int2[])[:least(i.indnkeyatts, cardinality(k.conkey)) - 1] <@ k.conkey OFFSET 0)
FROM (SELECT k.*, c.relname, n.nspname FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid
	JOIN pg_namespace n ON n.oid = c.relnamespace WHERE k.oid > $1::oid AND k.contype = 'f' AND ` + postgresUserSchema + `
	ORDER BY k.oid LIMIT $2::int) k ORDER BY k.oid`

// postgresSpaceQuery lists the tables and plain B-trees from 10 MiB. It takes the expression for the width of their rows.
const postgresSpaceQuery = `/* mooring */ SELECT c.oid, n.nspname, t.relname, c.relkind = 'i',
c.relpages * current_setting('block_size')::bigint,
greatest(t.reltuples::bigint, pg_stat_get_live_tuples(t.oid)) + pg_stat_get_dead_tuples(t.oid), %s,
(SELECT option_value::numeric FROM pg_options_to_table(c.reloptions) WHERE option_name = 'fillfactor')
FROM pg_class c LEFT JOIN pg_index i ON i.indexrelid = c.oid JOIN pg_class t ON t.oid = coalesce(i.indrelid, c.oid)
JOIN pg_namespace n ON n.oid = t.relnamespace
WHERE c.oid > $1::oid AND c.relpages >= (10 << 20) / current_setting('block_size')::int AND ` + postgresUserSchema + `
AND (c.relkind IN ('r', 'm') OR c.relkind = 'i' AND c.relam = 403 AND i.indisvalid AND i.indexprs IS NULL) ORDER BY c.oid LIMIT $2::int`

const (
	// riskPage is the number of foreign keys or sizes in a request. Opening a sequence takes as long as describing a table.
	riskPage = 40
	// sequencesPerSession limits the memory of a session, which keeps each sequence that it has opened.
	sequencesPerSession = 100 * postgresPage
)

func postgresSlots(s *survey) (err error) {
	s.Risks.Slots, err = reply.Query[Slot](s, fmt.Sprintf(postgresSlotsQuery, maxObjects))
	return err
}

func postgresPrepared(s *survey) error { return s.readPrepared(postgresPreparedQuery) }

// readPrepared takes a query that returns the oldest transactions first.
func (s *survey) readPrepared(query string) error {
	const maxPrepared = 1000
	type preparedRow struct {
		ID       string
		Database string
		Seconds  int64
	}
	rows, err := reply.Query[preparedRow](s, fmt.Sprintf(query, maxPrepared))
	if err != nil {
		return err
	}

	for _, row := range rows {
		s.Risks.Prepared = append(s.Risks.Prepared, PreparedTransaction{
			ID:       row.ID,
			Database: row.Database,
			Age:      time.Duration(row.Seconds) * time.Second,
		})
	}
	return nil
}

// postgresRisks reads the risks of the current database, which has the given tables.
func postgresRisks(s *survey, tables []*Table) {
	hasFunctions, err := reply.QueryRow[bool](s, postgresFunctionsQuery)
	if err != nil {
		for _, part := range []Part{References, FreeSpace, Sequences} {
			s.read(part, func(*survey) error { return err })
		}
		return
	}

	s.read(References, postgresReferences)
	s.read(FreeSpace, func(s *survey) error { return postgresFreeSpace(s, tables, hasFunctions) })
	s.read(Sequences, func(s *survey) error { return postgresSequences(s, hasFunctions) })
}

// eachInPages visits all rows of a query that takes an OID and the size of a page. visit returns the row's OID.
func eachInPages[T any](s *survey, query string, page int, things string, visit func(T) (uint32, error)) error {
	var after uint32
	for range maxIndexes / page {
		rows, err := reply.Query[T](s, query, fmt.Sprint(after), fmt.Sprint(page))
		if err != nil {
			return err
		}

		for _, row := range rows {
			after, err = visit(row)
			if err != nil {
				return err
			}
		}
		if len(rows) != page {
			return nil
		}
	}
	return tooMany(maxIndexes, things)
}

func postgresReferences(s *survey) error {
	type referenceRow struct {
		OID      uint32
		Schema   string
		Table    string
		Name     string
		ToSchema string
		ToTable  string
		Columns  []string
		Indexed  bool
	}
	return eachInPages(s, postgresReferencesQuery, riskPage, "foreign keys", func(row referenceRow) (uint32, error) {
		if len(s.Risks.References) >= maxIndexes {
			return 0, tooMany(maxIndexes, "foreign keys")
		}

		s.Risks.References = append(s.Risks.References, Reference{
			Database: s.database,
			From:     Name{row.Schema, row.Table},
			To:       Name{row.ToSchema, row.ToTable},
			Name:     row.Name,
			Columns:  row.Columns,
			Indexed:  row.Indexed,
		})
		return row.OID, nil
	})
}

type spaceRow struct {
	OID        uint32
	Schema     string
	Table      string
	IsIndex    bool
	Bytes      int64
	Rows       int64
	Width      *float64
	FillFactor float64
}

// freeBytes estimates what a rebuild would release. It fails if the width of the rows is needed, but unknown.
func (row spaceRow) freeBytes() (int64, bool) {
	// These include the line pointer and some padding.
	const (
		rowHeader   = 36
		entryHeader = 16
	)
	const indexFillFactor = 90
	if row.Rows <= 0 {
		return row.Bytes, true
	}
	if row.Width == nil {
		return 0, false
	}

	header := float64(rowHeader)
	fillFactor := cmp.Or(row.FillFactor, 100)
	if row.IsIndex {
		header = entryHeader
		fillFactor = cmp.Or(row.FillFactor, indexFillFactor)
	}
	needed := float64(row.Rows) * (header + *row.Width) * 100 / fillFactor
	return int64(max(0, float64(row.Bytes)-needed)), true
}

var errNotAnalyzed = cutBy("some large tables have no statistics", "run ANALYZE in each database")

func postgresFreeSpace(s *survey, tables []*Table, hasFunctions bool) error {
	width := "NULL"
	unknownWidth := error(errDenied)
	if hasFunctions {
		width = "mooring.row_width(t.oid, i.indkey::int2[])"
		unknownWidth = errNotAnalyzed
	}

	byName := map[Name]*Table{}
	for _, t := range tables {
		byName[t.Name] = t
	}

	return eachInPages(s, fmt.Sprintf(postgresSpaceQuery, width), riskPage, "large tables", func(row spaceRow) (uint32, error) {
		t := byName[Name{row.Schema, row.Table}]
		if t == nil { // it belongs to an extension
			return row.OID, nil
		}
		free, known := row.freeBytes()
		if !known {
			s.read(FreeSpace, func(*survey) error { return unknownWidth })
			return row.OID, nil
		}

		space := &t.RowSpace
		if row.IsIndex {
			space = &t.IndexSpace
		}
		space.Bytes += row.Bytes
		space.FreeBytes += free
		return row.OID, nil
	})
}

type sequenceRow struct {
	OID        uint32
	Schema     string
	Name       string
	Type       string
	Min        float64
	Max        float64
	Descending bool
	Cycles     bool
	Value      *float64
	Columns    []SequenceColumn
}

// sequence returns false for one that starts again before any column overflows. A hidden value counts as the first.
func (row sequenceRow) sequence() (Sequence, bool) {
	q := Sequence{
		Name:    Name{row.Schema, row.Name},
		Type:    row.Type,
		Columns: row.Columns,
	}
	lowest, highest, _ := integerRange(row.Type, false)
	for _, column := range row.Columns {
		if low, high, _ := integerRange(column.Type, false); high < highest {
			q.Type = column.Type
			lowest = low
			highest = high
		}
	}

	// A descending sequence is mirrored.
	first := row.Min
	last := row.Max
	sign := 1.0
	if row.Descending {
		first = -row.Max
		last = -row.Min
		highest = -lowest
		sign = -1
	}

	q.Capped = last < highest
	q.Range = max(1, min(last, highest)-first)
	q.Left = q.Range
	if row.Value != nil {
		q.Left = max(0, min(last, highest)-sign**row.Value)
	}
	return q, !row.Cycles || last > highest
}

func postgresSequences(s *survey, hasFunctions bool) error {
	// At a million values a second, this range lasts for 30 years.
	const inexhaustible = 1e15
	value := sequenceValueByGrant
	if hasFunctions {
		value = sequenceValueByFunction
	}

	opened := 0
	return eachInPages(s, fmt.Sprintf(postgresSequencesQuery, value), postgresPage, "sequences", func(row sequenceRow) (uint32, error) {
		q, ends := row.sequence()
		q.Database = s.database
		switch {
		case ends && row.Value != nil:
			if err := s.addSequence(q); err != nil {
				return 0, err
			}
		case ends && q.Range < inexhaustible:
			s.read(Sequences, func(*survey) error { return errDenied })
		}

		opened++
		if opened%sequencesPerSession != 0 {
			return row.OID, nil
		}
		s.disconnect()
		_, err := s.Ask(postgresSession)
		return row.OID, err
	})
}

func (s *survey) addSequence(q Sequence) error {
	if len(s.Risks.Sequences) >= maxTables {
		return tooMany(maxTables, "sequences")
	}
	s.Risks.Sequences = append(s.Risks.Sequences, q)
	return nil
}
