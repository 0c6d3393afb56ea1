//go:build kernel

package probe

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// Whatever bytes are inserted into a request, each request of the connection is counted or reported as lost.
func TestNoRequestVanishes(t *testing.T) {
	const requests = 4
	rows := slices.Concat(wire.Packet(1, "\x01"), wire.Packet(2, "\x03def"), wire.Packet(3, mysqlEOF))
	exchanges := []struct {
		protocol       Protocol
		request, reply []byte
	}{
		{ProtocolPostgres, pgAsk("DELETE FROM t"), pgAnswer("DELETE 1")},
		{ProtocolPostgres, []byte(pgRun("DELETE FROM t") + pgSync()), pgAnswer("DELETE 1")},
		{ProtocolMySQL, wire.Packet(0, "\x03DELETE FROM t"), wire.Packet(1, mysqlOK)},
		{ProtocolMySQL, wire.Packet(0, "\x03SELECT a FROM t"), rows},
		{ProtocolRedis, wire.RESP("DEL", "k"), []byte(":1\r\n")},
		{ProtocolMongo, wire.Msg(0, wire.D{{Name: "delete", Value: "t"}}), wire.Msg(0, wire.D{{Name: "ok", Value: 1.0}})},
	}
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		random := rand.New(rand.NewPCG(1, 2))
		listen(t, timer)
		for _, x := range exchanges {
			id := l.audit(t, x.protocol, AuditWrite)
			counted := uint64(0)
			for range sized(25, 300) {
				spoiled := insertNoise(random, x.request)
				place := random.IntN(requests)
				before := l.lost(t, nil)
				c := l.open(t)
				for _, request := range slices.Insert(slices.Repeat([][]byte{x.request}, requests-1), place, spoiled) {
					require.NoError(t, c.Ask(request, x.reply))
				}

				require.NoError(t, c.Close())
				lost := l.lost(t, before)
				total := uint64(0)
				for _, n := range read(t, timer, id) {
					total += n
				}
				if total-counted+lost["unparsed"] < requests { // in system call mode, only a sweep sees the close
					w := l.watched(x.protocol)
					w.Audit = AuditWrite
					require.NoError(t, timer.Set([]Watched{w}))
					lost = l.lost(t, before)
				}

				reported := total - counted + lost["unparsed"] + lost["aborted"]
				require.GreaterOrEqual(t, reported, uint64(requests), "request %d: %q", place, spoiled)
				require.GreaterOrEqual(t, lost["audit"], lost["unparsed"])
				require.LessOrEqual(t, lost["unparsed"], uint64(1), "the parser recovers after %q", spoiled)
				counted = total
			}
		}
	})
}

// insertNoise inserts random bytes or a message of a random type, most often into the header.
func insertNoise(random *rand.Rand, request []byte) []byte {
	noise := make([]byte, 1+random.IntN(12))
	for i := range noise {
		noise[i] = byte(random.IntN(256) >> random.IntN(9))
	}
	switch random.IntN(5) {
	case 0:
		noise = wire.PG(byte('A'+random.IntN(58)), string(noise))
	case 1:
		noise = wire.Packet(byte(random.IntN(3)), string([]byte{byte(0x22 + random.IntN(200))})+string(noise))
	}
	return slices.Insert(slices.Clone(request), random.IntN(len(request)+1)>>random.IntN(7), noise...)
}

func TestMessagesOfOpenGauss(t *testing.T) {
	elapsed := wire.PG('K', "\x00\x00\x00\x00\x00\x00\x00\x50")
	update := []byte(pgRun("UPDATE t SET a = 1") + pgSync())
	done := slices.Concat(wire.PG('1', ""), wire.PG('2', ""), wire.PG('C', "UPDATE 3\x00"))
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		for _, ready := range [][]byte{wire.PG('Z', "I"), wire.PG('Z', "I\x00")} {
			id := l.watch(t, ProtocolPostgres)
			before := l.lost(t, nil)
			l.play(t, wire.Client(wire.PG(0, "\x00\x03\x00\x33user\x00app\x00\x00")), wire.Server(wire.PG('R', "\x00\x00\x00\x00"), ready),
				wire.Client(wire.PG('V', "")),
				wire.Client(slices.Concat(elapsed, update)), wire.Server(slices.Concat(done, ready)),
				wire.Client(slices.Concat(elapsed, wire.PG('X', ""))))
			requireCounts(t, timer, id, counts{"auth": 1, "update": 1})
			require.EqualValues(t, 3, readDetails(t, timer, id)["update"].rows)
			require.Zero(t, l.lost(t, before)["unparsed"])
		}
	})
}

// afterUnreadablePage copies data to the start of a page, before which the probe can read nothing.
func afterUnreadablePage(t testing.TB, data []byte) []byte {
	page := unix.Getpagesize()
	memory, err := unix.Mmap(-1, 0, page+len(data), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Munmap(memory)) })
	require.NoError(t, unix.Mprotect(memory[:page], unix.PROT_NONE))
	copy(memory[page:], data)
	return memory[page:]
}

func TestEveryErrorOfARedisPipeline(t *testing.T) {
	value := "$3000\r\n" + strings.Repeat("\r\n-OOM no.", 300) + "\r\n"
	replies := []byte("+OK\r\n-WRONGTYPE Operation against a key\r\n" + value + "*2\r\n:1\r\n-ERR no\r\n-MOVED 1 a:1\r\n" + value)
	replies = afterUnreadablePage(t, replies)
	pipeline := wire.Client(slices.Repeat(wire.RESP("GET", "k"), 6))
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		// The sends end in a value, in the text of an error, and in its code.
		for cut, complete := range map[int]bool{1004: true, 30: true, 8: false} {
			id := l.watch(t, ProtocolRedis)
			before := l.lost(t, nil)
			l.play(t, pipeline, wire.Server(replies[:cut], replies[cut:]))
			if timer.syscalls || !complete {
				require.EqualValues(t, 1, l.lost(t, before)["replies"], "the count is a lower bound")
				continue
			}
			requireCounts(t, timer, id, counts{"read!": 1})
			requireErrors(t, timer, id, map[string]uint64{"WRONGTYPE": 1, "ERR": 1, "MOVED": 1})
			require.Zero(t, l.lost(t, before)["replies"])
		}
	})
}
