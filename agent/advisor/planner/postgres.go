package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// postgres plans in the statement's database, through mooring.explain. That function has a role of its own, and first
// checks what the statement can reach.
type postgres struct {
	*session
	// These describe the current database.
	name, defaultPath string
	hypoPG, helper    bool
	// locks is how many a plan may hold.
	locks int64
}

const (
	// The login has already set statement_timeout. Each statement is its own transaction, so no lock outlasts it.
	postgresRestrict = `/* mooring */ SELECT pg_catalog.set_config(name, value, false)
FROM (VALUES ('default_transaction_read_only', 'on'), ('lock_timeout', '100ms'), ('search_path', 'pg_catalog'), ('jit', 'off'),
('client_encoding', 'UTF8'), ('plan_cache_mode', 'force_generic_plan')) s (name, value) JOIN pg_catalog.pg_settings USING (name)`
	// Any user who may create a schema could have made a function of that name. An earlier version has three arguments.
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

	// The cast removes the indentation, which is most of a deep plan.
	postgresHelper = `/* mooring */ SELECT mooring.explain($1::text, $2::text,
ARRAY(SELECT json_array_elements_text($3::json)), $4::int)::jsonb`
)

func (p *postgres) use(database string) error {
	if p.conn != nil && database == p.name {
		return nil
	}
	return p.connect(database, func() error {
		if _, err := p.Ask(postgresRestrict); err != nil {
			return err
		}

		type featuresRow struct {
			Database   string
			SearchPath string
			HypoPG     bool
			Helper     bool
			MaxLocks   int64
			UsedLocks  int64
		}
		features, err := reply.QueryRow[featuresRow](p, postgresFeatures)
		if err != nil {
			return err
		}

		p.name = features.Database
		p.defaultPath = features.SearchPath
		p.hypoPG = features.HypoPG
		p.helper = features.Helper
		p.locks = budget.Locks(features.MaxLocks, features.UsedLocks)
		return nil
	})
}

func (p *postgres) plan(s Statement) (*draft, error) {
	parsed, err := s.parse(sqltext.PostgreSQL, p.texts)
	if err != nil {
		return nil, err
	}
	found, err := p.locate(s.Database, parsed)
	if err != nil {
		return nil, err
	}
	d := &draft{basis: agentpb.BasisGeneric, database: p.name, statement: parsed}
	path, err := p.searchPath(s.User, found, d)
	if err != nil {
		return nil, err
	}
	var root *node
	if len(parsed.Query.List) > 0 {
		query := parameterized(parsed.Query, s)
		if query.parameters == 0 {
			d.basis = agentpb.BasisSampled
		}
		relations, err := p.maxRelations(parsed.Query)
		if err != nil {
			return nil, err
		}
		start := time.Now()
		plan, err := p.explain(query, path, relations, nil)
		d.trialTime = time.Since(start)
		if err != nil {
			return nil, err
		}
		root = d.fromPostgres(plan, plan.TotalCost)
		d.noTrial = "to confirm advice, install HypoPG and run CREATE EXTENSION hypopg in this database"
		if p.hypoPG {
			d.trial = func(indexes []indexadvice.Index) (float64, error) {
				plan, err := p.explain(query, path, relations, indexes)
				return plan.TotalCost, err
			}
		}
	}
	d.finish(root, parsed, schemaOnPath(path, found, parsed.Target.Name))
	return d, nil
}

func (p *postgres) texts(pattern string) ([]serverText, error) {
	if err := p.use(""); err != nil {
		return nil, err
	}
	return reply.Query[serverText](p, postgresRecentTexts, pattern)
}

// locate connects to the statement's database, and finds its tables there. If the database is unknown, it takes the
// first of the probe's and the busiest ones that has any.
func (p *postgres) locate(database string, s *sqlshape.Statement) (found []catalog.Name, err error) {
	names := unqualified(s)
	for _, t := range append(s.Query.Structure().Tables, s.Target) {
		if t.Schema != "" {
			names = append(names, t.Name)
		}
	}
	search := func(database string) error {
		if err = p.use(database); err == nil {
			found, err = p.reader.Find(append(names, "")) // the list must not be null
		}
		return err
	}
	if search(database) != nil || len(found) > 0 || database != "" || len(names) == 0 {
		return found, err
	}
	others, err := reply.Query[string](p, postgresBusyDatabases)
	for _, other := range others {
		if search(other) == nil && len(found) > 0 {
			break
		}
	}
	return found, err
}

// searchPath returns the schemas that are configured for a user. If they lack a table, the session must have changed its
// path, so the likeliest schema is added.
func (p *postgres) searchPath(user string, found []catalog.Name, d *draft) (path []string, _ error) {
	rows, err := reply.Query[string](p, postgresUserPath, user)
	setting := p.defaultPath
	if len(rows) > 0 {
		setting = rows[0]
	}
	tokens, _ := sqlshape.Tokenize(sqltext.PostgreSQL, strings.ReplaceAll(setting, `"$user"`, quotePostgres(cmp.Or(user, "public"))))
	path = append([]string{"pg_catalog"}, tokens.Columns()...)
	names := unqualified(d.statement)
	missing := slices.DeleteFunc(slices.Clone(found), func(name catalog.Name) bool {
		return !slices.Contains(names, name.Table) || schemaOnPath(path, found, name.Table) != ""
	})
	if len(missing) > 0 {
		var schema string
		schema, d.notes = likeliestSchema(missing)
		path = slices.Insert(path, 1, schema)
	}
	return path, err
}

func schemaOnPath(path []string, found []catalog.Name, table string) string {
	for _, schema := range path {
		if slices.Contains(found, catalog.Name{Schema: schema, Table: table}) {
			return schema
		}
	}
	return ""
}

func quotePostgres(name string) string { return sqlshape.Quote(sqltext.PostgreSQL, name) }

// postgresQuery is a text whose parameters are numbered without gaps.
type postgresQuery struct {
	text       string
	parameters int
}

// postgresTypes has the built-in types that drivers declare for parameters, by their fixed OIDs (pg_type.dat).
var postgresTypes = map[uint32]string{
	16: "bool", 17: "bytea", 20: "int8", 21: "int2", 23: "int4", 25: "text", 700: "float4", 701: "float8", 1005: "int2[]",
	1007: "int4[]", 1009: "text[]", 1015: "varchar[]", 1016: "int8[]", 1043: "varchar", 1082: "date", 1083: "time",
	1114: "timestamp", 1184: "timestamptz", 1186: "interval", 1700: "numeric", 2950: "uuid", 2951: "uuid[]", 3802: "jsonb",
}

// parameterized numbers the parameters of a query, and casts them as the client did. In a normalized text, they are
// question marks, and can stand for typed literals such as date '2027-01-01'.
func parameterized(query sqlshape.Tokens, s Statement) postgresQuery {
	query = query.Clone()
	numbers := map[string]int{}
	for i, token := range query.List {
		key := token.Text
		switch {
		case token.Kind == sqltext.Literal && strings.Contains(key, ";"): // mooring.explain rejects any semicolon
		case token.Kind != sqltext.Parameter, key == "?" && s.Sample != "": // the latter is an operator of jsonb
			continue
		case key == "?":
			key = strconv.Itoa(i)
		}
		numbers[key] = cmp.Or(numbers[key], len(numbers)+1)
		text := fmt.Sprint("$", numbers[key])
		if n, _ := strconv.Atoi(key[1:]); key[0] == '$' && n > 0 && n <= len(s.Types) && postgresTypes[s.Types[n-1]] != "" {
			text = "(" + text + "::" + postgresTypes[s.Types[n-1]] + ")"
		}
		if before := query.At(i - 1); before.Is("date", "time", "timestamp", "timestamptz", "interval") && !query.At(i-2).Is("::") {
			text += "::" + before.Text
			query.List[i-1].Text = ""
		}
		query.List[i].Text, query.List[i].Spaced = text, true
	}
	return postgresQuery{query.String(), len(numbers)}
}

func (p *postgres) explain(query postgresQuery, path []string, relations int64, indexes []indexadvice.Index) (plan postgresNode, err error) {
	if !p.helper {
		return plan, errNoHelper
	}
	var quoted []string
	for _, schema := range path {
		quoted = append(quoted, quotePostgres(schema))
	}
	statements := []string{}
	for _, x := range indexes {
		statements = append(statements, "CREATE INDEX ON "+indexadvice.Postgres.Definition(x))
	}
	ddl, _ := json.Marshal(statements) // strings always encode
	result, err := reply.QueryRow[string](p, postgresHelper, query.text, strings.Join(quoted, ", "), string(ddl), strconv.FormatInt(relations, 10))
	if err != nil {
		return plan, err
	}

	var objection postgresObjection
	if json.Unmarshal([]byte(result), &objection) == nil {
		return plan, objection.failure(relations, relations == p.locks)
	}
	var plans []struct{ Plan postgresNode }
	if json.Unmarshal([]byte(result), &plans) != nil || len(plans) == 0 {
		return plan, errMalformed
	}
	return plans[0].Plan, nil
}
