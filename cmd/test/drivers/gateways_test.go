//go:build drivers

package drivers

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

func TestGateways(t *testing.T) {
	cache, err := dbserver.Cache()
	require.NoError(t, err)
	tree := debianTree(t)
	out, err := exec.Command("cp", "-a", filepath.Join(cache, "gateways/usr"), tree).CombinedOutput()
	require.NoError(t, err, "cmd/test/setup.sh gateways installs the programs: %s", out)
	t.Run("pgbouncer", func(t *testing.T) { testPgBouncer(t, tree) })
	t.Run("pgpool", func(t *testing.T) { testPgpool(t, tree) })
	t.Run("mongos", func(t *testing.T) { testShards(t, tree, filepath.Join(cache, "servers/mongodb-8/bin/mongos")) })
	t.Run("opengauss", func(t *testing.T) { testGaussConnector(t, tree) })
}

func freePort(t *testing.T) int {
	port, err := rig.FreePort()
	require.NoError(t, err)
	return port
}

// startListener starts a program in a tree, and waits until it listens on a port.
func startListener(t *testing.T, tree, user string, port int, program string, args ...string) *dbserver.Server {
	cmd, err := dbserver.Command(context.Background(), tree, user, program, args...)
	require.NoError(t, err)
	programs := &rig.Group{Dir: t.TempDir()}
	p, err := programs.Start(filepath.Base(program), cmd)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, errors.Join(programs.Died(), programs.Stop())) })
	s := &dbserver.Server{PID: p.PID(), Options: dbserver.Options{Address: "127.0.0.1", Port: port}}
	require.Eventually(t, func() bool { _, err := s.Connect(tick); return err == nil }, 2*patience, poll)
	return s
}

func runIn(t *testing.T, tree, program string, args ...string) {
	cmd, err := dbserver.Command(t.Context(), tree, "", program, args...)
	require.NoError(t, err)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func writeFile(t *testing.T, tree, name, format string, args ...any) {
	require.NoError(t, os.WriteFile(filepath.Join(tree, name), fmt.Appendf(nil, format, args...), 0o644))
}

// awaitExplanation waits until the output of explain contains all texts.
func awaitExplanation(t *testing.T, a *agent, id string, texts ...string) {
	var page string
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		page = string(a.ctl(c, "explain", id))
		for _, text := range texts {
			assert.Contains(c, strings.Join(strings.Fields(page), " "), text)
		}
	}, 4*patience, 3*tick)
	t.Log("\n" + page)
}

func testPgBouncer(t *testing.T, tree string) {
	db := startServer(t, postgres, tree, "orders")
	port := freePort(t)
	writeFile(t, tree, "users", `"postgres" ""`+"\n")
	writeFile(t, tree, "pgbouncer.ini", `[databases]
postgres = host=127.0.0.1 port=%d
reports = host=127.0.0.1 port=%[1]d dbname=postgres pool_size=30
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %[2]d
auth_type = trust
auth_file = /users
pool_mode = transaction
default_pool_size = 2
`, db.Port, port)
	pooler := startListener(t, tree, "postgres", port, "pgbouncer", "/pgbouncer.ini")

	// The idle pool has more connections than the exhausted one has clients.
	const idle = 25
	fillPool(t, pooler, "reports", idle)
	saturate(t, startAgent(t), pooler, db, 20, idle+2)
}

// fillPool makes a pooler open server connections, which stay idle afterward.
func fillPool(t *testing.T, pooler *dbserver.Server, database string, connections int) {
	var open []*pgconn.PgConn
	for range connections {
		conn, err := pgconn.Connect(t.Context(),
			fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=%s sslmode=disable", pooler.Port, database))
		require.NoError(t, err)
		require.NoError(t, conn.Exec(t.Context(), "BEGIN").Close())
		open = append(open, conn)
	}

	for _, conn := range open {
		require.NoError(t, conn.Exec(t.Context(), "COMMIT").Close())
		require.NoError(t, conn.Close(t.Context()))
	}
}

func testPgpool(t *testing.T, tree string) {
	db := startServer(t, postgres, tree, "ledger")
	port := freePort(t)
	writeFile(t, tree, "pcp.conf", "admin:%x\n", md5.Sum([]byte("hush")))
	require.NoError(t, os.WriteFile(filepath.Join(tree, ".pcppass"), []byte("*:*:admin:hush\n"), 0o600))
	writeFile(t, tree, "pgpool.conf", `backend_clustering_mode = 'raw'
backend_hostname0 = '%s'
backend_port0 = %d
backend_weight0 = 1
listen_addresses = '127.0.0.1'
port = %d
num_init_children = 2
socket_dir = '/tmp'
pcp_listen_addresses = '127.0.0.1'
pcp_socket_dir = '/tmp'
pid_file_name = '/tmp/pgpool.pid'
logdir = '/tmp'
pool_passwd = ''
`, db.Dir, db.Port, port)
	pooler := startListener(t, tree, "postgres", port, "pgpool", "-n", "-f", "/pgpool.conf", "-F", "/pcp.conf")
	a := startAgent(t, "--audit", "all,session")
	a.await(t, pooler)
	for _, host := range []string{"127.0.0.1", "/tmp"} {
		runIn(t, tree, "env", "PCPPASSFILE=/.pcppass", "pcp_pool_status", "-w", "-U", "admin", "-h", host)
	}

	time.Sleep(3 * tick)
	in := a.instance(t, pooler)
	require.Zero(t, in.Traffic.Statements, "administration is not SQL")
	require.Empty(t, a.records(t, in))
	saturate(t, a, pooler, db, 4, 2)
}

// saturate runs more clients than a pooler has server connections, and compares their latency with the agent's.
func saturate(t *testing.T, a *agent, pooler, db *dbserver.Server, clients, connections int) {
	id := a.await(t, pooler)
	dbID := a.await(t, db)
	var calls, took atomic.Int64
	var done atomic.Bool
	var running sync.WaitGroup
	stop := func() { done.Store(true); running.Wait() }
	defer stop()
	for range clients {
		running.Go(func() {
			conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres sslmode=disable", pooler.Port))
			if !assert.NoError(t, err) {
				return
			}
			defer conn.Close(t.Context())
			for extended := false; !done.Load() && assert.NoError(t, err); extended = !extended {
				const text = "SELECT pg_sleep(0.05), 'hush'"
				began := time.Now()
				if extended {
					_, err = conn.ExecParams(t.Context(), text, nil, nil, nil, nil).Close()
				} else {
					err = conn.Exec(t.Context(), text).Close()
				}
				took.Add(int64(time.Since(began)))
				calls.Add(1)
			}
		})
	}

	for _, id := range []string{id, dbID} {
		awaitExplanation(t, a, id, fmt.Sprintf("the connection pool is exhausted (server connections: %d,", connections),
			"connected to "+filepath.Base(dbID))
	}

	stop()
	var d digest
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		d = report{digests: a.instance(c, pooler).Digests}.only(c, "pg_sleep")
		assert.EqualValues(c, calls.Load(), d.calls())
	}, patience, tick)
	want := time.Duration(took.Load()).Seconds() / float64(d.calls())
	got := d.seconds() / float64(d.calls())
	t.Logf("%d calls: mean %.1f ms at the clients, %.1f ms at the gateway", d.calls(), 1e3*want, 1e3*got)
	assert.InEpsilon(t, want, got, 0.1)
	assert.NotContains(t, a.metrics(t), "hush")
}

func testGaussConnector(t *testing.T, tree string) {
	port := freePort(t)
	server := startListener(t, tree, "postgres", port, "gaussdb", "serve", strconv.Itoa(port))
	a := startAgent(t, "--audit", "write")
	a.await(t, server)
	runIn(t, tree, "gaussdb", "connect", strconv.Itoa(port))
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		in := a.instance(c, server)
		r := report{digests: in.Digests, records: a.records(c, in)}
		for pattern, operation := range map[string]string{`"accounts"`: "update", `"orders"`: "update", "transfer": "call"} {
			d := r.only(c, pattern)
			assert.Equal(c, []any{operation, 20, count(60), 20}, []any{d.Operation, d.calls(), d.Rows, len(r.recordsOf(d))}, pattern)
		}
		assert.NotContains(c, r.String(), "hush")
	}, patience, tick)
}
