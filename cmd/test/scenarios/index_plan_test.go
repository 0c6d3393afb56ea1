//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// shopTables has a trap for each way in which advice has done harm. SERIES has the numbers n from 1 to 20,000.
const shopTables = `
CREATE TABLE orders (id int PRIMARY KEY, customer int, state int, day int, total int, currency char(3), path varchar(4000), memo text);
INSERT INTO orders SELECT n, n % 5000, n % 400, n % 365, n % 97, CASE WHEN n % 50 = 0 THEN 'USD' ELSE 'EUR' END,
  concat('/', n), concat('memo ', n) FROM SERIES;
CREATE TABLE files (id int PRIMARY KEY, path varchar(4000), body text);
INSERT INTO files SELECT id, path, memo FROM orders;
CREATE TABLE pair (id int PRIMARY KEY, account int, day int, memo int);
INSERT INTO pair SELECT n, n % 4000, n % 365, n FROM SERIES;
CREATE INDEX pair_wide ON pair (account, day, id);
CREATE INDEX pair_narrow ON pair (account);
CREATE TABLE blocklist (id int PRIMARY KEY, account int, memo int);
INSERT INTO blocklist SELECT id, account, memo FROM pair;
CREATE INDEX blocklist_account ON blocklist (account);
CREATE INDEX blocklist_twin ON blocklist (account);
CREATE TABLE feed (id int PRIMARY KEY, reader int, day int, memo int);
INSERT INTO feed SELECT n, n % 20, n % 365, n FROM SERIES;
CREATE INDEX feed_reader ON feed (reader);
CREATE INDEX feed_reader_day ON feed (reader, day);
CREATE TABLE control (id int PRIMARY KEY, memo int, monthly int);
INSERT INTO control SELECT n, n, n FROM SERIES;
CREATE INDEX control_memo ON control (memo);
CREATE TABLE items (id int PRIMARY KEY, pair int, FOREIGN KEY (pair) REFERENCES pair (id));
INSERT INTO items SELECT n, n FROM SERIES;
`

var shopReads = []string{
	"SELECT total FROM orders WHERE customer = 17",
	"SELECT total FROM orders WHERE state = 17 AND customer = 17",
	"SELECT total FROM orders WHERE customer = 17 AND state = 17 AND day > 5",
	"SELECT sum(total) FROM orders WHERE currency = 'EUR'",
	"SELECT id FROM files WHERE path = '/77'",
	"SELECT id FROM files WHERE body = 'memo 77'",
	"SELECT memo FROM pair WHERE account = 5",
	"SELECT memo FROM blocklist WHERE account = 99999",
	"SELECT memo FROM feed WHERE reader = 3 ORDER BY id DESC LIMIT 5",
	"SELECT memo FROM feed WHERE reader = 3 AND day = 3",
}

// shopWrites leave the tables as they were. LONG is a text that does not compress.
const shopWrites = `
INSERT INTO orders VALUES (0, 1, 1, 1, 1, 'EUR', 'LONG', 'LONG');
UPDATE orders SET customer = 2, day = 2 WHERE id = 0;
DELETE FROM orders WHERE id = 0;
INSERT INTO files VALUES (0, 'LONG', 'LONG');
DELETE FROM files WHERE id = 0;
INSERT INTO pair VALUES (0, 0, 0, 0);
INSERT INTO items VALUES (0, 0);
DELETE FROM items WHERE id = 0;
DELETE FROM pair WHERE id = 0;
`

const (
	withIndexPlan = "probe: {secretRef: {name: probe-mooring}, plans: true, inspect: true}, inspection: {unusedAfter: 15s}"
	mysqlSeries   = "(SELECT 1 + a.n + 200 * b.n n FROM numbers a, numbers b WHERE b.n < 100) s"
	// enableGrants is for MariaDB, which the test bed starts without its grant tables.
	enableGrants = "FLUSH PRIVILEGES; CREATE USER root IDENTIFIED BY 'any'; GRANT ALL ON *.* TO root WITH GRANT OPTION;"
)

// shop is one database with an application.
type shop struct {
	*testbed.Bed
	db   *testbed.Database
	name string
	// use starts each script.
	use string
	// work returns what a statement costs the server, in a unit that does not depend on the machine's load.
	work func(statement string) float64
}

// TestIndexPlan runs every statement that Mooring prints for a database, as a DBA would paste them. With
// MOORING_TEST_LOGS, it keeps the output and a picture of the page.
func TestIndexPlan(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		b.Probe("mooring")
		b.Together(map[string]func(*testbed.Bed){
			"postgresql": shopOnPostgres,
			"mysql": func(b *testbed.Bed) {
				db := b.MySQL("cards-0", testbed.Spec{Memory: "1Gi"})
				shopLikeMySQL(b, db, "cards", "mysql", "")
			},
			"mariadb": func(b *testbed.Bed) {
				db := b.MariaDB("loans-0", testbed.Spec{Args: "--userstat"})
				db.Query(enableGrants)
				shopLikeMySQL(b, db, "loans", "mariadb", "GRANT REPLICA MONITOR ON *.* TO mooring@localhost;")
			},
		})
	})
}

// runScript sends a shipped script that has no DELIMITER.
func runScript(b *testbed.Bed, db *testbed.Database, name string) {
	script, err := os.ReadFile("../../../deploy/probes/" + name)
	require.NoError(b.T, err)
	db.Query(string(script))
}

func shopOnPostgres(b *testbed.Bed) {
	labels := func(role string) testbed.Spec {
		return b.WithHypoPG(testbed.Spec{Labels: map[string]string{"cnpg.io/cluster": "orders", "cnpg.io/instanceRole": role}})
	}
	db := b.Postgres("orders-0", labels("primary"))
	db.Query(grantScripts(b, "postgresql.sql") + "CREATE EXTENSION hypopg;")
	runScript(b, db, "inspection/postgresql.sql")
	db.Query(strings.ReplaceAll(shopTables, "SERIES", "generate_series(1, 20000) n") +
		"CREATE INDEX on_replica ON control (monthly); VACUUM ANALYZE;")

	replica := b.PostgresReplica("orders-1", db, labels("replica"))
	replica.Pgbench("SELECT id FROM control WHERE monthly = 7;\nSELECT id FROM pair WHERE memo = 7;", "-R 2")
	b.Policy("orders", "engine: postgresql, "+withIndexPlan)

	s := shop{Bed: b, db: db, name: "orders", work: func(statement string) float64 {
		var plans []struct{ Plan map[string]any }
		require.NoError(b.T, json.Unmarshal([]byte(db.Query("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+statement)), &plans))
		return plans[0].Plan["Shared Hit Blocks"].(float64) + plans[0].Plan["Shared Read Blocks"].(float64)
	}}
	s.run()

	plan := s.awaitPlan()
	assert.NotContains(b.T, fmt.Sprint(plan.Drop), "on_replica")
	assert.True(b.T, slices.ContainsFunc(plan.Add, func(a indexplan.Addition) bool { return a.Table == "pair" }),
		"the replica's statement counts")

	tab := browser.NewTab(b.T)
	tab.Open(startUI(b, b.User("dba", "mooring-diagnose")))
	tab.Resize(1280, 1600)
	tab.Click(".fleet a", db.Name)
	tab.Click("a.button", "Index plan")
	tab.Await(`one("h3", "control_memo") && one(".index-steps", "CREATE INDEX CONCURRENTLY")`)
	tab.Screenshot(filepath.Join(b.Dir, "logs", "index-plan.png"))
	tab.Open("about:blank")

	_, err := b.User("stranger", "view").Try("mooring", "index-plan")
	assert.ErrorContains(b.T, err, "mooring-diagnose")

	s.paste(plan)
}

func shopLikeMySQL(b *testbed.Bed, db *testbed.Database, name, engine, grants string) {
	db.Query("CREATE DATABASE shop CHARACTER SET utf8mb4;" + grantScripts(b, "mysql.sql") + grants)
	runScript(b, db, "inspection/"+engine+".sql")

	numbers := "USE shop; CREATE TABLE numbers (n int PRIMARY KEY); INSERT INTO numbers VALUES (0)"
	for n := 1; n < 200; n++ {
		numbers += fmt.Sprintf(", (%d)", n)
	}
	db.Query(numbers + ";" + strings.ReplaceAll(shopTables, "SERIES", mysqlSeries) +
		"ANALYZE TABLE orders, files, pair, blocklist, feed, control, items;")
	b.Policy(name, "engine: "+engine+", "+withIndexPlan)

	s := shop{Bed: b, db: db, name: name, use: "USE shop;", work: func(statement string) (rows float64) {
		// The first call after DDL also reads the statistics.
		out := db.Query("USE shop; " + statement + "; FLUSH STATUS; " + statement + "; SHOW SESSION STATUS LIKE 'Handler_read%';")
		for _, m := range regexp.MustCompile(`Handler_read\w+\t(\d+)`).FindAllStringSubmatch(out, -1) {
			n, _ := strconv.ParseFloat(m[1], 64) // the pattern admits only digits
			rows += n
		}
		return rows
	}}
	s.run()
	s.paste(s.awaitPlan())
}

// run sends the application's reads until the test ends.
func (s shop) run() {
	session := s.db.Session("shop", s.use)
	go func() {
		for s.T.Context().Err() == nil {
			_, _ = fmt.Fprintln(session, strings.Join(shopReads, ";\n")+";") // the session ends with the test
			time.Sleep(time.Second)
		}
	}()
}

func (s shop) write() {
	var long strings.Builder
	for i := uint32(1); long.Len() < 3800; i++ {
		fmt.Fprintf(&long, "%08x", i*i*2654435761)
	}
	s.db.Query(s.use + strings.ReplaceAll(shopWrites, "LONG", long.String()))
}

func indexPlanOf(t require.TestingT, b *testbed.Bed, args ...string) *query.IndexPlan {
	out, err := b.Admin().Try(append([]string{"mooring", "index-plan", "-o", "json"}, args...)...)
	require.NoError(t, err)

	var plans query.IndexPlans
	require.NoError(t, json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(&plans))
	require.Len(t, plans.Databases, 1)
	return &plans.Databases[0]
}

// awaitPlan waits until the period for unused indexes has passed.
func (s shop) awaitPlan() (plan *query.IndexPlan) {
	s.Eventually("the plan is complete", func(c *assert.CollectT) {
		time.Sleep(3 * time.Second)
		plan = indexPlanOf(c, s.Bed, "--policy", s.name)
		assert.Empty(c, plan.Undecided)
		assert.Empty(c, plan.Gaps)
		assert.Contains(c, fmt.Sprint(plan.Drop), "control_memo")
		assert.Regexp(c, `blocklist_(account|twin)`, fmt.Sprint(plan.Drop))

		onOrders := slices.DeleteFunc(slices.Clone(plan.Add), func(a indexplan.Addition) bool { return a.Table != "orders" })
		require.Len(c, onOrders, 1, "%+v", plan)
		assert.Len(c, onOrders[0].Helps, 3, "one index serves the three lookups")
	})
	return plan
}

var printedStep = regexp.MustCompile(`(?m)^   (Create|Hide|Unhide|Save|Drop|Undo): +(.*)$`)

// paste first runs the plan with all undo steps. It then runs the plan, the audit's remedies and the advice for each
// statement, all of which were printed before.
func (s shop) paste(plan *query.IndexPlan) {
	start := time.Now()
	printed := s.Kubectl("mooring", "index-plan", "--policy", s.name, "--cached", "-o", "wide")
	s.T.Logf("index-plan --cached took %v", time.Since(start))
	require.NoError(s.T, os.WriteFile(filepath.Join(s.Dir, "logs", "index-plan-"+s.name+".txt"), []byte(printed), 0o600))

	assert.NotContains(s.T, printed, "json_build_object", "Mooring does not weigh its own statements")

	var all, forward []string
	for _, step := range printedStep.FindAllStringSubmatch(printed, -1) {
		all = append(all, step[2])
		if step[1] != "Unhide" && step[1] != "Undo" {
			forward = append(forward, step[2])
		}
	}
	forward = slices.Concat(forward, s.remedies(forward), s.advice(plan, forward))

	before := map[string]float64{}
	for _, statement := range shopReads {
		before[statement] = s.work(statement)
	}

	for _, statements := range [][]string{all, forward, forward} {
		for _, statement := range statements {
			s.db.Query(statement + "\n" + statement)
		}

		s.write()
		for statement, was := range before {
			const slack = 3 // a B-tree can be one level higher
			assert.LessOrEqual(s.T, s.work(statement), 1.5*was+slack, statement)
		}
	}
	assert.Less(s.T, s.work(shopReads[0]), before[shopReads[0]]/10)

	s.Eventually("the plan has nothing more to add", func(c *assert.CollectT) {
		time.Sleep(3 * time.Second)
		assert.Empty(c, indexPlanOf(c, s.Bed, "--policy", s.name).Add)
	})
}

// remedies returns the statements in the audit of the schema. Its drops must be those of the plan.
func (s shop) remedies(planned []string) (all []string) {
	isStatement := regexp.MustCompile(`;( -- in database .*)?$`)
	for _, check := range auditOf(s.T, s.Admin(), "--policy", s.name, "--cached").Checks {
		for _, item := range check.Items {
			if check.Group != agentpb.GroupSchema || !isStatement.MatchString(item.Remedy) {
				continue
			}

			all = append(all, item.Remedy)
			if check.Name == indexplan.CheckUnused || check.Name == indexplan.CheckDuplicate {
				assert.Contains(s.T, planned, item.Remedy)
			}
		}
	}
	require.NotEmpty(s.T, all)
	return all
}

// advice returns the DDL of query-plan for the primary's slow statements. It must be that of the plan.
func (s shop) advice(plan *query.IndexPlan, planned []string) (all []string) {
	for _, a := range plan.Add {
		for _, statement := range a.Helps {
			if a.Table != "orders" && a.Table != "files" {
				continue
			}

			out := s.Kubectl("mooring", "query-plan", s.db.Name, statement.Digest, "-o", "json")
			var reply query.Reply
			require.NoError(s.T, json.NewDecoder(strings.NewReader(out)).Decode(&reply))
			for _, advice := range reply.Instances[0].Plan.Value.GetAdvice() {
				all = append(all, advice.GetDdl())
				assert.Contains(s.T, planned, a.InDatabase(advice.GetDdl()))
			}
		}
	}
	require.NotEmpty(s.T, all)
	return all
}
