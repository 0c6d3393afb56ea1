//go:build kernel

package probe

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// replicated is a primary with one replica that acknowledges each write.
type replicated struct {
	primary  *dbserver.Database
	protocol Protocol
	// write runs one update on a connection that is already open.
	write func() error
}

func semisyncMariaDB(t *testing.T, encrypted bool) replicated {
	start := func(flags ...string) *dbserver.Database {
		return dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t), flags...)
	}
	primary := start("--server-id=1", "--log-bin=log", "--binlog-format=statement", "--rpl-semi-sync-master-enabled=ON",
		"--rpl-semi-sync-master-wait-no-slave=OFF", "--rpl-semi-sync-master-timeout=60000")
	replica := start("--server-id=2", "--rpl-semi-sync-slave-enabled=ON")
	replica.MariaDB(t, fmt.Sprintf("CHANGE MASTER TO master_host='127.0.0.1', master_port=%d, master_user='%s', "+
		"master_password='%[2]s', master_ssl=%d; START SLAVE IO_THREAD", primary.Port, dbserver.MariaDBUser, boolean(encrypted)))
	require.Eventually(t, func() bool {
		return strings.HasSuffix(primary.MariaDB(t, "SHOW STATUS LIKE 'Rpl_semi_sync_master_clients'"), "1\n")
	}, tlsPatience, tlsPoll)
	primary.MariaDB(t, "CREATE TABLE sbtest.t AS SELECT 1 n")
	pool := openMySQL(t, primary, "false")
	t.Cleanup(func() { require.NoError(t, pool.Close()) })
	return replicated{primary, ProtocolMySQL, func() error {
		_, err := pool.ExecContext(t.Context(), "UPDATE t SET n = n + 1")
		return err
	}}
}

func synchronousPostgres(t *testing.T, encrypted bool) replicated {
	primary := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	rules, err := os.OpenFile(filepath.Join(filepath.Dir(primary.Socket), "pg_hba.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = io.WriteString(rules, "host replication all all trust\n")
	require.NoError(t, errors.Join(err, rules.Close()))
	psql(t, primary, "CREATE TABLE t AS SELECT 1 n")
	psql(t, primary, "ALTER SYSTEM SET synchronous_standby_names = '*'")
	psql(t, primary, "SELECT pg_reload_conf()")
	mode := map[bool]string{false: "disable", true: "require"}[encrypted]
	receiver := exec.CommandContext(t.Context(), "/usr/lib/postgresql/15/bin/pg_receivewal", "--synchronous", "-D", t.TempDir(),
		"--status-interval=1", "-d", fmt.Sprintf("host=127.0.0.1 port=%d user=postgres sslmode=%s", primary.Port, mode))
	require.NoError(t, receiver.Start())
	t.Cleanup(func() { _ = receiver.Wait() }) // it is killed
	session := (&tlsServer{Database: *primary, protocol: ProtocolPostgres}).connect(t, nil)
	return replicated{primary, ProtocolPostgres, func() error { return session.run("UPDATE t SET n = n + 1") }}
}

// Replicas are always there before the probe. Their acknowledgements are no requests, whether or not they are read.
func TestReplicasThatAreOlderThanTheProbe(t *testing.T) {
	const writes = 20
	withoutNUMABalancing(t)
	for name, start := range map[string]func(*testing.T, bool) replicated{"MariaDB": semisyncMariaDB, "PostgreSQL": synchronousPostgres} {
		for _, encrypted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, TLS %v", name, encrypted), func(t *testing.T) {
				r := start(t, encrypted)
				eachTimer(t, func(t *testing.T, timer *Statements) {
					heard := listen(t, timer)
					for _, reads := range []bool{true, false} {
						require.NoError(t, timer.Set(nil))
						require.NoError(t, r.write())
						w := watchedWithTLS(t, fmt.Sprint("reads ", reads), r.protocol, r.primary)
						w.TLSText = reads
						w.Audit = AuditWrite
						require.NoError(t, timer.Set([]Watched{w}))
						for range writes {
							time.Sleep(10 * time.Millisecond)
							require.NoError(t, r.write())
						}

						// Without its text, only repetition shows a thread that receives acknowledgements.
						want := counts{"update": writes}
						if encrypted && !reads && r.protocol == ProtocolMySQL {
							want["tls"] = 2
						}

						requireOnlyStream(t, timer, w.ID, want)
						heard.hearsAll(t)
						require.Len(t, heard.of(w.ID), writes, "audit records")
					}
				})
			})
		}
	}
}

// An idle replica reports its status before the probe sees any of the stream. Its primary receives one byte of that first.
func TestAReplicaThatSpeaksFirst(t *testing.T) {
	const (
		writes         = 5
		statusInterval = time.Second
	)
	r := synchronousPostgres(t, false)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		listen(t, timer)
		require.NoError(t, r.write())
		w := watchedWithTLS(t, "idle", r.protocol, r.primary)
		require.NoError(t, timer.Set([]Watched{w}))
		time.Sleep(2 * statusInterval)
		for range writes {
			require.NoError(t, r.write())
		}
		requireOnlyStream(t, timer, w.ID, counts{"update": writes})
	})
}

// requireOnlyStream requires that a server has a stream, which adds no request and no loss.
func requireOnlyStream(t *testing.T, timer *Statements, id string, want counts) {
	t.Helper()
	requireCounts(t, timer, id, want)
	lost, err := timer.LostOf(id)
	require.NoError(t, err)
	require.Equal(t, want["tls"], lost["audit"])
	delete(lost, "audit")
	require.Empty(t, lost)
	traffic, err := timer.Traffic(id)
	require.NoError(t, err)
	require.NotZero(t, traffic.StreamOutBytes)
	require.Eventually(t, func() bool {
		running, err := timer.Running(0)
		return err == nil && len(running[id]) == 0
	}, tlsPatience, tlsPoll, "a stream is no running statement")
}

func TestRedisClientsThatOnlyListen(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	publisher := (&tlsServer{Database: *db, protocol: ProtocolRedis}).connect(t, nil)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		listen(t, timer)
		for _, command := range []string{"SUBSCRIBE c", "PSUBSCRIBE c*", "HELLO 3;SUBSCRIBE c", "MONITOR"} {
			require.NoError(t, timer.Set(nil))
			conn, err := net.Dial("tcp4", db.Address())
			require.NoError(t, err)
			_, err = io.WriteString(conn, framedRedis(command))
			require.NoError(t, err)
			_, err = conn.Read(make([]byte, 1))
			require.NoError(t, err)
			w := watchedWithTLS(t, command, ProtocolRedis, db)
			require.NoError(t, timer.Set([]Watched{w}))
			for range 3 {
				require.NoError(t, publisher.run("PUBLISH c news"))
			}

			requireOnlyStream(t, timer, w.ID, counts{"other": 3})
			require.NoError(t, conn.Close())
		}
	})
}

func TestStreamsWithoutAcknowledgements(t *testing.T) {
	event := wire.Packet(200, "\x00"+"time"+"\x10"+"\x01\x00\x00\x00"+"\x1f\x00\x00\x00"+strings.Repeat("\x00", 18))
	more := wire.Msg(wire.MongoMoreToCome, wire.D{{Name: "ok", Value: 1.0}})
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		for protocol, data := range map[Protocol][]byte{
			ProtocolMySQL:    event,
			ProtocolPostgres: wire.PG('d', "dbackup"),
			ProtocolMongo:    more,
		} {
			id := l.watch(t, protocol)
			l.play(t, wire.Server(data, data))
			requireOnlyStream(t, timer, id, counts{})
		}
	})
}

// An acknowledgement that the server does not take for one must not end the audit of its connection.
func TestAClientCannotPassForAReplica(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolMySQL)
		l.play(t, wire.Client(wire.Packet(0, "\xef12345678log.000001")), wire.Server(wire.Packet(1, "\xff\x17\x04#08S01Unknown command")),
			wire.Client(wire.Packet(0, "\x03DELETE FROM t")), wire.Server(wire.Packet(1, mysqlOK)))
		requireCounts(t, timer, id, counts{"delete": 1})
		id = l.watch(t, ProtocolPostgres)
		l.play(t, wire.Client(wire.PG('d', "r"+strings.Repeat("\x00", 33))), wire.Client(pgAsk("COPY t TO STDOUT")),
			wire.Server(wire.PG('H', "\x00\x00\x00"), wire.PG('d', "w"), pgAnswer("COPY 1")),
			wire.Client(pgAsk("DELETE FROM t")), wire.Server(pgAnswer("DELETE 1")))
		requireCounts(t, timer, id, counts{"copy": 1, "delete": 1})
	})
}
