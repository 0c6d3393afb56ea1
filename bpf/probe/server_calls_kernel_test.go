//go:build kernel

package probe

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestCallsOfServers is about servers that use their sockets as those of the other
// tests do not.
func TestCallsOfServers(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		lab := hostileLabOf(t, timer)
		t.Run("one thread answers while another waits for more", lab.answersForAnother)
		t.Run("a request is received into two buffers", lab.twoBuffers)
		t.Run("a send waits for a slow client", lab.waitsInSend)
		if timer.syscalls {
			return // it follows some thirty messages a receive
		}
		t.Run("a batch with hundreds of messages a receive", func(t *testing.T) { playOne(t, timer, ProtocolPostgres, largeBatch()) })
	})
}

// waiting has the server's side of a connection wait within its calls, and returns
// the descriptor.
func waiting(t *testing.T, c *wire.Conn) int {
	t.Helper()
	raw, err := c.Server.SyscallConn()
	require.NoError(t, err)
	var fd int
	require.NoError(t, raw.Control(func(descriptor uintptr) { fd = int(descriptor) }))
	require.NoError(t, unix.SetNonblock(fd, false))
	return fd
}

func (l *hostileLab) answersForAnother(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	fd := waiting(t, c)
	received := make(chan error)
	go func() {
		defer close(received)
		for n, buffer := 1, make([]byte, 1024); n > 0; {
			var err error
			n, _, err = unix.Recvfrom(fd, buffer, 0)
			received <- err
		}
	}()
	for _, text := range []string{"SELECT 1", "DELETE FROM t", "SELECT 2"} {
		_, err := c.Client.Write(pgAsk(text))
		require.NoError(t, err)
		require.NoError(t, <-received)
		time.Sleep(20 * time.Millisecond) // until the thread waits again
		reply := pgAnswer("DONE")
		require.NoError(t, unix.Send(fd, reply, 0))
		_, err = io.ReadFull(c.Client, make([]byte, len(reply)))
		require.NoError(t, err)
	}

	require.NoError(t, c.Client.Close())
	for err := range received {
		require.NoError(t, err)
	}

	require.NoError(t, c.Server.Close())
	requireCounts(t, l.timer, id, counts{"select": 2, "delete": 1})
}

// waitsInSend has a reply that does not fit into the buffers, sent by a socket that blocks.
func (l *hostileLab) waitsInSend(t *testing.T) {
	if err := l.timer.WaitsUnseen(); err != nil {
		require.NoDirExists(t, "/sys/bus/event_source/devices/kprobe", "%v", err)
		return
	}

	const slow = 100 * time.Millisecond
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	waiting(t, c)
	require.NoError(t, c.Request(pgAsk("SELECT 1")))
	reply := slices.Concat(wire.PG('D', strings.Repeat("x", 16<<20)), pgAnswer("SELECT 1"))
	sent := make(chan error, 1)
	go func() { sent <- c.Reply(reply) }()
	requireBlocked(t, l.timer, id)
	time.Sleep(slow)
	_, err := io.ReadFull(c.Client, make([]byte, len(reply)))
	require.NoError(t, err)
	require.NoError(t, <-sent)
	require.NoError(t, c.Close())
	requireCounts(t, l.timer, id, counts{"select": 1})
	ops, err := l.timer.Read(id)
	require.NoError(t, err)
	require.GreaterOrEqual(t, time.Duration(ops[0].BlockedNanoseconds), slow)
	require.Less(t, ops[0].BlockedNanoseconds, ops[0].SumNanoseconds)
}

// requireBlocked waits until one client is seen not to take its reply.
func requireBlocked(t *testing.T, timer *Statements, id string) {
	t.Helper()
	require.Eventually(t, func() bool {
		open, err := timer.Open()
		o := open[id]
		return err == nil && o.InFlight == 1 && o.Blocked == 1 && o.OldestBlocked > 100*time.Millisecond && o.OldestAtWork == 0
	}, time.Minute, 5*time.Millisecond, "nothing shows while it waits")
}

// twoBuffers has something behind the first buffer that was not received.
func (l *hostileLab) twoBuffers(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	fd := waiting(t, c)
	first := pgAsk("SELECT 1")
	second := pgAsk("SELECT 2 FROM t")
	memory := append(make([]byte, len(first)), pgAsk("DELETE FROM t")...)
	_, err := c.Client.Write(append(first, second...))
	require.NoError(t, err)
	n, _, _, _, err := unix.RecvmsgBuffers(fd, [][]byte{memory[:len(first)], make([]byte, len(second))}, nil, 0)
	require.NoError(t, err)
	require.Equal(t, len(first)+len(second), n)
	require.NoError(t, unix.Send(fd, append(pgAnswer("SELECT 1"), pgAnswer("SELECT 1")...), 0))
	require.NoError(t, c.Abandon())
	requireCounts(t, l.timer, id, counts{"select": 1})
}

// largeBatch is a statement that is executed 600 times, half of them answered before
// the server receives the rest.
func largeBatch() wire.Scenario {
	const half = 300
	sync := wire.PG('S', "")
	ready := wire.PG('Z', "I")
	executions := bytes.Repeat(append(wire.PG('B', "\x00s\x00\x00\x00\x00\x00\x00\x00"), wire.PG('E', "\x00\x00\x00\x00\x00")...), half)
	answers := bytes.Repeat(append(wire.PG('2', ""), wire.PG('C', "INSERT 0 1\x00")...), half)
	return wire.Scenario{
		Steps: []wire.Step{
			wire.Client(append(wire.PG('P', "s\x00INSERT INTO t VALUES (1)\x00\x00\x00"), sync...)),
			wire.Server(append(wire.PG('1', ""), ready...)),
			wire.Client(executions), wire.Server(answers), wire.Client(slices.Concat(executions, sync)),
			wire.Server(slices.Concat(answers, ready)),
		},
		Want: map[string]uint64{"prepare": 1, "insert": 1}, Detail: wire.Detail{Statements: 1 + 2*half},
	}
}

// TestLoginIsParsedAfterTLSIsDeclined asks for encryption first, as clients do of
// themselves.
func TestLoginIsParsedAfterTLSIsDeclined(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		id := l.watch(t, ProtocolPostgres)
		refused := wire.Server([]byte("N"))
		require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Steps: []wire.Step{
			wire.Client(wire.PG(0, "\x04\xd2\x16\x30")), refused, wire.Client(wire.PG(0, "\x04\xd2\x16\x2f")), refused,
			wire.Client(wire.PG(0, "\x00\x03\x00\x00user\x00eve\x00database\x00shop\x00\x00")),
			wire.Server(append(wire.PG('R', "\x00\x00\x00\x00"), wire.PG('Z', "I")...)),
		}}))
		requireCounts(t, timer, id, counts{"auth": 1})
		require.Eventually(t, func() bool { return heard.login(id).ID != "" }, 45*time.Second, 20*time.Millisecond)
		require.Equal(t, "eve shop", heard.login(id).User+" "+heard.login(id).Database)
	})
}

// TestStatementCannotForgeALogin has a client that cuts who it is, so that it is
// not read, and names another user where a later request is cut.
func TestStatementCannotForgeALogin(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolPostgres)
		startup := wire.PG(0, "\x00\x03\x00\x00user\x00eve\x00\x00")
		statement := pgAsk("DELETE FROM t WHERE a = '\x00\x00\x00\x00\x00\x03\x00\x00user\x00root\x00")
		cut := bytes.IndexByte(statement, '\'') + 1
		require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Steps: []wire.Step{
			wire.Client(wire.PG(0, "\x04\xd2\x16\x2f")), wire.Server([]byte("N")), wire.Client(startup[:5], startup[5:]),
			wire.Server(append(wire.PG('R', "\x00\x00\x00\x00"), wire.PG('Z', "I")...)),
			wire.Client(statement[:cut], statement[cut:]), wire.Server(pgAnswer("DELETE 1")),
		}}))
		requireCounts(t, timer, id, counts{"auth": 1, "delete": 1})
	})
}
