//go:build scenario

package scenarios

import (
	"database/sql"
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// digestCalls returns the calls of a pod's digest, which is a special one or has a text that contains name.
func digestCalls(b *testbed.Bed, db *testbed.Database, name string) (calls float64) {
	metrics := b.Metrics()
	info := regexp.MustCompile(`db_query_digest_info\{.*digest="(\w+)".*pod="` + db.Name + `".*` + name)
	if m := info.FindStringSubmatch(metrics); m != nil {
		name = m[1]
	}
	count := regexp.MustCompile(`digest_duration_seconds_count\{.*digest="` + name + `".*pod="` + db.Name + `".* (\S+)`)
	if m := count.FindStringSubmatch(metrics); m != nil {
		calls, _ = strconv.ParseFloat(m[1], 64)
	}
	return calls
}

// A burst must not cost a pool its prepared statements, whether TLS is read in place or sampled with uprobes.
func TestTextAfterBurst(t *testing.T) {
	const needsUprobes = "-c ssl_max_protocol_version=TLSv1.2 -c ssl_ciphers=ECDHE-ECDSA-AES128-SHA256"
	testbed.Run(t, testbed.Options{Long: true}, func(b *testbed.Bed) {
		burstBesidePool(b, "in-place", "", "on")
		burstBesidePool(b, "uprobes", needsUprobes, "sampled")
	})
}

func burstBesidePool(b *testbed.Bed, name, args, stateInBurst string) {
	db := b.Postgres(name+"-0", testbed.Spec{TLS: true, CPU: "2", Args: args})
	b.Policy(name, "engine: postgresql, statements: {slowThreshold: 1s}")
	awaitCalls := func(digest string, more float64) {
		want := digestCalls(b, db, digest) + more
		b.Until(name+" counts "+digest, func() bool { return digestCalls(b, db, digest) >= want })
	}
	awaitState := func(state string) {
		pattern := regexp.MustCompile(fmt.Sprintf(`db_probe_tls_text\{.*pod=%q,state=%q`, db.Name, state))
		b.Until(name+" is "+state, func() bool { return pattern.MatchString(b.Metrics()) })
	}
	first := db.Pgbench("select 1 as burst", "-R 50")
	selects := regexp.MustCompile(`db_operation_name="select".*pod="` + db.Name)
	b.Until(name+" is read", func() bool { return selects.MatchString(b.Metrics()) })
	pool := db.Pgbench("select 1 as pooled", "-M prepared -c 4 -R 100")
	awaitCalls("pooled", 100)
	awaitCalls("burst", 1)
	require.NoError(b.T, first.Kill())

	unread := digestCalls(b, db, "tls")
	burst := db.Pgbench("select 1 as burst", "-c 2")
	awaitState(stateInBurst)
	awaitCalls("burst", 20_000)
	require.NoError(b.T, burst.Kill())
	awaitState("on")
	assert.Less(b.T, digestCalls(b, db, "tls")-unread, digestCalls(b, db, "burst")/10, "a pause looks like a new statement")

	unsampled := digestCalls(b, db, "unsampled")
	awaitCalls("pooled", 300)
	assert.Equal(b.T, unsampled, digestCalls(b, db, "unsampled"))
	require.NoError(b.T, pool.Kill())
}

// A preparer prepares a statement on a new connection, always under the same name, and returns what executes it.
type preparer func(t *testing.T, db *testbed.Database, text string) (execute func())

func prepareInPostgres(t *testing.T, db *testbed.Database, text string) func() {
	c, err := pgconn.Connect(t.Context(), "user=postgres host="+db.IP())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Conn().Close() })
	_, err = c.Prepare(t.Context(), "S_1", text, nil)
	require.NoError(t, err)
	return func() { assert.NoError(t, c.ExecPrepared(t.Context(), "S_1", nil, nil, nil).Read().Err) }
}

func prepareInMySQL(t *testing.T, db *testbed.Database, text string) func() {
	config := mysql.NewConfig()
	config.User = "root"
	config.Passwd = "any"
	config.Addr = db.Address()
	config.TLS = db.TLSConfig()
	connector, err := mysql.NewConnector(config)
	require.NoError(t, err)
	pool := sql.OpenDB(connector)
	t.Cleanup(func() { _ = pool.Close() })
	statement, err := pool.Prepare(text)
	require.NoError(t, err)
	return func() {
		_, err := statement.Exec()
		assert.NoError(t, err)
	}
}

func TestPoolsOlderThanMooring(t *testing.T) {
	testbed.Run(t, testbed.Options{NoInstall: true}, func(b *testbed.Bed) {
		cases := map[string]func(*testbed.Bed){}
		probes := map[string]string{}
		add := func(engine, user string, db *testbed.Database, prepare preparer) {
			one := prepare(t, db, "select 'secret-literal' as debit")
			other := prepare(t, db, "select 2 as credit")
			cases[engine] = func(b *testbed.Bed) {
				b.Policy(engine, "engine: "+engine)
				b.Until("executions are unresolved without a login", func() bool {
					one()
					return digestCalls(b, db, "unsampled") > 1
				})
				assert.Zero(b.T, digestCalls(b, db, "debit"))

				b.Policy(engine, "engine: "+engine+", "+probes[user])
				b.Until("one statement is learned", func() bool {
					one()
					return digestCalls(b, db, "debit") > 1
				})
				assert.Zero(b.T, digestCalls(b, db, "credit"), "it has not run")
				b.Until("the same name has its own text on another connection", func() bool {
					other()
					return digestCalls(b, db, "credit") > 1
				})
				assert.NotContains(b.T, b.Metrics(), "secret-literal")
			}
		}
		spec := testbed.Spec{TLS: true, Memory: "1Gi"}
		add("postgresql", "postgres", b.Postgres("postgresql-0", spec), prepareInPostgres)
		spec.Args = "--performance-schema=ON"
		add("mysql", "root", b.MySQL("mysql-0", spec), prepareInMySQL)
		add("mariadb", "root", b.MariaDB("mariadb-0", spec), prepareInMySQL)
		b.Install()
		probes["root"] = b.Probe("root")
		probes["postgres"] = b.Probe("postgres")
		b.Together(cases)
	})
}
