package planner

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// The cast removes the indentation, which is most of a deep plan.
const postgresHelper = `/* mooring */ SELECT mooring.explain($1::text, $2::text,
ARRAY(SELECT json_array_elements_text($3::json)), $4::int)::jsonb`

// postgresExplainer calls mooring.explain with the search path and the limit of one statement.
type postgresExplainer struct {
	server       *postgres
	path         searchPath
	maxRelations int64
}

// explain returns the plan that a query would have with some hypothetical indexes.
func (e postgresExplainer) explain(query string, indexes []indexadvice.Index) (postgresNode, error) {
	if !e.server.features.Helper {
		return postgresNode{}, errNoHelper
	}

	statements := []string{}
	for _, x := range indexes {
		statements = append(statements, "CREATE INDEX ON "+indexadvice.Postgres.Definition(x))
	}
	hypothetical, err := json.Marshal(statements)
	if err != nil {
		return postgresNode{}, err
	}

	limit := strconv.FormatInt(e.maxRelations, 10)
	result, err := reply.QueryRow[string](e.server, postgresHelper, query, e.path.String(), string(hypothetical), limit)
	if err != nil {
		return postgresNode{}, err
	}
	return e.decode([]byte(result))
}

// decode reads an objection, which is an object, or a plan, which is in an array.
func (e postgresExplainer) decode(result []byte) (postgresNode, error) {
	var objection postgresObjection
	if json.Unmarshal(result, &objection) == nil {
		limitedByLocks := e.maxRelations == e.server.maxLocks()
		return postgresNode{}, objection.failure(e.maxRelations, limitedByLocks)
	}

	var plans []struct{ Plan postgresNode }
	if json.Unmarshal(result, &plans) != nil || len(plans) == 0 {
		return postgresNode{}, errMalformed
	}
	return plans[0].Plan, nil
}

func (e postgresExplainer) trialOf(query string) indexadvice.Trial {
	return func(indexes []indexadvice.Index) (float64, error) {
		plan, err := e.explain(query, indexes)
		if err != nil {
			return 0, err
		}
		return plan.TotalCost, nil
	}
}

// shares is an indexadvice.Estimator. It plans a subquery for each question, so it needs no privilege beyond those of a
// plan, and reads no value. The rows of a column's join with itself show how often a typical value occurs.
func (e postgresExplainer) shares(t *catalog.Table, questions []indexadvice.Question) ([]float64, error) {
	table := "ONLY " + quotePostgres(t.Schema, t.Table)
	subqueries := []string{"ARRAY(SELECT 1 FROM " + table + ")"}
	for _, q := range questions {
		rest := "WHERE " + q.Condition
		if q.Column != "" {
			rest = "a JOIN " + table + " b USING (" + quotePostgres(q.Column) + ")"
		}
		subqueries = append(subqueries, "ARRAY(SELECT 1 FROM "+table+" "+rest+")")
	}

	// A literal with a semicolon becomes a parameter, as in the statement.
	text := "SELECT " + strings.Join(subqueries, ", ")
	tokens, _ := sqlshape.Tokenize(sqltext.PostgreSQL, text) // its parts have been read before
	plan, err := e.explain(parameterized(tokens, Statement{Sample: text}).text, nil)
	if err != nil {
		return nil, err
	}
	if len(plan.Plans) != len(subqueries) {
		return nil, errMalformed
	}

	rows := max(1, plan.Plans[0].Rows)
	var shares []float64
	for i, q := range questions {
		share := plan.Plans[i+1].Rows / rows
		if q.Column != "" {
			share /= rows
		}
		shares = append(shares, min(1, max(0, share)))
	}
	return shares, nil
}
