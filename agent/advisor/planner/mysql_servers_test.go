//go:build servers

package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func mysqlTable(name, columns, values, options string) string {
	return fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, pad char(32), %s) %s; "+
		"INSERT INTO %[1]s SELECT n, md5(n), %[4]s FROM SERIES; ANALYZE TABLE %[1]s;", name, columns, options, values)
}

// mysqlHardCases are the benchmark of docs/development/benchmarks.md.
var mysqlHardCases = []hardCase{
	{
		name: "feed",
		setup: mysqlTable("feed", "reader int, hidden tinyint(1), made bigint, KEY (reader), KEY (hidden)",
			"n % 5, n % 500 = 0, n * 7 % 40009", ""),
		query: "SELECT pad FROM feed WHERE reader = {1} AND hidden = {0} ORDER BY made DESC LIMIT 20",
	},
	{name: "count", query: "SELECT count(*) FROM feed WHERE reader = {1} AND hidden = {0}"},
	{
		name: "path",
		setup: mysqlTable("file", "volume int, path varchar(4000), name varchar(250), KEY (volume)",
			"n % 2, concat('docs/', n % 999, '/', n), concat('f', n)", ""),
		query: "SELECT id FROM file WHERE volume = {1} AND path LIKE {'docs/17/%'}",
	},
	{
		name:  "marker",
		query: "SELECT id FROM file WHERE name IN ({'f5'}, {'f7'}) AND (volume = {1} AND (path = {'docs'} OR path LIKE {'docs/%'}))",
	},
	{
		name:  "meta",
		setup: mysqlTable("meta", "label varchar(255), content longtext, KEY (label(191))", "concat('k', n % 4), concat('v', n)", ""),
		query: "SELECT id FROM meta WHERE label = {'k1'} AND content = {'v5'}",
	},
	{
		name: "meta join",
		setup: mysqlTable("post", "kind varchar(20), made int, KEY (kind, made)", "IF(n % 8 = 0, 'post', 'page'), n", "") +
			mysqlTable("postmeta", "post int, label varchar(255), content longtext, KEY (post), KEY (label(191))",
				"n, 'sku', concat('S', n)", ""),
		query: "SELECT p.id FROM post p JOIN postmeta m ON m.post = p.id WHERE m.label = {'sku'} AND m.content = {'S8'} " +
			"AND p.kind = {'post'} ORDER BY p.made DESC LIMIT 10",
	},
	{
		name:  "preload",
		setup: mysqlTable("setting", "preload varchar(20)", "IF(n % 400 = 0, 'yes', 'no')", ""),
		query: "SELECT pad FROM setting WHERE preload = {'yes'}",
	},
	{
		name: "either",
		setup: mysqlTable("either", "payer int, payee int, memo varchar(20), at datetime",
			"n % 9973, n * 3 % 9973, 100000 + n, '2026-01-01' + INTERVAL n MINUTE", ""),
		query: "SELECT pad FROM either WHERE payer = {5} OR payee = {5}",
	},
	{
		name: "enum",
		setup: mysqlTable("job", "phase enum('new', 'done'), state tinyint, currency char(3), amount int",
			"IF(n % 4000 = 0, 'new', 'done'), n % 4000 > 0, IF(n % 20 = 0, 'USD', 'EUR'), n", ""),
		query: "SELECT pad FROM job WHERE phase = {'new'}",
	},
	{name: "state", query: "UPDATE job SET amount = amount WHERE state = {0}"},
	{name: "common", query: "SELECT sum(amount) FROM job WHERE currency = {'EUR'}", noIndex: true},
	{name: "number", query: "SELECT pad FROM either WHERE memo = {100005}", noIndex: true, reason: "type"},
	{name: "substring", query: "SELECT pad FROM either WHERE memo LIKE {'%12345%'}", noIndex: true},
	{name: "range", query: "SELECT pad FROM either WHERE at BETWEEN {'2026-01-03'} AND {'2026-01-03 01:00'}"},
	{name: "join", query: "SELECT e.pad FROM job j JOIN either e ON e.payer = j.amount WHERE j.id IN ({5}, {6})"},
	{
		name:  "view",
		setup: "CREATE VIEW outgoing AS SELECT e.pad, e.payer AS who FROM either e",
		query: "SELECT pad FROM outgoing WHERE who = {5}",
	},
	{name: "cte", query: "WITH mine AS (SELECT id FROM either WHERE payee = {9}) SELECT count(*) FROM mine JOIN job USING (id)"},
	{
		name:  "partitioned",
		setup: mysqlTable("entry", "account int", "n % 4999", "PARTITION BY HASH (id) PARTITIONS 8"),
		query: "SELECT pad FROM entry WHERE account = {5}",
	},
	{
		name: "tenant",
		setup: "CREATE DATABASE shop_a; CREATE DATABASE shop_z; CREATE TABLE shop_a.invoice (id int PRIMARY KEY, pad char(32), buyer int);" +
			mysqlTable("shop_z.invoice", "buyer int", "n % 9000", ""),
		query:  "SELECT pad FROM invoice WHERE buyer = {5}",
		schema: "shop_z",
	},
	{
		name:  "short prefix",
		setup: mysqlTable("link", "url varchar(200), KEY (url(12))", "concat('https://example.com/', n)", ""),
		query: "SELECT pad FROM link WHERE url = {'https://example.com/5'}",
	},
	{name: "day", query: "SELECT count(*) FROM either WHERE date(at) = {'2026-01-05'}", noIndex: true, reason: "function"},
}

// mysqlFurtherCases vary the types, the limits and the selectivity of the benchmark.
var mysqlFurtherCases = []hardCase{
	{
		name: "wide keys",
		setup: mysqlTable("wide", "a varchar(700), b varchar(700), c tinytext, d varbinary(4000), e int",
			"n % 900, n % 700, n, n, IF(n BETWEEN 4000 AND 36000, 0, n)", ""),
		query: "SELECT pad FROM wide WHERE a = {'5'} AND b = {'5'}",
	},
	{name: "tinytext", query: "SELECT pad FROM wide WHERE c = {'5'}"},
	{name: "bytes", query: "SELECT pad FROM wide WHERE d = {'5'}"},
	{name: "common in the middle", query: "SELECT sum(length(pad)) FROM wide WHERE e = {0}", noIndex: true},
	{
		name:  "old row format",
		setup: mysqlTable("old", "a varchar(255)", "n", "ROW_FORMAT = COMPACT"),
		query: "SELECT pad FROM old WHERE a = {'5'}",
	},
	{
		name:    "MyISAM",
		setup:   mysqlTable("isam", "a int", "n", "ENGINE = MyISAM"),
		query:   "SELECT pad FROM isam WHERE a = {5}",
		noIndex: true,
		reason:  "convert the table",
	},
	{name: "mixed order", query: "SELECT pad FROM either ORDER BY payer, payee DESC LIMIT {10}"},
	{name: "appended wildcard", query: "SELECT pad FROM either WHERE memo LIKE concat({'10000'}, '%')"},
	{name: "inequality", query: "SELECT pad FROM setting WHERE preload <> 'no'"},
	{name: "half of an OR", query: "SELECT pad FROM either WHERE payer = {5} OR payee % 1000 = {5}", noIndex: true, reason: "expression"},
	{name: "common limit", query: "SELECT pad FROM job WHERE currency = {'EUR'} LIMIT 10", noIndex: true},
	{name: "newest of most", query: "SELECT pad FROM job WHERE currency = {'EUR'} ORDER BY id DESC LIMIT 10", noIndex: true},
	{name: "oldest of few", query: "SELECT pad FROM job WHERE phase = {'new'} ORDER BY amount LIMIT 5"},
	{
		name:    "join by a common value",
		setup:   "CREATE TABLE currency (code char(3) PRIMARY KEY, name varchar(20) UNIQUE); INSERT INTO currency VALUES ('EUR', 'euro')",
		query:   "SELECT sum(j.amount) FROM currency c JOIN job j ON j.currency = c.code WHERE c.name = {'euro'}",
		noIndex: true,
	},
	{name: "common value and range", query: "SELECT pad FROM job WHERE currency = {'EUR'} AND amount BETWEEN {5} AND {50}"},
	{
		name: "special table",
		setup: mysqlTable("special", "post int, body text, a int, FOREIGN KEY (post) REFERENCES post (id) ON DELETE CASCADE",
			"n, 'word', n", "") +
			"ALTER TABLE special ADD b int AS (a + 1) VIRTUAL; ALTER TABLE special ADD FULLTEXT (body)",
		query: "SELECT pad FROM special WHERE a = {5}",
	},
	{
		name:    "common prefix",
		setup:   mysqlTable("address", "url text", "concat(repeat('x', 200), n)", ""),
		query:   "SELECT pad FROM address WHERE url = {'" + strings.Repeat("x", 200) + "5'}",
		noIndex: true,
	},
	{name: "virtual column", query: "SELECT pad FROM special WHERE b = {5}"},
	{name: "subquery", query: "SELECT pad FROM job WHERE id IN (SELECT id FROM either WHERE payer = {5})"},
	{name: "limited delete", query: "DELETE FROM either WHERE at < {'2026-01-01 00:30'} ORDER BY at LIMIT 100"},
	{name: "rare limit", query: "SELECT pad FROM job WHERE phase = {'new'} LIMIT 10"},
}

func judgeMySQL(t *testing.T, e state.Engine) {
	j := newJudge(t, e)
	j.exec("CREATE TABLE series AS SELECT i AS n FROM numbers WHERE i <= 40000 ORDER BY i")
	j.create("shop.series", slices.Concat(mysqlHardCases, mysqlFurtherCases))
	j.exec("GRANT SELECT ON shop_a.* TO mooring@localhost; GRANT SELECT ON shop_z.* TO mooring@localhost")

	j.score("benchmark", mysqlHardCases, 17, 17)
	j.score("further cases", mysqlFurtherCases, len(mysqlFurtherCases), len(mysqlFurtherCases))
}

func TestAdviceOnMySQL(t *testing.T)   { judgeMySQL(t, state.MySQL) }
func TestAdviceOnMariaDB(t *testing.T) { judgeMySQL(t, state.MariaDB) }
