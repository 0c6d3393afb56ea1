//go:build kernel

package probe

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// outcomeLab checks how the connections of one server end.
type outcomeLab struct {
	timer   *Statements
	watched Watched
	// pids lists the server's processes, if they change.
	pids func() []int
}

// eachOutcomeLab watches a server by its processes, as on cgroup v1, where a process is forgotten before its sockets close.
func eachOutcomeLab(t *testing.T, db *dbserver.Database, p Protocol, test func(*testing.T, *outcomeLab)) {
	withoutNUMABalancing(t)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		require.NoError(t, timer.FollowConnections())
		test(t, &outcomeLab{
			timer: timer, watched: Watched{Protocol: p, Ports: []uint16{db.Port, db.TLSPort}, TLSText: true},
			pids: func() []int {
				children, err := timer.proc.Children(db.PID)
				require.NoError(t, err)
				return append(children, db.PID)
			},
		})
	})
}

func (l *outcomeLab) watch(t *testing.T) {
	l.watched.ID = t.Name()
	if l.pids != nil {
		l.watched.PIDs = l.pids()
	}

	require.NoError(t, l.timer.Set([]Watched{l.watched}))
}

// expect runs clients, and requires their outcomes, each as "stage ender result [code]".
func (l *outcomeLab) expect(t *testing.T, name string, clients func(*testing.T), want ...string) {
	t.Run(name, func(t *testing.T) {
		l.watch(t)
		clients(t)
		o := l.requireEnded(t, want...)
		require.EqualValues(t, len(want), o.Accepted)
		require.Zero(t, o.UnaccountedBytes)
	})
}

func (l *outcomeLab) requireEnded(t *testing.T, want ...string) (o Outcomes) {
	var got []string
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		all, err := l.timer.Outcomes()
		require.NoError(t, err)
		o = all[l.watched.ID]
		for _, c := range o.Clients {
			require.True(t, c.Client.IsLoopback(), "client %v", c.Client)
			for range c.Count {
				got = append(got, strings.TrimSpace(strings.Join([]string{c.Stage, c.EndedBy, c.Result, c.Code}, " ")))
			}
		}

		var ended uint64
		for _, c := range o.Ended {
			ended += c.Count
		}

		require.GreaterOrEqual(t, len(got), len(want), "%v", got)
		require.EqualValues(t, len(got), ended)
	}, time.Minute, 10*time.Millisecond)
	require.ElementsMatch(t, want, got)
	return o
}

// failing runs a client that must fail with a message.
func failing(message, name string, args ...string) func(*testing.T) {
	return func(t *testing.T) {
		out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
		require.Error(t, err, "%s", out)
		require.Contains(t, string(out), message)
	}
}

func succeeding(name string, args ...string) func(*testing.T) {
	return func(t *testing.T) { dbserver.Run(t, name, args...) }
}

// probing connects and leaves, like the kubelet's TCP probe and like a load balancer's.
func probing(address string) func(*testing.T) {
	return func(t *testing.T) {
		for _, linger := range []int{0, -1} {
			c, err := net.Dial("tcp", address)
			require.NoError(t, err)
			require.NoError(t, c.(*net.TCPConn).SetLinger(linger))
			require.NoError(t, c.Close())
		}
	}
}

// untilClosed sends bytes, and reads until the server closes the connection.
func untilClosed(address, request string) func(*testing.T) {
	return func(t *testing.T) {
		c, err := net.Dial("tcp", address)
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
		_, err = io.WriteString(c, request)
		require.NoError(t, err)
		_, _ = io.Copy(io.Discard, c) // the server may reset it
	}
}

// otherAuthority returns a certificate that has signed none of a server's.
func otherAuthority(t *testing.T) string {
	crt, _ := certificateFor(t, "", "postgres")
	return crt
}

const unusedByClient = "accepted client unused"

func TestOutcomesOfPostgres(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), "")
	server := fmt.Sprintf("host=127.0.0.1 port=%d user=postgres ", db.Port)
	distrust := server + "sslmode=verify-ca sslrootcert=" + otherAuthority(t)
	eachOutcomeLab(t, db, ProtocolPostgres, func(t *testing.T, l *outcomeLab) {
		for _, mode := range []string{"sslmode=disable", "sslmode=require"} {
			l.expect(t, "a session with "+mode, succeeding("psql", server+mode, "-c", "SELECT 1"), "statements client closed")
			l.expect(t, "an unknown database with "+mode, failing("does not exist", "psql", server+mode+" dbname=none"),
				"login server refused 3D000")
			l.expect(t, "an idle timeout with "+mode, failing("idle-session timeout", "psql", server+mode,
				"-c", "SET idle_session_timeout = 100", "-c", `\! sleep 2`, "-c", "SELECT 1"), "statements server idle_closed 57P05")
		}

		l.expect(t, "a distrusted certificate", failing("certificate verify failed", "psql", distrust), "handshake client tls_failed")
		l.expect(t, "a distrusted certificate with TLS 1.2",
			failing("certificate verify failed", "psql", distrust+" ssl_max_protocol_version=TLSv1.2"), "handshake client tls_failed")
		l.expect(t, "a terminated statement", func(t *testing.T) {
			c := dbserver.DialPostgres(t, "tcp4", db.Address())
			c.Start(dbserver.Message('Q', "SELECT pg_terminate_backend(pg_backend_pid())\x00"))
		}, "statements server interrupted 57P01")
		l.expect(t, "TCP probes", probing(db.Address()), unusedByClient, unusedByClient)
		l.expect(t, "pg_isready", succeeding("pg_isready", "-d", server+"sslmode=require user="+dbserver.PasswordUser),
			"login client unused")
		l.expect(t, "a scanner", untilClosed(db.Address(), "GET / HTTP/1.0\r\n\r\n"), "accepted server unused")
		t.Run("a connection that is older than the probe", func(t *testing.T) {
			require.NoError(t, l.timer.Set(nil))
			c := dbserver.DialPostgres(t, "tcp4", db.Address())
			l.watch(t)
			c.Query("SET idle_session_timeout = 100")
			require.Zero(t, l.requireEnded(t, "statements server idle_closed 57P05").Accepted)
		})
		l.watched.TLSText = false
		l.expect(t, "a session inside unread TLS", succeeding("psql", server+"sslmode=require", "-c", "SELECT 1"),
			"statements client closed")
	})
}

func TestOutcomesOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), "")
	client := func(args ...string) []string {
		return append([]string{"--no-defaults", "-h127.0.0.1", fmt.Sprint("-P", db.Port), "-usbtest", "-psbtest"}, args...)
	}
	idle := func(encryption string) func(*testing.T) {
		return func(t *testing.T) {
			pool := openMySQL(t, db, encryption)
			t.Cleanup(func() { pool.Close() })
			_, err := pool.Exec("SET wait_timeout = 2")
			require.NoError(t, err)
		}
	}
	eachOutcomeLab(t, db, ProtocolMySQL, func(t *testing.T, l *outcomeLab) {
		for _, encryption := range []string{"false", "skip-verify"} {
			l.expect(t, "a pool retires a connection with tls="+encryption, func(t *testing.T) {
				pool := openMySQL(t, db, encryption)
				_, err := pool.Exec("DO ?", 1)
				require.NoError(t, err)
				require.NoError(t, pool.Close())
			}, "statements client closed")
			l.expect(t, "wait_timeout with tls="+encryption, idle(encryption), "statements server idle_closed")
		}

		l.expect(t, "a wrong password", failing("1045", "mariadb", client("--skip-ssl", "-pwrong")...), "login server refused 1045")
		l.expect(t, "a distrusted certificate", func(t *testing.T) {
			pool := openMySQL(t, db, "true")
			defer pool.Close()
			require.ErrorContains(t, pool.Ping(), "certificate")
		}, "handshake client tls_failed")
		l.expect(t, "TCP probes", probing(db.Address()), unusedByClient, unusedByClient)
		l.watched.TLSText = false
		l.expect(t, "wait_timeout inside unread TLS", idle("skip-verify"), "statements server idle_closed")
		l.expect(t, "a session inside unread TLS", succeeding("mariadb", client("--ssl", "-e", "DO 1")...), "statements client closed")
	})
}

func TestOutcomesOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), "", "--tls-auth-clients", "yes")
	secure := fmt.Sprint("127.0.0.1:", db.TLSPort)
	eachOutcomeLab(t, db, ProtocolRedis, func(t *testing.T, l *outcomeLab) {
		l.expect(t, "QUIT", untilClosed(db.Address(), string(wire.RESP("QUIT"))), "statements client closed")
		l.expect(t, "only a blocking command", succeeding("redis-cli", "-p", fmt.Sprint(db.Port), "BLPOP", "none", "0.01"),
			"statements client closed")
		l.expect(t, "TCP probes of the TLS port", probing(secure), unusedByClient, unusedByClient)
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run("a missing client certificate with "+tls.VersionName(version), func(t *testing.T) {
				l.watch(t)
				c, err := net.Dial("tcp", secure)
				require.NoError(t, err)
				defer c.Close()
				_, err = tls.Client(c, &tls.Config{InsecureSkipVerify: true, MaxVersion: version}).Read(make([]byte, 1))
				require.ErrorContains(t, err, "remote error")
				l.requireEnded(t, "handshake server tls_failed")
			})
		}

		l.expect(t, "an idle timeout", func(t *testing.T) {
			defer dbserver.Run(t, "redis-cli", "-s", db.Socket, "CONFIG", "SET", "timeout", "0")
			untilClosed(db.Address(), string(wire.RESP("CONFIG", "SET", "timeout", "1")))(t)
		}, "statements server idle_closed")
	})
}
