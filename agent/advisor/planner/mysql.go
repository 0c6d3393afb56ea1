package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// mysql plans statements on MySQL and MariaDB. Its methods also serve TiDB.
type mysql struct {
	*session
	features mysqlFeatureRow
}

// mysqlFeatureRow is the row of mysqlFeatures.
type mysqlFeatureRow struct {
	Version string
	// Superuser is true if the account has SUPER.
	Superuser bool
	// Executes is true if it may run a stored function of a user.
	Executes bool
}

func (m *mysql) isMariaDB() bool { return strings.Contains(m.features.Version, "MariaDB") }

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

type mysqlSetting struct {
	name  string
	value string
}

// mysqlSettings are applied where the server has them. The login has already set the timeouts.
var mysqlSettings = []mysqlSetting{
	// Sizes are read from the storage engine, and not written to the server's cache of them.
	{"information_schema_stats_expiry", "0"},
	{"explain_json_format_version", "1"},
	// MariaDB and TiDB then run no subquery while they plan.
	{"expensive_subquery_limit", "0"},
	{"tidb_opt_enable_non_eval_scalar_subquery", "ON"},
}

// unsafeFunctions has the built-in functions that wait, lock or change something, even in a read-only transaction.
var unsafeFunctions = []string{
	"sleep", "benchmark", "get_lock", "release_lock", "release_all_locks", "load_file", "nextval", "setval",
	"master_pos_wait", "source_pos_wait", "master_gtid_wait", "wait_for_executed_gtid_set",
	"service_get_read_locks", "service_get_write_locks",
}

var errCalls = &Failure{Reason: "it calls a stored function or one with side effects, which EXPLAIN could run: " +
	"its plan is available only while a call is running"}

var errSuperuser = &Failure{Reason: "the probe's account has SUPER, and Mooring does not plan with it: " +
	"use the account of deploy/probes/mysql.sql", Kind: Denied}

func quoteMySQL(parts ...string) string { return sqlshape.Quote(sqltext.MySQL, parts...) }

// restrict makes a new session read-only, and reads what its account may do.
func (m *mysql) restrict() error {
	features, err := reply.QueryRow[mysqlFeatureRow](m, mysqlFeatures)
	if err != nil {
		return err
	}
	m.features = features

	if _, err := m.Ask(mysqlRestrict); err != nil {
		return err
	}

	_, err = m.applySettings()
	return err
}

// applySettings returns the names of those that the server has.
func (m *mysql) applySettings() ([]string, error) {
	var names []string
	for _, setting := range mysqlSettings {
		names = append(names, setting.name)
	}

	supported, err := reply.Query[string](m, fmt.Sprintf(mysqlVariables, strings.Join(names, "', '")))
	if err != nil {
		return nil, err
	}

	for _, setting := range mysqlSettings {
		if !slices.Contains(supported, setting.name) {
			continue
		}
		if _, err := m.Ask("/* mooring */ SET SESSION " + setting.name + " = " + setting.value); err != nil {
			return nil, err
		}
	}
	return supported, nil
}

func (m *mysql) plan(s Statement) (*draft, error) {
	parsed, err := s.parse(sqltext.MySQL, m.texts)
	if err != nil {
		return nil, err
	}

	if err := m.connect("", m.restrict); err != nil {
		return nil, err
	}

	err = m.checkRequired(s)
	if err != nil {
		return nil, err
	}

	d, err := m.newDraft(s.Database, parsed)
	if err != nil {
		return nil, err
	}

	root, err := m.estimateOrObserve(d, s)
	if err != nil {
		return nil, err
	}

	tables, err := m.tablesWithViews(d, root)
	if err != nil {
		return nil, err
	}

	d.resolveAliases(root, tables)
	d.finish(root, parsed, d.database)
	return d, nil
}

// estimateOrObserve returns the plan of a running call if Mooring's own session may not plan the statement.
func (m *mysql) estimateOrObserve(d *draft, s Statement) (*node, error) {
	root, err := m.estimate(d)
	if err == nil {
		d.estimator = m.shares
		return root, nil
	}

	failure := failureOf(err)
	if !slices.Contains([]*Failure{errCalls, errSuperuser, errDenied, errNoTable}, failure) {
		return nil, failure
	}

	root = m.running(d, s)
	if root == nil {
		return nil, failure
	}

	d.basis = agentpb.BasisExecuted
	d.estimator = func(*catalog.Table, []indexadvice.Question) ([]float64, error) { return nil, failure }
	return root, nil
}

// texts returns the statements in the server's views that match a pattern.
func (m *mysql) texts(pattern string) ([]serverText, error) {
	if err := m.connect("", m.restrict); err != nil {
		return nil, err
	}

	texts, err := reply.Query[serverText](m, mysqlRunning, pattern)
	if err != nil {
		return nil, err
	}
	if m.isMariaDB() {
		return texts, nil
	}

	for _, query := range []string{mysqlCountedTexts, mysqlPreparedTexts} {
		more, err := reply.Query[serverText](m, query, pattern)
		if err != nil && !serverFailure(err).Answered { // the account may lack these views
			return nil, err
		}
		texts = append(texts, more...)
	}
	return texts, nil
}

// newDraft finds the statement's database by its tables if it is unknown.
func (m *mysql) newDraft(database string, parsed *sqlshape.Statement) (*draft, error) {
	d := &draft{
		basis:     agentpb.BasisGeneric,
		database:  database,
		statement: parsed,
	}
	if database != "" {
		return d, nil
	}

	tables, err := m.reader.Find(unqualified(parsed))
	if err != nil {
		return nil, err
	}

	d.database, d.guesses = likeliestSchema(ofApplications(tables))
	return d, nil
}

// ofApplications omits the server's and Mooring's own tables, unless there are no others. Some have common names, such as
// accounts, events and user.
func ofApplications(tables []catalog.Name) []catalog.Name {
	isOwn := func(t catalog.Name) bool {
		return t.Schema == "mooring" || slices.Contains(systemSchemas, strings.ToLower(t.Schema))
	}
	others := slices.DeleteFunc(slices.Clone(tables), isOwn)
	if len(others) == 0 {
		return tables
	}
	return others
}

// enter selects the statement's database, and checks that planning it calls no function that could do harm.
func (m *mysql) enter(d *draft) error {
	query := d.statement.Query
	if err := m.checkCalls(query); err != nil {
		return err
	}

	if d.database != "" {
		_, err := m.Ask("/* mooring */ USE " + quoteMySQL(d.database))
		return err
	}

	needsDatabase := len(unqualified(d.statement)) > 0 && !query.At(0).Is("with")
	if needsDatabase {
		return errNoTable
	}
	return nil
}

// checkCalls rejects a query that calls a stored function, or a built-in one with side effects.
func (m *mysql) checkCalls(query sqlshape.Tokens) error {
	calls := distinct(query.Calls())
	isUnsafe := slices.ContainsFunc(calls, func(name string) bool { return slices.Contains(unsafeFunctions, name) })
	usesSequence := strings.Contains(strings.ToLower(query.String()), "next value for")
	if isUnsafe || usesSequence {
		return errCalls
	}
	if len(calls) == 0 {
		return nil
	}

	// The account cannot run a function that it does not see.
	search := fmt.Sprintf(mysqlFunctions, strings.Repeat(", ?", len(calls)-1))
	functions, err := m.Ask(append([]string{search}, calls...)...)
	if err != nil {
		return err
	}
	if functions.Len() > 0 {
		return errCalls
	}
	return nil
}

// checkViews rejects a query in which a view could call a stored function with the account's privileges.
func (m *mysql) checkViews(query sqlshape.Tokens) error {
	if !m.features.Executes {
		return nil
	}

	names := distinct(query.Names())
	search := fmt.Sprintf(mysqlViews, strings.Repeat(", ?", len(names)))
	views, err := m.Ask(append([]string{search}, names...)...)
	if err != nil {
		return err
	}
	if views.Len() > 0 {
		return errCalls
	}
	return nil
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// estimate runs EXPLAIN. It returns nil for a statement without a query.
func (m *mysql) estimate(d *draft) (*node, error) {
	query := d.statement.Query
	if len(query.List) == 0 {
		return nil, nil
	}
	if m.features.Superuser {
		return nil, errSuperuser
	}

	if err := m.enter(d); err != nil {
		return nil, err
	}
	if err := m.checkViews(query); err != nil {
		return nil, err
	}

	if !m.isMariaDB() {
		rewritten, changed := query.WithVariableSubqueries()
		if changed {
			d.notes = append(d.notes, "MySQL's EXPLAIN would run the subqueries, so they are planned with unknown results")
		}
		query = rewritten
	}

	root, err := m.explain(d, query, keepLiterals)
	if err != nil {
		return nil, err
	}
	if !foundNoRow(root) {
		return root, nil
	}

	// The row of a sample's unique key is gone, and the server then gives no plan.
	return m.explain(d, query, replaceLiterals)
}

func (m *mysql) explain(d *draft, query sqlshape.Tokens, mode literalMode) (*node, error) {
	bound, err := m.bind(d, query, mode)
	if err != nil {
		return nil, err
	}

	plan, err := reply.QueryRow[string](m, mysqlExplain+bound.String())
	if err != nil {
		return nil, err
	}
	return d.fromMySQL(plan)
}

// foundNoRow recognizes the messages of a plan that the server has ended early.
func foundNoRow(root *node) bool {
	for n := range root.All() {
		text := strings.ToLower(n.Operator)
		if strings.Contains(text, "no matching") || strings.Contains(text, "after reading const") {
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
	if m.isMariaDB() {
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

	root, err := d.fromMySQL(plan)
	if err != nil {
		return nil
	}

	d.database = cmp.Or(call.Database, d.database)
	return root
}
