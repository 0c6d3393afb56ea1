//go:build kernel

package probe

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

func TestStatementsOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			heard := listen(t, timer)
			older := dialRedis(t, "tcp4", db.Address())
			older.ask(t, "*1\r\n$4\r\nPING\r\n")
			w := Watched{
				ID: "redis", Protocol: ProtocolRedis, Ports: []uint16{db.Port},
				CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
			}
			require.NoError(t, timer.Set([]Watched{w}))
			older.ask(t, "*1\r\n$4\r\nPING\r\n")
			young := dialRedis(t, "tcp4", db.Address())
			require.Equal(t, "+OK", young.ask(t, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"))
			require.Equal(t, "$1", young.ask(t, "*2\r\n$3\r\nget\r\n$1\r\nk\r\n"))
			require.Equal(t, "v", young.line(t))
			require.Equal(t, ":0", young.ask(t, "*5\r\n$11\r\nZRANGESTORE\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\n0\r\n$1\r\n1\r\n"))
			require.Contains(t, young.ask(t, "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"), "-ERR")
			many := "*103\r\n$3\r\nDEL\r\n" + strings.Repeat("$1\r\nx\r\n", 102)
			require.Equal(t, ":0", young.ask(t, many))
			local := dialRedis(t, "unix", db.Socket)
			require.Equal(t, "+OK", local.ask(t, "SELECT 0\r\n"))
			requireCounts(t, timer, w.ID, counts{"ping": 1, "write": 3, "write!": 1, "read": 1, "set": 1})

			require.Equal(t, "+OK", young.ask(t, "*5\r\n$3\r\nACL\r\n$7\r\nSETUSER\r\n$3\r\neve\r\n$2\r\non\r\n$7\r\n>secret\r\n"))
			require.Equal(t, "+OK", young.ask(t, "*3\r\n$4\r\nauth\r\n$3\r\neve\r\n$6\r\nsecret\r\n"))
			require.Eventually(t, func() bool { return heard.login(w.ID).User == "eve" }, 45*time.Second, 20*time.Millisecond)

			require.True(t, followsReads(t, timer))
			require.NoError(t, timer.Set(nil))
			require.False(t, followsReads(t, timer), "read and write are not traced")
		})
	}
}

func TestLongRepliesOfRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	eachTimer(t, func(t *testing.T, timer *Statements) {
		w := Watched{
			ID: "long", Protocol: ProtocolRedis, Ports: []uint16{db.Port},
			CgroupID: dbserver.CgroupID(t, db.Cgroup), PIDs: dbserver.PIDs(t, db.Cgroup),
		}
		require.NoError(t, timer.Set([]Watched{w}))
		requireLongReplies(t, timer, w, db.Address())
		require.NoError(t, timer.Set(nil))
	})
}

// requireLongReplies asks a Redis for more than sockets hold, and lets it wait before it reads.
func requireLongReplies(t *testing.T, timer *Statements, w Watched, address string) {
	t.Helper()
	const (
		size  = 8 << 20
		pause = 300 * time.Millisecond
	)
	bulk := func(n int) int { return len(fmt.Sprintf("$%d\r\n", n)) + n + 2 }
	const fill = `redis.call('DEL', 'list'); redis.call('SET', 'big', string.rep('x', ARGV[1]))
		for i = 1, ARGV[1] / 1024 do redis.call('RPUSH', 'list', string.rep('x', 1024)) end; return 1`
	require.Equal(t, ":1", dialRedis(t, "tcp4", address).ask(t, string(wire.RESP("EVAL", fill, "0", strconv.Itoa(size)))))
	reads := func() Operation {
		ops, err := timer.Read(w.ID)
		require.NoError(t, err)
		for _, op := range ops {
			if op.Name == "read" && !op.Error {
				return op
			}
		}
		return Operation{}
	}
	// begin returns when the first byte of the reply is there.
	begin := func(command ...string) *redisClient {
		c := dialRedis(t, "tcp4", address)
		require.NoError(t, c.conn.(*net.TCPConn).SetReadBuffer(128<<10))
		_, err := c.conn.Write(wire.RESP(command...))
		require.NoError(t, err)
		_, err = c.in.Peek(1)
		require.NoError(t, err)
		return c
	}
	for _, tt := range []struct {
		command []string
		bytes   int
	}{
		{[]string{"GET", "big"}, bulk(size)},
		{[]string{"MGET", "none", "big"}, len("*2\r\n$-1\r\n") + bulk(size)},
		{[]string{"LRANGE", "list", "0", "-1"}, len("*8192\r\n") + size/1024*bulk(1024)},
	} {
		before := reads()
		begun := time.Now()
		name := tt.command[0]
		c := begin(tt.command...)
		time.Sleep(pause)
		require.Equal(t, before.Count, reads().Count, "%s is not over", name)
		_, err := io.CopyN(io.Discard, c.in, int64(tt.bytes))
		require.NoError(t, err)
		took := time.Since(begun)
		if name != "GET" { // only one value tells where it ends
			time.Sleep(3 * pause)
			require.Equal(t, "+PONG", c.ask(t, "PING\r\n"))
		}
		require.Eventually(t, func() bool { return reads().Count == before.Count+1 }, 45*time.Second, 10*time.Millisecond, name)
		after := reads()
		require.EqualValues(t, tt.bytes, after.ResponseBytes-before.ResponseBytes, name)
		timed := time.Duration(after.SumNanoseconds - before.SumNanoseconds)
		require.GreaterOrEqual(t, timed, pause, name)
		require.Less(t, timed, took+2*pause, "%s: the time until the next command is not its own", name)
		if name == "GET" {
			require.Greater(t, time.Duration(after.BlockedNanoseconds-before.BlockedNanoseconds), pause/2)
		}
	}

	aborted := func() uint64 {
		require.NoError(t, timer.Set([]Watched{w})) // by system calls it is the agent that sees a connection gone
		lost, err := timer.Lost()
		require.NoError(t, err)
		return lost["aborted"]
	}
	before := reads()
	lost := aborted()
	gone := begin("GET", "big")
	require.NoError(t, gone.conn.Close())
	time.Sleep(pause) // in which the server reads a file by the number that the connection had
	// Its statement counts as abandoned. The system-call programs can only count a loss.
	counted := uint64(boolean(!timer.syscalls))
	require.Eventually(t, func() bool { return aborted() == lost+1-counted && reads().Count == before.Count+counted },
		45*time.Second, 50*time.Millisecond, "a client that is gone")
}

// followsReads tells whether calls of read and write are looked at.
func followsReads(t *testing.T, s *Statements) bool {
	t.Helper()
	var value queryCoreQuerySettings
	require.NoError(t, s.coll.Maps["settings"].Lookup(uint32(0), &value))
	return value.Follow&followReads != 0
}

type redisClient struct {
	conn net.Conn
	in   *bufio.Reader
}

func dialRedis(t *testing.T, network, address string) *redisClient {
	t.Helper()
	conn, err := net.Dial(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // a test may have done so
	return &redisClient{conn: conn, in: bufio.NewReader(conn)}
}

// ask sends a command and returns the first line of the answer.
func (c *redisClient) ask(t *testing.T, command string) string {
	t.Helper()
	_, err := io.WriteString(c.conn, command)
	require.NoError(t, err, fmt.Sprintf("%q", command))
	return c.line(t)
}

func (c *redisClient) line(t *testing.T) string {
	t.Helper()
	line, err := c.in.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSuffix(line, "\r\n")
}
