package planner

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// tenants plans each statement as a scan of ledger_01, which two schemas have.
type tenants struct{ path searchPath }

var tenantLedgers = []catalog.Name{{Schema: "a", Table: "ledger_01"}, {Schema: "b", Table: "ledger_01"}}

func (e tenants) plan(s Statement) (*draft, error) {
	parsed, err := sqlshape.Parse(sqltext.PostgreSQL, s.Sample)
	if err != nil {
		return nil, err
	}

	d := &draft{statement: parsed}
	_, d.guesses = e.path.completed([]string{"ledger_01"}, tenantLedgers)
	d.finish(d.fromPostgres(postgresNode{}, 1), parsed, "a")
	d.nodes[0].Schema = "a"
	d.nodes[0].Table = "ledger_01"
	return d, nil
}

func TestAPlanForOneOfSeveralTablesIsIncomplete(t *testing.T) {
	gaps := func(path searchPath, normalized string) []string {
		tables := map[catalog.Name]*catalog.Table{tenantLedgers[0]: {Name: tenantLedgers[0]}}
		p := &Planner{session: &session{tables: tables}, engine: tenants{path}}

		r, err := p.Plan(Statement{Normalized: normalized, Sample: "SELECT 1 FROM ledger_01 WHERE id = 1"}, false)
		require.NoError(t, err)
		return r.Gaps
	}

	assert.Empty(t, gaps(searchPath{"a"}, "select ? from ledger_01 where id = ?"))
	assert.Regexp(t, "2 schemas have these tables", gaps(searchPath{"public"}, "select ? from ledger_01 where id = ?"))
	assert.Regexp(t, "several numbered tables", gaps(searchPath{"a"}, "select ? from ledger_? where id = ?"))
}

func TestAStatementOfAnUnknownDatabaseIsNotPlannedInASystemSchema(t *testing.T) {
	var found []catalog.Name
	for _, schema := range []string{"mooring", "performance_schema", "shop"} {
		found = append(found, catalog.Name{Schema: schema, Table: "accounts"})
	}

	schema, guesses := likeliestSchema(ofApplications(found))
	assert.Equal(t, "shop", schema)
	assert.Empty(t, guesses)
	assert.Len(t, ofApplications(found[1:2]), 1)
}
