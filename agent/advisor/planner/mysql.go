package planner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// mysql plans statements on MySQL and MariaDB. Its methods also serve TiDB.
type mysql struct {
	*session
	maria bool
	// superuser is true if the account has SUPER, and executes if it may run a stored function of a user.
	superuser, executes bool
}

const (
	// The account cannot run a function that it does not see.
	mysqlFeatures = `/* mooring */ SELECT VERSION(), EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES
WHERE PRIVILEGE_TYPE = 'SUPER' AND REPLACE(GRANTEE, '''', '') = CURRENT_USER()),
EXISTS (SELECT 1 FROM information_schema.ROUTINES WHERE ROUTINE_TYPE = 'FUNCTION' AND ROUTINE_SCHEMA NOT IN ('sys', 'mooring'))`
	// At this level, a read takes no row locks and keeps no old versions.
	mysqlRestrict  = `/* mooring */ SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED, READ ONLY`
	mysqlVariables = `SHOW /* mooring */ SESSION VARIABLES WHERE Variable_name IN ('%s')`
	mysqlFunctions = `/* mooring */ SELECT ROUTINE_NAME FROM information_schema.ROUTINES
WHERE ROUTINE_TYPE = 'FUNCTION' AND LOWER(ROUTINE_NAME) IN (?%s) LIMIT 1`
	mysqlViews = `/* mooring */ SELECT TABLE_NAME FROM information_schema.TABLES
WHERE LOWER(TABLE_NAME) IN (''%s) AND TABLE_TYPE = 'VIEW' LIMIT 1`
	mysqlRunning = `/* mooring */ SELECT INFO, DB, ID FROM information_schema.PROCESSLIST
WHERE ID <> CONNECTION_ID() AND LENGTH(INFO) < 16384 AND LOWER(INFO) REGEXP ? ORDER BY TIME DESC LIMIT 50`
	// The server shortens both texts to the limit.
	mysqlCountedTexts = `/* mooring */ SELECT QUERY_SAMPLE_TEXT, SCHEMA_NAME FROM performance_schema.events_statements_summary_by_digest
WHERE LENGTH(QUERY_SAMPLE_TEXT) < @@performance_schema_max_sql_text_length - 8 AND LOWER(QUERY_SAMPLE_TEXT) REGEXP ? LIMIT 50`
	mysqlPreparedTexts = `/* mooring */ SELECT DISTINCT SQL_TEXT, '' FROM performance_schema.prepared_statements_instances
WHERE LENGTH(SQL_TEXT) < @@performance_schema_max_sql_text_length - 8 AND LOWER(SQL_TEXT) REGEXP ? LIMIT 50`
	mysqlExplain = `/* mooring */ EXPLAIN FORMAT=JSON `
)

// mysqlSettings are applied where the server has them. The login has already set the timeouts.
var mysqlSettings = [][2]string{
	// Sizes are read from the storage engine, and not written to the server's cache of them.
	{"information_schema_stats_expiry", "0"},
	{"explain_json_format_version", "1"},
	// MariaDB and TiDB then run no subquery while they plan.
	{"expensive_subquery_limit", "0"},
	{"tidb_opt_enable_non_eval_scalar_subquery", "ON"},
}

// harmful has the built-in functions that wait, lock or change something, even in a read-only transaction.
var harmful = []string{
	"sleep", "benchmark", "get_lock", "release_lock", "release_all_locks", "load_file", "nextval", "setval",
	"master_pos_wait", "source_pos_wait", "master_gtid_wait", "wait_for_executed_gtid_set",
	"service_get_read_locks", "service_get_write_locks",
}

var errCalls = &Failure{Reason: "it calls a stored function or one with side effects, which EXPLAIN could run: " +
	"its plan is available only while a call is running"}

var errSuperuser = &Failure{Reason: "the probe's account has SUPER, and Mooring does not plan with it: " +
	"use the account of deploy/probes/mysql.sql", Kind: Denied}

func quoteMySQL(parts ...string) string { return sqlshape.Quote(sqltext.MySQL, parts...) }

func (m *mysql) restrict() error {
	type featuresRow struct {
		Version   string
		Superuser bool
		Executes  bool
	}
	features, err := reply.QueryRow[featuresRow](m, mysqlFeatures)
	if err != nil {
		return err
	}
	m.maria = strings.Contains(features.Version, "MariaDB")
	m.superuser = features.Superuser
	m.executes = features.Executes

	if _, err = m.Ask(mysqlRestrict); err != nil {
		return err
	}
	_, err = m.applySettings()
	return err
}

// applySettings returns the names of those that the server has.
func (m *mysql) applySettings() (applied []string, _ error) {
	var names []string
	for _, setting := range mysqlSettings {
		names = append(names, setting[0])
	}
	known, err := reply.Query[string](m, fmt.Sprintf(mysqlVariables, strings.Join(names, "', '")))
	for _, setting := range mysqlSettings {
		if err == nil && slices.Contains(known, setting[0]) {
			_, err = m.Ask("/* mooring */ SET SESSION " + setting[0] + " = " + setting[1])
			applied = append(applied, setting[0])
		}
	}
	return applied, err
}

func (m *mysql) plan(s Statement) (*draft, error) {
	parsed, err := s.parse(sqltext.MySQL, m.texts)
	if err == nil {
		err = m.connect("", m.restrict)
	}
	if err != nil {
		return nil, err
	}
	d, err := m.newDraft(s.Database, parsed)
	if err != nil {
		return nil, err
	}
	root, err := m.estimate(d)
	if err != nil && (errors.Is(err, errCalls) || errors.Is(err, errSuperuser) || failureOf(err) == errDenied || failureOf(err) == errNoTable) {
		if running := m.running(d, s); running != nil {
			root, err, d.basis = running, nil, agentpb.BasisExecuted
		}
	}
	if err != nil {
		return nil, err
	}
	d.resolveAliases(root)
	d.finish(root, parsed, d.database)
	return d, nil
}

func (m *mysql) texts(pattern string) ([]serverText, error) {
	if err := m.connect("", m.restrict); err != nil {
		return nil, err
	}
	all, err := reply.Query[serverText](m, mysqlRunning, pattern)
	if err != nil || m.maria {
		return all, err
	}

	for _, query := range []string{mysqlCountedTexts, mysqlPreparedTexts} {
		rows, err := reply.Query[serverText](m, query, pattern)
		if err != nil && !serverFailure(err).Answered { // the account may lack these views
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}

// newDraft finds the statement's database by its tables if it is unknown.
func (m *mysql) newDraft(database string, parsed *sqlshape.Statement) (*draft, error) {
	d := &draft{basis: agentpb.BasisGeneric, database: database, statement: parsed}
	if database != "" {
		return d, nil
	}
	found, err := m.reader.Find(unqualified(parsed))
	d.database, d.notes = likeliestSchema(found)
	return d, err
}

// enter selects the statement's database, and checks that planning it calls no function that could do harm.
func (m *mysql) enter(d *draft) error {
	query := d.statement.Query
	calls := slices.Compact(slices.Sorted(slices.Values(query.Calls())))
	if slices.ContainsFunc(calls, func(name string) bool { return slices.Contains(harmful, name) }) ||
		strings.Contains(strings.ToLower(query.String()), "next value for") {
		return errCalls
	}
	if len(calls) > 0 {
		// The account cannot run a function that it does not see.
		rows, err := m.Ask(append([]string{fmt.Sprintf(mysqlFunctions, strings.Repeat(", ?", len(calls)-1))}, calls...)...)
		if err != nil {
			return err
		}
		if rows.Len() > 0 {
			return errCalls
		}
	}
	if d.database == "" {
		if len(unqualified(d.statement)) > 0 && !query.At(0).Is("with") {
			return errNoTable
		}
		return nil
	}
	_, err := m.Ask("/* mooring */ USE " + quoteMySQL(d.database))
	return err
}

// checkViews rejects a statement in which a view could call a stored function with the account's privileges.
func (m *mysql) checkViews(d *draft) error {
	if !m.executes {
		return nil
	}
	names := slices.Compact(slices.Sorted(slices.Values(d.statement.Query.Names())))
	rows, err := m.Ask(append([]string{fmt.Sprintf(mysqlViews, strings.Repeat(", ?", len(names)))}, names...)...)
	if rows.Len() > 0 {
		return errCalls
	}
	return err
}

// estimate runs EXPLAIN. The row of a sample's unique key may be gone, and the server then gives no plan, so the
// second attempt uses stand-ins.
func (m *mysql) estimate(d *draft) (root *node, _ error) {
	if len(d.statement.Query.List) == 0 {
		return nil, nil
	}
	if m.superuser {
		return nil, errSuperuser
	}
	if err := m.enter(d); err != nil {
		return nil, err
	}
	if err := m.checkViews(d); err != nil {
		return nil, err
	}
	safe, changed := d.statement.Query, false
	if !m.maria {
		safe, changed = safe.WithVariableSubqueries()
		if changed {
			d.notes = append(d.notes, "MySQL's EXPLAIN would run the subqueries, so they are planned with unknown results")
		}
	}
	for _, replaceLiterals := range []bool{false, true} {
		query, err := m.bind(d, safe, replaceLiterals)
		if err != nil {
			return nil, err
		}
		plan, err := reply.QueryRow[string](m, mysqlExplain+query.String())
		if err != nil {
			return nil, err
		}

		root, err = d.fromMySQL(plan)
		if err != nil || !foundNoRow(root) {
			return root, err
		}
	}
	return root, nil
}

// foundNoRow recognizes the messages of a plan that the server has ended early.
func foundNoRow(root *node) bool {
	for n := range root.All() {
		if text := strings.ToLower(n.Operator); strings.Contains(text, "no matching") || strings.Contains(text, "after reading const") {
			return true
		}
	}
	return false
}

// runningCall is a row of mysqlRunning.
type runningCall struct {
	Text       string
	Database   string
	Connection uint64
}

func (c runningCall) text() string { return c.Text }

// running returns the plan of a call that is in progress, or nil.
func (m *mysql) running(d *draft, s Statement) *node {
	before, err := reply.Query[runningCall](m, mysqlRunning, searchPattern(s))
	if err != nil {
		return nil
	}
	calls := matching(&s, sqltext.MySQL, before)
	if len(calls) == 0 {
		return nil
	}
	call := calls[0]

	explain := mysqlExplain + "FOR CONNECTION %d"
	if m.maria {
		explain = "SHOW /* mooring */ EXPLAIN FORMAT=JSON FOR %d"
	}
	plan, err := reply.QueryRow[string](m, fmt.Sprintf(explain, call.Connection))
	if err != nil {
		return nil
	}

	// The connection may have gone on to another statement.
	after, err := reply.Query[runningCall](m, mysqlRunning, searchPattern(s))
	if err != nil || !slices.Contains(after, call) {
		return nil
	}

	d.database = cmp.Or(call.Database, d.database)
	root, _ := d.fromMySQL(plan)
	return root
}

// resolveAliases sets the tables of a plan that names only their aliases. An alias that the statement lacks is from a
// view, and is usually the name of its table.
func (d *draft) resolveAliases(root *node) {
	tables := d.statement.Query.Structure().Tables
	used := map[int]bool{}
	for n := range root.All() {
		if n.Table == "" || strings.HasPrefix(n.Table, "<") {
			continue
		}
		match := sqlshape.Table{Name: n.Table}
		// Subqueries can use one alias for different tables.
		for i, t := range tables {
			if strings.EqualFold(t.Alias, n.Table) {
				match = t
				if !used[i] {
					used[i] = true
					break
				}
			}
		}
		if !strings.EqualFold(match.Name, n.Table) {
			n.Alias = n.Table
		}
		n.Schema, n.Table = cmp.Or(match.Schema, d.database), match.Name
	}
}

func (d *draft) nameOf(t sqlshape.Table) catalog.Name {
	return catalog.Name{Schema: cmp.Or(t.Schema, d.database), Table: t.Name}
}
