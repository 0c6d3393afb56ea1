package planner

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// postgres plans in the statement's database, through mooring.explain. That function has a role of its own, and first
// checks what the statement can reach.
type postgres struct {
	*session
	// features describes the current database.
	features postgresFeatureRow
}

// postgresFeatureRow is the row of postgresFeatures.
type postgresFeatureRow struct {
	Database   string
	SearchPath string
	HypoPG     bool
	// Helper is true if the database has the current mooring.explain.
	Helper    bool
	MaxLocks  int64
	UsedLocks int64
}

const (
	// The login has already set statement_timeout. Each statement is its own transaction, so no lock outlasts it.
	postgresRestrict = `/* mooring */ SELECT pg_catalog.set_config(name, value, false)
FROM (VALUES ('default_transaction_read_only', 'on'), ('lock_timeout', '100ms'), ('search_path', 'pg_catalog'), ('jit', 'off'),
('client_encoding', 'UTF8'), ('plan_cache_mode', 'force_generic_plan')) s (name, value) JOIN pg_catalog.pg_settings USING (name)`
	// Any user who may create a schema could have made a function of that name.
	postgresFeatures = `/* mooring */ SELECT current_database(), (SELECT reset_val FROM pg_settings WHERE name = 'search_path'),
EXISTS (SELECT FROM pg_extension WHERE extname = 'hypopg'),
EXISTS (SELECT FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_roles r ON r.oid = nspowner
WHERE nspname = 'mooring' AND rolsuper AND proname = 'explain' AND oidvectortypes(proargtypes) = 'text, text, text[], integer'
AND prosecdef AND proowner = to_regrole('mooring_planner')
AND has_schema_privilege(n.oid, 'USAGE') AND has_function_privilege(p.oid, 'EXECUTE')),
current_setting('max_locks_per_transaction')::bigint * current_setting('max_connections')::int,
(SELECT count(*) FROM pg_locks WHERE NOT fastpath AND mode <> 'SIReadLock')`
	postgresBusyDatabases = `/* mooring */ SELECT datname FROM pg_stat_activity JOIN pg_database d USING (datname)
WHERE datname <> current_database() AND has_database_privilege(d.oid, 'CONNECT') GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 4`
	// The most specific setting comes first.
	postgresUserPath = `/* mooring */ SELECT substr(s, length('search_path=') + 1) FROM pg_db_role_setting, unnest(setconfig) s
WHERE s LIKE 'search\_path=%' AND setrole = (SELECT oid FROM pg_roles WHERE rolname = $1)
AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) ORDER BY setdatabase DESC LIMIT 1`
	// pg_stat_statements has more, but loads all of its texts into memory.
	postgresRecentTexts = `/* mooring */ SELECT DISTINCT query, datname FROM pg_stat_activity WHERE query ~* $1
AND octet_length(query) < least(16384, pg_size_bytes(current_setting('track_activity_query_size')) - 4) LIMIT 50`
)

// use connects to a database, or to that of the active probe if the name is empty.
func (p *postgres) use(database string) error {
	if p.conn != nil && database == p.features.Database {
		return nil
	}
	return p.connect(database, p.restrict)
}

// restrict makes a new session read-only, and reads what its database offers.
func (p *postgres) restrict() error {
	if _, err := p.Ask(postgresRestrict); err != nil {
		return err
	}

	features, err := reply.QueryRow[postgresFeatureRow](p, postgresFeatures)
	if err != nil {
		return err
	}

	p.features = features
	return nil
}

func (p *postgres) plan(s Statement) (*draft, error) {
	parsed, err := s.parse(sqltext.PostgreSQL, p.texts)
	if err != nil {
		return nil, err
	}

	tables, err := p.locate(s.Database, parsed)
	if err != nil {
		return nil, err
	}

	path, err := p.configuredPath(s.User)
	if err != nil {
		return nil, err
	}

	err = s.checkRequired(func(table string) bool { return path.schemaOf(table, tables) != "" })
	if err != nil {
		return nil, err
	}

	d := &draft{
		basis:     agentpb.BasisGeneric,
		database:  p.features.Database,
		statement: parsed,
	}
	path, d.guesses = path.completed(unqualified(parsed), tables)
	d.reach = path.reach(unqualified(parsed), tables)
	targetSchema := path.schemaOf(parsed.Target.Name, tables)

	if len(parsed.Query.List) == 0 {
		d.finish(nil, parsed, targetSchema)
		return d, nil
	}

	root, err := p.estimate(d, parameterized(parsed.Query, s), path)
	if err != nil {
		return nil, err
	}

	d.finish(root, parsed, targetSchema)
	return d, nil
}

// estimate runs EXPLAIN, and gives the draft the means to measure its filters and to try indexes.
func (p *postgres) estimate(d *draft, query postgresQuery, path searchPath) (*node, error) {
	relations, err := p.maxRelations(d.statement.Query)
	if err != nil {
		return nil, err
	}
	explainer := postgresExplainer{server: p, path: path, maxRelations: relations}

	start := time.Now()
	plan, err := explainer.explain(query.text, nil)
	if err != nil {
		return nil, err
	}
	d.trialTime = time.Since(start)

	if query.parameters == 0 {
		d.basis = agentpb.BasisSampled
	}

	d.estimator = explainer.shares
	if p.features.HypoPG {
		d.trial = explainer.trialOf(query.text)
	} else {
		d.noTrial = "to confirm advice, install HypoPG and run CREATE EXTENSION hypopg in this database"
	}
	return d.fromPostgres(plan, plan.TotalCost), nil
}

// texts returns the latest statements of the server's sessions that match a pattern.
func (p *postgres) texts(pattern string) ([]serverText, error) {
	if err := p.use(""); err != nil {
		return nil, err
	}
	return reply.Query[serverText](p, postgresRecentTexts, pattern)
}

// locate connects to the statement's database, and finds its tables there. If the database is unknown, it takes the
// first of the probe's and the busiest ones that has any.
func (p *postgres) locate(database string, s *sqlshape.Statement) ([]catalog.Name, error) {
	names := tableNames(s)
	tables, err := p.findIn(database, names)
	if err != nil {
		return nil, err
	}
	if len(tables) > 0 || database != "" || len(names) == 0 {
		return tables, nil
	}

	others, err := reply.Query[string](p, postgresBusyDatabases)
	if err != nil {
		return nil, err
	}

	var failure error
	for _, other := range others {
		tables, err := p.findIn(other, names)
		if err != nil {
			failure = err // the tables may still be in the next database
			continue
		}
		if len(tables) > 0 {
			return tables, nil
		}
	}
	return nil, failure
}

func (p *postgres) findIn(database string, names []string) ([]catalog.Name, error) {
	if err := p.use(database); err != nil {
		return nil, err
	}
	return p.reader.Find(append(slices.Clip(names), "")) // the list must not be null
}

// searchPath lists the schemas in which PostgreSQL looks for a name, in order.
type searchPath []string

// configuredPath returns the path with which the sessions of a user start.
func (p *postgres) configuredPath(user string) (searchPath, error) {
	settings, err := reply.Query[string](p, postgresUserPath, user)
	if err != nil {
		return nil, err
	}

	setting := p.features.SearchPath
	if len(settings) > 0 {
		setting = settings[0]
	}
	setting = strings.ReplaceAll(setting, `"$user"`, quotePostgres(cmp.Or(user, "public")))

	tokens, _ := sqlshape.Tokenize(sqltext.PostgreSQL, setting) // the server has checked its quotes
	return append(searchPath{"pg_catalog"}, tokens.Columns()...), nil
}

// completed adds the likeliest schema if the path lacks one of the named tables, because the session must then have
// changed its path.
func (path searchPath) completed(names []string, tables []catalog.Name) (_ searchPath, notes []string) {
	var missing []catalog.Name
	for _, table := range tables {
		if slices.Contains(names, table.Table) && path.schemaOf(table.Table, tables) == "" {
			missing = append(missing, table)
		}
	}
	if len(missing) == 0 {
		return path, nil
	}

	schema, notes := likeliestSchema(missing)
	return slices.Insert(slices.Clone(path), 1, schema), notes
}

// schemaOf returns the first schema of the path that has a table, or "".
func (path searchPath) schemaOf(table string, tables []catalog.Name) string {
	for _, schema := range path {
		if slices.Contains(tables, catalog.Name{Schema: schema, Table: table}) {
			return schema
		}
	}
	return ""
}

func (path searchPath) String() string {
	var quoted []string
	for _, schema := range path {
		quoted = append(quoted, quotePostgres(schema))
	}
	return strings.Join(quoted, ", ")
}

func quotePostgres(parts ...string) string { return sqlshape.Quote(sqltext.PostgreSQL, parts...) }
