// Package probes contains the scripts that create the account of an active probe. They are the only list of its grants:
// kubectl mooring login prints them, and the agent checks an account against them.
//
// A script can be run by hand, and repeated. These comments are directives, and continue on indented lines:
//
//	-- feature: NAME                 starts the part of another feature
//	-- since MySQL 8.0.0: STATEMENT  is a statement that only some versions accept
//	-- check: REQUEST [=> REMEDY]    shows whether the next statement, or the remedy, has been run
//	-- missing: QUERY                returns the database and the statement of each missing grant
//
// A check fails if the server denies it or returns false. It returns NULL if the object does not exist. A grant of
// SELECT on one table, or of EXECUTE on a function of PostgreSQL, needs no directive.
package probes

import (
	"embed"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

//go:embed *.sql *.js *.txt guard inspection plans
var files embed.FS

// Feature is something that needs its own grants.
type Feature string

const (
	// Account is the part of a script that sets the password.
	Account Feature = "account"
	// Probe covers roles, replication lag, blockers and the server's statistics.
	Probe     Feature = "probe"
	Heartbeat Feature = "heartbeat"
	Plans     Feature = "plans"
	Audit     Feature = "audit"
)

// Part is what one script has for one feature.
type Part struct {
	Feature Feature
	// Text has no directives.
	Text   string
	Checks []Check
	// EachDatabase is true if the part must run in each database, because its objects belong to one.
	EachDatabase bool
}

// Check is a request that finds missing grants.
type Check struct {
	Request string
	// Remedy is the statement to run if the request fails. If it is empty, the request returns the statements.
	Remedy string
}

// script is a file, with the feature of its first part.
type script struct {
	feature Feature
	// path is empty if the feature needs no further grant.
	path string
}

var scripts = map[state.Engine][]script{
	state.PostgreSQL: {{Account, "postgresql.sql"}, {Plans, "plans/postgresql.sql"}, {Audit, "inspection/postgresql.sql"}},
	state.MySQL:      {{Account, "mysql.sql"}, {Plans, "plans/mysql.sql"}, {Audit, "inspection/mysql.sql"}},
	state.MariaDB:    {{Account, "mysql.sql"}, {Plans, "plans/mysql.sql"}, {Audit, "inspection/mariadb.sql"}},
	state.TiDB:       {{Account, "tidb.sql"}, {Plans, "plans/tidb.sql"}, {Audit, "inspection/tidb.sql"}},
	state.Redis:      {{Account, "redis.txt"}, {Audit, "inspection/redis.txt"}},
	state.MongoDB:    {{Account, "mongodb.js"}, {Plans, ""}, {Audit, "inspection/mongodb.js"}},
}

// Parts returns the parts of an engine's scripts in the order in which they must run, or nil if it has none.
func Parts(engine state.Engine) []Part {
	var parts []Part
	for _, s := range scripts[engine.Catalog()] {
		text, _ := files.ReadFile(s.path) // a test reads each path
		for _, part := range Parse(s.feature, string(text)) {
			part.EachDatabase = engine == state.PostgreSQL && s.feature != Account
			parts = append(parts, part)
		}
	}
	return parts
}

// guards omits Redis, whose accounts do not replicate, and TiDB, whose servers share theirs.
var guards = map[state.Engine]string{
	state.PostgreSQL: "guard/postgresql.sql",
	state.MySQL:      "guard/mysql.sql",
	state.MariaDB:    "guard/mysql.sql",
	state.MongoDB:    "guard/mongodb.js",
}

// Guard returns the statements that stop a script on a replica. A replica of MySQL or MariaDB accepts an
// administrator's changes, so each of their files has a copy.
func Guard(engine state.Engine) string {
	text, _ := files.ReadFile(guards[engine.Catalog()]) // an engine without a guard has no file
	return string(text)
}

// Features returns the features for which an engine has a script.
func Features(engine state.Engine) []Feature {
	var features []Feature
	for _, part := range Parts(engine) {
		if part.Feature != Account && !slices.Contains(features, part.Feature) {
			features = append(features, part.Feature)
		}
	}
	return features
}

// SystemDatabases returns the databases that belong to an engine or to Mooring, and so have no statements to plan.
func SystemDatabases(engine state.Engine) []string {
	if engine == state.PostgreSQL {
		return []string{"mooring_canary"}
	}
	return []string{
		"information_schema", "performance_schema", "mysql", "sys", "mysql_innodb_cluster_metadata", "mooring", "mooring_canary",
	}
}
