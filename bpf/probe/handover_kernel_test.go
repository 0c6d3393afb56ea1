//go:build kernel

package probe

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// insertion is how clients of a protocol prepare a statement and execute it.
type insertion struct {
	protocol          Protocol
	text              string
	prepare, prepared []byte
	execute, done     []byte
}

func insertionOf(p Protocol) insertion {
	ready := wire.PG('Z', "I")
	sync := wire.PG('S', "")
	if p == ProtocolPostgres {
		return insertion{
			p, "INSERT INTO t VALUES ($1)", slices.Concat(wire.PG('P', "s1\x00INSERT INTO t VALUES ($1)\x00\x00\x00"), sync),
			slices.Concat(wire.PG('1', ""), ready),
			slices.Concat(wire.PG('B', "\x00s1\x00\x00\x00\x00\x00\x00\x00"), wire.PG('E', "\x00\x00\x00\x00\x00"), sync),
			slices.Concat(wire.PG('2', ""), wire.PG('C', "INSERT 0 1\x00"), ready),
		}
	}

	return insertion{
		p, "INSERT INTO t VALUES (?)", wire.Packet(0, "\x16INSERT INTO t VALUES (?)"),
		wire.Packet(1, "\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"),
		wire.Packet(0, "\x17\x07\x00\x00\x00\x00\x01\x00\x00\x00"), wire.Packet(1, "\x00\x01\x00\x02\x00\x00\x00"),
	}
}

// TestPreparedStatementsSurviveHandover has one timer follow another on open connections.
func TestPreparedStatementsSurviveHandover(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		c := insertionOf(ProtocolMySQL)
		if timer.mode == ModeFentry {
			c = insertionOf(ProtocolPostgres) // each takes its turn: a timer takes long to load
		}
		l := hostileLabOf(t, timer)
		heard, stop := listenUntil(t, timer)
		id := l.watch(t, c.protocol)
		open := l.open(t)
		closed := l.open(t)
		for _, conn := range []*wire.Conn{open, closed} {
			require.NoError(t, conn.Ask(c.prepare, c.prepared))
			require.NoError(t, conn.Ask(c.execute, c.done))
		}
		require.NoError(t, closed.Close())
		l.sweep(t, c.protocol)
		require.Eventually(t, func() bool { return heard.number(c.text) != 0 }, 45*time.Second, 20*time.Millisecond)
		stop()
		const name = 4711
		h, err := timer.HandOver(func(server string, digest uint32, key uint64) uint64 {
			require.Equal(t, id, server)
			require.Zero(t, key)
			require.Equal(t, heard.number(c.text), digest)
			return name
		})
		require.NoError(t, err)
		require.NoError(t, timer.Close())
		require.Len(t, h.Connections, 1, "of the closed one nothing is known")
		require.Len(t, h.Connections[0].Statements, 1)
		require.EqualValues(t, name, h.Connections[0].Statements[0].Text)

		if timer.syscalls {
			l.timer = openSyscallTimer(t)
		} else {
			l.timer = openTimer(t, timer.mode)
		}
		require.NoError(t, l.timer.TakeOver(h))
		id = l.watch(t, c.protocol)
		require.NoError(t, l.timer.MapText(id, name, FirstDigest+7, 0))
		// On the other one it was not prepared, though it has the descriptor of the closed one.
		for _, conn := range []*wire.Conn{open, l.open(t)} {
			require.NoError(t, conn.Ask(c.execute, c.done))
			require.NoError(t, conn.Close())
		}
		requireCounts(t, l.timer, id, counts{"insert": 1, "other": 1})
		digests, err := l.timer.Digests(id)
		require.NoError(t, err)
		byNumber := map[uint32]uint64{}
		for _, d := range digests {
			byNumber[d.Digest] = d.Count
		}
		require.Equal(t, map[uint32]uint64{FirstDigest + 7: 1, DigestUnsampled: 1}, byNumber)
		h.Way = "another"
		require.ErrorContains(t, l.timer.TakeOver(h), "connections were identified by another")
	})
}
