package monitor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

var cardsRule = state.AuditRule{Name: "cards", Tables: []string{"billing.cards"}, Access: allAccess, Alert: true}

func tableNamed(qualified string) sqltext.TableUse {
	schema, name, _ := strings.Cut(qualified, ".")
	return sqltext.TableUse{Schema: schema, Name: name}
}

func viewOf(view, table string) sqltext.Relation {
	return sqltext.Relation{Table: tableNamed(table), Parent: tableNamed(view), View: true}
}

// readCatalog runs a reading that must be due at a time.
func (k *keeping) readCatalog(at time.Time, err error, found ...sqltext.Relation) {
	reading, due := k.re.rules.beginReading("a", at)
	require.True(k.t, due)

	k.kept = nil
	k.re.endReading("a", reading, found, err)
}

func namesOf(tables sqltext.TableUses) (names []string) {
	for u := range tables.All() {
		names = append(names, u.String())
	}
	return names
}

func TestARuleCoversTheViewsOfItsTables(t *testing.T) {
	for _, engine := range []state.Engine{state.PostgreSQL, state.MySQL} {
		k := newKeepingOf(t, engine)
		k.watch(cardsRule)
		read := func(table string) string { return k.run(2, "select", "SELECT * FROM "+table) }
		require.Empty(t, read("wallet"))

		k.readCatalog(time.Now(), nil,
			viewOf("shop.purse", "shop.wallet"), viewOf("shop.wallet", "billing.cards"), viewOf("shop.wallet", "shop.owners"),
			viewOf("shop.people", "shop.owners"))
		for table, want := range map[string]string{"wallet": "read ann cards", "shop.purse": "read ann cards", "owners": "", "people": ""} {
			require.Equal(t, want, read(table), table)
		}

		k.run(1, "ddl", "CREATE OR REPLACE VIEW pocket (id) AS SELECT id FROM purse")
		require.Equal(t, "read ann cards", read("pocket"))
		require.Contains(t, namesOf(k.kept[0].Tables), "billing.cards", "a search by table finds it")
	}
}

func TestARuleCoversTheViewsOfParentsAndPartitions(t *testing.T) {
	k := newKeeping(t)
	k.watch(cardsRule)
	k.readCatalog(time.Now(), nil,
		sqltext.Relation{Table: tableNamed("billing.cards"), Parent: tableNamed("public.instrument")},
		sqltext.Relation{Table: tableNamed("public.cheques"), Parent: tableNamed("public.instrument")},
		viewOf("public.everything", "public.instrument"), viewOf("public.recent", "billing.cards_2027"))

	for table, want := range map[string]bool{"instrument": true, "everything": true, "recent": true, "cheques": false} {
		require.Equal(t, want, k.run(2, "select", "SELECT * FROM "+table) != "", table)
	}
}

func TestARuleIsUnresolvedWithoutACompleteReading(t *testing.T) {
	k := newKeeping(t)
	now := time.Now()
	unresolved := func() bool { return k.re.rules.isUnresolved("a", now) }
	next := func(err error, found ...sqltext.Relation) {
		now = now.Add(catalogPeriod)
		k.readCatalog(now, err, found...)
	}
	require.False(t, unresolved(), "there is no rule")

	k.watch(cardsRule)
	require.True(t, unresolved())
	next(activeprobe.ErrNoLogin)
	require.True(t, unresolved())
	next(nil)
	require.False(t, unresolved())
	next(&budget.Declined{})
	require.False(t, unresolved(), "the last reading is recent")

	next(nil, viewOf("public.wallet", "billing.cards"))
	require.Equal(t, record.GapUnresolved, k.kept[0].Reason, "the view was created unseen, as on a replica")
	next(nil, viewOf("public.wallet", "billing.cards"))
	require.Empty(t, k.kept)

	next(errors.New("one database was not read"))
	require.True(t, unresolved())

	var many []sqltext.Relation
	for i := range maxRelations + 1 {
		many = append(many, viewOf(fmt.Sprint("public.v", i), "billing.cards"))
	}
	next(nil, many...)
	require.True(t, unresolved())

	next(nil)
	k.watch(state.AuditRule{Name: "loans", Tables: []string{"loans"}, Access: allAccess})
	require.True(t, unresolved(), "the reading was for another rule")
}

func TestAStatementOfTwoRulesCountsOnce(t *testing.T) {
	k := newKeeping(t)
	second := cardsRule
	second.Name = "second"
	k.watch(cardsRule, second)
	require.Equal(t, "read ann cards,second", k.run(2, "select", "SELECT * FROM cards"))

	events, totals := k.re.rules.take("a")
	require.Len(t, events, 1)
	require.EqualValues(t, 1, totals[1].Alerting)
}

func TestTheScriptsOfTheLoginMatchNoRule(t *testing.T) {
	for script, engine := range map[string]state.Engine{
		"postgresql.sql": state.PostgreSQL, "inspection/postgresql.sql": state.PostgreSQL,
		"mysql.sql": state.MySQL, "inspection/mysql.sql": state.MySQL, "inspection/mariadb.sql": state.MySQL,
	} {
		text, err := os.ReadFile(filepath.Join("../../../deploy/probes", script))
		require.NoError(t, err)

		k := newKeepingOf(t, engine)
		k.watch(state.AuditRule{Name: "any", Tables: []string{"cards", "accounts", "billing.*"}, Access: allAccess, Alert: true})
		statements := sqltext.Split(sqltext.Dialect(dialectOf(engine).complete()), text)
		require.NotEmpty(t, statements, script)
		for _, statement := range statements {
			k.run(2, "ddl", string(statement))
			events, _ := k.re.rules.take("a")
			require.Empty(t, events, "%s", statement)
		}

		require.Equal(t, "privilege ann any", k.run(2, "ddl", "GRANT SELECT, REFERENCES ON billing.cards TO eve"))
	}
}

// fail returns the record of a statement that the server rejects.
func (k *keeping) fail(text, code string) record.Record {
	k.hashes[text] = uint64(1 + len(k.hashes))
	k.Text(&probe.Text{ID: "a", Hash: k.hashes[text], Text: []byte(text)})

	k.kept = nil
	k.Record(&probe.Record{ID: "a", Hash: k.hashes[text], Uncounted: true, Operation: "select", Failed: true, Error: true, Code: code})
	return k.kept[0]
}

func TestAStatementThatFailsOnANameHasItsTables(t *testing.T) {
	for _, c := range []struct {
		engine     state.Engine
		text, code string
		tables     []string
		incomplete bool
	}{
		{state.MySQL, "select nope from sbtest1", "1054", []string{"sbtest1"}, false},
		{state.MySQL, "select concat(a, 'x', nope) from shop.t", "1054", []string{"shop.t"}, false},
		{state.PostgreSQL, `select * from a join b using (id) where name = "hush"`, "42703", []string{"a", "b"}, false},
		{state.PostgreSQL, "delete from gone where id = 7", "42P01", []string{"gone"}, false},
		{state.PostgreSQL, "select 'letter' from hush --'", "42P01", nil, true},
		{state.PostgreSQL, "select * from a where b = 'x' union table hush --'", "42703", []string{"a"}, true},
		{state.PostgreSQL, "select * from hush kettle pot", "42601", nil, false},
	} {
		r := newKeepingOf(t, c.engine).fail(c.text, c.code)
		require.Equal(t, c.tables, namesOf(r.Tables), c.text)
		require.Equal(t, c.incomplete, r.Tables.Incomplete(), c.text)
		require.NotRegexp(t, "hush|nope", r.Statement)
	}
}

func TestALargeWriteIsRecordedByDefault(t *testing.T) {
	for _, c := range []struct {
		operation, text string
		rows            uint64
		recorded        bool
	}{
		{"delete", "DELETE FROM message WHERE id <= 3000", 1001, true},
		{"delete", "DELETE FROM message WHERE id <= 3000", 1000, false},
		{"select", "WITH x AS (DELETE FROM message RETURNING *) SELECT * FROM x", 3000, true},
		{"copy", "COPY message FROM STDIN", 3000, true},
		{"copy", "COPY message TO STDOUT", 3000, false},
		{"select", "SELECT * FROM message", 3000, false},
	} {
		k := newKeeping(t)
		k.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte(c.text)})
		k.Record(&probe.Record{
			ID:         "a",
			Hash:       1,
			Uncounted:  true,
			Operation:  c.operation,
			Rows:       c.rows,
			Connection: 2,
			Client:     testClient(2),
		})

		require.Equal(t, c.recorded, len(k.kept) == 1, "%s with %d rows", c.text, c.rows)
		for _, r := range k.kept {
			require.Equal(t, []string{record.KindWrite, "ann"}, []string{r.Kind, r.User})
			require.False(t, r.Ordinary)
		}
	}
}

func TestARefusedLoginIsOneRecord(t *testing.T) {
	for _, audited := range []bool{false, true} {
		k := newKeeping(t)
		k.records.Watch(map[string]record.Origin{"a": {Sessions: audited}})
		k.Record(&probe.Record{ID: "a", Operation: "auth", Failed: true, Error: true, Code: "28P01", Connection: 7})
		k.Session(&probe.Session{ID: "a", Event: probe.SessionRefused, Connection: 7, User: "eve", Code: "28P01"})

		require.Len(t, k.kept, 1)
		require.Equal(t, []string{record.KindRefused, "eve"}, []string{k.kept[0].Kind, k.kept[0].User})
		require.Len(t, k.stream.C, 1)
	}
}

func TestAClassIsUnrecordedUntilItsAuditStarts(t *testing.T) {
	var mo Monitor
	start := time.Now()
	later := start.Add(time.Minute)
	now := start.Add(time.Hour)
	set := func(p state.StatementsPolicy, at time.Time) {
		mo.classes.watch(map[string][]string{"a": recordedKinds(p, state.SessionsPolicy{})}, at)
	}

	set(state.StatementsPolicy{Slow: time.Second}, start)
	require.Equal(t, now, mo.UnrecordedUntil("a", record.KindWrite, now))
	require.Zero(t, mo.UnrecordedUntil("a", record.KindSlow, now))
	require.Zero(t, mo.UnrecordedUntil("a", record.KindPrivilege, now))
	require.False(t, mo.Streams("a", record.KindPrivilege))

	set(state.StatementsPolicy{Audit: state.AuditWrite}, later)
	require.Equal(t, later, mo.UnrecordedUntil("a", record.KindWrite, now))
	require.Equal(t, now, mo.UnrecordedUntil("a", record.KindRead, now))
	require.Equal(t, now, mo.UnrecordedUntil("a", record.KindFailed, now))
	require.True(t, mo.Streams("a", record.KindWrite))
}
