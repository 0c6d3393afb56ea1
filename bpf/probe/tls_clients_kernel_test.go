//go:build kernel

package probe

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// tlsConfig selects one cipher of TLS 1.2, by its suites for both kinds of keys, or else TLS 1.3.
func tlsConfig(suites ...uint16) *tls.Config {
	c := &tls.Config{InsecureSkipVerify: true, CipherSuites: suites} // the test's own server
	if suites == nil {
		c.MinVersion = tls.VersionTLS13
	} else {
		c.MaxVersion = tls.VersionTLS12
	}
	return c
}

// driverSession is one connection of a driver.
type driverSession struct {
	run func(statement string) error
	// converse has errors, transactions, large requests and replies, prepared statements and pipelines.
	converse func()
	close    func() error
}

// largeValue takes several records.
func largeValue() string { return strings.Repeat("a-literal.", 5000) }

// connect uses no TLS if config is nil.
func (s *tlsServer) connect(t testing.TB, config *tls.Config) driverSession {
	connect := map[Protocol]func(testing.TB, *tls.Config) driverSession{
		ProtocolPostgres: s.connectPostgres, ProtocolMySQL: s.connectMySQL, ProtocolRedis: s.connectRedis,
	}
	session := connect[s.protocol](t, config)
	t.Cleanup(func() { _ = session.close() }) // the test may have closed it
	return session
}

func converseSQL(t testing.TB, run func(string) error) {
	for _, statement := range []string{
		"BEGIN", "SELECT 1", "COMMIT", "SELECT length('" + largeValue() + "')", "SELECT repeat('x', 5000000)",
		"SELECT 1 WHERE 1 IN (" + strings.Repeat("1, ", 4000) + "1)",
	} {
		require.NoError(t, run(statement))
	}
	require.Error(t, run("SELECT missing"))
}

func (s *tlsServer) connectPostgres(t testing.TB, config *tls.Config) driverSession {
	ctx := t.Context()
	settings, err := pgconn.ParseConfig("postgres://postgres@" + s.Address() + "/postgres?sslmode=disable")
	require.NoError(t, err)
	settings.TLSConfig = config
	conn, err := pgconn.ConnectConfig(ctx, settings)
	require.NoError(t, err)
	run := func(statement string) error { return conn.Exec(ctx, statement).Close() }
	converse := func() {
		converseSQL(t, run)
		require.Error(t, run("SELECT 1 / (5 - n) FROM generate_series(1, 5) n"))
		_, err := conn.Prepare(ctx, "named", "SELECT length($1)", nil)
		require.NoError(t, err)
		require.NoError(t, conn.ExecPrepared(ctx, "named", [][]byte{[]byte(largeValue())}, nil, nil).Read().Err)
		var batch pgconn.Batch
		for range cmp.Or(s.batch, 60) {
			batch.ExecPrepared("named", [][]byte{[]byte(largeValue()[:500])}, nil, nil)
		}
		require.NoError(t, conn.ExecBatch(ctx, &batch).Close())
	}
	return driverSession{run, converse, func() error { return conn.Close(context.Background()) }}
}

func (s *tlsServer) connectMySQL(t testing.TB, config *tls.Config) driverSession {
	settings := mysql.NewConfig()
	settings.User = "root"
	settings.Addr = s.Address()
	settings.TLS = config
	connector, err := mysql.NewConnector(settings)
	require.NoError(t, err)
	pool := sql.OpenDB(connector)
	conn, err := pool.Conn(t.Context())
	require.NoError(t, err)
	run := func(statement string) error {
		_, err := conn.ExecContext(t.Context(), statement)
		return err
	}
	converse := func() {
		for _, value := range []string{"short", largeValue()} { // prepares, executes, and closes without a reply
			_, err := conn.ExecContext(t.Context(), "SELECT concat(?)", value)
			require.NoError(t, err)
		}
		converseSQL(t, run)
	}
	return driverSession{run, converse, func() error { return errors.Join(conn.Close(), pool.Close()) }}
}

// connectRedis returns a session whose statements are commands, or pipelines with ";" between the commands.
func (s *tlsServer) connectRedis(t testing.TB, config *tls.Config) driverSession {
	var conn net.Conn
	var err error
	if config == nil {
		conn, err = net.Dial("tcp4", s.Address())
	} else {
		conn, err = tls.Dial("tcp4", s.tlsAddress(), config)
	}

	require.NoError(t, err)
	in := bufio.NewReader(conn)
	run := func(pipeline string) error {
		_, err := io.WriteString(conn, framedRedis(pipeline))
		for range strings.SplitSeq(pipeline, ";") {
			err = errors.Join(err, skipRedisReply(in))
		}
		return err
	}
	converse := func() {
		for _, command := range []string{"SET k v", "GET k", "SET large " + largeValue(), "GET large", "GET k;GET k"} {
			require.NoError(t, run(command))
		}
		require.Error(t, run("LPUSH k 1"))
		require.Error(t, run("SET k v;INCR k;SET k v"))
	}
	return driverSession{run, converse, conn.Close}
}

func framedRedis(pipeline string) string {
	var out strings.Builder
	for command := range strings.SplitSeq(pipeline, ";") {
		words := strings.Fields(command)
		fmt.Fprintf(&out, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&out, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	return out.String()
}

func skipRedisReply(in *bufio.Reader) error {
	line, err := in.ReadString('\n')
	if err != nil {
		return err
	}

	n, _ := strconv.Atoi(strings.TrimSpace(line[1:])) // not every reply has a number
	switch {
	case line[0] == '-':
		return errors.New(line)
	case line[0] == '$' && n >= 0:
		_, err = in.Discard(n + len("\r\n"))
	case line[0] == '*':
		for range n {
			err = errors.Join(err, skipRedisReply(in))
		}
	}
	return err
}

// tlsScript has the statements that the tests need of each protocol.
type tlsScript struct {
	// short succeeds and failing fails. Both count under operation.
	short, failing, operation string
	// After lock in one session, wait hangs in another until the first runs unlock.
	lock, wait, unlock string
}

func (s *tlsServer) script() tlsScript {
	return map[Protocol]tlsScript{
		ProtocolPostgres: {
			"SELECT 1", "SELECT missing", "select",
			"SELECT pg_advisory_lock(1)", "SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_unlock(1)",
		},
		ProtocolMySQL: {
			"SELECT 1", "SELECT missing", "select",
			"SELECT GET_LOCK('l', 600)", "SELECT GET_LOCK('l', 600) AS waits", "SELECT RELEASE_LOCK('l')",
		},
		ProtocolRedis: {"GET none", "GET", "read", "DEL queue", "BLPOP queue 0", "LPUSH queue 1"},
	}[s.protocol]
}
