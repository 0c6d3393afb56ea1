//go:build kernel

package probe

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// encryptedData is a record of TLS.
func encryptedData() []byte { return []byte("\x17\x03\x03\x00\x20" + strings.Repeat("?", 32)) }

// TestUnreadableRequestIsAnAuditGap is about requests of which neither an operation nor a text is known.
func TestUnreadableRequestIsAnAuditGap(t *testing.T) {
	execute := slices.Concat(wire.PG('B', "\x00s1\x00"+strings.Repeat("\x00", 6)), wire.PG('E', strings.Repeat("\x00", 5)),
		wire.PG('S', ""))
	done := wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00")
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range []struct {
			name        string
			protocol    Protocol
			ask, answer []byte
			operation   string
		}{
			{"PostgreSQL over TLS", ProtocolPostgres, encryptedData(), encryptedData(), "tls"},
			{"MySQL over TLS", ProtocolMySQL, encryptedData(), encryptedData(), "tls"},
			{"PostgreSQL, prepared before", ProtocolPostgres, execute, pgAnswer("UPDATE 1"), "other"},
			{"MySQL, prepared before", ProtocolMySQL, wire.Packet(0, "\x17\x07\x00\x00\x00\x00\x01\x00\x00\x00"), done, "other"},
		} {
			t.Run(p.name, func(t *testing.T) {
				for _, audit := range []AuditClass{AuditWrite, AuditAll, AuditSession} {
					id := l.audit(t, p.protocol, audit)
					before := l.lost(t, nil)
					c := l.open(t)
					for range 4 {
						require.NoError(t, c.Ask(p.ask, p.answer))
					}

					require.NoError(t, c.Close())
					require.Eventually(t, func() bool {
						n := read(t, timer, id)[p.operation]
						holes := l.lost(t, before)["audit"]
						records := uint64(len(heard.recorded(id)))
						switch audit {
						case AuditWrite:
							return n >= 3 && holes == n && records == 0
						case AuditAll:
							return n >= 3 && holes == 0 && records == n
						}
						return n >= 3 && holes == 0 && records == 0
					}, 45*time.Second, 50*time.Millisecond, "audit %v", audit)
				}
			})
		}
	})
}

// TestAChangeWhoseClientIsGoneIsAudited has clients ask for something and disconnect immediately.
func TestAChangeWhoseClientIsGoneIsAudited(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range talks() {
			for text, holes := range map[string]uint64{"DELETE FROM a": 1, "SELECT a": 0} {
				l.audit(t, p.protocol, AuditWrite)
				w := l.watched(p.protocol)
				before := l.lost(t, nil)
				w.Audit = AuditWrite
				c := l.open(t)
				require.NoError(t, c.Request(p.ask(text)))
				require.NoError(t, c.Client.SetLinger(0))
				require.NoError(t, c.Abandon())
				require.NoError(t, timer.Set([]Watched{w})) // where nothing tells of a close, this looks for it
				// Only a trampoline sees that a socket was reset before the server closed it.
				seen := uint64(boolean(timer.mode == ModeFentry))
				require.Equal(t, 1-seen, l.lost(t, before)["aborted"])
				require.Len(t, read(t, timer, w.ID), int(seen))
				if timer.syscalls {
					require.Equal(t, holes, l.lost(t, before)["audit"], "%s: %s", p.name, text)
					continue
				}

				require.Zero(t, l.lost(t, before)["audit"])
				require.Eventually(t, func() bool { return heard.ended(w.ID) }, 45*time.Second, 20*time.Millisecond)
				require.Len(t, heard.audited(w.ID, []string{text}), int(holes), "%s: %s", p.name, text)
				for _, r := range heard.of(w.ID) {
					require.True(t, r.Aborted)
					require.Less(t, r.Duration, time.Minute)
				}
			}
		}
	})
}

// A client may bind a statement by one request and execute it by the next.
func TestAPortalIsAuditedWhenItIsExecuted(t *testing.T) {
	const text = "DELETE FROM a"
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, portal := range []string{"", "c1"} {
			id := l.audit(t, ProtocolPostgres, AuditWrite)
			c := l.open(t)
			bind := slices.Concat(wire.PG('P', "\x00"+text+"\x00\x00\x00"), wire.PG('B', portal+strings.Repeat("\x00", 8)),
				wire.PG('H', ""))
			require.NoError(t, c.Ask(bind, slices.Concat(wire.PG('1', ""), wire.PG('2', ""))))
			require.NoError(t, c.Ask(slices.Concat(wire.PG('E', portal+strings.Repeat("\x00", 5)), wire.PG('S', "")), pgAnswer("DELETE 1")))
			require.NoError(t, c.Close())
			requireCounts(t, timer, id, counts{"prepare": 1, "delete": 1})
			require.Eventually(t, func() bool { return heard.audited(id, []string{text})[text] }, 45*time.Second, 20*time.Millisecond,
				"%q", portal)
		}
	})
}

// of returns the records of a server.
func (l *listener) of(id string) (all []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records {
		if r.ID == id {
			all = append(all, r)
		}
	}
	return all
}

// told counts what was told of the sessions of a server, by event; "login?" is an unclear one.
func (l *listener) told(id string) counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := counts{}
	for _, s := range l.sessions {
		if s.ID != id {
			continue
		}

		name := map[SessionEvent]string{
			SessionLogin:   "login",
			SessionRefused: "refused",
			SessionLogout:  "logout",
			SessionMoved:   "moved",
		}[s.Event]
		if s.Unclear {
			name += "?"
		}
		all[name]++
	}
	return all
}

func (l *listener) ended(id string) bool { return l.told(id)["logout"] > 0 }

// TestALoginInsideTLSIsNotSaidToBeAccepted goes as far as one that the server may refuse next.
func TestALoginInsideTLSIsNotSaidToBeAccepted(t *testing.T) {
	hello := []byte("\x16\x03\x01\x00\x20" + strings.Repeat("?", 32))
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		id := l.watch(t, ProtocolPostgres)
		c := l.open(t)
		require.NoError(t, c.Ask([]byte("\x00\x00\x00\x08\x04\xd2\x16\x2f"), []byte("S")))
		require.NoError(t, c.Ask(hello, hello))
		require.NoError(t, c.Ask(encryptedData(), encryptedData()))
		require.NoError(t, c.Close())
		require.Eventually(t, func() bool { return heard.told(id)["login?"] == 1 }, 45*time.Second, 20*time.Millisecond, "%v",
			heard.told(id))
		require.Zero(t, heard.told(id)["login"])
		got, err := timer.Traffic(id)
		require.NoError(t, err)
		require.EqualValues(t, []uint64{0, 1}, []uint64{got.AcceptedLogins, got.UnclearLogins})

		id = l.watch(t, ProtocolRedis)
		c = l.open(t)
		require.NoError(t, c.Ask(wire.RESP("AUTH", "eve", "secret"), []byte("+OK\r\n")))
		require.NoError(t, c.Ask(wire.RESP("AUTH", "eve", "wrong"), []byte("-WRONGPASS no\r\n")))
		require.NoError(t, c.Close())
		require.Eventually(t, func() bool { return heard.told(id)["refused"] == 1 }, 45*time.Second, 20*time.Millisecond, "%v",
			heard.told(id))
		got, err = timer.Traffic(id)
		require.NoError(t, err)
		require.EqualValues(t, []uint64{1, 0}, []uint64{got.AcceptedLogins, got.UnclearLogins})
	})
}

// TestDatabaseSwitchIsReported each time, or in system call mode once for each login.
func TestDatabaseSwitchIsReported(t *testing.T) {
	done := wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00")
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		id := l.watch(t, ProtocolMySQL)
		say := func(commands ...string) {
			c := l.open(t)
			for _, command := range commands {
				require.NoError(t, c.Ask(wire.Packet(0, command), done))
			}
			require.NoError(t, c.Close())
		}
		say("\x03SET a = 1", "\x03/* to */ use prod", "\x02test", "\x03USE prod", "\x11root\x00\x00test\x00", "\x02prod", "\x03SELECT 1")
		say("\x03SET a = 1", "\x03SELECT 1")
		c := l.open(t)
		require.NoError(t, c.Ask(wire.Packet(0, "\x03USE nosuch"), wire.Packet(1, "\xff\x19\x04#42000Unknown database")))
		require.NoError(t, c.Close())
		moves := uint64(4)
		if timer.syscalls {
			moves = 2
		}

		require.Eventually(t, func() bool { return heard.told(id)["moved"] == moves && heard.told(id)["login"] == 1 }, 45*time.Second,
			20*time.Millisecond, "%v", heard.told(id))
		requireCounts(t, timer, id, counts{"set": 6, "set!": 1, "auth": 1, "select": 2})
		heard.hearsAll(t)
		require.Equal(t, moves, heard.told(id)["moved"])
	})
}
