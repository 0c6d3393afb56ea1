//go:build scenario

package scenarios

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/marked"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// Every value that must not be published starts with hush.
func TestTextsHoldNoValuesAndRulesMissNothing(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"postgresql": textsOfPostgres,
			"mariadb":    textsOfMariaDB,
			"mongodb":    textsOfMongoDB,
		})

		outputs := map[string]string{"metrics": b.Metrics()}
		for _, command := range []string{
			"mooring top --once -o json", "mooring sessions -o json", "mooring records --limit 2000 -o json", "get events -A -o json",
		} {
			outputs[command] = b.Kubectl(strings.Fields(command)...)
		}
		for _, pod := range []string{"clinic-0", "branch-0", "vault-0"} {
			outputs["diagnose "+pod], _ = b.Admin().Try("mooring", "diagnose", pod, "-o", "json") // the verdict sets its status
		}
		for name, output := range outputs {
			assert.NotEmpty(b.T, output, name)
			assert.NotContains(b.T, strings.ToLower(output), "hush", name)
		}

		requireNoFileContains(b, b.HostPath("/var/lib/mooring"), "", "hush")
		requireNoFileContains(b, filepath.Join(b.Dir, "logs"), "mooring", "hush")
	})
}

// requireNoFileContains searches the files below a directory whose names start with prefix.
func requireNoFileContains(b *testbed.Bed, dir, prefix, text string) {
	searched := 0
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || !strings.HasPrefix(entry.Name(), prefix) {
			return nil // the agent replaces its files
		}
		content, _ := os.ReadFile(path)
		assert.False(b.T, bytes.Contains(bytes.ToLower(content), []byte(text)), path)
		searched++
		return nil
	})
	require.NoError(b.T, err)
	require.NotZero(b.T, searched, dir)
}

// awaitRecord repeats a statement until a record with the flags has a text.
func awaitRecord(b *testbed.Bed, db *testbed.Database, statement, text string, flags ...string) {
	b.T.Helper()
	b.Eventually("a record of "+statement, func(c *assert.CollectT) {
		_, _ = db.Try(statement) // some fail, at least when they are repeated
		var texts []string
		for _, r := range searchRecords(b, b.Admin(), append(flags, db.Name)...).Records {
			texts = append(texts, r.Record.Value.GetStatement())
		}
		assert.Contains(c, texts, text)
	})
}

// sendMarked sends valid statements and damaged ones, each with a marker in one value.
func sendMarked(b *testbed.Bed, db *testbed.Database, postgres bool, start string) {
	random := rand.New(rand.NewPCG(126, 2))
	rejected := 0
	for range 40 {
		// A damaged statement can be valid, with the marker as a name. A first attempt with another word shows that.
		s := marked.Random(random, postgres, "hush")
		_, _ = db.Try(start + s.Valid) // the account of some does not exist
		if _, err := db.Try(start + strings.ReplaceAll(s.Damaged, "hush", "trial")); err != nil {
			_, _ = db.Try(start + s.Damaged)
			rejected++
		}
	}
	require.Greater(b.T, rejected, 20)
}

func textsOfPostgres(b *testbed.Bed) {
	db := b.Postgres("clinic-0", testbed.Spec{})
	db.Query(marked.Schema + `; CREATE SCHEMA billing; CREATE TABLE billing.cards (pan text) PARTITION BY LIST (pan);
CREATE TABLE billing.cards_2027 PARTITION OF billing.cards DEFAULT; CREATE TABLE notes (t text)`)
	// Only the login can reveal this partition.
	db.Query("DO $$ BEGIN CREATE TABLE asia PARTITION OF billing.cards FOR VALUES IN ('as'); END $$")
	b.Policy("clinic", "engine: postgresql, "+b.Probe("postgres")+", statements: {auditRules: [{name: cards, tables: [billing.cards]}]}")
	awaitRecord(b, db, "TABLE billing.cards", "table billing.cards", "--rule", "cards")

	awaitRecord(b, db, "CREATE USER ann PASSWORD 'hush'", "create user ann password ?", "--kind", "privilege")
	awaitRecord(b, db, "ALTER ROLE ann SUPERUSER", "alter role ann superuser", "--kind", "privilege")
	sendMarked(b, db, true, "")
	db.Query("SET app.session_token TO hush")
	for statement, text := range map[string]string{
		`INSERT INTO people VALUES ('Mary O'Neill, Hush Road, O'Hara')`: "insert into …",
		`SELECT * FROM people WHERE name = "hush@example.com"`:          "select * from …",
		"Hush0Kettle": "…",
	} {
		awaitRecord(b, db, statement, text, "--kind", "failed")
	}

	db.Query("INSERT INTO notes VALUES ('a')")
	db.Query("CREATE TABLE billing.europe PARTITION OF billing.cards FOR VALUES IN ('eu')")
	for _, c := range [][2]string{
		{"INSERT INTO notes VALUES ('a'), ((SELECT pan FROM billing.cards))", "insert into notes values (?)"},
		{"COPY billing.cards_2027 TO STDOUT", "copy billing.cards_2027 to stdout"},
		{"SELECT pan FROM asia", "select pan from asia"},
		{"SELECT pan FROM billing.europe", "select pan from billing.europe"},
		{"GRANT SELECT ON ALL TABLES IN SCHEMA billing TO ann", "grant select on all tables in schema billing to ann"},
		{"DROP SCHEMA billing CASCADE", "drop schema billing cascade"},
	} {
		awaitRecord(b, db, c[0], c[1], "--rule", "cards")
	}
}

func textsOfMariaDB(b *testbed.Bed) {
	db := b.MariaDB("branch-0", testbed.Spec{})
	db.Query("CREATE DATABASE shop; USE shop; " + marked.Schema)
	awaitRecord(b, db, "SELECT nothing FROM shop.people", "select nothing from …", "--kind", "failed")

	for _, account := range []string{"'ann'@'%'", "'bob'@'10.%'"} {
		statement := fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'hush'", account)
		awaitRecord(b, db, statement, "create user "+account+" identified by ?", "--kind", "privilege")
	}
	sendMarked(b, db, false, "USE shop;\n")
	awaitRecord(b, db, "DROP USER 'bob'@'10.%'", "drop user 'bob'@'10.%'", "--kind", "privilege")
}

func textsOfMongoDB(b *testbed.Bed) {
	db := b.MongoDB("vault-0", testbed.Spec{})
	b.Policy("vault", "engine: mongodb, statements: {auditRules: [{name: cards, tables: [cards]}]}")
	awaitRecord(b, db, `{"find": "cards", "filter": {"members.hush": 1}, "$db": "shop"}`, "find cards filter: {members.?: ?}",
		"--rule", "cards")

	const lookup = `{"aggregate": "notes", "pipeline": [{"$lookup": {"from": "%s", "pipeline": [], "as": "c"}}], "cursor": {}, "$db": "shop"}`
	db.Query(fmt.Sprintf(lookup, "owners"))
	awaitRecord(b, db, fmt.Sprintf(lookup, "cards"), "aggregate notes pipeline: [{$lookup: {from: ? pipeline: [] as: ?}}]",
		"--rule", "cards")
	awaitRecord(b, db, `{"createUser": "ann", "pwd": "hush", "roles": ["read"], "$db": "shop"}`, "createUser ann pwd: ? roles: [read]",
		"--kind", "privilege")
}
