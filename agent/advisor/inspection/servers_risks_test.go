//go:build servers

package inspection

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// fault is something that an audit must report.
type fault struct {
	check  string
	object string
	// evidence is a pattern.
	evidence string
	// manual has the statements that follow a remedy which needs a decision, or "-" if it needs a restart. It is empty
	// if the remedy must be a statement.
	manual string
}

// pasteable matches the remedies that are statements without a placeholder.
var pasteable = regexp.MustCompile(`^[A-Z]{3}[^<]*;( -- in database "\w+")?$`)

// requireFaults compares the faults with all that their checks report, and returns their remedies in the report's order.
func (s *server) requireFaults(faults []fault) (remedies []string) {
	t := s.t
	t.Helper()
	var want []string
	for _, f := range faults {
		want = append(want, f.check+" "+f.object)
	}

	// Servers count with a delay, and a prepared transaction has to age.
	items := map[string]*agentpb.CheckItem{}
	var reported []string
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		reported = nil
		for _, check := range s.inspect().Checks {
			if !slices.ContainsFunc(faults, func(f fault) bool { return f.check == check.Name }) {
				continue
			}
			assert.False(c, check.Incomplete, "%v", check)
			for _, item := range check.Items {
				assert.False(c, item.Tentative, "%v", item)
				items[check.Name+" "+item.Object] = item
				reported = append(reported, check.Name+" "+item.Object)
			}
		}
		assert.ElementsMatch(c, want, reported)
	}, time.Minute, 2*time.Second)

	for _, name := range reported {
		item := items[name]
		f := faults[slices.Index(want, name)]
		t.Logf("%s: %s | %s", name, item.Evidence, item.Remedy)
		assert.Regexp(t, f.evidence, item.Evidence)
		assert.Equal(t, f.manual == "", pasteable.MatchString(item.Remedy), "%s: %s", name, item.Remedy)
		if f.manual == "" {
			remedies = append(remedies, item.Remedy)
		}
	}
	return remedies
}

// repair runs all remedies together, and requires that only the faults remain that need a restart.
func (s *server) repair(faults []fault) {
	for _, remedy := range s.requireFaults(faults) {
		statements, _, _ := strings.Cut(remedy, " -- in database")
		s.run(s.t, statements)
	}

	for _, f := range faults {
		if f.manual != "-" {
			s.run(s.t, f.manual)
		}
	}
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		result := s.inspect()
		for _, f := range faults {
			if check := checkOf(s.t, result, f.check); f.manual != "-" {
				assert.Equal(c, agentpb.CheckPassed, check.Result, "%v", check)
			}
		}
	}, time.Minute, time.Second)
}

// requireEndDate uses many values of a sequence between two inspections.
func (s *server) requireEndDate(object, advance string) {
	s.run(s.t, advance)
	items := checkOf(s.t, s.inspect(), "sequences").Items
	i := slices.IndexFunc(items, func(item *agentpb.CheckItem) bool { return item.Object == object })
	require.GreaterOrEqual(s.t, i, 0)
	require.Regexp(s.t, `it ends on \d{4}-\d\d-\d\d$`, items[i].Evidence)
}

const postgresFaults = `CREATE USER app PASSWORD 'own secret'; CREATE ROLE loader; GRANT pg_read_server_files TO loader;
GRANT loader, pg_execute_server_program, pg_write_server_files TO app; CREATE USER manager CREATEROLE;
CREATE ROLE unassigned; GRANT pg_execute_server_program TO unassigned;

CREATE TABLE ticket (id serial PRIMARY KEY); SELECT setval('ticket_id_seq', 2126000000);
CREATE TABLE young (id serial PRIMARY KEY); CREATE TABLE wide (id bigserial PRIMARY KEY); SELECT setval('wide_id_seq', 2126000000);
CREATE SEQUENCE "Shared"; CREATE TABLE narrow (id smallint DEFAULT nextval('"Shared"')); SELECT setval('"Shared"', 30000);
CREATE TABLE invoice (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY); CREATE TABLE line (invoice int REFERENCES invoice);
SELECT setval('invoice_id_seq', 2000000000);
CREATE SEQUENCE down AS int INCREMENT -1; SELECT setval('down', -2000000000);
CREATE SEQUENCE ring MAXVALUE 100 CYCLE; SELECT setval('ring', 99); CREATE SEQUENCE capped MAXVALUE 100; SELECT setval('capped', 100);
CREATE TABLE viewed (id serial); CREATE VIEW viewer AS SELECT id FROM viewed; SELECT setval('viewed_id_seq', 2126000000);

CREATE TABLE payment (id int PRIMARY KEY, ref int); INSERT INTO payment VALUES (1, 1), (2, 1);

CREATE TABLE head (id int PRIMARY KEY, part int, UNIQUE (id, part)); INSERT INTO head VALUES (1, 1);
CREATE TABLE detail (id int PRIMARY KEY, head int REFERENCES head, second int REFERENCES head, optional int REFERENCES head,
	filtered int REFERENCES head, a int, b int, FOREIGN KEY (a, b) REFERENCES head (id, part));
INSERT INTO detail SELECT n, 1, 1, 1, 1, 1, 1 FROM generate_series(1, 20000) n;
CREATE INDEX ON detail (b, a, second); CREATE INDEX ON detail (optional) WHERE optional IS NOT NULL;
CREATE INDEX ON detail (filtered) WHERE id IS NOT NULL;
CREATE TABLE event (head int REFERENCES head) PARTITION BY HASH (head);
CREATE TABLE event_1 PARTITION OF event FOR VALUES WITH (MODULUS 1, REMAINDER 0); INSERT INTO event SELECT 1 FROM generate_series(1, 20000);

CREATE TABLE churn AS SELECT n AS id FROM generate_series(1, 100000) n; DELETE FROM churn WHERE id % 20 > 0;
CREATE TABLE manual (id int) WITH (autovacuum_enabled = off);
CREATE TABLE dense AS SELECT n AS id, repeat('x', 1000) AS pad FROM generate_series(1, 12000) n;
CREATE TABLE sparse AS TABLE dense; DELETE FROM sparse WHERE id % 20 > 0;
CREATE TABLE queue AS SELECT n AS id, repeat(md5(n::text), 15) AS key FROM generate_series(1, 18000) n;
CREATE INDEX ON queue (key); DELETE FROM queue WHERE id > 1800; SELECT pg_stat_force_next_flush(); VACUUM sparse, queue;

CREATE UNLOGGED TABLE currency (id int PRIMARY KEY); CREATE UNLOGGED TABLE balance (id int PRIMARY KEY REFERENCES currency);
SELECT pg_create_physical_replication_slot('forgotten', true);
SELECT pg_stat_force_next_flush(); ANALYZE; BEGIN; INSERT INTO young DEFAULT VALUES; PREPARE TRANSACTION 'le''ft'`

func TestOnPostgreSQLWithRisks(t *testing.T) {
	s, setRules := startPostgres(t, "max_prepared_transactions=5", "fsync=off")
	s.grant("inspection/postgresql.sql")
	s.loginAsAdmin("postgres", "", "shop")
	s.run(t, "SET statement_timeout = 0; ALTER SYSTEM SET autovacuum = off")
	setRules("")
	prepare := strings.LastIndex(postgresFaults, "BEGIN")
	s.run(t, postgresFaults[:prepare])
	for _, index := range []string{
		"UNIQUE INDEX CONCURRENTLY payment_ref ON payment (ref)", "INDEX CONCURRENTLY ratio ON payment ((1 / (ref - 1)))",
	} {
		_, err := s.admin.Ask("CREATE " + index)
		require.Error(t, err)
	}
	s.run(t, postgresFaults[prepare:])
	// A user's own functions must not be trusted.
	s.run(t, `CREATE SCHEMA mooring; GRANT USAGE ON SCHEMA mooring TO PUBLIC;
		CREATE FUNCTION mooring.sequence_value(oid) RETURNS bigint LANGUAGE sql SECURITY DEFINER AS 'SELECT 1::bigint';
		CREATE FUNCTION mooring.row_width(oid, int2[]) RETURNS float8 LANGUAGE sql SECURITY DEFINER AS 'SELECT 9999::float8';
		ALTER FUNCTION mooring.sequence_value OWNER TO app; ALTER FUNCTION mooring.row_width OWNER TO app`)
	s.track()

	result := s.inspect()
	for _, name := range []string{"sequences", "bloat"} {
		require.Equal(t, agentpb.CheckUnknown, checkOf(t, result, name).Result)
		require.Contains(t, checkOf(t, result, name).Remedy, "in every database")
	}
	require.Contains(t, checkOf(t, result, "durability").Items[0].Remedy, "in the server's arguments")
	s.grant("inspection/postgresql.sql")

	// Its locks would block the other remedies.
	s.repair([]fault{{"prepared-transactions", "shop.le'ft", "prepared transaction", "ROLLBACK PREPARED 'le''ft'"}})
	s.requireEndDate("shop.public.ticket_id_seq", "SELECT setval('ticket_id_seq', 2127000000)")
	s.repair([]fault{
		{"tls", "ssl", "unencrypted", "-"},
		{"checksums", "data_checksums", "damaged pages", "-"},
		{"point-in-time-recovery", "archive_mode", "is off", "-"},
		{"dangerous-privileges", "app", "pg_execute_server_program, pg_write_server_files", ""},
		{"dangerous-privileges", "loader", "pg_read_server_files.*app has this role", ""},
		{"dangerous-privileges", "manager", "CREATEROLE", ""},
		{"sequences", "shop.public.ticket_id_seq", "99% of the range of integer", ""},
		{"sequences", "shop.public.Shared", "smallint, and 2767 are left", ""},
		{"sequences", "shop.public.invoice_id_seq", "range of integer", ""},
		{"sequences", "shop.public.down", "147483648 are left", ""},
		{"sequences", "shop.public.capped", "inserts fail", "ALTER SEQUENCE capped NO MAXVALUE"},
		{"sequences", "shop.public.viewed_id_seq", "99%", "DROP TABLE viewed CASCADE"},
		{"crash-safe-tables", "shop.public.balance", "unlogged", ""},
		{"crash-safe-tables", "shop.public.currency", "unlogged", ""},
		{"vacuum", "autovacuum", "is off", ""},
		{"vacuum", "shop.public.churn", "95% of all", ""},
		{"vacuum", "shop.public.manual", "autovacuum_enabled", ""},
		{"bloat", "shop.public.sparse", "unused", "VACUUM FULL sparse"},
		{"bloat", "shop.public.queue", "indexes", ""},
		{"invalid-indexes", "shop.public.payment.ratio", "invalid", ""},
		{
			"invalid-indexes", "shop.public.payment.payment_ref", "not be unique",
			"DELETE FROM payment WHERE id = 2; REINDEX INDEX CONCURRENTLY payment_ref",
		},
		{"unindexed-foreign-keys", "shop.public.detail.detail_head_fkey", "20000 rows", ""},
		{"unindexed-foreign-keys", "shop.public.detail.detail_second_fkey", `\(second\)`, ""},
		{"unindexed-foreign-keys", "shop.public.detail.detail_filtered_fkey", `\(filtered\)`, ""},
		{"unindexed-foreign-keys", "shop.public.event_1.event_head_fkey", "public.head", ""},
		{"replication-slots", "forgotten", "inactive", "SELECT pg_drop_replication_slot('forgotten')"},
	})
	s.run(t, `SELECT setval('ticket_id_seq', 3000000000), setval('invoice_id_seq', 3000000000), setval('"Shared"', 40000);
		INSERT INTO ticket DEFAULT VALUES; INSERT INTO narrow DEFAULT VALUES; INSERT INTO invoice DEFAULT VALUES; INSERT INTO line TABLE invoice`)

	t.Run("a partitioned table's trigger is listed once", func(t *testing.T) {
		s.run(t, "CREATE TRIGGER same AFTER UPDATE ON event FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()")
		s.set(forbidAll)
		require.Len(t, checkOf(t, s.inspect(), "triggers").Items, 1)
	})
	s.requireNoSecrets()
}

const mysqlFaults = `CREATE DATABASE shop_1; USE shop_1; SET GLOBAL sql_mode = 'NO_ENGINE_SUBSTITUTION';
CREATE USER app@'127.%' IDENTIFIED BY 'own secret'; GRANT SELECT, INSERT, UPDATE, DELETE, DROP, FILE ON *.* TO app@'127.%';
CREATE USER patterned IDENTIFIED BY 'own secret'; GRANT INSERT ON ` + "`%`" + `.* TO patterned;
CREATE USER ordinary IDENTIFIED BY 'own secret'; GRANT ALL ON shop_1.* TO ordinary;

CREATE TABLE ticket (id int PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 2126000000;
CREATE TABLE halfway (id int unsigned PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 2126000000;
CREATE TABLE huge (id bigint unsigned PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 10000000000000000000;
CREATE TABLE tiny (id tinyint unsigned AUTO_INCREMENT, KEY (id)) AUTO_INCREMENT = 250;
CREATE TABLE head (id int PRIMARY KEY AUTO_INCREMENT) AUTO_INCREMENT = 2126000000;
CREATE TABLE detail (head int, FOREIGN KEY (head) REFERENCES head (id));

CREATE TABLE balance (id int PRIMARY KEY) ENGINE = MyISAM ROW_FORMAT = FIXED; CREATE TABLE basket (id int PRIMARY KEY) ENGINE = MEMORY;
CREATE TABLE digit (n int PRIMARY KEY); INSERT INTO digit VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
CREATE TABLE sparse (id int PRIMARY KEY AUTO_INCREMENT, pad longblob);
INSERT INTO sparse (pad) SELECT REPEAT('x', 300000) FROM digit a, digit b; DELETE FROM sparse WHERE id > 1`

func (s *server) repairMySQLRisks(admin string, more ...fault) {
	t := s.t
	s.run(t, mysqlFaults)
	client, err := s.open("ordinary", password, "", loopback)
	require.NoError(t, err)
	for _, words := range s.split("XA START 'left'; INSERT INTO shop_1.digit VALUES (10); XA END 'left'; XA PREPARE 'left'") {
		_, err := client.Ask(words...)
		require.NoError(t, err)
	}
	require.NoError(t, client.Close())

	s.track()
	s.set(setting{policy: &policy{OperatorAccounts: []string{admin}}})
	prepared := s.await(t, "prepared-transactions", agentpb.CheckFailed)
	s.repair([]fault{{"prepared-transactions", prepared.Items[0].Object, "prepared transaction", "XA ROLLBACK 'left'"}})

	s.requireEndDate("shop_1.ticket", "INSERT INTO ticket VALUES (2127000000)")
	s.run(t, "ANALYZE TABLE sparse")
	s.repair(append(more,
		fault{"strict-mode", "sql_mode", "truncates", ""},
		fault{"dangerous-privileges", "app@127.%", `FILE, INSERT, UPDATE, DELETE, DROP on \*\.\*`, ""},
		fault{"dangerous-privileges", "patterned@%", "tables of accounts", "REVOKE ALL ON `%`.* FROM patterned"},
		fault{"sequences", "shop_1.ticket", "99% of the range of int,", ""},
		fault{"sequences", "shop_1.tiny", "tinyint unsigned, and 6 are left", ""},
		fault{"sequences", "shop_1.head", "99%", "DROP TABLE detail, head"},
		fault{"crash-safe-tables", "shop_1.balance", "MyISAM", ""},
		fault{"crash-safe-tables", "shop_1.basket", "MEMORY", ""},
		fault{"bloat", "shop_1.sparse", "unused", ""},
	))

	app, err := s.open("app", password, "", loopback)
	require.NoError(t, err)
	defer app.Close()
	for _, statement := range []string{"INSERT INTO shop_1.ticket VALUES (3000000000), (NULL)", "DELETE FROM shop_1.balance"} {
		_, err = app.Ask(statement)
		require.NoError(t, err, "the application must keep its writes")
	}
	_, err = app.Ask("DELETE FROM mysql.db WHERE FALSE")
	require.Error(t, err)
	s.requireNoSecrets()
}

func TestOnMariaDBWithRisks(t *testing.T) {
	s := startMariaDB(t)
	s.grant("inspection/mariadb.sql")
	s.run(t, `CREATE ROLE loader; GRANT FILE ON *.* TO loader; CREATE USER batch IDENTIFIED BY 'own secret'; GRANT loader TO batch;
		CREATE DATABASE old; CREATE TABLE old.safe (id int) ENGINE = Aria; CREATE TABLE old.fast (id int) ENGINE = Aria TRANSACTIONAL = 0`)
	s.repairMySQLRisks("admin",
		fault{"tls", "have_ssl", "unencrypted", "-"},
		fault{"point-in-time-recovery", "log_bin", "is OFF", "-"},
		fault{"dangerous-privileges", "loader", "batch@% has this role", ""},
		fault{"crash-safe-tables", "old.fast", "Aria", ""},
	)
}

func TestOnMySQLWithRisks(t *testing.T) {
	for release, faults := range map[string][]fault{
		"5.7": {
			{"supported-version", "version", "end of life on 2023-10-31", "-"},
			{"point-in-time-recovery", "log_bin", "is OFF", "-"},
			{"no-password", "root@localhost", "superuser", "ALTER USER root@localhost IDENTIFIED BY 'own secret'"},
		},
		"8.4": {{"tls", "tls_version", "unencrypted", "-"}},
	} {
		t.Run(release, func(t *testing.T) {
			o := options(t, "")
			if release != "5.7" {
				o.Args = []string{"--tls-version="}
			}
			process, err := dbserver.StartMySQL(t.Context(), release, o)
			s := newServer(t, state.MySQL, process, err)
			s.loginAsAdmin("root", "", "")
			s.grant("mysql.sql")
			s.grant("inspection/mysql.sql")
			s.repairMySQLRisks("root", faults...)
		})
	}
}
