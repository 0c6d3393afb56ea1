//go:build drivers

package drivers

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// openTiDB returns a pool of one connection. path is a database, and the options of the driver.
func openTiDB(t *testing.T, address, path string) *sql.DB {
	db, err := sql.Open("mysql", "root@"+address+"/"+path)
	require.NoError(t, err)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { assert.NoError(t, db.Close()) })
	return db
}

func overTCP(s *dbserver.Server) string { return fmt.Sprintf("tcp(%s:%d)", s.Address, s.Port) }

func execute(t *testing.T, db *sql.DB, statement string, args ...any) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), statement, args...)
	require.NoError(t, err, statement)
}

// totals are calls and errors by verb, for the statements on the clients' tables.
type totals map[string][2]int

var onClientTables = regexp.MustCompile(`^(select|insert|update|delete) [^;]*\b(account|sbtest1)\b[^;]*$`)

func (all totals) add(text string, calls, errors int) {
	if m := onClientTables.FindStringSubmatch(strings.ToLower(text)); m != nil {
		all[m[1]] = [2]int{all[m[1]][0] + calls, all[m[1]][1] + errors}
	}
}

// summaryOf reads statements_summary with its history, because it starts again every half hour.
func summaryOf(t *testing.T, db *sql.DB) totals {
	rows, err := db.QueryContext(t.Context(),
		"SELECT digest_text, exec_count, sum_errors FROM information_schema.statements_summary_history")
	require.NoError(t, err)
	defer rows.Close()
	all := totals{}
	for rows.Next() {
		var text string
		var calls, errors int
		require.NoError(t, rows.Scan(&text, &calls, &errors))
		all.add(text, calls, errors)
	}

	require.NoError(t, rows.Err())
	return all
}

// TestDriversOnTiDB compares calls and errors with those that the server counts itself.
func TestDriversOnTiDB(t *testing.T) {
	t.Run("plaintext", func(t *testing.T) { runDriversOnTiDB(t, false) })
	t.Run("tls", func(t *testing.T) { runDriversOnTiDB(t, true) })
}

func runDriversOnTiDB(t *testing.T, tls bool) {
	tree := debianTree(t)
	server, to := startForDrivers(t, tidb, tree, tls)
	sysbenchTLS := "--mysql-ssl=off"
	goTLS := ""
	if tls {
		sysbenchTLS = "--mysql-ssl=on"
		goTLS = "&tls=skip-verify"
		for _, name := range []string{"cacert.pem", "client-cert.pem", "client-key.pem"} { // sysbench has fixed names
			require.NoError(t, os.Symlink("tidb.pem", filepath.Join(tree, name)))
		}
	}

	admin := openTiDB(t, overTCP(server), "?multiStatements=true"+goTLS)
	execute(t, admin, fmt.Sprint("SET GLOBAL require_secure_transport = ", tls))
	execute(t, admin, "CREATE DATABASE shop; CREATE TABLE shop.account (id int PRIMARY KEY, note text);"+
		"CREATE USER app IDENTIFIED BY '"+password+"'; GRANT ALL ON *.* TO app")
	sysbench := func(args ...string) func(*testing.T) {
		return func(t *testing.T) {
			runInTree(t, tree, "sysbench", append([]string{
				"oltp_read_write", "--mysql-host=" + server.Address, fmt.Sprint("--mysql-port=", server.Port),
				"--mysql-user=root", "--mysql-db=shop", "--table-size=1000", "--events=50", "--time=0", sysbenchTLS,
			}, args...)...)
		}
	}
	script := func(client, name string) func(*testing.T) {
		return func(t *testing.T) {
			out, err := scenario{client: client, name: name}.command(t.Context(), t, to).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
	}
	sysbench("prepare")(t)
	a := startAgent(t, "--audit", "write", fmt.Sprint("--tls-text=", tls))
	id := a.await(t, server)
	for name, client := range map[string]func(*testing.T){
		"sysbench_prepared": sysbench("--db-ps-mode=auto", "run"),
		"sysbench_text":     sysbench("--db-ps-mode=disable", "run"),
		"go_prepared":       goClient(overTCP(server), goTLS),
		"go_text_on_socket": goClient("unix("+filepath.Join(server.Dir, "sock")+")", "&interpolateParams=true"+goTLS),
		"python":            script("mysql_client.py", "batches"),
		"jdbc":              script("Client.java", "mysql_batches"),
		"jdbc_prepared":     script("Client.java", "mysql_prepared_batches"),
		"jdbc_rewritten":    script("Client.java", "mysql_rewritten_batches"),
	} {
		t.Run(name, func(t *testing.T) {
			execute(t, admin, "TRUNCATE shop.account;"+
				"SET GLOBAL tidb_enable_stmt_summary = OFF; SET GLOBAL tidb_enable_stmt_summary = ON")
			before := a.instance(t, server)
			client(t)
			want := summaryOf(t, admin)
			require.NotEmpty(t, want)
			t.Log("calls and errors:", want)
			time.Sleep(tick + poll) // a count that is too high passes through the right value
			assert.EventuallyWithT(t, func(c *assert.CollectT) {
				got := totals{}
				r := newReport(before, a.instance(c, server), nil)
				for _, d := range r.digests {
					got.add(d.Text, d.calls(), int(d.Errors))
				}
				assert.Equal(c, want, got, r.String())
			}, patience/3, poll)
		})
	}

	// The driver joins these updates into one text of more than 16 KiB, whose digest then has all their calls.
	t.Run("jdbc_rewritten_and_truncated", func(t *testing.T) {
		execute(t, admin, "TRUNCATE shop.account")
		scenario{client: "Client.java", name: "mysql_long_rewritten_batches", check: func(t *assert.CollectT, r result) {
			d := r.only(t, "^update account")
			assert.Equal(t, 300, d.calls())
			assert.EqualValues(t, 300, d.Rows)
		}}.run(t, a, server, to)
	})
	for _, r := range a.records(t, a.instance(t, server)) {
		assert.NotEqual(t, "gap", r.Kind)
	}
	checkNoSecrets(t, a, id)
}

// goClient uses go-sql-driver, which closes a statement without waiting and then prepares the next.
func goClient(address, options string) func(*testing.T) {
	const (
		insert = "INSERT INTO account VALUES (?, ?)"
		note   = "hush-literal"
	)
	return func(t *testing.T) {
		db := openTiDB(t, address, "shop?multiStatements=true"+options)
		for id := range rounds {
			execute(t, db, insert, id, strings.Repeat(note, 200*id))
			_, err := db.ExecContext(t.Context(), insert, id, note)
			require.ErrorContains(t, err, "1062")
			execute(t, db, "SELECT note FROM account WHERE id <= ?", id)
			execute(t, db, "UPDATE account SET note = NULL WHERE id = 0; DELETE FROM account WHERE id < 0")
		}
	}
}

// TestStatementFaultsOnTiDB needs the virtual machine for netem.
func TestStatementFaultsOnTiDB(t *testing.T) {
	require.NotEmpty(t, os.Getenv("VMTEST"), "run this test with -exec bin/vmtest, as make tidb-test does")
	const (
		update = "update account set n = n + 1 where id = ?"
		other  = "select n from account where id = ?"
	)
	const (
		selected = "statement=update account set n = n + ? where id = ?"
		delay    = 2 * time.Second
	)
	a := startAgent(t)
	require.NoError(t, bed.JoinNetns(t.Context(), "tidb", "veth-tidb", 1))
	require.NoError(t, kerneltest.CreateCgroup(kerneltest.CgroupDir("tidb")))
	server, err := dbserver.StartTiDB(t.Context(), dbserver.Options{
		Dir: t.TempDir(), Address: "10.77.1.2", Port: 4000, Cgroup: kerneltest.CgroupDir("tidb"), Netns: "/run/netns/tidb",
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, server.Stop()) })
	id := a.await(t, server)

	text := openTiDB(t, overTCP(server), "test?interpolateParams=true")
	execute(t, text, "CREATE TABLE account (id int PRIMARY KEY, n int)")
	execute(t, text, "INSERT INTO account VALUES (1, 0)")
	prepared, err := openTiDB(t, overTCP(server), "test").PrepareContext(t.Context(), update)
	require.NoError(t, err)
	defer prepared.Close()
	updated := 0
	// await repeats both forms of the update until each has a result that passes the check.
	await := func(what string, check func(took time.Duration, err error) bool) {
		for form, run := range map[string]func() (sql.Result, error){
			"text":     func() (sql.Result, error) { return text.ExecContext(t.Context(), update, 1) },
			"prepared": func() (sql.Result, error) { return prepared.ExecContext(t.Context(), 1) },
		} {
			require.Eventually(t, func() bool {
				start := time.Now()
				_, err := run()
				if err == nil {
					updated++
				}
				return check(time.Since(start), err)
			}, patience, poll, "the %s update %s", form, what)
		}
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			start := time.Now()
			n := 0
			require.NoError(c, text.QueryRowContext(t.Context(), other, 1).Scan(&n))
			assert.Less(c, time.Since(start), delay, "another statement is not delayed")
			assert.Equal(c, updated, n, "only the successful updates have an effect")
		}, patience, poll)
	}
	healthy := func(took time.Duration, err error) bool { return err == nil && took < delay }
	await("works", healthy)

	stop := a.fault(t, "statement-delay", id, selected, "delay="+delay.String())
	await("is delayed", func(took time.Duration, err error) bool { return err == nil && took >= delay })
	stop()
	await("is fast again", healthy)

	// Unlike MySQL, TiDB has no code of its own for an unknown statement ID.
	rejected := regexp.MustCompile(`^Error (1064 .*SQL syntax|1105 .*Unknown prepared statement)`)
	stop = a.fault(t, "statement-error", id, selected)
	await("fails", func(_ time.Duration, err error) bool { return rejected.MatchString(fmt.Sprint(err)) })
	stop()
	await("succeeds again", healthy)
}
