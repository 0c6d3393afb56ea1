//go:build kernel

package probe

import (
	"context"
	"database/sql/driver"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// peerLab passes events on only when a test asks for them, so that a test decides what has happened by then.
type peerLab struct {
	timer  *Statements
	id     string
	events source
	heard  *listener
	d      *dispatcher
}

func newPeerLab(t *testing.T, protocol Protocol, db *dbserver.Database) *peerLab {
	timer := openSyscallTimer(t)
	events, err := timer.openEvents()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, events.close()) })

	w := Watched{
		ID: "a", Protocol: protocol, Ports: []uint16{db.Port}, Audit: AuditAll, Slow: time.Hour,
		CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
	}
	require.NoError(t, timer.Set([]Watched{w}))

	heard := &listener{t: t, timer: timer, numbers: map[string]uint32{}, byHash: map[uint64]string{}}
	return &peerLab{timer: timer, id: w.ID, events: events, heard: heard, d: &dispatcher{reader: &timer.eventReader, h: heard}}
}

// deliver passes on events until there are that many sessions and records, which it returns.
func (l *peerLab) deliver(t *testing.T, sessions, records int) ([]Session, []Record) {
	l.heard.sessions = nil
	l.heard.records = nil

	deadline := time.Now().Add(time.Minute)
	for {
		raw, err := l.events.read()
		if err == nil {
			l.refill()
			l.d.dispatch(raw)
			continue
		}

		l.heard.records = slices.DeleteFunc(l.heard.records, func(r Record) bool { return r.Operation == "auth" })
		if len(l.heard.sessions) >= sessions && len(l.heard.records) >= records {
			return l.heard.sessions, l.heard.records
		}
		require.True(t, time.Now().Before(deadline), "%+v %+v", l.heard.sessions, l.heard.records)
	}
}

// refill resets the budgets, which a slow machine would exhaust.
func (l *peerLab) refill() {
	l.timer.peers.budgets = peerBudgets{}
	for _, own := range l.timer.peers.bySlot {
		own.budgets = peerBudgets{}
	}
}

// awaitClose waits until the server has closed a connection's descriptor.
func (l *peerLab) awaitClose(t *testing.T, key uint64) {
	require.Eventually(t, func() bool { return socketAt(l.timer.proc, key) == 0 }, time.Minute, time.Millisecond)
}

func peerOf(c net.Conn) Peer {
	return Peer{Address: netip.MustParseAddrPort(c.LocalAddr().String())}
}

// retried repeats an attempt, because a list of sockets can take too long on a slow machine.
func retried(t *testing.T, attempt func() (got, want []Peer)) {
	for deadline := time.Now().Add(2 * time.Minute); ; {
		got, want := attempt()
		for i := range got {
			require.Contains(t, []Peer{{}, want[i]}, got[i], "client %d is wrong", i)
		}
		if slices.Equal(got, want) {
			return
		}
		require.True(t, time.Now().Before(deadline), "got %v, want %v", got, want)
		t.Logf("got %v, want %v", got, want)
	}
}

func TestPeersOfPostgres(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	connect := func(t *testing.T) *pgconn.PgConn {
		c, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@%s/postgres?sslmode=disable", db.Address()))
		require.NoError(t, err)
		return c
	}
	run := func(t *testing.T, c *pgconn.PgConn, sql string) {
		require.NoError(t, c.Exec(t.Context(), sql).Close())
	}
	older := connect(t)
	l := newPeerLab(t, ProtocolPostgres, db)

	t.Run("a login that statements have followed, and the last statement before a close", func(t *testing.T) {
		retried(t, func() (got, want []Peer) {
			c := connect(t)
			run(t, c, "SELECT 1")
			run(t, c, "SELECT 2")
			logins, first := l.deliver(t, 1, 2)

			run(t, c, "SELECT 3")
			require.NoError(t, c.Close(t.Context()))
			l.awaitClose(t, logins[0].Connection)
			_, last := l.deliver(t, 0, 1)

			logout := l.timer.peers.logout(l.id, logins[0].Connection)
			got = []Peer{logins[0].Peer, first[0].Peer, first[1].Peer, last[0].Peer, logout}
			return got, slices.Repeat([]Peer{peerOf(c.Conn())}, len(got))
		})
	})

	t.Run("a Unix socket", func(t *testing.T) {
		retried(t, func() (got, want []Peer) {
			dbserver.DialPostgres(t, "unix", db.Socket).Query("SELECT 1")
			logins, records := l.deliver(t, 1, 1)
			return []Peer{logins[0].Peer, records[0].Peer}, []Peer{{Local: true}, {Local: true}}
		})
	})

	t.Run("the open transaction of a connection that is older than the probe", func(t *testing.T) {
		run(t, older, "SELECT 1")
		run(t, older, "BEGIN")
		retried(t, func() (got, want []Peer) {
			l.refill()
			l.timer.peers.maintain(true)
			all, err := l.timer.Activity()
			require.NoError(t, err)

			got = []Peer{{}}
			for _, a := range all[l.id] {
				if a.Transaction != 0 {
					got[0] = a.Peer
				}
			}
			return got, []Peer{peerOf(older.Conn())}
		})
	})

	t.Run("a login inside unread TLS", func(t *testing.T) {
		retried(t, func() (got, want []Peer) {
			c, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@%s/postgres?sslmode=require", db.Address()))
			require.NoError(t, err)
			run(t, c, "SELECT 1")
			run(t, c, "SELECT 2")

			logins, _ := l.deliver(t, 1, 0)
			require.True(t, logins[0].Unclear)
			return []Peer{logins[0].Peer}, []Peer{peerOf(c.Conn())}
		})
	})
}

type mysqlSession struct {
	driver.Conn
	peer Peer
}

func connectMySQL(ctx context.Context, db *dbserver.Database) (s mysqlSession, err error) {
	config := mysql.NewConfig()
	config.User = dbserver.MariaDBUser
	config.Passwd = dbserver.MariaDBUser
	config.Addr = db.Address()
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			s.peer = peerOf(c)
		}
		return c, err
	}

	connector, err := mysql.NewConnector(config)
	if err != nil {
		return s, err
	}

	s.Conn, err = connector.Connect(ctx)
	return s, err
}

func (s mysqlSession) run(ctx context.Context, sql string) error {
	_, err := s.Conn.(driver.ExecerContext).ExecContext(ctx, sql, nil)
	return err
}

func TestPeersOfMariaDB(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	connect := func(t *testing.T) mysqlSession {
		s, err := connectMySQL(t.Context(), db)
		require.NoError(t, err)
		require.NoError(t, s.run(t.Context(), "DO 1"))
		return s
	}
	// leave closes a connection, and waits until its descriptor is free.
	leave := func(t *testing.T, l *peerLab, s mysqlSession) {
		pid := dbserver.PIDs(t, db.Cgroup)[0]
		before, err := socketsOf(l.timer.proc, pid)
		require.NoError(t, err)
		require.NoError(t, s.Close())
		require.Eventually(t, func() bool {
			after, _ := socketsOf(l.timer.proc, pid)
			return len(after) < len(before)
		}, time.Minute, time.Millisecond)
	}

	t.Run("a descriptor that a login has reused", func(t *testing.T) {
		l := newPeerLab(t, ProtocolMySQL, db)
		retried(t, func() (got, want []Peer) {
			leave(t, l, connect(t))
			second := connect(t)
			defer leave(t, l, second)

			logins, records := l.deliver(t, 2, 2)
			require.Equal(t, logins[0].Connection, logins[1].Connection)
			return []Peer{logins[0].Peer, records[0].Peer, logins[1].Peer, records[1].Peer}, []Peer{{}, {}, second.peer, second.peer}
		})
	})

	t.Run("a descriptor that a silent client has reused", func(t *testing.T) {
		l := newPeerLab(t, ProtocolMySQL, db)
		leave(t, l, connect(t))
		_, err := dialRedis(t, "tcp4", db.Address()).in.ReadByte() // of the greeting
		require.NoError(t, err)

		logins, records := l.deliver(t, 1, 1)
		require.NotZero(t, socketAt(l.timer.proc, logins[0].Connection))
		require.Zero(t, logins[0].Peer)
		require.Zero(t, records[0].Peer)
	})

	t.Run("a descriptor that was reused by a login whose events are lost", func(t *testing.T) {
		l := newPeerLab(t, ProtocolMySQL, db)
		flood := connect(t)
		defer leave(t, l, flood)
		first := connect(t)
		require.NoError(t, flood.run(t.Context(), "DO 1"))
		leave(t, l, first)

		// Without a buffer, the kernel drops each event.
		events := l.timer.coll.Maps["events"]
		for cpu := range events.MaxEntries() {
			_ = events.Delete(cpu) // the CPU may be offline
		}
		second := connect(t)
		defer leave(t, l, second)

		logins, _ := l.deliver(t, 2, 1)
		require.Len(t, logins, 2)
		require.NotZero(t, socketAt(l.timer.proc, logins[1].Connection))
		require.Zero(t, logins[1].Peer)
	})

	t.Run("many short connections", func(t *testing.T) {
		const (
			workers = 4
			rounds  = 250
		)
		timer := openSyscallTimer(t)
		heard := listen(t, timer)
		require.NoError(t, timer.Set([]Watched{{
			ID: "a", Protocol: ProtocolMySQL, Ports: []uint16{db.Port}, Audit: AuditAll, Slow: time.Hour,
			CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
		}}))

		var clients sync.WaitGroup
		for range workers {
			clients.Go(func() {
				for round := range rounds {
					s, err := connectMySQL(t.Context(), db)
					if !assert.NoError(t, err) {
						return
					}
					assert.NoError(t, s.run(t.Context(), fmt.Sprintf("SET @port%d = 1", s.peer.Address.Port())))
					time.Sleep(time.Duration(round%5) * time.Millisecond)
					assert.NoError(t, s.Close())
				}
			})
		}
		clients.Wait()
		heard.hearsAll(t)

		heard.mu.Lock()
		defer heard.mu.Unlock()
		known := 0
		for _, r := range heard.records {
			text := heard.byHash[r.Hash]
			if r.Peer.known() && text != "" {
				known++
				require.Equal(t, fmt.Sprintf("SET @port%d = 1", r.Peer.Address.Port()), text)
			}
		}
		t.Logf("%d of %d statements have a client", known, workers*rounds)
	})
}

func TestPeersOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.Equal(t, "+OK", dialRedis(t, "tcp4", db.Address()).ask(t, "ACL SETUSER eve on >secret +@all ~*\r\n"))
	l := newPeerLab(t, ProtocolRedis, db)

	retried(t, func() (got, want []Peer) {
		first := dialRedis(t, "tcp4", db.Address())
		require.Equal(t, "+OK", first.ask(t, "*3\r\n$4\r\nAUTH\r\n$3\r\neve\r\n$6\r\nsecret\r\n"))
		logins, _ := l.deliver(t, 1, 0)
		key := logins[0].Connection
		require.NoError(t, first.conn.Close())
		l.awaitClose(t, key)

		second := dialRedis(t, "tcp4", db.Address())
		require.Equal(t, "+OK", second.ask(t, "SET k v\r\n"))
		logouts, records := l.deliver(t, 0, 1)
		require.NoError(t, second.conn.Close())
		l.awaitClose(t, records[0].Connection)

		got = []Peer{logins[0].Peer, records[0].Peer}
		if records[0].Connection != key {
			got[1] = Peer{} // the server had a file open
		}
		if got[1].known() {
			require.Len(t, logouts, 1, "the second client must not inherit the user")
			require.Equal(t, SessionLogout, logouts[0].Event)
			require.Equal(t, logins[0].Peer, logouts[0].Peer)
		}
		return got, []Peer{peerOf(first.conn), peerOf(second.conn)}
	})
}
