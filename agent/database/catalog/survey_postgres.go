package catalog

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// What is set only for Mooring's own session says nothing about the server.
const postgresSettingsQuery = `/* mooring */ SELECT name, current_setting(name), setting, context = 'postmaster',
source = 'command line' FROM pg_settings
WHERE (name = ANY (string_to_array($1, ' ')) OR lower(name) = ANY (string_to_array(lower($2), ' ')) AND vartype <> 'string')
AND source NOT IN ('client', 'user', 'database', 'database user', 'session')
UNION ALL SELECT '', split_part(current_setting('server_version'), ' ', 1), '', false, false`

const postgresOverridesQuery = `/* mooring */ SELECT r.rolname, d.datname, split_part(c, '=', 1), split_part(c, '=', 2)
FROM pg_db_role_setting s CROSS JOIN unnest(s.setconfig) c LEFT JOIN pg_roles r ON r.oid = s.setrole
LEFT JOIN pg_database d ON d.oid = s.setdatabase WHERE split_part(c, '=', 1) = 'synchronous_commit' LIMIT %d`

const postgresSessionsQuery = `/* mooring */ SELECT DISTINCT usename, application_name, host(client_addr), client_port = -1
FROM pg_stat_activity WHERE usename IS NOT NULL AND (client_port IS NOT NULL OR datname IS NOT NULL AND backend_type IS NULL)
AND pid <> pg_backend_pid() LIMIT %d`

const postgresAccountsQuery = `/* mooring */ SELECT r.rolname, r.rolcanlogin, r.rolsuper,
(SELECT json_agg(pg_get_userbyid(m.roleid)) FROM pg_auth_members m WHERE m.member = r.oid), r.rolcreaterole
FROM pg_roles r ORDER BY r.oid LIMIT %d`

const (
	postgresRulesSource = `/* mooring */ SELECT CASE
WHEN EXISTS (SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
	WHERE n.nspname = 'mooring' AND p.proname = 'client_rules') THEN 'mooring.client_rules()'
WHEN has_table_privilege('pg_hba_file_rules', 'SELECT') THEN 'pg_hba_file_rules' END`
	postgresRulesQuery = `/* mooring */ SELECT json_build_object('Type', type, 'Method', auth_method, 'Databases', database,
'Users', user_name, 'Address', CASE WHEN netmask IS NULL THEN address ELSE address || '/' || netmask END)
FROM %s WHERE type IS NOT NULL LIMIT %d`
)

// pg_stat_archiver misses a command that is killed or not found, so the waiting segments count too.
const (
	postgresArchiverQuery = `/* mooring */ SELECT current_setting('archive_mode') = 'always'
OR current_setting('archive_mode') = 'on' AND NOT pg_is_in_recovery(), has_function_privilege('pg_ls_archive_statusdir()', 'EXECUTE'),
extract(epoch FROM last_archived_time) * 1000, extract(epoch FROM last_failed_time) * 1000,
NOT EXISTS (SELECT FROM pg_settings WHERE name = 'archive_library' AND setting <> '')
AND (current_setting('archive_command') !~ '^[^#]*%[pf]' OR current_setting('archive_command') ~ '` + discardingCommand + `'),
coalesce((SELECT setting = 'basic_archive' FROM pg_settings WHERE name = 'archive_library' AND setting <> ''),
	current_setting('archive_command') ~ '` + knownArchiver + `')
FROM pg_stat_archiver`
	// knownArchiver matches a chain of steps, joined only by &&, of which one passes the segment to a program that stores
	// it. Any other shell syntax can hide that program's failure.
	knownArchiver = `^(` + commandWords + `&&)* *` + commandWrappers + `([^ ;&|]*/)?` + storingProgram +
		`(?=[^&]*%p)` + commandWords + `(&&` + commandWords + `)*(#.*)?$`
	commandWords    = `([^;&|#[:cntrl:]]|>&[12])*`
	commandWrappers = `(([^ ;&|]*/)?(envdir [^ ;&|]+|timeout [^ ;&|]+|nice|env|exec) +|[A-Z_0-9]+=[^ ;&|]* +)*`
	storingProgram  = `(pgbackrest|wal-[ge]|barman-wal-archive|barman-cloud-wal-archive|pg_probackup[-0-9]*|manager(?= wal-archive)` +
		`|cp|rsync|scp|gzip|zstd|lz4|xz|aws|gsutil|gcloud|azcopy|rclone) `
	// discardingCommand matches a command that names the segment but stores nothing. The server applies it, because the
	// command can contain a secret.
	discardingCommand = `^ *([^ ]*/)?(true|:|echo|printf|test|ls|rm|sleep)( [^;&|]*)?$|^ *(([^ ]*/)?true *([|][|]|#)|exit( 0)? *(;|#))` +
		`|^ *([^ ]*/)?((cp|mv) [^;&|>]*|(cat|gzip) [^;&|]*> *)/dev/null *$`
	postgresWaitingQuery = `/* mooring */ SELECT count(*), extract(epoch FROM now() - min(modification))::bigint
FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'`
)

const postgresDatabasesQuery = `/* mooring */ SELECT d.datname,
extract(epoch FROM coalesce(pg_stat_get_db_stat_reset_time(d.oid), pg_postmaster_start_time()))::bigint
FROM pg_database d WHERE d.datallowconn AND NOT d.datistemplate ORDER BY d.oid LIMIT %d`

// These select what belongs to users: not to PostgreSQL, an extension or Mooring.
const (
	postgresUserSchema  = `n.nspname !~ '^(pg_|information_schema$|mooring$)'`
	postgresNoExtension = `NOT EXISTS (SELECT FROM pg_depend e WHERE e.classid = '%s'::regclass AND e.objid = %s.oid
AND e.deptype = 'e' OFFSET 0)`
)

// postgresPage is the number of tables in a request. That takes about as long as a client's slowest lookups, so one that
// has to wait for it is hardly delayed.
const postgresPage = 10

const (
	// postgresSession also says whether the database has any table. Compiling would take longer than the queries.
	postgresSession = `/* mooring */ SELECT count(set_config(name, value, false)), EXISTS (SELECT FROM pg_class WHERE oid >= 16384)
FROM (VALUES ('jit', 'off'), ('lock_timeout', '100ms'), ('plan_cache_mode', 'force_generic_plan')) s (name, value)
WHERE current_setting(name, true) IS NOT NULL`
	postgresTablesPage = `/* mooring */ EXECUTE mooring_tables (%d, %t)`
)

// postgresTablesQuery is prepared, because planning it takes longer than a page.
// It returns Tables in JSON. Measuring a table locks it and keeps it in the session's memory, so
// that is done only for one that has changed much since the server's estimate. OFFSET 0 keeps subqueries on their indexes.
var postgresTablesQuery = `/* mooring */ PREPARE mooring_tables (oid, bool) AS
SELECT c.oid, json_build_object('Schema', c.nspname, 'Table', c.relname,
'Partitioned', c.relkind = 'p', 'Partition', c.relispartition, 'Keyless', c.relkind <> 'm' AND NOT c.relispartition
	AND NOT EXISTS (SELECT FROM pg_index i WHERE i.indrelid = c.oid AND i.indisprimary OFFSET 0),
'Rows', CASE WHEN pg_stat_get_analyze_count(c.oid) + pg_stat_get_autoanalyze_count(c.oid) > 0 THEN pg_stat_get_live_tuples(c.oid)
	ELSE greatest(c.reltuples::bigint, pg_stat_get_live_tuples(c.oid)) END,
` + postgresStorage + `'Modified', pg_stat_get_mod_since_analyze(c.oid),
'DataBytes', CASE WHEN $2 AND pg_stat_get_mod_since_analyze(c.oid) > greatest(1000, c.reltuples / 5)
	THEN pg_total_relation_size(c.oid)
	ELSE current_setting('block_size')::bigint * (c.relpages::bigint
		+ coalesce((SELECT t.relpages FROM pg_class t WHERE t.oid = c.reltoastrelid), 0)
		+ coalesce((SELECT sum((SELECT x.relpages FROM pg_class x WHERE x.oid = i.indexrelid))
			FROM pg_index i WHERE i.indrelid = c.oid), 0)) END,
'Indexes', (SELECT json_agg((SELECT json_build_object('Name', x.relname, 'Primary', i.indisprimary, 'Unique', i.indisunique,
	'Invalid', NOT i.indisvalid, 'Ordered', x.relam = 403,
	'Fixed', x.relispartition OR i.indisreplident OR i.indisexclusion OR i.indisclustered
		OR EXISTS (SELECT FROM pg_constraint k WHERE k.conrelid = c.oid AND k.conindid = x.oid OFFSET 0)
		OR i.indisunique AND EXISTS (SELECT FROM pg_depend d WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = x.oid OFFSET 0),
	'Needed', EXISTS (SELECT FROM pg_constraint k WHERE k.conrelid = c.oid AND k.contype = 'f' AND i.indkey[0] = ANY (k.conkey) OFFSET 0),
	'HasStatistics', i.indexprs IS NOT NULL AND i.indpred IS NULL,
	'Parts', (SELECT json_agg(concat_ws(' ', i.indkey[k], i.indclass[k], i.indcollation[k], i.indoption[k]) ORDER BY k)
		FROM generate_series(0, i.indnkeyatts - 1) k),
	'Variant', concat_ws(' ', x.relam, (i.indkey::int2[])[i.indnkeyatts:], i.indimmediate,
		CASE WHEN i.indisunique THEN nullif(to_jsonb(i) ->> 'indnullsnotdistinct', 'false') END,
		hashtextextended(regexp_replace(concat(i.indexprs, i.indpred), ':location -?\d+', '', 'g'), 0)),
	'Bytes', current_setting('block_size')::bigint * greatest(1, x.relpages),
	'Scans', CASE WHEN x.relkind = 'i' THEN pg_stat_get_numscans(x.oid) ELSE -1 END)
	FROM pg_class x WHERE x.oid = i.indexrelid)) FROM pg_index i WHERE i.indrelid = c.oid))
FROM (SELECT c.*, n.nspname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE c.oid > $1::oid AND c.relkind IN ('r', 'p', 'm') AND ` + postgresUserSchema + `
	AND ` + fmt.Sprintf(postgresNoExtension, "pg_class", "c") + ` ORDER BY c.oid LIMIT ` + strconv.Itoa(postgresPage) + `) c ORDER BY c.oid`

// postgresObjectsQueries return the kind, schema, table, name and arguments. They omit the copies on partitions.
var postgresObjectsQueries = map[Feature]string{
	ForeignKeys: `SELECT 'CONSTRAINT', n.nspname, c.relname, k.conname, '' FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid
JOIN pg_namespace n ON n.oid = c.relnamespace WHERE k.contype = 'f' AND k.conparentid = 0 AND ` +
		fmt.Sprintf(postgresNoExtension, "pg_class", "c"),
	Triggers: `SELECT 'TRIGGER', n.nspname, c.relname, t.tgname, '' FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid
JOIN pg_namespace n ON n.oid = c.relnamespace WHERE NOT t.tgisinternal
AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_trigger'::regclass AND d.objid = t.oid AND d.deptype = 'P' OFFSET 0)
AND ` + fmt.Sprintf(postgresNoExtension, "pg_class", "c"),
	Procedures: `SELECT CASE p.prokind WHEN 'p' THEN 'PROCEDURE' ELSE 'FUNCTION' END, n.nspname, '', p.proname,
oidvectortypes(p.proargtypes) FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
WHERE p.prokind IN ('p', 'f') AND p.prolang NOT IN (12, 13) AND ` + fmt.Sprintf(postgresNoExtension, "pg_proc", "p"),
	Views: `SELECT CASE c.relkind WHEN 'v' THEN 'VIEW' ELSE 'MATERIALIZED VIEW' END, n.nspname, '', c.relname, '' FROM pg_class c
JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('v', 'm') AND ` + fmt.Sprintf(postgresNoExtension, "pg_class", "c"),
}

func postgresSettings(s *survey) error {
	type settingRow struct {
		Name        string
		Value       string
		Native      string
		Restart     bool
		CommandLine bool
	}
	rows, err := reply.Query[settingRow](s, postgresSettingsQuery, strings.Join(s.listedNames(), " "), strings.Join(s.moreNames(), " "))
	if err != nil {
		return err
	}

	for _, row := range rows {
		if row.Name == "" {
			s.Version = row.Value
		} else {
			s.addSetting(row.Name, Setting{
				Value:       row.Value,
				Native:      row.Native,
				Restart:     row.Restart,
				CommandLine: row.CommandLine,
			})
		}
	}
	return nil
}

func postgresSessions(s *survey) error {
	type sessionRow struct {
		User        string
		Application string
		Address     string
		Socket      bool
	}
	rows, err := reply.Query[sessionRow](s, fmt.Sprintf(postgresSessionsQuery, maxSessions+1))
	if err != nil {
		return err
	}

	for _, row := range rows {
		s.addSession(row.User, row.Application, row.Address, row.Socket)
	}
	return nil
}

func surveyPostgres(s *survey) {
	s.read(Settings, postgresOverrides)
	s.read(Accounts, postgresAccounts)
	s.read(Allowlist, postgresRules)
	s.read(Archiving, postgresArchiver)
	s.read(Slots, postgresSlots)
	s.read(Prepared, postgresPrepared)
	s.read(Tables, postgresDatabases)
	if s.Settings["track_counts"].Value == "off" {
		s.Gaps[IndexUse] = Gap{Reason: "the server counts nothing, because track_counts is off", Remedy: "set track_counts to on"}
		s.Gaps[Modified] = s.Gaps[IndexUse]
	}
}

func postgresOverrides(s *survey) (err error) {
	s.Overrides, err = reply.Query[Override](s, fmt.Sprintf(postgresOverridesQuery, maxAccounts))
	return err
}

func postgresAccounts(s *survey) error {
	type roleRow struct {
		Name       string
		CanLogin   bool
		Superuser  bool
		Roles      []string
		CreateRole bool
	}
	rows, err := reply.Query[roleRow](s, fmt.Sprintf(postgresAccountsQuery, maxAccounts+1))
	if err != nil {
		return err
	}

	for _, row := range rows {
		account := Account{
			Name:      row.Name,
			CanLogin:  row.CanLogin,
			Superuser: row.Superuser,
			Roles:     row.Roles,
		}
		if row.CreateRole {
			account.Privileges = []string{"CREATEROLE"}
		}
		if err := s.addAccount(account); err != nil {
			return err
		}
	}
	return nil
}

func postgresRules(s *survey) error {
	source, err := reply.QueryRow[string](s, postgresRulesSource)
	if err != nil {
		return err
	}
	if source != "mooring.client_rules()" && source != "pg_hba_file_rules" {
		return errDenied
	}

	rows, err := reply.Query[struct{ Rule HostRule }](s, fmt.Sprintf(postgresRulesQuery, source, maxAccounts+1))
	if err != nil {
		return err
	}
	for i, row := range rows {
		if i == maxAccounts {
			return tooMany(maxAccounts, "client rules")
		}
		if network, ok := ParseNetwork(row.Rule.Address); ok {
			row.Rule.Address = network.String()
		}
		s.Allowlist = append(s.Allowlist, row.Rule)
	}
	return nil
}

func postgresArchiver(s *survey) error {
	type archiverRow struct {
		Enabled     bool
		MayList     bool
		SucceededMs *float64
		FailedMs    *float64
		Discards    bool
		Known       bool
	}
	row, err := reply.QueryRow[archiverRow](s, postgresArchiverQuery)
	if err != nil || !row.Enabled {
		return err
	}

	moment := func(milliseconds *float64) time.Time {
		if milliseconds == nil {
			return time.Time{}
		}
		return time.UnixMilli(int64(*milliseconds))
	}
	s.Archiver = &Archiver{
		Succeeded: moment(row.SucceededMs),
		Failed:    moment(row.FailedMs),
		Discards:  row.Discards,
		Known:     row.Known,
	}
	if !row.MayList {
		return errDenied
	}

	type waitingRow struct {
		Segments      int64
		OldestSeconds int64
	}
	waiting, err := reply.QueryRow[waitingRow](s, postgresWaitingQuery)
	if err != nil {
		return err
	}
	s.Archiver.Waiting = waiting.Segments
	s.Archiver.Oldest = time.Duration(max(0, waiting.OldestSeconds)) * time.Second
	return nil
}

func postgresDatabases(s *survey) error {
	return s.inEachDatabase(func() error {
		if err := postgresTables(s); err != nil {
			return err
		}
		return postgresObjects(s)
	})
}

// inEachDatabase logs in to one database of PostgreSQL after the other, and calls read.
func (s *survey) inEachDatabase(read func() error) error {
	type databaseRow struct {
		Name         string
		CountedSince string
	}
	rows, err := reply.Query[databaseRow](s, fmt.Sprintf(postgresDatabasesQuery, maxDatabases+1))
	if len(rows) > maxDatabases {
		rows = rows[:maxDatabases]
		err = tooMany(maxDatabases, "databases")
	}
	for _, row := range rows {
		if since := timeOf(row.CountedSince); since.After(s.CountedSince) {
			s.CountedSince = since
		}
		s.disconnect()
		s.database = row.Name
		failure := s.connect()
		if budget.IsDeclined(failure) || failure == errOutOfTime {
			return failure
		}
		if failure != nil {
			err = cutBy(
				fmt.Sprintf("the probe's account cannot log in to every database (%v)", failure),
				"grant CONNECT on each database, and allow the account for all of them in pg_hba.conf",
			)
			continue
		}

		err := read()
		if err != nil {
			return err
		}
	}
	return err
}

func postgresTables(s *survey) error {
	type sessionRow struct {
		Settings  int
		HasTables bool
	}
	session, err := reply.QueryRow[sessionRow](s, postgresSession)
	if err != nil || !session.HasTables {
		return err
	}
	if _, err := s.Ask(postgresTablesQuery); err != nil {
		return err
	}

	first := len(s.Tables)
	type tableRow struct {
		OID   uint32
		Table Table
	}
	for after := uint32(0); ; {
		rows, err := reply.Query[tableRow](s, fmt.Sprintf(postgresTablesPage, after, true))
		if f, ok := errors.AsType[*activeprobe.Failure](err); ok && f.Answered { // a table is locked
			rows, err = reply.Query[tableRow](s, fmt.Sprintf(postgresTablesPage, after, false))
		}
		if err != nil {
			return err
		}

		for _, row := range rows {
			row.Table.Database = s.database
			if err := s.addTable(&row.Table); err != nil {
				return err
			}
			after = row.OID
		}
		if len(rows) < postgresPage {
			postgresRisks(s, s.Tables[first:])
			return nil
		}
	}
}

func postgresObjects(s *survey) error {
	type objectRow struct {
		Kind      string
		Schema    string
		Table     string
		Name      string
		Arguments string
	}
	for _, feature := range s.Features {
		query := postgresObjectsQueries[feature]
		if query == "" {
			continue
		}
		rows, err := reply.Query[objectRow](s, fmt.Sprintf("/* mooring */ %s AND %s LIMIT %d", query, postgresUserSchema, maxObjects))
		if err != nil {
			return err
		}
		for _, row := range rows {
			s.addObject(Object{feature, row.Kind, s.database, row.Schema, row.Table, row.Name, row.Arguments})
		}
	}
	return nil
}
