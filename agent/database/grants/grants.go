// Package grants finds the grants that the account of an active probe lacks, with the checks in deploy/probes.
package grants

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/deploy/probes"
)

const (
	maxDatabases = 200
	// maxMissing limits the grants that are listed for one feature, and maxStatement the length of one.
	maxMissing   = 1000
	maxStatement = 512

	otherDatabases = `/* mooring */ SELECT datname FROM pg_database
WHERE datallowconn AND NOT datistemplate AND datname <> current_database() AND has_database_privilege(oid, 'CONNECT')
ORDER BY 1 LIMIT 1000`
)

// Dial logs in. An empty name selects the probe's database.
type Dial func(database string) (activeprobe.Conn, error)

// checker is a check in progress.
type checker struct {
	engine   state.Engine
	parts    []probes.Part
	features []*agentpb.LoginFeature
}

// Check returns the result of each feature for which the engine has a script. It fails only if it cannot log in.
func Check(engine state.Engine, dial Dial) ([]*agentpb.LoginFeature, error) {
	c := &checker{engine: engine, parts: probes.Parts(engine)}
	for _, name := range probes.Features(engine) {
		c.features = append(c.features, &agentpb.LoginFeature{Name: string(name)})
	}

	conn, err := dial("")
	if err != nil {
		return nil, err
	}
	databases := c.checkFirst(conn)
	_ = conn.Close() // the server ends the session in any case

	c.parts = slices.DeleteFunc(c.parts, func(part probes.Part) bool { return !part.EachDatabase })
	if len(databases) > maxDatabases {
		c.failEachDatabase(fmt.Errorf("only %d of the server's databases were checked", maxDatabases))
		databases = databases[:maxDatabases]
	}
	for _, database := range databases {
		c.checkOther(dial, database)
	}
	return c.features, nil
}

// checkFirst checks all parts in the probe's database, and returns the other databases that some must run in.
func (c *checker) checkFirst(conn activeprobe.Conn) []string {
	if !slices.ContainsFunc(c.parts, func(part probes.Part) bool { return part.EachDatabase }) {
		c.checkParts(conn, "")
		return nil
	}

	own, err := reply.QueryRow[string](conn, "/* mooring */ SELECT current_database()")
	if err != nil {
		c.failEachDatabase(err)
	}
	c.checkParts(conn, own)

	others, err := reply.Query[string](conn, otherDatabases)
	if err != nil {
		c.failEachDatabase(err)
	}
	return slices.DeleteFunc(others, func(name string) bool { return slices.Contains(probes.SystemDatabases(c.engine), name) })
}

func (c *checker) checkOther(dial Dial, database string) {
	conn, err := dial(database)
	if err != nil {
		c.failEachDatabase(fmt.Errorf("log in to database %q: %w", database, err))
		return
	}
	defer conn.Close()

	c.checkParts(conn, database)
}

func (c *checker) checkParts(conn activeprobe.Conn, database string) {
	for _, part := range c.parts {
		for _, check := range part.Checks {
			missing, err := c.run(conn, check)
			if err != nil {
				c.fail(part.Feature, err)
			}

			for _, grant := range missing {
				if part.EachDatabase && check.Remedy != "" {
					grant.Database = database
				}
				c.add(part.Feature, grant)
			}
		}
	}
}

// missingRow is a row of a query that lists missing grants.
type missingRow struct {
	Database  string
	Statement string
}

// run returns the grants that one check finds missing.
func (c *checker) run(conn activeprobe.Conn, check probes.Check) (missing []*agentpb.MissingGrant, _ error) {
	rows, err := conn.Ask(c.words(check.Request)...)
	if check.Remedy != "" {
		return c.judge(check, rows, err)
	}
	if err != nil {
		return nil, err
	}

	listed, err := reply.All[missingRow](rows)
	for _, row := range listed {
		missing = append(missing, &agentpb.MissingGrant{Database: row.Database, Statement: row.Statement})
	}
	return missing, err
}

// judge interprets the answer to a check that has a remedy.
func (c *checker) judge(check probes.Check, rows reply.Rows, err error) ([]*agentpb.MissingGrant, error) {
	grant := &agentpb.MissingGrant{Statement: check.Remedy}
	failure, _ := errors.AsType[*activeprobe.Failure](err)
	switch {
	case failure != nil && failure.Reason == activeprobe.ReasonDenied:
		return []*agentpb.MissingGrant{grant}, nil
	case failure != nil && failure.Reason == activeprobe.ReasonSchema:
		grant.NoObject = true
		return []*agentpb.MissingGrant{grant}, nil
	case !c.speaksSQL() && failure != nil && failure.Answered && failure.Reason == activeprobe.ReasonError:
		return nil, nil // Redis has checked the permission before it found, for example, that it is no cluster
	case err != nil:
		return nil, err
	case !c.speaksSQL() || rows.Len() == 0:
		return nil, nil
	}

	value, err := reply.First[string](rows)
	if err != nil || !slices.Contains([]string{"", "f", "0"}, value) {
		return nil, err
	}
	grant.NoObject = value == ""
	return []*agentpb.MissingGrant{grant}, nil
}

func (c *checker) speaksSQL() bool {
	return c.engine.Catalog() != state.Redis && c.engine.Catalog() != state.MongoDB
}

func (c *checker) words(request string) []string {
	switch c.engine.Catalog() {
	case state.Redis:
		return strings.Fields(request)
	case state.MongoDB:
		return []string{request}
	}
	return []string{"/* mooring */ " + request}
}

func (c *checker) feature(name probes.Feature) *agentpb.LoginFeature {
	i := slices.IndexFunc(c.features, func(f *agentpb.LoginFeature) bool { return f.Name == string(name) })
	return c.features[i]
}

func (c *checker) add(name probes.Feature, grant *agentpb.MissingGrant) {
	grant.Database = strings.ToValidUTF8(grant.Database, "?")
	grant.Statement = state.Truncate(strings.ToValidUTF8(grant.Statement, "?"), maxStatement, "…")

	f := c.feature(name)
	listed := slices.ContainsFunc(f.Missing, func(other *agentpb.MissingGrant) bool {
		return other.Database == grant.Database && other.Statement == grant.Statement
	})
	switch {
	case listed:
	case len(f.Missing) < maxMissing:
		f.Missing = append(f.Missing, grant)
	default:
		c.fail(name, fmt.Errorf("more than %d grants are missing", maxMissing))
	}
}

// fail records the first reason why a feature was not checked completely.
func (c *checker) fail(name probes.Feature, err error) {
	f := c.feature(name)
	f.Unknown = cmp.Or(f.Unknown, err.Error())
}

func (c *checker) failEachDatabase(err error) {
	for _, part := range c.parts {
		if part.EachDatabase {
			c.fail(part.Feature, err)
		}
	}
}
