//go:build kernel

package probe

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// watchAs is like watch, with changed settings.
func (l *hostileLab) watchAs(t *testing.T, protocol Protocol, change func(*Watched)) string {
	l.names++
	w := l.watched(protocol)
	change(&w)
	require.NoError(t, l.timer.Set([]Watched{w}))
	return w.ID
}

func TestDistributedDatabases(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		t.Run("ports with another protocol", l.otherPorts)
		t.Run("a pooler with an administration socket", l.otherSocket)
		t.Run("TiDB's liveness read", l.livenessRead)
		t.Run("OceanBase's prepare and execute", l.prexecute)
	})
}

func (l *hostileLab) otherPorts(t *testing.T) {
	id := l.watchAs(t, ProtocolMySQL, func(w *Watched) { w.Greets = true })
	before := l.lost(t, nil)
	query := wire.Client(wire.Packet(0, "\x03DELETE FROM t"))
	ok := wire.Server(wire.Packet(1, mysqlOK))
	page := wire.Server([]byte("HTTP/1.1 200 OK\r\n\r\n" + strings.Repeat("up 1\n", 20)))
	for _, first := range []string{"GET /metrics HTTP/1.1\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\x16\x03\x01\x02\x00\x01"} {
		l.play(t, wire.Client([]byte(first)), page, query, ok)
	}
	l.play(t, wire.Server([]byte("\x05\x00\x00\x00\x0b\x08\x05\x1a\x00")), query, ok) // the X Protocol's notice

	greeting := wire.Server(wire.Packet(0, "\x0a8.0.11-TiDB\x00"+strings.Repeat("x", 66)))
	login := wire.Client(wire.Packet(1, "\x00\x82\x08\x00\x00\x00\x00\x01\x2d"+strings.Repeat("\x00", 23)+"app\x00\x00"))
	accepted := wire.Server(wire.Packet(2, mysqlOK))
	l.play(t, greeting, login, accepted, query, ok)
	l.play(t, login, accepted, query, ok) // a client cannot hide by sending early
	requireCounts(t, l.timer, id, counts{"auth": 2, "delete": 2})
	require.Zero(t, l.lost(t, before)["unparsed"])
}

func (l *hostileLab) otherSocket(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's path must be short
	listeners := map[string]net.Listener{}
	for name, text := range map[string]string{".s.PGSQL.9999": "DELETE FROM t", ".s.PGSQL.9898": "UPDATE t"} {
		listener, err := net.Listen("unix", name)
		require.NoError(t, err)
		defer listener.Close()
		listeners[text] = listener
	}

	id := l.watchAs(t, ProtocolPostgres, func(w *Watched) {
		w.Reads = true
		w.OtherSocket = ".s.PGSQL.9898"
	})
	for text, listener := range listeners {
		client, err := net.Dial("unix", listener.Addr().String())
		require.NoError(t, err)
		defer client.Close()
		server, err := listener.Accept()
		require.NoError(t, err)
		defer server.Close()
		transfer(t, client, server, pgAsk(text))
		transfer(t, server, client, pgAnswer("DELETE 1"))
	}
	requireCounts(t, l.timer, id, counts{"delete": 1})
}

func transfer(t *testing.T, from, to net.Conn, data []byte) {
	_, err := from.Write(data)
	require.NoError(t, err)
	_, err = io.ReadFull(to, make([]byte, len(data)))
	require.NoError(t, err)
}

func (l *hostileLab) livenessRead(t *testing.T) {
	id := l.watchAs(t, ProtocolMySQL, func(w *Watched) { w.Polls = true })
	c := l.open(t)
	raw, err := c.Server.SyscallConn()
	require.NoError(t, err)
	rows := slices.Concat(wire.Packet(1, "\x01"), wire.Packet(2, "\x03def"), slices.Repeat(wire.Packet(3, "\x05hello"), 4000))
	for _, end := range []string{"\xff\xd0\x0b#HY000too long", mysqlEOF} {
		transfer(t, c.Client, c.Server, wire.Packet(0, "\x03SELECT a FROM t"))
		for piece := range slices.Chunk(slices.Concat(rows, wire.Packet(4, end)), 16<<10) {
			transfer(t, c.Server, c.Client, piece)
			require.NoError(t, raw.Control(func(fd uintptr) { _, err = unix.Read(int(fd), make([]byte, 1)) }))
			require.ErrorIs(t, err, unix.EAGAIN)
		}
	}

	requireCounts(t, l.timer, id, counts{"select": 1, "select!": 1})
	require.NoError(t, c.Close())
}

func (l *hostileLab) prexecute(t *testing.T) {
	header := slices.Concat(wire.Packet(1, "\x00\x07"+strings.Repeat("\x00", 15)), wire.Packet(2, "\x03def"), wire.Packet(3, mysqlEOF))
	updated := wire.Packet(4, "\x00\x03\x00\x01\x00\x00\x00\x0fRows matched: 3")
	row := wire.Packet(4, "\x00\x00\x07abcdefg")
	failed := wire.Packet(5, "\xff\xc4\x05#22012divisor is zero")
	for _, framed := range []bool{false, true} {
		frame := func(number byte, packets ...[]byte) []byte {
			if framed {
				return wire.OceanBase20(number, "", slices.Concat(packets...))
			}
			return slices.Concat(packets...)
		}
		run := func(text string) wire.Step {
			return wire.Client(frame(0, wire.Packet(0, "\xa1\x00\x00\x00\x00\x00\x01\x00\x00\x00"+string(rune(len(text)))+text)))
		}
		id := l.watch(t, ProtocolMySQL)
		l.play(t, run("UPDATE t SET a = ?"), wire.Server(frame(1, header, updated)),
			run("UPDATE t SET a = ?"), wire.Server(frame(1, header), frame(2, updated)),
			wire.Client(frame(0, wire.Packet(0, "\x03COMMIT"))), wire.Server(frame(1, wire.Packet(1, mysqlOK))),
			run("SELECT 1 / a FROM t"), wire.Server(frame(1, header, row, failed)),
			run("SELECT 1 / a FROM t"), wire.Server(frame(1, header, row), frame(2, failed)))
		requireErrors(t, l.timer, id, map[string]uint64{"1476": 2})
		if l.timer.syscalls {
			requireCounts(t, l.timer, id, counts{"other": 2, "txn": 1, "other!": 2})
			continue
		}

		requireCounts(t, l.timer, id, counts{"update": 2, "txn": 1, "select!": 2})
		require.EqualValues(t, 6, readDetails(t, l.timer, id)["update"].rows)
		requireTransactions(t, l.timer, id, counts{"commit": 1})
	}
}
