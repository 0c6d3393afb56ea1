//go:build kernel

package activeprobe

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// expectStatistics reads the statistics of a normalized statement before and after run.
func expectStatistics(t *testing.T, e state.Engine, server *dbserver.Server, text, want string, run func()) {
	s, logout := probeSession(t, e, server)
	defer logout()
	var w watched
	read := func(t require.TestingT) string {
		now := statistics{time: time.Now(), entries: map[string]counted{}, known: w.last.statements()}
		require.NoError(t, s.(statisticsReader).readStatistics(&now, []string{text}))
		require.NotContains(t, fmt.Sprint(now), "secret")
		w.observe(now.selectFor(text))
		lines, _ := w.evidence()
		return strings.Join(lines, "\n")
	}
	read(t)
	run()
	assert.EventuallyWithT(t, func(c *assert.CollectT) { assert.Regexp(c, want, read(c), text) }, 20*time.Second, 2*time.Second)
}

func (l lockLab) expectStatistics(t *testing.T, statement, want string) {
	if l.engine != state.PostgreSQL {
		text := string(sqltext.AppendShortened(nil, sqltext.MySQL, []byte(statement), 200))
		expectStatistics(t, l.engine, l.Server, text, want, func() { query(t, l.Server, statement+";"+statement) })
		return
	}

	// The first reading finds the statement in the session. The later ones must remember it.
	_, exec := l.connect(t)
	require.NoError(t, exec(statement))
	text := string(sqltext.AppendShortened(nil, sqltext.PostgreSQL, []byte(statement), 200))
	expectStatistics(t, l.engine, l.Server, text, want, func() {
		require.NoError(t, exec("SELECT"))
		query(t, l.Server, statement+";"+statement)
	})
}

const fullScan = "SELECT count(*) FROM shop.big WHERE v = 'secret'"

// expectMatches runs statements that servers and Mooring normalize differently.
func (l lockLab) expectMatches(t *testing.T, more ...string) {
	for _, statement := range append(more,
		"select distinct b.id from shop.big b where id in (1, 2, 3) and v <> 'secret' and v is not null order by 1 limit 5",
		"/* app */ UPDATE shop.big SET id = id -1, v = NULL WHERE id BETWEEN -5 AND -2 AND v IS NULL AND true",
		"INSERT INTO shop.big (id, v) VALUES (0, 'secret'), (0, 'secret')",
		"SELECT substr(v, 1, 2), CAST(id AS char(9)), current_timestamp, current_date FROM shop.big WHERE id = 1",
		"SELECT "+strings.Repeat("id + id, ", 30)+"v FROM shop.big WHERE id = 1",
	) {
		l.expectStatistics(t, statement, "for 2 calls")
	}
}

func (l lockLab) statisticsOfPostgres(t *testing.T) {
	query(t, l.Server, "CREATE SCHEMA shop; ALTER ROLE postgres SET work_mem = '64kB';"+
		"CREATE TABLE shop.big AS SELECT id, md5(id::text) v FROM generate_series(1, 10000) id")
	const count = "select count(*) from shop.big where v = ?"
	scanTwice := func() { query(t, l.Server, fullScan+";"+fullScan) }
	expectStatistics(t, l.engine, l.Server, count,
		"unknown for this statement: add pg_stat_statements.*\n.*2 scans without an index, 20000 rows", scanTwice)
	query(t, l.Server, `CREATE SCHEMA "Ext"; CREATE EXTENSION pg_stat_statements SCHEMA "Ext"; GRANT USAGE ON SCHEMA "Ext" TO mooring`)
	expectStatistics(t, l.engine, l.Server, count, "unknown for this statement: no session was seen", scanTwice)
	l.expectStatistics(t, fullScan, `for 2 calls .*: 84 logical reads.* 0 bytes of temporary files`)
	l.expectStatistics(t, "SELECT v FROM shop.big ORDER BY v OFFSET 9999", `for 2 calls .* [\d.]+[KM]i of temporary files`)
	l.expectMatches(t, `SELECT now() - interval '1 day', "v"::varchar(5) FROM shop.big WHERE id = ANY (ARRAY[1, 2])`)
}

func (l lockLab) statisticsOfMySQL(t *testing.T) {
	query(t, l.Server, "CREATE TABLE shop.big (id int, v text); INSERT INTO shop.big VALUES (1, '')"+strings.Repeat(",(2, '')", 499))
	l.expectStatistics(t, fullScan, "unknown for this statement: grant SELECT")
	query(t, l.Server, grant("events_statements_summary_by_digest")+grant("prepared_statements_instances"))
	l.expectStatistics(t, fullScan, "for 2 calls .*: 500 rows examined, 1 rows returned or changed, 1 scans without an index")
	l.expectMatches(t, "SELECT NOW() - INTERVAL 1 DAY, USER(), DATABASE() FROM `shop`.`big` WHERE v REGEXP \"secret\" LIMIT 1, 2")

	db, err := sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop", l.Port))
	require.NoError(t, err)
	defer db.Close()
	const text = "select max(id) from big where v = ?"
	want := "for 1 calls .*: 504 rows examined"
	if l.engine == state.MariaDB {
		want = "unknown for this statement" // it does not count prepared statements
	}
	expectStatistics(t, l.engine, l.Server, text, want, func() {
		prepared, err := db.Prepare(text)
		require.NoError(t, err)
		_, err = prepared.Exec("secret")
		require.NoError(t, err)
	})
}
