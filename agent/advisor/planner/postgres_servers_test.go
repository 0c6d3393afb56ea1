//go:build servers

package planner

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func postgresTable(name, columns string) string {
	return fmt.Sprintf("CREATE TABLE %s AS SELECT n::bigint AS id, %s, md5(n::text) AS pad FROM SERIES; "+
		"ALTER TABLE %[1]s ADD PRIMARY KEY (id);", name, columns)
}

// partitionedByDay spreads 720 days over some partitions.
func partitionedByDay(name string, parts int) string {
	script := "CREATE TABLE " + name + " (account int, booked date, amount int) PARTITION BY RANGE (booked);"
	for i := range parts {
		script += fmt.Sprintf("CREATE TABLE %s_p%d PARTITION OF %[1]s FOR VALUES FROM (date '2025-01-01' + %[3]d) TO (date '2025-01-01' + %d);",
			name, i, i*720/parts, (i+1)*720/parts)
	}
	return script + "INSERT INTO " + name + " SELECT n % 4999, date '2025-01-01' + n % 720, n FROM generate_series(1, 300000) n;"
}

const minutes = "timestamptz '2026-01-01 00:00+00' + n * interval '1 minute'"

// postgresHardCases are the benchmark of docs/development/benchmarks.md.
var postgresHardCases = []hardCase{
	{
		name: "inbox",
		setup: postgresTable("inbox", "CASE WHEN n < 3000 THEN 7 ELSE 8 + n % 20 END AS owner, 'k' || n % 5 AS kind, n AS ref") +
			"CREATE INDEX ON inbox (owner, ref, kind)",
		query: "SELECT id FROM inbox WHERE owner = {7} AND kind IN ('k0', 'k1', 'k2') ORDER BY id DESC LIMIT {20}",
	},
	{
		name:  "copies",
		setup: postgresTable("copies", "n % 4 AS author, n * 7 % 50000 AS origin") + "CREATE INDEX ON copies (author)",
		query: "SELECT origin FROM copies WHERE origin IN ({7}, {14}, {35}) AND author = {1} ORDER BY id DESC",
	},
	{
		name: "locals",
		setup: postgresTable("locals", "CASE WHEN n % 2000 > 0 THEN 'h' || n % 300 END AS host") +
			postgresTable("posts", "n % 50 AS count"),
		query: "SELECT sum(p.count) FROM locals l JOIN posts p USING (id) WHERE l.host IS NULL",
	},
	{
		name: "cascade",
		setup: postgresTable("job", "0 AS x") + postgresTable("attempt", "1000::bigint + n % 50000 AS job") +
			"ALTER TABLE attempt ADD FOREIGN KEY (job) REFERENCES job ON DELETE CASCADE",
		query: "DELETE FROM job WHERE id = (SELECT min(id) FROM job WHERE id > {5})",
	},
	{
		name: "attribute",
		setup: postgresTable("attribute", "('a' || n % 3)::varchar(255) AS name, ('V' || n)::varchar(255) AS value") +
			"CREATE INDEX ON attribute (name, value)",
		query: "SELECT id FROM attribute WHERE name = {'a1'} AND lower(value) = {'v4'}",
	},
	{
		name:  "latest",
		setup: postgresTable("latest", "n / 3000 AS task") + "CREATE INDEX ON latest (task)",
		query: "SELECT pad FROM latest WHERE task = {2} ORDER BY id DESC LIMIT 1",
	},
	{
		name:  "recent",
		setup: postgresTable("history", "'s' || n % 3 AS state, "+minutes+" AS changed"),
		query: "SELECT id FROM history WHERE state IN ('s0', 's1') AND changed > {'2026-02-11 15:00+00'} ORDER BY changed DESC",
	},
	{
		name:  "chain",
		setup: postgresTable("chain", "n AS node, CASE WHEN n % 10 > 0 THEN n - 1 END AS previous"),
		query: "WITH RECURSIVE up (node) AS (SELECT {4005}::int UNION ALL SELECT c.previous FROM chain c, up WHERE c.node = up.node) " +
			"SELECT count(*) FROM up",
	},
	{
		name:  "purge",
		setup: postgresTable("purge", "n % 3000 AS device, n AS position"),
		query: "DELETE FROM purge WHERE ctid IN (SELECT ctid FROM purge WHERE device = {17} AND position <= {50} LIMIT 100)",
	},
	{
		name:  "either",
		setup: postgresTable("either", "n % 9973 AS payer, n * 3 % 9973 AS payee"),
		query: "SELECT id FROM either WHERE payer = {5} OR payee = {5}",
	},
	{
		name: "enum",
		setup: "CREATE TYPE phase AS ENUM ('new', 'done');" +
			postgresTable("task", "(CASE WHEN n % 6000 = 0 THEN 'new' ELSE 'done' END)::phase AS phase"),
		query: "SELECT id FROM task WHERE phase = {'new'}",
	},
	{name: "optout", setup: postgresTable("optout", "n % 20000 > 0 AS tracked"), query: "SELECT id FROM optout WHERE tracked = {false}"},
	{
		name:  "uuid",
		setup: postgresTable("tokens", "md5(n::text)::uuid AS token"),
		query: "SELECT id FROM tokens WHERE token = {'c4ca4238a0b923820dcc509a6f75849b'}",
	},
	{name: "array", query: "SELECT id FROM either WHERE payer = ANY ({'{3,4,5}'})"},
	{
		name:  "view",
		setup: "CREATE VIEW outgoing AS SELECT e.id, e.payer AS who, l.task FROM either e JOIN latest l USING (id)",
		query: "SELECT task FROM outgoing WHERE who = {5}",
	},
	{
		name:  "cte",
		query: "WITH mine AS MATERIALIZED (SELECT id FROM either WHERE payee = {9}) SELECT count(*) FROM mine JOIN latest USING (id)",
	},
	{
		name:  "prefix",
		setup: postgresTable("prefix", `md5(n::text) COLLATE "en-x-icu" AS iban`),
		query: "SELECT id FROM prefix WHERE iban LIKE {'c4ca%'}",
	},
	{
		name:  "keyset",
		query: "SELECT id FROM history WHERE (changed, id) < ({'2026-02-01 00:00+00'}, {9}) ORDER BY changed DESC, id DESC LIMIT 20",
	},
	{name: "nulls", query: "SELECT id FROM history ORDER BY changed DESC NULLS LAST LIMIT {20}"},
	{name: "newest", query: "SELECT max(changed) FROM history WHERE state = {'s1'}"},
	{name: "optional", query: "SELECT id FROM either WHERE ({5}::int IS NULL OR payer = {5}) AND ({NULL}::int IS NULL OR payee = {NULL})"},
	{
		name:  "queue",
		setup: postgresTable("queue", "CASE WHEN n % 300 = 0 THEN 'ready' ELSE 'done' END AS state, n % 7 AS rank, "+minutes+" AS due"),
		query: "SELECT id FROM queue WHERE state = {'ready'} AND due <= now() ORDER BY rank DESC, due LIMIT 1 FOR UPDATE SKIP LOCKED",
	},
	{
		name: "claim",
		query: "WITH next AS (UPDATE queue SET rank = rank WHERE id = (SELECT id FROM queue WHERE state = {'ready'} ORDER BY due LIMIT 1) " +
			"RETURNING id) SELECT id FROM next",
	},
	{name: "exists", query: "SELECT l.id FROM latest l WHERE l.id = {50000} AND NOT EXISTS (SELECT FROM either e WHERE e.payee = l.id)"},
	{
		name:  "monthly",
		setup: partitionedByDay("monthly", 12),
		query: "SELECT sum(amount) FROM monthly WHERE account = {5} AND booked >= {'2026-05-01'} AND booked < {'2026-12-01'}",
	},
	{name: "weekly", setup: partitionedByDay("weekly", 80), query: "SELECT sum(amount) FROM weekly WHERE account = {5}"},
	{
		name: "tenant",
		setup: "CREATE SCHEMA acme; CREATE SCHEMA zenith; CREATE TABLE acme.invoice (id bigint PRIMARY KEY, buyer int, pad text);" +
			postgresTable("zenith.invoice", "n % 9000 AS buyer"),
		query:  "SELECT id FROM invoice WHERE buyer = {5}",
		schema: "zenith",
	},
	{
		name: "row security",
		setup: postgresTable("secured", "n % 2 AS tenant, n % 9000 AS buyer") + "ALTER TABLE secured ENABLE ROW LEVEL SECURITY;" +
			"CREATE ROLE app; CREATE POLICY own ON secured TO app USING (tenant = current_setting('app.tenant')::int)",
		query: "SELECT id FROM secured WHERE buyer = {5}",
	},
	{name: "long text", setup: postgresTable("custom", "'v' || n AS value"), query: "SELECT id FROM custom WHERE value = {'v5'}"},
	{
		name: "served",
		setup: postgresTable("served", "CASE WHEN n % 6000 = 0 THEN 'open' ELSE 'x' || n % 900 END AS state") +
			"CREATE INDEX ON served (id) WHERE state = 'open'",
		query:   "SELECT id FROM served WHERE state = {'open'}",
		noIndex: true,
	},
	{
		name:    "common",
		setup:   postgresTable("common", "CASE WHEN n % 20 = 0 THEN 'c' || n % 700 ELSE 'EUR' END AS currency, n AS amount"),
		query:   "SELECT sum(amount) FROM common WHERE currency = {'EUR'}",
		noIndex: true,
	},
	{name: "decimal", query: "SELECT pad FROM latest WHERE id = {5}::numeric", noIndex: true, reason: "type"},
	{name: "day", query: "SELECT count(*) FROM history WHERE (changed AT TIME ZONE 'UTC')::date = {'2026-01-05'}"},
	{
		name:  "field",
		setup: postgresTable("document", "jsonb_build_object('ref', 'r' || n, 'kind', n % 5) AS body"),
		query: "SELECT id FROM document WHERE body ->> 'ref' = {'r5'}",
	},
	{name: "contains", query: `SELECT id FROM document WHERE body @> {'{"ref": "r5"}'}`},
	{name: "substring", query: "SELECT id FROM prefix WHERE pad LIKE {'%a4238%'}"},
	{name: "unequal", query: "SELECT id FROM queue WHERE state <> 'done'"},
}

// postgresFurtherCases vary the types, the limits and the selectivity of the benchmark.
var postgresFurtherCases = []hardCase{
	{
		name: "wide keys",
		setup: postgresTable("wide", "('a' || n % 900)::varchar(400) AS a, ('b' || n % 700)::varchar(400) AS b, "+
			"('c' || n)::varchar(2000) AS c, ('d' || n)::char(12) AS d, sha256(n::text::bytea) AS e"),
		query: "SELECT id FROM wide WHERE a = {'a5'} AND b = {'b5'}",
	},
	{name: "long varchar", query: "SELECT id FROM wide WHERE c IN ({'c5'}, {'c6'})"},
	{name: "prefix of char", query: "SELECT id FROM wide WHERE d LIKE 'd1234%'"},
	{name: "bytes", query: `SELECT id FROM wide WHERE e = {'\x00'}`},
	{name: "letter case", query: "SELECT id FROM custom WHERE lower(value) = lower({'V5'})"},
	{name: "ignored case", query: "SELECT id FROM prefix WHERE pad ILIKE {'%A4238%'}"},
	{name: "join of texts", query: "SELECT c.id FROM latest l JOIN custom c ON c.pad = l.pad WHERE l.id = {5}"},
	{name: "bare flag", query: "SELECT count(*) FROM optout WHERE NOT tracked"},
	{name: "common flag", query: "SELECT pad FROM optout WHERE tracked = {true}", noIndex: true},
	{name: "common limit", query: "SELECT pad FROM common WHERE currency = {'EUR'} LIMIT 10", noIndex: true},
	{name: "rare limit", query: "SELECT pad FROM task WHERE phase = {'new'} LIMIT 10"},
	{name: "newest of most", query: "SELECT pad FROM common WHERE currency = {'EUR'} ORDER BY id DESC LIMIT 10", noIndex: true},
	{name: "wide range", query: "SELECT pad FROM history WHERE changed > {'2026-01-02'}", noIndex: true},
	{name: "half of an OR", query: "SELECT id FROM either WHERE payer = {5} OR payee % 1000 = {5}", noIndex: true, reason: "expression"},
	{name: "number as text", query: "SELECT id FROM either WHERE payer::text = {'5'}", noIndex: true, reason: "type"},
	{
		name:  "not null",
		setup: postgresTable("sparse", "CASE WHEN n % 5000 = 0 THEN now() END AS deleted, ARRAY[n, n + 1] AS tags"),
		query: "SELECT id FROM sparse WHERE deleted IS NOT NULL",
	},
	{name: "array element", query: "SELECT id FROM sparse WHERE tags @> {'{5}'}"},
	{
		name:    "OR of two tables",
		query:   "SELECT e.id FROM either e JOIN latest l USING (id) WHERE e.payer = {5} OR l.task = {99}",
		noIndex: true,
		reason:  "UNION",
	},
	{name: "catalog", query: "SELECT attname FROM pg_attribute WHERE atttypmod = {404}", noIndex: true},
	{
		name:    "type without an order",
		setup:   postgresTable("versions", "n::text::xid AS writer"),
		query:   "SELECT id FROM versions WHERE writer = {'5'}",
		noIndex: true,
	},
	{
		name:  "grouped range",
		query: "SELECT state, count(*) FROM history WHERE changed BETWEEN {'2026-01-05'} AND {'2026-01-06'} GROUP BY 1",
	},
	{name: "anti-join", query: "SELECT l.id FROM latest l LEFT JOIN either e ON e.payee = l.id WHERE l.id IN ({5}, {6}) AND e.id IS NULL"},
	{name: "lateral",
		query: "SELECT * FROM latest l, LATERAL (SELECT id FROM purge WHERE device = l.id ORDER BY position DESC LIMIT 1) p " +
			"WHERE l.id < 20"},
	{name: "update from", query: "UPDATE latest l SET task = 0 FROM either e WHERE e.id = l.id AND e.payer = {5}"},
	{name: "exists alone", query: "SELECT EXISTS (SELECT 1 FROM either WHERE payee = {99999})"},
	{name: "page", query: "SELECT * FROM queue WHERE rank = {3} ORDER BY due DESC LIMIT {20} OFFSET {40}"},
	{
		name: "two levels",
		setup: `CREATE TABLE ledger (id int, year int, account int) PARTITION BY LIST (year);
CREATE TABLE ledger_new PARTITION OF ledger FOR VALUES IN (1) PARTITION BY HASH (id);
CREATE TABLE ledger_a PARTITION OF ledger_new FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE ledger_b PARTITION OF ledger_new FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE TABLE acme.ledger_old PARTITION OF ledger DEFAULT;
INSERT INTO ledger SELECT n, least(1, n % 9), n % 4999 FROM SERIES; CREATE INDEX ON acme.ledger_old (account)`,
		query: "SELECT id FROM ledger WHERE account = {5}",
	},
}

func TestAdviceOnPostgreSQL(t *testing.T) {
	j := newJudge(t, state.PostgreSQL)
	j.exec("CREATE EXTENSION pg_trgm")
	j.create("generate_series(1, 60000) n", slices.Concat(postgresHardCases, postgresFurtherCases))
	j.exec("GRANT USAGE ON SCHEMA acme, zenith TO mooring_planner; GRANT SELECT ON ALL TABLES IN SCHEMA acme, zenith TO mooring_planner")
	j.exec("VACUUM ANALYZE")

	further := len(postgresFurtherCases)
	j.score("without HypoPG", postgresHardCases, 32, 30)
	j.score("further cases without HypoPG", postgresFurtherCases, further, further)

	j.exec("CREATE EXTENSION hypopg")
	j.score("with HypoPG", postgresHardCases, 32, 30)
	j.score("further cases with HypoPG", postgresFurtherCases, further, further)
}
