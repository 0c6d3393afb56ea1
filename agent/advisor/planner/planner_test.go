package planner

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/prototext"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// planCase is a statement with regular expressions for what users must see.
type planCase struct {
	name, sql, database string
	types               []uint32
	noSample            bool
	usage               indexadvice.Usage
	// before and after change the server.
	before, after string

	// plan matches the outline, and advice the DDL of all indexes. Without advice, there must be none.
	plan, basis, advice, note, failure string
	confirmed                          bool
	// gap matches the reasons why the search is incomplete, if it is set.
	gap string
}

// outline has the title and the columns of each node. A star marks where the cost is.
func outline(n *node) string {
	text := n.Title()
	if len(n.Columns) > 0 {
		text += " [" + strings.Join(n.Columns, " ") + "]"
	}
	if n.Costly() {
		text += "*"
	}

	var children []string
	for _, child := range n.Children {
		children = append(children, outline(child))
	}
	if children != nil {
		text += " {" + strings.Join(children, "; ") + "}"
	}
	return text
}

func (s *server) check(t *testing.T, cases []planCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s.run(t, c.before)
			defer s.run(t, c.after)
			r, err := s.planner(t).Plan(s.statement(c), true)
			if c.failure != "" {
				require.ErrorContains(t, err, c.failure)
				require.NotContains(t, err.Error(), "hush")
				return
			}

			require.NoError(t, err)
			assert.Regexp(t, c.plan, outline(r.Plan.Root))
			assert.Contains(t, r.Plan.Basis, c.basis)
			assert.Regexp(t, c.note, r.Notes)
			assert.Regexp(t, c.gap, r.Gaps)
			var ddl []string
			for _, a := range r.Advice {
				ddl = append(ddl, r.Query.Dialect.Create(a.Index)...)
				assert.Equal(t, c.confirmed, a.Confirmed, "costs %v and %v", a.CostBefore, a.CostAfter)
			}

			if c.confirmed {
				assert.NotRegexp(t, "to confirm", r.Notes)
			}
			if c.advice == "" {
				assert.Empty(t, ddl)
			}

			assert.Regexp(t, c.advice, strings.Join(ddl, " "))
			all := prototext.Format(r.Plan) + fmt.Sprint(r.Notes, ddl)
			all += fmt.Sprint(r.Query.Structure)
			for _, read := range r.Query.Reads {
				all += fmt.Sprint(read.Predicates)
			}

			for _, table := range r.Tables {
				all += fmt.Sprint(*table)
			}
			assert.NotRegexp(t, `hush|73519|example\.com`, all)
		})
	}
}

// everyEngine has the cases whose SQL is portable. scan and lookup match the engine's operators.
func everyEngine(scan, lookup string, hypothetical bool) []planCase {
	index := func(table string, keys ...string) string {
		return `^(SET SESSION [^;]*;)?[^;]*\W` + table + `\W [^(]*\(\W` + strings.Join(keys, `\W, \W`) + `\W\)[^;]*;` +
			`( PREPARE ddl FROM @ddl; EXECUTE ddl; SET SESSION [^;]*;)?$`
	}
	byCustomer := index("orders", "customer_id")
	scans := scan + " on orders"
	cases := []planCase{
		{name: "scan", sql: "SELECT * FROM orders WHERE customer_id = 7 AND note <> 'hush;'", plan: scans + `[^{;]*\*`, advice: byCustomer},
		{name: "existing index", sql: "SELECT * FROM orders o WHERE o.item_id = 7", plan: lookup + " on orders using orders_item"},
		{name: "only the digest", sql: "SELECT * FROM orders WHERE customer_id IN (1, 2)", noSample: true, plan: scans, advice: byCustomer},
		{
			name: "join", sql: "SELECT o.* FROM customers c JOIN orders o ON o.customer_id = c.id WHERE c.email = 'c7@example.com'",
			plan: scans, advice: byCustomer,
		},
		{
			name: "first rows", sql: "SELECT * FROM orders ORDER BY created DESC LIMIT 5",
			plan: scans, advice: index("orders", "created"),
		},
		{
			name: "range", sql: "SELECT * FROM orders WHERE created BETWEEN DATE '2020-02-01' AND DATE '2020-02-02'",
			plan: scans, advice: index("orders", "created"),
		},
		{name: "flag", sql: "SELECT * FROM orders WHERE paid = true", plan: scans},
		{name: "small table", sql: "SELECT * FROM tiny WHERE id = 73519", plan: scan + " on tiny"},
		{name: "ordinals", sql: "SELECT paid, count(*) FROM orders GROUP BY 1 ORDER BY 2", plan: scans},
		{
			name: "update", sql: "UPDATE orders SET note = 'hush' WHERE customer_id = 7",
			plan: `^Update on orders \{.*` + scans, advice: byCustomer,
		},
		{name: "delete", sql: "DELETE FROM orders WHERE item_id = 7", plan: `^Delete on orders \{.*using orders_item`},
		{name: "insert", sql: "INSERT INTO tiny VALUES (73519)", plan: `^Insert on tiny$`},
		{
			name: "insert from a query", sql: "INSERT INTO tiny (id) SELECT id FROM orders WHERE customer_id = 7",
			plan: `^Insert on tiny \{.*` + scans, advice: byCustomer,
		},
		{name: "locking read", sql: "SELECT * FROM orders WHERE item_id = 7 FOR UPDATE", plan: "using orders_item"},
		{name: "DDL", sql: "DROP TABLE orders", failure: "only SELECT"},
		{name: "EXPLAIN ANALYZE", sql: "EXPLAIN ANALYZE DELETE FROM orders", failure: "only SELECT"},
		{name: "two statements", sql: "SELECT 1; DELETE FROM orders", failure: "several statements"},
		{name: "missing table", sql: "SELECT * FROM gone WHERE a = 'hush'", failure: "its tables"},
		{name: "lost ordinal", sql: "SELECT name, count(*) FROM customers GROUP BY 1", noSample: true, failure: "shortened"},
	}
	for i := range cases {
		cases[i].confirmed = hypothetical
	}
	return cases
}

const (
	generic    = agentpb.BasisGeneric
	sampled    = agentpb.BasisSampled
	executed   = agentpb.BasisExecuted
	byCustomer = "SELECT * FROM orders WHERE customer_id = 7"
	noGap      = `^\[\]$`
)

// requireUnchanged checks a real server after it has planned writes.
func (s *server) requireUnchanged(t *testing.T) {
	if s.admin != nil {
		rows, err := s.admin.Ask("SELECT (SELECT count(*) FROM calls), count(*) FROM orders WHERE note <> 'hush'")
		require.NoError(t, err)
		require.Equal(t, reply.Of([]string{"0", "50000"}), rows)
	}
}

func TestPostgreSQL(t *testing.T) {
	s := openServer(t, "postgresql-15", state.PostgreSQL)
	portable := func(hypothetical bool) []planCase {
		cases := everyEngine("Seq Scan", "Scan", hypothetical)
		for i := range cases {
			cases[i].plan = strings.ReplaceAll(cases[i].plan, "on orders using", "on orders.* using") // a bitmap scan has two nodes
		}
		// Its literal becomes a parameter, on which the use of the partial index orders_big could depend.
		cases[0].confirmed = false
		return cases
	}
	own := []planCase{
		{name: "sample", sql: byCustomer, basis: sampled, plan: `^Seq Scan on orders \[customer_id\]\*$`, advice: "customer_id"},
		{
			name: "prepared", sql: "SELECT * FROM orders WHERE $2 IS NULL OR item_id = $1", types: []uint32{23, 25},
			basis: generic, plan: "on orders", advice: ".*",
		},
		{
			name: "typed literals", sql: "SELECT * FROM orders WHERE item_id = 7 AND created < date '2021-01-01' + interval '1' day",
			noSample: true, basis: generic, plan: "orders_item",
		},
		{name: "view", sql: "SELECT * FROM recent WHERE who = 7", plan: "Seq Scan on orders", advice: `\("customer_id"\)`},
		{
			name: "letter case", sql: `SELECT * FROM customers WHERE UPPER("customers"."name"::text) = UPPER('hush')`,
			plan: "Seq Scan on customers", advice: `\(upper\("name"\)\)`,
		},
		{
			name: "alternatives", sql: "SELECT * FROM orders WHERE item_id = 7 OR customer_id = 7",
			plan: "Seq Scan on orders", advice: `^[^;]*\("customer_id"\);$`,
		},
		{
			name:   "names on another search path",
			sql:    `SELECT * FROM "账户 ""x""" WHERE "客户<b>" = 73519`,
			plan:   `Seq Scan on 账户 "x" \[客户<b>\]`,
			advice: `^CREATE INDEX CONCURRENTLY IF NOT EXISTS "账户_x_客户_b_\w+_idx" ON "银行"."账户 ""x""" \("客户<b>"\);$`,
		},
		{
			name: "partitions", sql: "SELECT * FROM events WHERE kind = $1 AND day < $2", basis: generic,
			plan: "events_a.*events_b", note: "not confirmed",
			advice: `ON ONLY "public"."events" \("kind".*"events_a" \("kind".*ATTACH.*"events_b" \("kind".*ATTACH`,
		},
		{name: "jsonb operator", sql: "SELECT * FROM orders WHERE item_id = 7 AND doc ? 'hush'", basis: sampled, plan: "orders_item"},
		{
			name: "cursor", sql: `DECLARE "c" NO SCROLL CURSOR WITH HOLD FOR SELECT * FROM orders WHERE id = 1`, plan: "orders_pkey",
		},
		{name: "volatile function", sql: "SELECT * FROM tiny WHERE id = count_call()", plan: "Seq Scan on tiny"},
		{name: "function that lies", sql: "SELECT * FROM tiny WHERE id = claims_immutable()", failure: "would write"},
		{name: "DDL lock", sql: byCustomer, before: "BEGIN; LOCK TABLE orders", after: "ROLLBACK", failure: "is locked"},
		{
			name: "open write", sql: byCustomer, before: "BEGIN; UPDATE orders SET item_id = 0 WHERE customer_id = 7",
			after: "ROLLBACK", plan: "Seq Scan", advice: "customer_id",
		},
	}
	for i := range own {
		own[i].confirmed = own[i].name != "letter case" && // an expression has no statistics until its index exists
			own[i].name != "partitions" // a call reads fewer than the generic plan
	}

	t.Run("without HypoPG", func(t *testing.T) { s.check(t, portable(false)) })
	s.run(t, "CREATE EXTENSION hypopg")
	s.run(t, `GRANT USAGE ON SCHEMA "银行" TO mooring_planner; GRANT SELECT ON ALL TABLES IN SCHEMA "银行" TO mooring_planner`)
	t.Run("function that reads a table", func(t *testing.T) {
		const sql = "SELECT * FROM tiny WHERE id = length(table_to_xml('orders', true, true, '')::text)"
		s.check(t, []planCase{{name: "rejected", sql: sql, failure: `could run "table_to_xml"`}})
	})
	t.Run("helper", func(t *testing.T) { s.check(t, append(portable(true), own...)) })
	t.Run("write inside WITH", func(t *testing.T) {
		const sql = "WITH i AS (INSERT INTO tiny VALUES (1) RETURNING id) DELETE FROM orders WHERE id IN (SELECT id FROM i)"
		s.check(t, []planCase{
			{
				name: "as a query", sql: "WITH d AS (DELETE FROM orders WHERE id = 7 RETURNING id) INSERT INTO tiny SELECT id FROM d",
				plan: "^Insert on tiny.*orders_pkey",
			},
			{
				name:    "denied",
				sql:     sql,
				failure: `needs INSERT, UPDATE and DELETE for mooring_planner on the tables that it writes in database "shop"`,
			},
			{
				name:   "granted",
				sql:    sql,
				before: "GRANT INSERT, DELETE ON orders, tiny TO mooring_planner",
				plan:   "^Delete on orders.*Insert on tiny",
			},
		})
	})
	t.Run("values", func(t *testing.T) { checkValuesOnPostgreSQL(t, s) })
	t.Run("budget", func(t *testing.T) { checkBudget(t, s) })
	t.Run("tenants", func(t *testing.T) { checkTenantsOnPostgreSQL(t, s) })
	t.Run("privileges", func(t *testing.T) {
		const calls = "SELECT * FROM tiny WHERE id = count_call()"
		s.check(t, []planCase{
			{
				name: "untrusted function", before: "CREATE ROLE analyst; ALTER FUNCTION count_call OWNER TO analyst", sql: calls,
				failure: `"function public.count_call()" of the untrusted role "analyst"`,
			},
			{name: "trusted function", before: "GRANT mooring_trusted TO analyst", sql: calls, plan: "Seq Scan on tiny"},
			{
				name: "superuser", before: "ALTER ROLE mooring_planner SUPERUSER", after: "ALTER ROLE mooring_planner NOSUPERUSER",
				sql: byCustomer, failure: "attributes or roles",
			},
			{
				name: "schema of a user", before: "ALTER SCHEMA mooring OWNER TO analyst", after: "ALTER SCHEMA mooring OWNER TO postgres",
				sql: byCustomer, failure: "deploy/probes/plans",
			},
			{
				name: "earlier function", sql: byCustomer, failure: "deploy/probes/plans",
				before: `DROP FUNCTION mooring.explain; GRANT pg_read_all_data TO mooring;
CREATE FUNCTION mooring.explain(text, text, text[]) RETURNS json LANGUAGE sql SECURITY DEFINER AS 'SELECT NULL::json';
ALTER FUNCTION mooring.explain OWNER TO mooring_planner`,
			},
		})
	})
	s.requireUnchanged(t)
}

func checkValuesOnPostgreSQL(t *testing.T, s *server) {
	const byPhase = "SELECT id FROM jobs WHERE phase = $1"
	s.run(t, `CREATE TABLE jobs AS SELECT i AS id, (i % 5000 = 0)::int AS phase, i % 900 AS queue, i AS order_id FROM generate_series(1, 50000) i;
ALTER TABLE jobs ADD FOREIGN KEY (order_id) REFERENCES orders; CREATE INDEX jobs_first ON jobs (id) WHERE queue = 0; ANALYZE jobs`)
	s.check(t, []planCase{
		{name: "rare literal", sql: "SELECT id FROM jobs WHERE phase = 1", advice: `\("phase"\)`, confirmed: true, gap: noGap},
		{name: "common literal", sql: "SELECT id FROM jobs WHERE phase = 0", note: "matches about 99%", gap: noGap},
		{name: "unknown value", sql: byPhase, gap: "does not see the values"},
		{name: "calls with few rows", sql: byPhase, usage: indexadvice.Usage{Rows: new(10.0)}, advice: `\("phase"\)`},
		{name: "calls with many rows", sql: byPhase, usage: indexadvice.Usage{Rows: new(49990.0)}, note: "in many rows", gap: noGap},
		{
			name: "partial index", sql: "SELECT id FROM jobs WHERE queue = $1", gap: "partial index jobs_first",
			before: "SELECT id FROM jobs WHERE queue = 0; SELECT pg_stat_force_next_flush()",
		},
		{name: "long values", sql: "SELECT id FROM orders WHERE note = 'hushed'", advice: `USING hash \("note"\)`, confirmed: true},
		{name: "order of long values", sql: "SELECT id FROM orders ORDER BY note LIMIT 1", gap: "too long values"},
		{name: "other type", sql: "SELECT id FROM orders WHERE customer_id = 73519.5", gap: "another type"},
		{name: "expression", sql: "SELECT id FROM orders WHERE doc ->> 'kind' = 'hush'", gap: "orders.doc.*expression"},
		{name: "foreign key", sql: "DELETE FROM orders WHERE id = 7", advice: `"jobs" \("order_id"\)`, note: "foreign key"},
		{
			name:   "referenced key",
			sql:    "UPDATE orders SET ID = -id WHERE id IN (5, -5)",
			advice: `"jobs" \("order_id"\)`,
			note:   "key changes",
		},
		{name: "other column", sql: "UPDATE orders SET note = 'hush' WHERE id = 7"},
		{
			name: "cascading key", sql: "UPDATE holder SET id = -id WHERE id = 5", advice: `^[^;]*"swipe" \("card"\);$`,
			before: `CREATE TABLE holder (id int PRIMARY KEY); CREATE TABLE card (id int PRIMARY KEY REFERENCES holder ON UPDATE CASCADE);
INSERT INTO holder SELECT generate_series(1, 5000); INSERT INTO card TABLE holder; CREATE TABLE swipe (card int REFERENCES card);
INSERT INTO swipe SELECT 1 + n % 5000 FROM generate_series(1, 20000) n; ANALYZE holder, card, swipe`,
			after: "DROP TABLE swipe, card, holder",
		},
		{
			name: "row security", before: "ALTER TABLE jobs ENABLE ROW LEVEL SECURITY", sql: "SELECT id FROM jobs WHERE order_id = 7",
			advice: `\("order_id"\)`, gap: "row security",
		},
	})
	s.run(t, "DROP TABLE jobs")
}

func checkTenantsOnPostgreSQL(t *testing.T, s *server) {
	for _, tenant := range []string{"north", "south"} {
		s.run(t,
			fmt.Sprintf(`CREATE SCHEMA %s; CREATE TABLE %[1]s.invoice AS SELECT n id, n %% 20000 payer FROM generate_series(1, 50000) n;
GRANT USAGE ON SCHEMA %[1]s TO mooring_planner; GRANT SELECT ON %[1]s.invoice TO mooring_planner; ANALYZE %[1]s.invoice`, tenant))
	}
	s.run(t, "CREATE INDEX ON north.invoice (payer)")
	defer s.run(t, "DROP SCHEMA north, south CASCADE")

	p := s.planner(t)
	statement := s.statement(planCase{sql: "SELECT id FROM invoice WHERE payer = 7"})
	statement.User = "north"
	north, err := p.Plan(statement, true)
	require.NoError(t, err)
	assert.Empty(t, north.Advice)
	assert.Equal(t, Reach{SessionTables: []string{"invoice"}, Schema: "north", OtherSchemas: []string{"south"}}, north.Reach)

	statement.User = "south"
	statement.Requires = north.SessionTables
	south, err := p.Plan(statement, true)
	require.NoError(t, err)
	require.Len(t, south.Advice, 1)
	assert.Equal(t, "south", south.Advice[0].Table.Schema)

	statement.User = "visitor"
	_, err = p.Plan(statement, true)
	assert.Equal(t, []string{"invoice"}, failureOf(err).Missing)
}

func checkBudget(t *testing.T, s *server) {
	const depth = 200
	nested := "SELECT 1 FROM tiny WHERE id = " + strings.Repeat("(SELECT max(id) FROM tiny WHERE id = ", depth) + "7" +
		strings.Repeat(")", depth)
	s.check(t, []planCase{
		{name: "deep plan", sql: nested, plan: "Further operators"},
		{
			name: "large plan", sql: "SELECT * FROM texts", failure: "the plan is too large: the server's reply",
			before: "CREATE VIEW texts AS SELECT repeat('x', 2000000) FROM tiny",
		},
		{
			name: "locks", sql: "SELECT * FROM parts WHERE id = $1", failure: "more than 512 tables, partitions and indexes",
			before: `CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);
DO $$ BEGIN FOR i IN 1..300 LOOP EXECUTE format('CREATE TABLE part%s PARTITION OF parts FOR VALUES IN (%1$s)', i); END LOOP; END $$`,
		},
		{name: "one partition", sql: "SELECT * FROM part7 WHERE id = $1", plan: "on part7"},
	})

	s.allowance = allowance{memory: 2 * relationBytes}
	s.check(t, []planCase{{name: "memory", sql: byCustomer, failure: "share of the server's memory"}})
	s.allowance = allowance{memory: 20 << 20}
	s.check(t, []planCase{
		{name: "memory for subqueries", sql: nested, failure: "its subqueries would exceed"},
		{name: "memory for each use", sql: strings.Repeat("SELECT id FROM orders UNION ", 600) + "SELECT 1", failure: "more than 4 tables"},
	})
	s.allowance = allowance{spent: true}
	s.check(t, []planCase{{name: "trials", sql: byCustomer, advice: "customer_id", note: "cannot be confirmed: its trials would exceed"}})
	s.allowance = allowance{}
}

var mysqlFamily = []planCase{
	{name: "prepared", sql: "SELECT * FROM orders WHERE item_id = ? LIMIT ?, ?", plan: "using orders_item"},
	{name: "prepared unique key", sql: "SELECT * FROM customers WHERE email = ?", basis: generic, plan: "customers using email"},
	{name: "prepared range", sql: "SELECT * FROM orders WHERE item_id >= ? AND item_id < ?", plan: "using orders_item"},
	{name: "prepared lower bound", sql: "SELECT note FROM orders WHERE id > ?", plan: "(?i)range ?scan on orders"},
	{name: "deleted row", sql: "SELECT * FROM customers WHERE email = 'hush'", plan: "customers using email"},
	{name: "quotes in a literal", sql: `SELECT * FROM tiny WHERE concat(id) = 'hush"\\\'` + "\n" + `note'`, plan: "on tiny"},
	{name: "lock function", sql: "SELECT * FROM orders WHERE id = GET_LOCK('hush', 9)", failure: "side effects"},
	{
		name: "subquery", sql: "SELECT * FROM orders WHERE item_id = (SELECT max(length(note)) FROM orders o2)",
		plan: "on orders.*on orders",
	},
}

func checkMySQL(t *testing.T, s *server) {
	s.check(t, everyEngine("Full table scan", "Index lookup", false))
	s.check(t, mysqlFamily)
	const function = "CREATE FUNCTION count_call() RETURNS int DETERMINISTIC BEGIN INSERT INTO calls VALUES (1); RETURN 1; END"
	if s.admin != nil {
		_, err := s.admin.Ask(function)
		require.NoError(t, err)
	}

	slowView := ""
	if s.engine == state.MySQL {
		slowView = "too long"
	}

	const calls = "SELECT * FROM orders WHERE id = count_call()"
	s.check(t, []planCase{
		{name: "sample", sql: byCustomer, basis: sampled, plan: `^Full table scan on orders \[customer_id\]\*$`, advice: "NOT EXISTS.*" +
			"`orders_customer_id_\\w+_idx` \\(`customer_id`\\), ALGORITHM=INPLACE, LOCK=NONE"},
		{name: "common literal", sql: "SELECT * FROM orders WHERE paid = 1", note: "matches about [45]\\d%", gap: noGap},
		{name: "unknown value", sql: "SELECT * FROM orders WHERE paid = ?", gap: "does not see the values"},
		{name: "unknown pattern", sql: "SELECT * FROM orders WHERE note LIKE ?", gap: "pattern for orders.note"},
		{name: "function of a date", sql: "SELECT * FROM orders WHERE date(created) = ?", plan: "scan on orders", gap: "function"},
		{
			name: "alias in a view", before: "CREATE VIEW named AS SELECT o.id, o.customer_id AS who FROM orders o",
			sql: "SELECT * FROM named WHERE who = 7", plan: "scan on orders", advice: "`customer_id`",
		},
		{
			name: "long column", before: "ALTER TABLE customers MODIFY name varchar(4000)",
			sql: "SELECT * FROM customers WHERE name = 'hush'", advice: "`name`\\(191\\)",
		},
		{name: "view", sql: "SELECT * FROM recent WHERE who = 7", plan: "scan on orders", advice: "`customer_id`"},
		{name: "text", sql: "SELECT * FROM orders WHERE note = 'hush'", plan: "scan on orders", advice: "`note`\\(191\\)"},
		{
			name: "names", sql: "SELECT * FROM `账户 ``x``` a WHERE a.`客户<b>` = 73519",
			plan: "on 账户 `x` \\[客户<b>\\]", advice: "`shop`.`账户 ``x``` (WAIT 2 )?ADD INDEX .* \\(`客户<b>`\\)",
		},
		{
			name: "index that the types defeat", sql: "SELECT * FROM customers WHERE email = 73519",
			plan: "Full table scan", gap: "customers.email is compared as another type",
		},
		{name: "function without a grant", sql: calls, failure: "would write"},
		{name: "function", sql: calls, before: "GRANT EXECUTE ON shop.* TO mooring@localhost", failure: "stored function"},
		{
			name: "function in a view", before: "CREATE VIEW calling AS " + calls, sql: "SELECT * FROM calling",
			failure: "stored function", after: "REVOKE EXECUTE ON shop.* FROM mooring@localhost",
		},
		{name: "function in a view without a grant", sql: "SELECT * FROM calling", failure: "would write"},
		{
			name: "superuser", sql: byCustomer, failure: "has SUPER",
			before: "GRANT SUPER ON *.* TO mooring@localhost", after: "REVOKE SUPER ON *.* FROM mooring@localhost",
		},
		{
			name: "slow subquery in a view", sql: "SELECT /*+ MAX_EXECUTION_TIME(60000) */ * FROM slow", failure: slowView, advice: ".*",
			before: "CREATE VIEW slow AS SELECT * FROM tiny WHERE 5 < (SELECT count(*) FROM orders a, orders b WHERE a.note < b.note)",
		},
		{name: "DDL lock", sql: byCustomer, before: "LOCK TABLES orders WRITE", after: "UNLOCK TABLES", failure: "is locked"},
	})
	for name, sql := range map[string]string{
		"compared":         "SELECT * FROM orders WHERE id = (SELECT max(length(note)) FROM orders o2)",
		"constant":         "SELECT * FROM tiny WHERE 5 < 1 + (SELECT count(*) FROM orders o2 WHERE note = 'hush')",
		"on the left":      "SELECT * FROM tiny WHERE ((SELECT count(*) FROM orders o2 WHERE note = 'hush') > 5)",
		"aggregate":        "SELECT * FROM (SELECT max(length(note)) m FROM orders o2) d JOIN customers ON id = m",
		"first row":        "WITH d AS (SELECT * FROM orders o2 ORDER BY note LIMIT 1) SELECT * FROM d",
		"nested aggregate": "SELECT * FROM (SELECT COALESCE(STD(length(note)), 0) m FROM orders o2) d",
		"EXISTS below OR":  "SELECT * FROM tiny WHERE id = 1 OR EXISTS (SELECT 1 FROM orders o2 WHERE note = 'hush')",
		"NOT EXISTS":       "SELECT * FROM tiny WHERE NOT EXISTS (SELECT 1 FROM orders o2 WHERE note = 'hush')",
		"grouped EXISTS":   "SELECT * FROM tiny WHERE EXISTS (SELECT 1 FROM orders o2 GROUP BY note HAVING count(*) > 1)",
		"constant IN":      "SELECT * FROM tiny WHERE id = 1 OR 'hush' IN (SELECT note FROM orders o2)",
		"constant ALL":     "SELECT * FROM tiny WHERE 5 > ALL (SELECT length(note) FROM orders o2)",
		"in an update":     "UPDATE tiny SET id = (SELECT max(length(note)) FROM orders o2)",
	} {
		before := s.rowsScanned(t)
		s.check(t, []planCase{{name: "subquery " + name, sql: sql, plan: "Full table scan on orders", advice: ".*"}})
		assert.Less(t, s.rowsScanned(t)-before, 10000, "the server has run the subquery %s", name)
	}
	s.requireUnchanged(t)
}

func (s *server) rowsScanned(t *testing.T) (n int) {
	if s.admin != nil {
		status, err := reply.QueryRow[[]string](s.admin, "SHOW GLOBAL STATUS LIKE 'Handler_read_rnd_next'")
		require.NoError(t, err)
		n, err = strconv.Atoi(status[1])
		require.NoError(t, err)
	}
	return n
}

func TestMySQL(t *testing.T)   { checkMySQL(t, openServer(t, "mysql-8.4", state.MySQL)) }
func TestMariaDB(t *testing.T) { checkMySQL(t, openServer(t, "mariadb-10.11", state.MariaDB)) }
