//go:build kernel && drivers

package probe

import (
	"database/sql"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestHeldRequestsOfTiDB needs what cmd/test/setup.sh tidb makes, on the machine itself.
func TestHeldRequestsOfTiDB(t *testing.T) {
	crt, key := certificateFor(t, "", "root")
	settings := filepath.Join(t.TempDir(), "tidb.toml")
	require.NoError(t, os.WriteFile(settings, fmt.Appendf(nil, "[security]\nssl-cert = %q\nssl-key = %q\n", crt, key), 0o644))
	server := heldServerOf(t, startTLSServer(t, "", ProtocolMySQL, dbserver.StartTiDB, "--config="+settings))
	admin := server.dial(t, nil)
	admin.ask(wire.Packet(0, "\x03CREATE TABLE test.held (v longblob)"))
	require.NoError(t, admin.Close())
	eachHeldTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := &heldLab{server, timer, heard}
		l.test(t)
		t.Run("counts as the server's own", l.likeTiDB)
		t.Run("other exchanges", l.otherExchanges)
		t.Run("compression", l.compressedTiDB)
		if !timer.syscalls {
			t.Run("a killed write", l.killedWrite)
		}
	})
}

// pool returns one connection of a driver.
func (l *heldLab) pool(t *testing.T, options string) *sql.DB {
	db, err := sql.Open("mysql", "root@tcp("+l.address()+")/test?multiStatements=true&"+options)
	require.NoError(t, err)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

const withTLS = "tls=skip-verify"

func execSQL(t *testing.T, db *sql.DB, statement string, args ...any) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), statement, args...)
	require.NoError(t, err)
}

func (l *heldLab) likeTiDB(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	admin := l.pool(t, "")
	execSQL(t, admin, "SET GLOBAL tidb_enable_stmt_summary = OFF; SET GLOBAL tidb_enable_stmt_summary = ON")
	w := l.watch(t)
	t.Run("clients", func(t *testing.T) {
		for _, options := range slices.Repeat([]string{withTLS, withTLS + "&interpolateParams=true"}, 2) {
			t.Run(options, func(t *testing.T) {
				t.Parallel()
				db := l.pool(t, options)
				for i := range 25 {
					execSQL(t, db, "INSERT INTO held VALUES (?)", largeValue()[:2000*i])
					execSQL(t, db, "UPDATE held SET v = NULL WHERE length(v) = ?", -i-1)
					_, err := db.ExecContext(t.Context(), "INSERT INTO held VALUES (? / 0)", i)
					require.ErrorContains(t, err, "1365")
				}
			})
		}
	})
	l.dial(t, tlsConfig()).pipeline(slices.Repeat(l.store([]byte("v")), 100)...)
	rows, err := admin.QueryContext(t.Context(), `SELECT lower(stmt_type), sum(exec_count - sum_errors), sum(sum_errors)
		FROM information_schema.statements_summary_history WHERE table_names = 'test.held' GROUP BY 1`)
	require.NoError(t, err)
	defer rows.Close()
	want := counts{}
	for rows.Next() {
		var operation string
		var succeeded, failed uint64
		require.NoError(t, rows.Scan(&operation, &succeeded, &failed))
		want[operation] = succeeded
		want[operation+"!"] = failed
	}

	require.NoError(t, rows.Err())
	t.Log(want)
	require.EqualValues(t, 200, want["insert"])
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		got := read(t, l.timer, w.ID)
		require.NotContains(c, got, "tls")
		for operation, n := range want {
			require.Equal(c, n, got[operation], operation)
		}
	}, tlsPatience, tlsPoll)
}

// otherExchanges has those that are more than one packet and its reply.
func (l *heldLab) otherExchanges(t *testing.T) {
	mysql.RegisterReaderHandler("rows", func() io.Reader { return strings.NewReader(strings.Repeat("a row\n", 10_000)) })
	w := l.watch(t)
	db := l.pool(t, withTLS+"&maxAllowedPacket=67108864")
	execSQL(t, db, "LOAD DATA LOCAL INFILE 'Reader::rows' INTO TABLE held")
	execSQL(t, db, "DELETE FROM held; DELETE FROM held")
	execSQL(t, db, "SELECT length('"+strings.Repeat("x", 20<<20)+"')")
	refused, err := sql.Open("mysql", "nobody:wrong@tcp("+l.address()+")/?"+withTLS)
	require.NoError(t, err)
	defer refused.Close()
	require.ErrorContains(t, refused.PingContext(t.Context()), "1045")
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "auth!": 1, "copy": 1, "delete": 1, "select": 1})
	l.heard.hearsAll(t)
	require.Equal(t, []string{"root", "nobody!"}, l.heard.users(w.ID))
}

func (l *heldLab) compressedTiDB(t *testing.T) {
	w := l.watch(t)
	db := l.pool(t, withTLS+"&compress=true&maxAllowedPacket=67108864")
	for range 10 {
		execSQL(t, db, "SELECT 1")
	}
	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "tls": 10})
}

// killedWrite requires an audit record of a write that the agent has not seen while it ran.
func (l *heldLab) killedWrite(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	admin := l.pool(t, "")
	w := l.watch(t)
	const write = "INSERT INTO test.held VALUES (sleep(600))"
	require.NoError(t, l.dial(t, tlsConfig()).send(wire.Packet(0, "\x03"+write)))
	var id uint64
	const running = "SELECT id FROM information_schema.processlist WHERE info LIKE 'INSERT%'"
	require.Eventually(t, func() bool { return admin.QueryRowContext(t.Context(), running).Scan(&id) == nil }, tlsPatience, tlsPoll)
	execSQL(t, admin, fmt.Sprint("KILL TIDB ", id))
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, l.timer.Set([]Watched{w}))
		require.True(c, l.heard.audited(w.ID, []string{write})[write])
	}, tlsPatience, tlsPoll)
}
