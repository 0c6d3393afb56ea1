//go:build scenario

package scenarios

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const logIsRead = `error log: (no errors|\d)`

const recordsPolicy = "slowThreshold: 300ms, tags: {keys: [route, step], leadingComment: '{system}|{}|{code}'}"

// With MOORING_TEST_LOGS, the test keeps records.png, whose lower panel is the manual's picture.
func TestRecords(t *testing.T) {
	testbed.Run(t, testbed.Options{NoInstall: true, AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		state := b.HostPath("/var/lib/mooring")
		require.NoError(t, os.MkdirAll(state, 0o700))
		require.NoError(t, unix.Mount("tmpfs", state, "tmpfs", 0, "size=96m"))
		require.NoError(t, unix.Mount("tmpfs", "/var/log", "tmpfs", 0, ""))
		b.Install()
		dba := b.User("dba", "mooring-diagnose")
		b.Together(map[string]func(*testbed.Bed){
			"postgresql": func(b *testbed.Bed) { recordsOfPostgres(b, dba) },
			"mysql":      func(b *testbed.Bed) { recordsOfMySQL(b, dba) },
			"trace":      func(b *testbed.Bed) { traceToTheSlowShard(b, dba) },
		})
		recordsSurvive(b, dba, state)
	})
}

// searchRecords returns an empty reply if the command has printed none.
func searchRecords(b *testbed.Bed, user testbed.User, args ...string) (reply query.Records) {
	out, _ := user.Try(append([]string{"mooring", "records", "-o", "json", "--limit", "2000"}, args...)...)
	_ = json.NewDecoder(strings.NewReader(out)).Decode(&reply) // an error may follow it
	return reply
}

func awaitRecords(b *testbed.Bed, user testbed.User, n int, args ...string) (found []query.Record) {
	b.T.Helper()
	b.Eventually(fmt.Sprint(n, " records of ", args), func(c *assert.CollectT) {
		found = searchRecords(b, user, args...).Records
		assert.Len(c, found, n)
	})
	return found
}

// requireSlowLog compares the durations that a pattern finds in a slow log with the records. Mooring's also include the
// wait before the server reads a statement.
func requireSlowLog(b *testbed.Bed, records []query.Record, log, pattern string, unit time.Duration) {
	var logged, recorded, excess []time.Duration
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(log, -1) {
		n, err := strconv.ParseFloat(m[1], 64)
		require.NoError(b.T, err)
		logged = append(logged, time.Duration(n*float64(unit)))
	}

	for _, r := range records {
		recorded = append(recorded, r.Duration())
	}

	require.Len(b.T, recorded, len(logged))
	slices.Sort(logged)
	slices.Sort(recorded)
	for i := range logged {
		excess = append(excess, recorded[i]-logged[i])
	}

	slices.Sort(excess)
	b.T.Logf("%d slow statements; records exceed the log by %v to %v, median %v",
		len(logged), excess[0], excess[len(excess)-1], excess[len(excess)/2])
	assert.Less(b.T, excess[len(excess)/2].Abs(), logged[0]/2)
}

func runPgbench(b *testbed.Bed, db *testbed.Database, script, flags string) {
	cmd := b.Command(fmt.Sprintf("pgbench -n -f - -h %s %s postgres", db.IP(), flags))
	cmd.Stdin = strings.NewReader(script)
	_, err := rig.Run(cmd)
	require.NoError(b.T, err)
}

// auditedSteps are statements with and without the table cards. The last reads it through a view.
var auditedSteps = []string{
	"SELECT pan FROM billing.cards WHERE id = 1",
	"SELECT 1 FROM owners o JOIN billing.cards c USING (id)",
	"WITH x AS (SELECT * FROM billing.cards) SELECT count(*) FROM x",
	"SELECT (SELECT max(id) FROM BILLING.CARDS) FROM owners",
	"INSERT INTO owners SELECT id FROM billing.cards LIMIT 0",
	"INSERT INTO billing.cards VALUES (2, 'hush')",
	"UPDATE billing.cards SET pan = 'hush' WHERE id = 2",
	"DELETE FROM billing.cards WHERE id = 2",
	"TABLE billing.cards",
	"SELECT 'billing.cards' AS cards FROM owners",
	"SELECT * FROM billing.cards_archive",
	"SELECT * FROM card_view",
}

func recordsOfPostgres(b *testbed.Bed, dba testbed.User) {
	db := b.Postgres("cards-0", b.WithPgAudit(testbed.Spec{Args: "-c log_min_duration_statement=300 -c log_line_prefix='%u %c ' " +
		"-c shared_preload_libraries=pgaudit -c pgaudit.role=auditor -c logging_collector=on -c log_filename=server.log -F"}))
	serverLog := func() string {
		text, err := os.ReadFile(b.Volume(db.Name) + "/db/log/server.log")
		require.NoError(b.T, err)
		return string(text)
	}
	db.Query(`CREATE EXTENSION pgaudit; CREATE ROLE auditor; CREATE USER app; CREATE USER ann; CREATE SCHEMA billing;
CREATE TABLE billing.cards AS SELECT 1 AS id, 'x' AS pan; CREATE TABLE billing.cards_archive (); CREATE TABLE owners (id int);
CREATE VIEW card_view AS TABLE billing.cards; GRANT ALL ON billing.cards TO auditor; GRANT pg_read_all_data, pg_write_all_data TO app, ann`)
	b.Policy("cards", "engine: postgresql, statements: {"+recordsPolicy+", auditRules: ["+
		"{name: read, tables: [billing.cards], access: [read], alert: false}, "+
		"{name: write, tables: [cards], access: [write], alert: false}, {name: others, tables: [cards], exceptUsers: [app]}]}")
	dba.Await(logIsRead, "mooring", "diagnose", db.Name)

	const mixed = "\\set ms random(400, 700)\nSELECT pg_sleep(:ms::int / 1000.0) /*route='%2Fpay'*/;\nSELECT 1;\nSELECT pg_sleep(0.001) AS quick;"
	var steps strings.Builder
	for i, statement := range auditedSteps {
		fmt.Fprintf(&steps, "%s /*step='%d'*/;\n", statement, i)
	}
	modes := []string{"simple", "extended", "prepared"}
	for _, mode := range modes {
		runPgbench(b, db, mixed, "-U app -c 4 -t 4 -M "+mode)
		runPgbench(b, db, steps.String(), "-U app -t 3 -M "+mode)
	}
	slow := awaitRecords(b, dba, len(modes)*4*4, db.Name, "--kind", "slow", "--tag", "route=/pay", "--db-user", "app")
	requireSlowLog(b, slow, serverLog(), `duration: ([\d.]+) ms  (?:statement|execute \S+): SELECT pg_sleep.*route`, time.Millisecond)
	assert.Less(b.T, int(searchRecords(b, dba, db.Name, "--kind", "slow").Matched), 3*len(slow)/2, "quick statements have no record")
	dba.Await(`tag:route +/pay`, "mooring", "sessions", db.Name)
	assert.NotRegexp(b.T, "audit rule covers|log reports", dba.Kubectl("mooring", "diagnose", db.Name))
	assert.Regexp(b.T, `audit_rule_matches_total\{alert="true"[^}]*rule="others"[^}]*\} 0`, b.Metrics())

	runPgbench(b, db, steps.String(), "-U ann -t 2 -M prepared")
	audited := map[string]uint64{}
	for _, m := range regexp.MustCompile(`(?m)^(\w+) .*AUDIT: OBJECT,\d+,\d+,(\w+),.*,billing.cards,.*step='(\d+)'`).
		FindAllStringSubmatch(serverLog(), -1) {
		if m[3] != strconv.Itoa(len(auditedSteps)-1) { // without a login, a table behind a view is not seen
			audited[fmt.Sprint([]string{strings.ToLower(m[2]), m[1], m[3]})]++
		}
	}
	require.Len(b.T, audited, 2*9)
	b.Eventually("the rules agree with pgAudit", func(c *assert.CollectT) {
		recorded := map[string]uint64{}
		for _, g := range searchRecords(b, dba, db.Name, "--rule", "*", "--group-by", "rule,user,tag:step").Groups {
			if keys := g.Value.GetKeys(); keys[0] != "others" {
				recorded[fmt.Sprint(keys)] = g.Value.GetCount()
			}
		}
		assert.Equal(c, audited, recorded)
	})
	out, err := dba.Try("mooring", "records", db.Name, "--rule", "others", "--group-by", "user,table")
	assert.ErrorContains(b.T, err, "may lack matching records")
	assert.Regexp(b.T, `(?s)ann +billing.cards.*views\s+and\s+partitions`, out)
	b.Eventually("the next tick counts the matches", func(c *assert.CollectT) {
		assert.Regexp(c, `audit_rule_matches_total\{alert="true"[^}]*rule="others"[^}]*\} 18`, b.Metrics())
	})
	dba.Await(`(?s)audit rule covers.*rule others.*"ann"`, "mooring", "diagnose", db.Name)

	// The server has never read this page, so it cannot have it in its cache.
	file := b.Volume(db.Name) + "/db/" + db.Query("SELECT pg_relation_filepath('billing.cards_archive')")
	require.NoError(b.T, os.WriteFile(file, bytes.Repeat([]byte{0xff}, 8192), 0o600))
	_, err = db.Try("SELECT count(*) FROM billing.cards_archive")
	require.ErrorContains(b.T, err, "invalid page")
	b.T.Log(dba.Await(`(?s)WARNING the server's log reports corrupt data.*error log: .*1\s+corruption`, "mooring", "diagnose", db.Name))
	awaitRecords(b, dba, 1, db.Name, "--error", "XX001", "--table", "cards_archive")
}

func recordsOfMySQL(b *testbed.Bed, dba testbed.User) {
	db := b.MySQL("loans-0", testbed.Spec{Args: "--slow-query-log --long-query-time=0.3 --slow-query-log-file=/data/slow.log " +
		"--log-error=/data/error.log --log-error-verbosity=3"})
	b.Policy("loans", "engine: mysql, statements: {"+recordsPolicy+"}")
	dba.Await(logIsRead, "mooring", "diagnose", db.Name)
	var load strings.Builder
	const calls = 20
	for i := range calls {
		fmt.Fprintf(&load, "/* core|2027%04d|转账 */ SELECT SLEEP(0.%d);\nSELECT %[1]d;\n", i, 40+i)
	}
	db.Query("CREATE DATABASE shop;\n" + load.String() + strings.Repeat("CREATE TABLE shop.t (a int); DROP TABLE shop.t;\n", 3) +
		"CREATE USER ann IDENTIFIED BY 'hush';")
	slow := awaitRecords(b, dba, calls, db.Name, "--kind", "slow", "--tag", "code=转账", "--tag", "system=core")
	log, err := os.ReadFile(b.Volume(db.Name) + "/slow.log")
	require.NoError(b.T, err)
	requireSlowLog(b, slow, string(log), `Query_time: ([\d.]+) .*\n(?:[^#].*\n)*?.*SELECT SLEEP`, time.Second)
	awaitRecords(b, dba, 3, db.Name, "--kind", "drop", "--table", "shop.t", "--db-user", "root")
	awaitRecords(b, dba, 1, db.Name, "--kind", "privilege")

	_, err = rig.Run(b.Command("/opt/mysql-8.4/bin/mysql --no-defaults --ssl-mode=DISABLED --get-server-public-key " +
		"-u '=1+1' -phush -h " + db.IP()))
	require.Error(b.T, err)
	awaitRecords(b, dba, 1, db.Name, "--kind", "refused")
	dba.Await(`(?s)error log: .*1\s+login-failed`, "mooring", "diagnose", db.Name)
	export := dba.Kubectl("mooring", "records", db.Name, "-o", "csv")
	assert.Contains(b.T, export, ",'=1+1,")
	assert.NotRegexp(b.T, "hush|20270001", export)
}

// showOutput gives a pod's log the path that a real kubelet uses.
func showOutput(b *testbed.Bed, db *testbed.Database) {
	pod := testbed.Get[corev1.Pod](b, db.Name)
	dir := fmt.Sprintf("/var/log/pods/%s_%s_%s/%s", pod.Namespace, pod.Name, pod.UID, pod.Spec.Containers[0].Name)
	require.NoError(b.T, os.MkdirAll(dir, 0o755))
	require.NoError(b.T, os.Symlink(filepath.Join(b.Dir, "logs", db.Name+".log"), dir+"/0.log"))
}

func traceToTheSlowShard(b *testbed.Bed, dba testbed.User) {
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	d := b.ShardedPostgres("ledger", testbed.Layout{})
	slow := d.Shards[1][0]
	showOutput(b, slow)
	for _, db := range d.Members() {
		db.Query("CREATE TABLE account AS SELECT 1 AS id, 0 AS balance")
	}
	b.Policy("ledger", "engine: postgresql, clusterLabel: cnpg.io/cluster, statements: {"+recordsPolicy+"}")
	b.Policy("ledger-pgbouncer", "engine: pgbouncer, database: ledger, statements: {"+recordsPolicy+"}")
	transfer := func(comment string) {
		slow.Session("batch", "BEGIN; UPDATE account SET balance = 1; SELECT pg_sleep(3); COMMIT;")
		slow.Await("1", "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
		update := "UPDATE account SET balance = balance + 5 WHERE id = 1 " + comment + ";\n"
		d.Gateway.Query("\\c shard0\n" + update + "\\c shard1\n" + update)
	}
	transfer("/*route='%3Cimg src=x%3E',traceparent='00-" + trace + "-00f067aa0ba902b7-01'*/")
	b.T.Log(dba.Await(`(?s)gateway's .* were in `+slow.Name+`.*exact.*exact.*shard0 +unknown`, "mooring", "records", "--trace-id", trace))

	tab := browser.NewTab(b.T)
	tab.Open(startUI(b, dba))
	tab.Click("nav a", "Records")
	tab.Click("summary", "More filters")
	tab.Await(`one("[name=trace]").value = "` + trace + `"`)
	tab.Click(".search button", "Search")
	tab.Await(`one(".layers h2", "were in ` + slow.Name + `")`)
	assert.Regexp(b.T, `(?s)gateway ledger-pgbouncer-0.*`+slow.Name+`.*asleep.*shard0.*Unknown`, tab.Text(".layers"))
	tab.Click(".layers a", slow.Name)
	tab.Await(`one(".execution", "route=<img src=x>") && !document.querySelector("img")`)
	tab.Resize(1280, 720)
	tab.Screenshot(filepath.Join(b.Dir, "logs", "records.png"))
	tab.Click(".execution a", "Open the statement")
	tab.Click("a.button", "Slowest executions")
	tab.Await(`one(".records", "update account set balance = balance")`)
	tab.Screenshot(filepath.Join(b.Dir, "logs", "search.png"))

	transfer("/*route='untraced'*/")
	ended := awaitRecords(b, dba, 1, d.Gateway.Name, "--tag", "route=untraced")[0].End().Format(time.RFC3339Nano)
	b.T.Log(dba.Await(`(?s)were in `+slow.Name+`[^\n]*a probable match`, "mooring", "records", d.Gateway.Name, "--execution", ended))
	b.T.Log(dba.Kubectl("mooring", "records", "--policy", "ledger", "--slowest"))

	_, err := b.User("viewer", "view").Try("mooring", "records")
	assert.ErrorContains(b.T, err, "mooring-diagnose")
	dba.Await(logIsRead, "mooring", "diagnose", slow.Name)
	b.Eventually("the container's output is read", func(c *assert.CollectT) {
		_, _ = slow.Try("SELECT 1/0")
		assert.Regexp(c, `error log: \d+ statement-error`, dba.Kubectl("mooring", "diagnose", slow.Name))
	})
}

func recordsSurvive(b *testbed.Bed, dba testbed.User, state string) {
	db := b.Postgres("notes-0", testbed.Spec{})
	b.Policy("notes", "engine: postgresql")
	onDisk := func(pattern string) bool {
		return exec.Command("grep", "-rqaE", pattern, state+"/history").Run() == nil
	}
	db.Query("CREATE TABLE before_full ()")
	b.Until("the record is stored", func() bool { return onDisk("create table before_full") })

	_, err := rig.Run(exec.Command("dd", "if=/dev/zero", "of="+state+"/filler", "bs=64k"))
	require.ErrorContains(b.T, err, "No space left")
	db.Query("CREATE TABLE while_full ()")
	dba.Await(`(?s)while_full.*before_full.*history is not being stored`, "mooring", "records", db.Name)
	require.NoError(b.T, os.Remove(state+"/filler"))
	b.Until("the store catches up", func() bool {
		return exec.Command("grep", "-rqa", "while_full", state+"/history/records-v1").Run() == nil
	})

	b.Agent().Crash()
	b.Agent().Resume()
	b.Eventually("a search says that it lacks the agent's downtime", func(c *assert.CollectT) {
		out, err := dba.Try("mooring", "records", db.Name)
		assert.Regexp(c, `(?s)while_full.*before_full.*no\s+agent\s+was\s+recording`, out)
		assert.ErrorContains(c, err, "may lack matching records")
	})
	assert.False(b.T, onDisk("hush|invalid page"), "no literal and no line of a log is stored")

	b.Policy("notes", "engine: postgresql, statements: {text: 'Off'}")
	b.Until("the texts are removed", func() bool { return !onDisk("before_full|while_full") })
	for _, r := range awaitRecords(b, dba, 2, db.Name, "--kind", "ddl") {
		assert.Empty(b.T, r.Record.Value.GetStatement())
		assert.Empty(b.T, r.Record.Value.GetTables())
	}
}
