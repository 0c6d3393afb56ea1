package planner

import (
	"slices"
	"testing"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTiDB(t *testing.T) {
	s := openServer(t, "tidb-8.5", state.TiDB)
	const scan = "TableFullScan on orders"
	// The server keeps these plans, so the statements differ from those that are to be estimated.
	ran := []planCase{
		{
			name: "scan", sql: "SELECT id, note FROM orders WHERE customer_id IN (7, 8) AND note <> 'hush, \"paid\"\t\n'",
			plan:   `\[customer_id note\] \{` + scan + `\*\}`,
			advice: "^CREATE INDEX IF NOT EXISTS `orders_customer_id_ba4a9a_idx` ON `shop`.`orders` \\(`customer_id`\\);$",
		},
		{
			name: "index", sql: "SELECT note FROM orders o WHERE o.item_id = 7",
			plan: `IndexRangeScan on orders using orders_item \[item_id\]`,
		},
		{
			name: "unique key", sql: "SELECT name FROM customers WHERE email = 'c7@example.com'",
			plan: "Point_Get on customers using email",
		},
		{name: "several keys", sql: "SELECT name FROM customers WHERE id IN (1, 2)", plan: "Batch_Point_Get on customers"},
		{
			name: "join", sql: "SELECT o.id FROM customers c JOIN orders o ON o.customer_id = c.id WHERE c.email = 'c7@example.com'",
			plan: "Join.*" + scan, advice: "`customer_id`",
		},
		{
			name: "update", sql: "UPDATE orders SET paid = 0 WHERE customer_id = 73519",
			plan: `^Update on orders \{TableReader.*` + scan, advice: "`customer_id`",
		},
		{name: "count", sql: "SELECT count(*) FROM orders WHERE customer_id = 7 LIMIT 1, 2", plan: scan, advice: "`customer_id`"},
		{
			name: "names", sql: "SELECT id FROM `账户 ``x``` WHERE `客户<b>` = 73519",
			plan: "on 账户 `x`", advice: "`shop`.`账户 ``x``` \\(`客户<b>`\\)",
		},
		{
			name: "subquery",
			sql:  "SELECT id FROM tiny WHERE id IN (SELECT length(note) FROM orders WHERE customer_id = 7) ORDER BY id DESC",
			plan: scan, advice: "`customer_id`",
		},
		{name: "delete", sql: "DELETE FROM orders WHERE item_id = 73519", plan: `^Delete on orders \{.*using orders_item`},
		{name: "locking read", sql: "SELECT id FROM orders WHERE item_id = 7 FOR UPDATE", plan: "using orders_item"},
		{name: "view", sql: "SELECT id FROM recent WHERE who = 7", plan: scan, advice: "`customer_id`"},
		{
			name: "only the digest", sql: "SELECT paid FROM orders WHERE customer_id = 7", noSample: true,
			plan: scan, advice: "`customer_id`",
		},
	}
	for i := range ran {
		ran[i].before = ran[i].sql
		ran[i].basis = executed
	}

	t.Run("without SELECT", func(t *testing.T) {
		s.check(t, ran)
		s.check(t, []planCase{
			{name: "not run", sql: byCustomer, failure: "lacks a privilege"},
			{name: "unconfirmed", sql: ran[0].sql, advice: ran[0].advice, note: "cannot be confirmed.*lacks a privilege"},
		})
	})
	s.run(t, "GRANT SELECT, SHOW VIEW ON shop.* TO mooring@'127.0.0.1'")
	// By default, the server analyzes only the columns that statements had compared before.
	t.Run("without statistics", func(t *testing.T) {
		const common = "SELECT id FROM customers WHERE active = 1"
		s.check(t, []planCase{
			{name: "rare value", sql: ran[0].sql, advice: ran[0].advice, note: "cannot be confirmed.*ALL COLUMNS"},
			{name: "common value", sql: common, before: common, plan: "TableFullScan"},
		})
	})
	s.run(t, "ANALYZE TABLE customers, orders, `账户 ``x``` ALL COLUMNS")
	for i := range ran {
		ran[i].confirmed = true
	}

	t.Run("executed", func(t *testing.T) { s.check(t, ran) })
	t.Run("guessed rows", func(t *testing.T) {
		const list = "SELECT created FROM orders WHERE customer_id IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16)"
		const wide = "SELECT paid FROM orders WHERE created BETWEEN '2020-02-01' AND '2020-05-01'"
		s.check(t, []planCase{
			{name: "long list", sql: list, before: list, plan: scan, advice: "`customer_id`"},
			{name: "wide range", sql: wide, before: wide, plan: scan},
		})
	})
	t.Run("estimated", func(t *testing.T) {
		cases := slices.Concat(everyEngine("TableFullScan", "IndexRangeScan", true), mysqlFamily)
		for i := range cases {
			cases[i].confirmed = cases[i].confirmed && cases[i].name != "range"
		}
		s.check(t, cases)
	})
	s.requireUnchanged(t)
}
