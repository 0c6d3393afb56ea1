package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// tidb reads executed plans, which needs only PROCESS. It has no read-only transactions, but EXPLAIN of a query cannot
// write, because there are no stored functions.
type tidb struct {
	mysql
	// runsSubqueries is true before version 7.3, where EXPLAIN runs them.
	runsSubqueries bool
}

const (
	// The view has a row for each plan of a statement. Among those of the last second, the newer one comes first.
	tidbSummary = `/* mooring */ SELECT DIGEST_TEXT, SCHEMA_NAME, DIGEST, PLAN_DIGEST FROM information_schema.STATEMENTS_SUMMARY
WHERE DIGEST_TEXT REGEXP ? AND LENGTH(DIGEST_TEXT) < 8192 ORDER BY LAST_SEEN DESC, FIRST_SEEN DESC LIMIT 100`
	tidbPlan = `/* mooring */ SELECT LEFT(PLAN, 200000) FROM information_schema.STATEMENTS_SUMMARY
WHERE DIGEST = ? AND PLAN_DIGEST = ? AND COALESCE(SCHEMA_NAME, '') = ? LIMIT 1`
	tidbTexts = `/* mooring */ SELECT DIGEST_TEXT, SCHEMA_NAME FROM information_schema.STATEMENTS_SUMMARY
WHERE DIGEST_TEXT REGEXP ? AND LENGTH(DIGEST_TEXT) < 4096 ORDER BY LAST_SEEN DESC LIMIT 100`
	tidbStandIn = `/* mooring */ SELECT LEFT(%s, 256)`
	tidbExplain = `/* mooring */ EXPLAIN FORMAT = 'verbose' `
)

// tidbLists restores the lists that TiDB's digests abbreviate.
var tidbLists = strings.NewReplacer("...", "?")

func (t *tidb) restrict() error {
	applied, err := t.applySettings()
	t.runsSubqueries = !slices.Contains(applied, "tidb_opt_enable_non_eval_scalar_subquery")
	return err
}

func (t *tidb) texts(pattern string) ([]serverText, error) {
	if err := t.connect("", t.restrict); err != nil {
		return nil, err
	}
	rows, err := reply.Query[serverText](t, tidbTexts, pattern)
	for i, row := range rows {
		rows[i].Text = tidbLists.Replace(row.Text)
	}
	return rows, err
}

func (t *tidb) plan(s Statement) (*draft, error) {
	parsed, err := s.parse(sqltext.MySQL, t.texts)
	if err == nil {
		err = t.connect("", t.restrict)
	}
	if err != nil {
		return nil, err
	}

	err = t.checkRequired(s)
	if err != nil {
		return nil, err
	}

	executed, database, err := t.executed(s)
	if err != nil {
		return nil, err
	}

	d, err := t.newDraft(cmp.Or(database, s.Database), parsed)
	if err != nil {
		return nil, err
	}

	var root *node
	if len(parsed.Query.List) > 0 {
		explain := t.explainer(d)
		root = d.fromTiDB(executed)
		d.basis = agentpb.BasisExecuted
		if root == nil {
			rows, basis, err := explain(nil)
			if err != nil {
				return nil, err
			}
			root = d.fromTiDB(rows)
			d.basis = basis
		}

		d.trial = func(indexes []indexadvice.Index) (float64, error) {
			rows, _, err := explain(indexes)
			if err != nil {
				return 0, err
			}
			return strconv.ParseFloat(rows[0].cost, 64)
		}
		// The write has its own operator on top.
		for root != nil && len(root.Children) == 1 && (root.Operator == string(parsed.Verb) || root.Operator == "SelectLock") {
			root = root.Children[0]
		}
	}

	if root == nil && parsed.Verb == "" {
		return nil, errMalformed
	}

	d.withLengths = catalog.MySQL{Querier: t}.WithLengths
	d.resolveAliases(root, parsed.Query.Structure().Tables)
	d.finish(root, parsed, d.database)
	return d, nil
}

// summaryEntry is a row of tidbSummary.
type summaryEntry struct {
	Text       string
	Database   string
	Digest     string
	PlanDigest string
}

func (e summaryEntry) text() string { return e.Text }

// executed returns the latest plan of a statement in the summary, if there is one.
func (t *tidb) executed(s Statement) (rows []tidbRow, database string, _ error) {
	summary, err := reply.Query[summaryEntry](t, tidbSummary, searchPattern(s))
	found := matching(&s, sqltext.MySQL, summary)
	if len(found) == 0 {
		return nil, "", err
	}

	row := found[max(0, slices.IndexFunc(found, func(e summaryEntry) bool { return e.Database == s.Database }))]
	plan, err := reply.Query[string](t, tidbPlan, row.Digest, row.PlanDigest, row.Database)
	if len(plan) == 0 {
		return nil, "", err
	}

	// The first line names the columns. Each line starts with a tab.
	var names []string
	for line := range strings.Lines(plan[0]) {
		fields := strings.Split(line, "\t")
		if names == nil {
			for _, name := range fields {
				names = append(names, strings.TrimSpace(name))
			}
		} else if len(fields) == len(names) {
			field := func(name string) string { return strings.TrimRight(fields[max(0, slices.Index(names, name))], " \n") }
			rows = append(rows, tidbRow{id: field("id"), rows: field("estRows"), read: field("actRows"), info: field("operator info")})
		}
	}
	return rows, row.Database, nil
}

// explainer returns a function that plans the statement with hypothetical indexes. That needs SELECT on its tables.
func (t *tidb) explainer(d *draft) func([]indexadvice.Index) ([]tidbRow, string, error) {
	var query sqlshape.Tokens
	bound := *d
	return func(indexes []indexadvice.Index) (plan []tidbRow, basis string, err error) {
		if query.List == nil {
			if t.runsSubqueries && d.statement.Query.HasSubquery() {
				return nil, "", &Failure{Reason: "EXPLAIN would run its subqueries before TiDB 7.3", Kind: Passing}
			}
			if err = t.enter(d); err == nil {
				query, err = t.bindConstants(&bound)
			}
		}
		if err != nil {
			return nil, "", err
		}
		hinted, ok := withHypothetical(query, indexes)
		if !ok {
			return nil, "", errNoHypothesis
		}

		type operatorRow struct {
			ID     string
			Rows   string
			Cost   string
			Task   string
			Object string
			Info   string
		}
		rows, err := reply.Query[operatorRow](t, tidbExplain+hinted.String())
		if err == nil && len(rows) == 0 {
			return nil, "", errMalformed
		}
		if err == nil && len(indexes) > 0 {
			err = t.checkHints()
		}
		for _, row := range rows {
			info := strings.TrimPrefix(row.Object+", "+row.Info, ", ")
			if err == nil && lacksStatistics(info, indexes) {
				err = errNoStatistics
			}
			plan = append(plan, tidbRow{id: row.ID, rows: row.Rows, cost: row.Cost, info: info})
		}
		return plan, bound.basis, err
	}
}

// unescaped removes what would need an escape in some SQL mode. A stand-in need not be exact.
var unescaped = strings.NewReplacer("'", "", `\`, "")

// bindConstants is like bind, but fetches the stand-ins, because TiDB searches no index for a user variable.
func (t *tidb) bindConstants(d *draft) (sqlshape.Tokens, error) {
	query, err := t.bind(d, d.statement.Query, keepLiterals)
	if err != nil {
		return sqlshape.Tokens{}, err
	}

	constants := map[string]string{}
	for i, token := range query.List {
		if !isVariable.MatchString(token.Text) {
			continue
		}
		if constants[token.Text] == "" {
			value, err := reply.QueryRow[string](t, fmt.Sprintf(tidbStandIn, token.Text))
			if err != nil {
				return sqlshape.Tokens{}, err
			}
			constants[token.Text] = "'" + unescaped.Replace(strings.ToValidUTF8(value, "")) + "'"
		}
		query.List[i].Text = constants[token.Text]
	}
	return query, nil
}

var (
	errNoHypothesis = &Failure{Reason: "the server has no hypothetical indexes for this statement, as before TiDB 8.3"}
	errNoStatistics = &Failure{Reason: "the server has no statistics of the columns: run ANALYZE TABLE with ALL COLUMNS"}
)

// lacksStatistics reports whether the server has guessed the rows of a hypothetical index, as one in a thousand.
// The list of columns in an operator's description ends with a count if it is long.
func lacksStatistics(info string, indexes []indexadvice.Index) bool {
	_, missing, _ := strings.Cut(info, ", stats:")
	missing = strings.ToLower(strings.Replace(missing, "partial[", " ", 1))
	for i, x := range indexes {
		lacks := func(column string) bool { return strings.Contains(missing, " "+strings.ToLower(column)+":") }
		guessed := missing == "pseudo" || strings.Contains(missing, "(more:") || slices.ContainsFunc(x.Columns(), lacks)
		if guessed && strings.Contains(info, "index:"+hypotheticalName(i)+"(") {
			return true
		}
	}
	return false
}

func hypotheticalName(i int) string { return fmt.Sprint("mooring_", i) }

// checkHints returns an error if the server has ignored a hint of the last statement.
func (t *tidb) checkHints() error {
	type warning struct {
		Level   string
		Code    string
		Message string
	}
	warnings, err := reply.Query[warning](t, "SHOW /* mooring */ WARNINGS")
	if slices.ContainsFunc(warnings, func(w warning) bool { return strings.Contains(strings.ToUpper(w.Message), "HYPO_INDEX") }) {
		return errNoHypothesis
	}
	return err
}

// withHypothetical adds a hint for each index. Unlike CREATE INDEX with TYPE HYPO, it needs no privilege and is no DDL.
func withHypothetical(query sqlshape.Tokens, indexes []indexadvice.Index) (_ sqlshape.Tokens, ok bool) {
	var hints string
	for i, x := range indexes {
		parts := []string{quoteMySQL(x.Table.Schema, x.Table.Table), hypotheticalName(i)}
		for _, column := range x.Columns() {
			parts = append(parts, quoteMySQL(column))
		}
		hints += " HYPO_INDEX(" + strings.Join(parts, ", ") + ")"
	}

	at := query.MainSelect()
	if hints == "" || at == len(query.List) || strings.Contains(hints, "*/") {
		return query, hints == ""
	}

	query = query.Clone()
	if own := query.At(at + 1); own.Kind == sqltext.Hint { // only one comment of hints counts
		query.List[at+1].Text = "/*+" + hints + " " + strings.TrimPrefix(own.Text, "/*+")
	} else {
		query.List[at].Text += " /*+" + hints + " */ "
	}
	return query, true
}
