package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// MySQL has no statistics of a column without an index, so the server counts in a sample of the table. Only the counts
// leave it. The sample has windows along a numeric primary key, and otherwise the rows at both ends.
const (
	sampleWindows = 32
	sampleRows    = 1024

	mysqlBounds = `/* mooring */ SELECT (@mooring_first := low) IS NULL, (@mooring_step := (high - low) DIV %d + 1) IS NULL
FROM (SELECT CAST(MIN(%[2]s) AS DECIMAL(30)) low, CAST(MAX(%[2]s) AS DECIMAL(30)) high FROM %[3]s) bounds`
	mysqlWindow = ` WHERE %s >= @mooring_first + %d * @mooring_step AND %[1]s < @mooring_first + %[3]d * @mooring_step ORDER BY %[1]s LIMIT %[4]d`
	// These return the size of the sample, and the number of rows that match or of pairs of rows with one value.
	mysqlMatches = `/* mooring */ SELECT COUNT(*), SUM(result) FROM (%s) sample`
	mysqlPairs   = `/* mooring */ SELECT SUM(n), SUM(IF(result IS NULL, 0, n * (n - 1))) ` +
		`FROM (SELECT result, COUNT(*) n FROM (%s) sample GROUP BY result) counts`
	// mysqlHash stands for a value by as much of it as an index on a prefix has.
	mysqlHash = `CRC32(LEFT(%s, 191))`
)

var integerTypes = []string{"smallint", "mediumint", "int", "bigint"}

// mysqlSample has the clauses that select each part of a sample.
type mysqlSample struct {
	table   string
	clauses []string
}

// query returns an expression for each row of the sample, as the column result.
func (s mysqlSample) query(expression string) string {
	var parts []string
	for _, clause := range s.clauses {
		parts = append(parts, "(SELECT ("+expression+") result FROM "+s.table+clause+")")
	}
	return strings.Join(parts, " UNION ALL ")
}

// sampleOf can set the session's variables, so a sample is valid until the next call.
func (m *mysql) sampleOf(t *catalog.Table) (mysqlSample, error) {
	sample := mysqlSample{table: quoteMySQL(t.Schema, t.Table)}
	primary := t.PrimaryKey()
	if len(primary) == 0 || primary[0].Column == "" || primary[0].Prefix > 0 { // any order would need a sort
		sample.clauses = []string{fmt.Sprintf(" LIMIT %d", sampleRows)}
		return sample, nil
	}

	key := quoteMySQL(primary[0].Column)
	column, _ := t.Column(primary[0].Column)
	if !slices.Contains(integerTypes, column.Type) {
		for _, direction := range []string{"ASC", "DESC"} {
			sample.clauses = append(sample.clauses, fmt.Sprintf(" ORDER BY %s %s LIMIT %d", key, direction, sampleRows/2))
		}
		return sample, nil
	}

	if _, err := m.Ask(fmt.Sprintf(mysqlBounds, sampleWindows, key, sample.table)); err != nil {
		return sample, err
	}
	for i := range sampleWindows {
		sample.clauses = append(sample.clauses, fmt.Sprintf(mysqlWindow, key, i, i+1, sampleRows/sampleWindows))
	}
	return sample, nil
}

// shares is an indexadvice.Estimator.
func (m *mysql) shares(t *catalog.Table, questions []indexadvice.Question) ([]float64, error) {
	sample, err := m.sampleOf(t)
	if err != nil {
		return nil, err
	}

	var shares []float64
	for _, q := range questions {
		share, err := m.share(sample, q)
		if err != nil {
			return nil, err
		}
		shares = append(shares, share)
	}
	return shares, nil
}

func (m *mysql) share(sample mysqlSample, q indexadvice.Question) (float64, error) {
	query := fmt.Sprintf(mysqlMatches, sample.query(q.Condition))
	if q.Column != "" {
		query = fmt.Sprintf(mysqlPairs, sample.query(fmt.Sprintf(mysqlHash, quoteMySQL(q.Column))))
	}

	type countRow struct {
		Rows    float64
		Matches float64
	}
	counts, err := reply.QueryRow[countRow](m, query)
	if err != nil {
		return 0, err
	}

	trials := counts.Rows
	if q.Column != "" {
		trials *= counts.Rows - 1
	}
	// What the sample lacks can still be in the table.
	const unseen = 0.5
	return min(1, max(unseen, counts.Matches)/max(1, trials)), nil
}
