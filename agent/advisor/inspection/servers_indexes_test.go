//go:build servers

package inspection

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// awaitDrops runs an application until the plan drops exactly some indexes.
func (s *server) awaitDrops(application string, want ...string) (drops []indexplan.Drop) {
	s.t.Helper()
	var got []string
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		s.run(s.t, application)
		drops = indexplan.Decide([]indexplan.Member{{Survey: s.inspect().GetIndexes()}}, nil).Drop

		got = nil
		for _, d := range drops {
			got = append(got, d.Name)
		}
		if len(got) == len(want) {
			break
		}
	}
	require.ElementsMatch(s.t, want, got)
	return drops
}

// requireReversible runs each step twice, after which a query for the definitions has its first result again.
func (s *server) requireReversible(drops []indexplan.Drop, definitions string) {
	read := func() [][]string {
		rows, err := reply.Query[[]string](s.admin, definitions)
		require.NoError(s.t, err)
		return rows
	}

	before := read()
	for _, d := range drops {
		assert.Positive(s.t, d.Bytes, d.Name)
		for _, step := range d.Steps() {
			if d.Save != "" && step.Label == "Drop" {
				break
			}

			s.run(s.t, step.Statement)
			s.run(s.t, step.Statement)
			changed := step.Label == "Hide" || step.Label == "Drop"
			assert.Equal(s.t, changed, !assert.ObjectsAreEqual(before, read()), step.Statement)
		}
	}
}

func TestOnPostgresDrops(t *testing.T) {
	s, _ := startPostgres(t)
	s.grant("inspection/postgresql.sql")
	s.track()
	s.set(soon)
	s.run(t, `CREATE SCHEMA "a b"; CREATE TABLE "a b"."x USING y" (id int PRIMARY KEY, a int, b text, c int);
CREATE INDEX busy ON "a b"."x USING y" (a); CREATE INDEX wide ON "a b"."x USING y" (c, b text_pattern_ops DESC) INCLUDE (a) WITH (fillfactor = 70);
CREATE INDEX wider ON "a b"."x USING y" (c, a, id); CREATE INDEX "lo'w" ON "a b"."x USING y" (lower(b)) WHERE c IS NULL;
CREATE INDEX "se'cret" ON "a b"."x USING y" (c) WHERE b = 's3cr3t-value'; CREATE UNIQUE INDEX twin ON "a b"."x USING y" (id);
INSERT INTO "a b"."x USING y" SELECT n, n % 900, n::text, n FROM generate_series(1, 9000) n; ANALYZE;
CREATE TABLE parent (id int NOT NULL); CREATE UNIQUE INDEX referenced ON parent (id);
CREATE TABLE child (id int REFERENCES parent (id)); CREATE INDEX referencing ON child (id); ALTER TABLE parent ADD PRIMARY KEY (id);
CREATE TABLE parts (a int) PARTITION BY HASH (a); CREATE TABLE part PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0);
CREATE INDEX parts1 ON parts (a); CREATE INDEX parts2 ON parts (a)`)

	const application = `SELECT id FROM "a b"."x USING y" WHERE a = 5 AND b || '' <> ''; SELECT pg_stat_force_next_flush()`
	drops := s.awaitDrops(application, "wide", "wider", "lo'w", "se'cret", "twin", "parts2")
	s.requireReversible(drops, "SELECT indexdef FROM pg_indexes WHERE schemaname <> 'pg_catalog' AND tablename <> 'part' ORDER BY 1")
	s.requireNoSecrets()
}

const (
	mysqlIndexes = "CREATE DATABASE shop; CREATE TABLE shop.pay (id int PRIMARY KEY, account int, day int, memo text, blocked int, " +
		"KEY busy (account), KEY blocklist (blocked), KEY `it's` (day DESC, memo(20))); " +
		"INSERT INTO shop.pay VALUES (1, 1, 1, '', 1), (2, 2, 2, '', 2), (3, 3, 3, '', 3); ANALYZE TABLE shop.pay"
	mysqlLookup      = "SELECT memo FROM shop.pay WHERE account = 2"
	mysqlEmptyLookup = "SELECT memo FROM shop.pay WHERE blocked = 99"
	mysqlDefinitions = "SELECT INDEX_NAME, COLUMN_NAME, COLLATION, SUB_PART, HIDDEN FROM information_schema.STATISTICS " +
		"WHERE TABLE_SCHEMA = 'shop' ORDER BY 1, SEQ_IN_INDEX"
)

func TestOnMySQLDrops(t *testing.T) {
	process, err := dbserver.StartMySQL(t.Context(), "8.4", options(t, "", "--performance-schema-instrument=wait/%=OFF"))
	s := newServer(t, state.MySQL, process, err)
	s.loginAsAdmin("root", "", "")
	s.grant("mysql.sql")
	s.grant("inspection/mysql.sql")
	s.track()
	s.set(soon)
	s.run(t, mysqlIndexes)

	requireUnknown := func(reason string) {
		check := checkOf(t, s.inspect(), "unused-indexes")
		require.Equal(t, agentpb.CheckUnknown, check.Result)
		require.Empty(t, check.Items)
		require.Contains(t, check.Summary, reason)
	}
	requireUnknown("does not count")

	s.run(t, "UPDATE performance_schema.setup_instruments SET ENABLED = 'YES' WHERE NAME = 'wait/io/table/sql/handler';"+
		"INSERT INTO performance_schema.setup_objects VALUES ('TABLE', 'shop', '%', 'NO', 'NO')")
	requireUnknown("does not count")

	s.run(t, "DELETE FROM performance_schema.setup_objects WHERE OBJECT_SCHEMA = 'shop'; FLUSH TABLES;"+
		"REVOKE SELECT ON performance_schema.setup_actors FROM mooring@'127.0.0.1'")
	requireUnknown("may not read")

	s.run(t, "GRANT SELECT ON performance_schema.setup_actors TO mooring@'127.0.0.1'")
	drops := s.awaitDrops(mysqlLookup+";"+mysqlEmptyLookup, "it's")
	s.requireReversible(drops, strings.Replace(mysqlDefinitions, "HIDDEN", "IS_VISIBLE", 1))
}

func TestOnMariaDBDrops(t *testing.T) {
	s := startMariaDB(t, "--userstat")
	s.grant("inspection/mariadb.sql")
	s.track()
	s.set(soon)
	s.run(t, mysqlIndexes)

	// The statement probe reports the lookup that the server does not count. It does not see the other one.
	s.mu.Lock()
	s.in.Statements = &state.Statements{Digests: []state.Digest{{
		ID:      "00000000000000aa",
		Text:    "select memo from shop.pay where blocked = ?",
		Batched: 1,
	}}}
	s.mu.Unlock()

	drops := s.awaitDrops(mysqlLookup+";"+mysqlEmptyLookup, "it's")
	s.requireReversible(drops, strings.Replace(mysqlDefinitions, "HIDDEN", "IGNORED", 1))

	s.run(t, "DROP FUNCTION mooring.index_reads")
	check := checkOf(t, s.inspect(), "unused-indexes")
	assert.Equal(t, agentpb.CheckUnknown, check.Result)
	assert.Contains(t, check.Remedy, "mooring.index_reads")
}

func TestOnMongoDBDrops(t *testing.T) {
	process, err := dbserver.StartMongoDB(t.Context(), "8", options(t, ""))
	s := newServer(t, state.MongoDB, process, err)
	require.NoError(t, dbserver.MakeMongoUser(process, "admin", password, "root"))
	s.loginAsAdmin("admin", password, "")
	s.run(t, `{"createUser": "mooring", "pwd": "own secret", "roles": ["clusterMonitor"]}`)
	s.grant("inspection/mongodb.js")
	s.track()
	s.set(soon)
	s.run(t, `{"createIndexes": "t", "indexes": [{"key": {"a": 1}, "name": "busy"}, {"key": {"b": -1, "c": 1}, "name": "idle", "sparse": true}, `+
		`{"key": {"d": 1}, "name": "part", "partialFilterExpression": {"b": "s3cr3t-value"}}], "$db": "shop"}`)

	for _, d := range s.awaitDrops(`{"find": "t", "filter": {"a": 1}, "$db": "shop"}`, "idle", "part") {
		const collection = `db.getSiblingDB("shop").getCollection("t")`
		undo := map[string]string{"idle": `.createIndex({"b": -1, "c": 1}, {"name": "idle", "sparse": true})`, "part": ".getIndexes()"}
		assert.Equal(t, collection+undo[d.Name], d.Undo+d.Save)
		assert.Equal(t, collection+`.hideIndex("`+d.Name+`")`, d.Hide)
		assert.Positive(t, d.Bytes)
	}
	s.requireNoSecrets()
}

// decide returns the names of the drops, and the evidence of the undecided indexes by name.
func (s *server) decide() (drops []string, undecided map[string]string) {
	plan := indexplan.Decide([]indexplan.Member{{Survey: s.inspect().GetIndexes()}}, nil)
	for _, d := range plan.Drop {
		drops = append(drops, d.Name)
	}

	undecided = map[string]string{}
	for _, d := range plan.Undecided {
		undecided[d.Name] += d.Evidence
	}
	return drops, undecided
}

func TestOnPostgresAnExpressionKeepsItsStatistics(t *testing.T) {
	s, _ := startPostgres(t)
	s.grant("inspection/postgresql.sql")
	s.track()
	s.set(soon)
	s.run(t, `CREATE TABLE site (id int PRIMARY KEY, state text, zone text); CREATE INDEX by_state ON site (upper(state));
CREATE INDEX by_zone ON site (zone); INSERT INTO site SELECT n, 'a', 'b' FROM generate_series(1, 1500) n; ANALYZE`)
	s.awaitDrops("SELECT 1", "by_zone")

	_, undecided := s.decide()
	assert.Contains(t, undecided["by_state"], "statistics of its expression")
}

func TestOnMySQLAndMariaDBStoredHintsKeepTheirIndexes(t *testing.T) {
	for _, version := range []string{"5.7", "8.4"} {
		t.Run("MySQL "+version, func(t *testing.T) {
			process, err := dbserver.StartMySQL(t.Context(), version, options(t, ""))
			s := newServer(t, state.MySQL, process, err)
			s.loginAsAdmin("root", "", "")
			s.grant("mysql.sql")
			s.grant("inspection/mysql.sql")
			s.testStoredHints("CREATE EVENT shop.monthly ON SCHEDULE EVERY 1 MONTH DO %s")
		})
	}

	t.Run("MariaDB", func(t *testing.T) {
		s := startMariaDB(t, "--performance-schema=ON")
		s.grant("inspection/mariadb.sql")

		// The server has started without its grant tables, which turns CREATE EVENT off.
		s.testStoredHints("INSERT IGNORE INTO mysql.event (db, name, body_utf8) VALUES ('shop', 'monthly', '%s')")
	})
}

// testStoredHints takes the format of a statement that creates an event.
func (s *server) testStoredHints(event string) {
	s.track()
	s.run(s.t, "CREATE DATABASE shop; CREATE TABLE shop.log (id int PRIMARY KEY, n int);"+
		"CREATE TABLE shop.loan (id int PRIMARY KEY, a int, b int, c int, d int, e int, f int, g int, housekey int, "+
		"KEY `by a` (a), KEY by_b (b), KEY by_c (c), KEY by_d (d), KEY by_e (e), KEY fth_index (f), KEY unnamed (g), "+
		"KEY a2 (a, g), KEY b2 (b, g), KEY c2 (c, g), KEY d2 (d, g), KEY e2 (e, g), KEY f2 (f, g), KEY g2 (g, a));"+
		"CREATE PROCEDURE shop.owed() SELECT 's3cr3t-value' FROM shop.loan FORCE\n\tINDEX (`by a`) JOIN shop.loan l USE KEY FOR JOIN (g2, FTH);"+
		"CREATE FUNCTION shop.total() RETURNS int READS SQL DATA RETURN (SELECT COUNT(*) FROM shop.loan IGNORE INDEX (by_b));"+
		"CREATE VIEW shop.late AS SELECT id FROM shop.loan FORCE INDEX (by_c);"+
		"CREATE TRIGGER shop.counted BEFORE INSERT ON shop.log FOR EACH ROW SET NEW.n = (SELECT MAX(d) FROM shop.loan USE INDEX (by_d));"+
		fmt.Sprintf(event, "DO (SELECT MAX(e) FROM shop.loan FORCE KEY (by_e))")+";"+
		"CREATE PROCEDURE shop.harmless() SELECT housekey FROM shop.loan WHERE (a = 's3cr3t-value')")

	drops, _ := s.decide()
	assert.Equal(s.t, []string{"unnamed"}, drops)

	s.run(s.t,
		"CREATE PROCEDURE shop.built(x text) SET @q = CONCAT('SELECT id FROM shop.loan FORCE INDEX (', x, ') WHERE a = ''s3cr3t-value''')")
	drops, undecided := s.decide()
	assert.Empty(s.t, drops)
	assert.Contains(s.t, undecided["unnamed"], "procedure shop.built may name it")

	s.run(s.t, "DROP PROCEDURE shop.built; DROP FUNCTION mooring.index_hints")
	drops, undecided = s.decide()
	assert.Empty(s.t, drops)
	assert.Contains(s.t, undecided["unnamed"], "create the function mooring.index_hints")
	s.requireNoSecrets()
}
