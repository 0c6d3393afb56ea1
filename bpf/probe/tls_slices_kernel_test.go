//go:build kernel

package probe

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// tlsClient sends exactly the bytes that it is given.
type tlsClient struct {
	t    *testing.T
	conn *tls.Conn
	in   *bufio.Reader
}

// dialTLS connects to a server. negotiate, if not nil, exchanges what precedes the handshake.
func dialTLS(t *testing.T, address string, negotiate func(net.Conn)) *tlsClient {
	t.Helper()
	raw, err := net.Dial("tcp4", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = raw.Close() })
	require.NoError(t, raw.SetDeadline(time.Now().Add(10*time.Minute)))
	if negotiate != nil {
		negotiate(raw)
	}
	conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true}) // the test's own server
	return &tlsClient{t, conn, bufio.NewReader(conn)}
}

func dialPostgresTLS(t *testing.T, db *dbserver.Database) *tlsClient {
	t.Helper()
	c := dialTLS(t, db.Address(), func(raw net.Conn) {
		_, err := io.WriteString(raw, "\x00\x00\x00\x08\x04\xd2\x16\x2f") // SSLRequest
		require.NoError(t, err)
		_, err = io.ReadFull(raw, make([]byte, 1))
		require.NoError(t, err)
	})
	c.postgres(dbserver.Message(0, "\x00\x03\x00\x00user\x00postgres\x00\x00")[1:])
	return c
}

func framedMySQL(sequence byte, body string) string {
	return string(binary.LittleEndian.AppendUint32(nil, uint32(sequence)<<24|uint32(len(body)))) + body
}

func unframedMySQL(t *testing.T, r io.Reader) []byte {
	t.Helper()
	var head [4]byte
	_, err := io.ReadFull(r, head[:])
	require.NoError(t, err)
	body := make([]byte, binary.LittleEndian.Uint32(head[:])&0xffffff)
	_, err = io.ReadFull(r, body)
	require.NoError(t, err)
	return body
}

// dialMariaDBTLS logs in with mysql_native_password.
func dialMariaDBTLS(t *testing.T, db *dbserver.Database) *tlsClient {
	t.Helper()
	// CLIENT_LONG_PASSWORD, PROTOCOL_41, SSL and SECURE_CONNECTION, the largest packet, the character set, and filler.
	capabilities := "\x01\x8a\x00\x00\x00\x00\x00\x01\x21" + strings.Repeat("\x00", 23)
	var salt []byte
	c := dialTLS(t, db.Address(), func(raw net.Conn) {
		_, greeting, _ := bytes.Cut(unframedMySQL(t, raw), []byte{0})
		salt = slices.Concat(greeting[4:12], greeting[31:43])
		_, err := io.WriteString(raw, framedMySQL(1, capabilities))
		require.NoError(t, err)
	})
	once := sha1.Sum([]byte(dbserver.MariaDBUser))
	twice := sha1.Sum(once[:])
	proof := sha1.Sum(append(salt, twice[:]...))
	subtle.XORBytes(proof[:], proof[:], once[:])
	c.mysql(framedMySQL(2, capabilities+dbserver.MariaDBUser+"\x00\x14"+string(proof[:])))
	return c
}

// mysql sends data and reads an OK packet.
func (c *tlsClient) mysql(data string) {
	c.t.Helper()
	c.write(data)
	reply := unframedMySQL(c.t, c.in)
	require.Zero(c.t, reply[0], "%q", reply)
}

func (c *tlsClient) write(data string) {
	c.t.Helper()
	_, err := io.WriteString(c.conn, data)
	require.NoError(c.t, err)
}

// postgres sends data and reads up to the next ReadyForQuery.
func (c *tlsClient) postgres(data string) {
	c.t.Helper()
	c.write(data)
	for head := make([]byte, 5); head[0] != 'Z'; {
		_, err := io.ReadFull(c.in, head)
		require.NoError(c.t, err)
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		_, err = io.ReadFull(c.in, body)
		require.NoError(c.t, err)
		require.NotEqual(c.t, byte('E'), head[0], "%q", body)
	}
}

// redis sends data and reads a reply of one line.
func (c *tlsClient) redis(data string) error {
	if _, err := io.WriteString(c.conn, data); err != nil {
		return err
	}
	_, err := c.in.ReadString('\n')
	return err
}

func dialRedisTLS(t *testing.T, db *dbserver.Database) *tlsClient {
	return dialTLS(t, fmt.Sprintf("127.0.0.1:%d", db.TLSPort), nil)
}

func watchedWithTLS(t testing.TB, id string, protocol Protocol, db *dbserver.Database) Watched {
	w := Watched{
		ID: id, Protocol: protocol, Ports: []uint16{db.Port}, TLSText: true,
		CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
	}
	if db.TLSPort != 0 {
		w.Ports = append(w.Ports, db.TLSPort)
	}
	return w
}

// manualSlices stops the goroutine of a server's probes and returns functions that pause and resume them.
func manualSlices(t *testing.T, timer *Statements, id string) (pause, resume func()) {
	p := timer.servers[id].tls.probes
	require.NotNil(t, p, timer.servers[id].tls.Detail)
	close(p.stop)
	p.running.Wait()
	p.stop = make(chan struct{})
	return func() { require.NoError(t, timer.pauseTLS(p)) }, func() { require.NoError(t, timer.resumeTLS(p)) }
}

func (l *listener) requireNoText(t *testing.T, part string) {
	t.Helper()
	l.hearsAll(t)
	l.mu.Lock()
	defer l.mu.Unlock()
	for text := range l.numbers {
		require.NotContains(t, text, part)
	}
}

func TestTLSSlicesResumeInTheMiddleOfPostgresConnections(t *testing.T) {
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	query := func(sql string) string { return dbserver.Message('Q', sql+"\x00") }
	execute := func(name string) string { return pgBind(name) + pgExecute() + pgSync() }
	// The second half of this query looks like the beginning of another one.
	cut := query("SELECT 'Q1 of a secret'")
	half := len(cut) - len("Q1 of a secret'\x00")
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openUprobeTimer(t, mode)
			if timer.syscalls {
				return // TLS text is refused in this mode
			}
			heard := listen(t, timer)
			w := watchedWithTLS(t, "postgres", ProtocolPostgres, db)
			w.Audit = AuditDDL // no name is trusted after a pause
			require.NoError(t, timer.Set([]Watched{w}))
			pause, resume := manualSlices(t, timer, w.ID)

			named := dialPostgresTLS(t, db)
			unnamed := dialPostgresTLS(t, db)
			halved := dialPostgresTLS(t, db)
			pipelined := dialPostgresTLS(t, db)
			named.postgres(pgParse("s", "SELECT 1 AS named") + execute("s"))
			unnamed.postgres(pgParse("", "SELECT 1 AS unnamed") + execute(""))
			requireCounts(t, timer, w.ID, counts{"auth": 4, "select": 2})

			pause()
			require.NoError(t, timer.Set([]Watched{w}), "Set leaves paused probes paused")
			named.postgres(dbserver.Message('C', "Ss\x00") + pgParse("s", "SHOW port") + pgSync())
			unnamed.postgres(pgParse("", "SHOW port") + pgSync())
			halved.write(cut[:half])
			pipelined.postgres(query("SHOW port") + cut[:half])
			late := dialPostgresTLS(t, db)
			late.postgres(query("SHOW port") + cut[:half])
			awaitIdle(t, db)

			resume()
			named.postgres(execute("s"))
			unnamed.postgres(execute(""))
			all := []*tlsClient{halved, pipelined, late, named, unnamed}
			for _, c := range all[:3] {
				c.postgres(cut[half:])
			}
			for _, c := range all {
				c.postgres(query("BEGIN"))
			}
			require.Eventually(t, func() bool { return heard.digests(t, w.ID)["BEGIN"] == 5 }, 45*time.Second, 20*time.Millisecond,
				"every connection is read again")
			heard.hearsAll(t)
			digests := heard.digests(t, w.ID)
			require.EqualValues(t, 1, digests["SELECT 1 AS named"], digests)
			require.EqualValues(t, 1, digests["SELECT 1 AS unnamed"], digests)
			require.EqualValues(t, 2, read(t, timer, w.ID)["select"])
			heard.requireNoText(t, "secret")
		})
	}
}

func TestTLSSlicesResumeInTheMiddleOfRedisCommands(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	const (
		ping  = "*1\r\n$4\r\nPING\r\n"
		begin = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8\r\na "
		rest  = "secret\r\n"
	)
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openUprobeTimer(t, mode)
			if timer.syscalls {
				return // TLS text is refused in this mode
			}

			heard := listen(t, timer)
			w := watchedWithTLS(t, "redis", ProtocolRedis, db)
			require.NoError(t, timer.Set([]Watched{w}))
			pause, resume := manualSlices(t, timer, w.ID)
			halved := dialRedisTLS(t, db)
			pipelined := dialRedisTLS(t, db)
			require.NoError(t, halved.redis(ping))
			require.NoError(t, pipelined.redis(ping))
			pause()
			halved.write(begin)
			require.NoError(t, pipelined.redis(ping+begin))
			awaitIdle(t, db)
			resume()
			for _, c := range []*tlsClient{halved, pipelined} {
				require.NoError(t, c.redis(rest))
				require.NoError(t, c.redis("*2\r\n$6\r\nEXISTS\r\n$1\r\nk\r\n"))
			}

			require.Eventually(t, func() bool { return read(t, timer, w.ID)["read"] == 2 }, 45*time.Second, 20*time.Millisecond)
			settled(t, timer, heard, w.ID)
			heard.requireNoText(t, "secret")
		})
	}
}

func TestTLSSlicesResumeInTheMiddleOfMariaDBConnections(t *testing.T) {
	db := dbserver.MariaDB(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	query := func(sql string) string { return framedMySQL(0, "\x03"+sql) }
	execute := func(id string) string { return framedMySQL(0, "\x17"+id+"\x00\x01\x00\x00\x00") }
	cut := query("DO 'half of a secret'")
	half := len(cut) - len("of a secret'")
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openUprobeTimer(t, mode)
			if timer.syscalls {
				return // TLS text is refused in this mode
			}
			heard := listen(t, timer)
			w := watchedWithTLS(t, "mariadb", ProtocolMySQL, db)
			require.NoError(t, timer.Set([]Watched{w}))
			pause, resume := manualSlices(t, timer, w.ID)
			prepared := dialMariaDBTLS(t, db)
			halved := dialMariaDBTLS(t, db)
			pipelined := dialMariaDBTLS(t, db)
			prepare := func(sql string) string {
				prepared.write(framedMySQL(0, "\x16"+sql))
				return string(unframedMySQL(t, prepared.in)[1:5])
			}
			before := prepare("DO @before")
			requireCounts(t, timer, w.ID, counts{"auth": 3, "prepare": 1})

			pause()
			during := prepare("DO @during")
			halved.write(cut[:half])
			pipelined.mysql(query("DO 1") + cut[:half])
			awaitIdle(t, db)

			resume()
			prepared.mysql(execute(before))
			prepared.mysql(execute(during))
			prepared.mysql(execute("\xff\xff\xff\xff")) // the statement that was prepared last
			halved.mysql(cut[half:])
			pipelined.mysql(cut[half:])
			for _, c := range []*tlsClient{prepared, halved, pipelined} {
				c.mysql(query("BEGIN"))
			}
			require.Eventually(t, func() bool { return heard.digests(t, w.ID)["BEGIN"] == 3 }, 45*time.Second, 20*time.Millisecond,
				"every connection is read again")
			require.EqualValues(t, 1, read(t, timer, w.ID)["call"],
				"only the statement prepared before the pause is known: %v", heard.digests(t, w.ID))
			heard.requireNoText(t, "secret")
			require.EqualValues(t, 3, read(t, timer, w.ID)["auth"], "the rest of a command is no login")
		})
	}
}

// Two servers map the same libssl, and only one of them is busy.
func TestTLSSlicesLeaveOtherServersAlone(t *testing.T) {
	busy := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	quiet := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	const exists = "*2\r\n$6\r\nEXISTS\r\n$1\r\nk\r\n"
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openUprobeTimer(t, mode)
			if timer.syscalls {
				return // TLS text is refused in this mode
			}
			// A budget in traps makes the test independent of the speed of the machine: 100 a second, or 25 commands.
			require.NoError(t, timer.loadTLS())
			budget := tlsBudget{rate: 100 * timer.tls.trap.Seconds(), window: 2 * time.Second}
			timer.tls.budget = budget
			watched := []Watched{watchedWithTLS(t, "busy", ProtocolRedis, busy), watchedWithTLS(t, "quiet", ProtocolRedis, quiet)}
			require.NoError(t, timer.Set(watched))
			text := func(id string) TLSText {
				got, _ := timer.TLSText(id)
				require.True(t, got.On, got.Detail)
				return got
			}

			// The load is limited to a few times the budget, so that a slow detach does not earn a pause of minutes.
			load, stop := context.WithCancel(t.Context())
			var loader sync.WaitGroup
			defer loader.Wait()
			defer stop()
			client := dialRedisTLS(t, busy)
			began := time.Now()
			loader.Go(func() {
				for pace := time.Tick(10 * time.Millisecond); load.Err() == nil; <-pace {
					if err := client.redis(exists); err != nil {
						t.Error(err)
						return
					}
				}
			})
			timer.rulesMu.Lock() // delays detaching, as a busy kernel does
			paused := func() bool { return len(timer.TLSPauses("busy")) > 0 }
			assert.Eventually(t, paused, time.Minute, 10*time.Millisecond, "a pause is reported before the probes are detached")
			timer.rulesMu.Unlock()
			for len(timer.TLSPauses("busy")) < 3 {
				require.Less(t, time.Since(began), 5*time.Minute)
				require.NoError(t, timer.Set(watched))
				time.Sleep(100 * time.Millisecond)
			}
			require.Positive(t, text("busy").Share)
			require.Less(t, text("busy").Share, 1.0)
			neighbor := dialRedisTLS(t, quiet)
			for range 5 {
				require.NoError(t, neighbor.redis(exists))
			}
			requireCounts(t, timer, "quiet", counts{"read": 5})
			require.Zero(t, text("quiet").Share)
			require.Empty(t, timer.TLSPauses("quiet"))

			stop()
			loader.Wait()
			var last TLSPause
			require.Eventually(t, func() bool {
				pauses := timer.TLSPauses("busy")
				last = pauses[len(pauses)-1]
				got, _ := timer.TLSText("busy")
				return got.On && got.Share == 0 && !last.Until.IsZero()
			}, 5*time.Minute, 50*time.Millisecond, "the probes stay attached again")
			entries, err := countTraps(timer.servers["busy"].tls.probes.entries.Traps)
			require.NoError(t, err)
			require.LessOrEqual(t, 2*time.Duration(entries)*timer.tls.trap, budget.over(time.Since(began)+budget.window))
			before := read(t, timer, "busy")
			require.NotZero(t, before["read"])
			require.NotZero(t, before["tls"], "statements are timed during a pause")
			require.NoError(t, client.redis("*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n"))
			require.Eventually(t, func() bool { return read(t, timer, "busy")["write"] == 1 }, 45*time.Second, 20*time.Millisecond)

			cost, err := timer.TLSCost()
			require.NoError(t, err)
			require.NoError(t, timer.Set(nil))
			after, err := timer.TLSCost()
			require.NoError(t, err)
			require.GreaterOrEqual(t, after, cost, "the total includes previous targets")
		})
	}
}
