//go:build kernel

package probe

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/ringbuf"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// phaseReply is PHASE_REPLY of connection.h.
const phaseReply = 2

// readers plays messages to the readers of the statement timer without a socket. What
// they make of them is in the one connection that there is.
type readers struct {
	t    testing.TB
	coll *ebpf.Collection
	// memory holds each piece between the bytes before and behind, which must not matter.
	memory         []byte
	before, behind string
}

// readersMemory holds the longest piece that play can unpack.
const readersMemory = 128 << 10

func newReaders(t testing.TB) *readers {
	t.Helper()
	coll := loadProbe(t)
	slot := uint32(1)
	rules := queryCoreServerRules{Slot: slot, Budget: textBudget, Secret: hashSecret}
	rules.Shares[tablePrepared].Reserve = 1
	rules.Shares[tableLongTexts].Reserve = 1
	require.NoError(t, coll.Maps["rules"].Put(slot, &rules))
	memory := afterUnreadablePage(t, make([]byte, readersMemory))
	return &readers{t: t, coll: coll, memory: memory, behind: "\x10ok\x00\x00\x00\x00\x00 insert"}
}

// begin makes the connection a new one.
func (r *readers) begin(p Protocol) {
	r.t.Helper()
	require.NoError(r.t, r.coll.Maps["connections"].Put(uint64(1), &queryCoreConnection{Key: 1, Slot: 1, Protocol: uint8(p)}))
}

// ask gives them the pieces of a request and returns the phase after it.
func (r *readers) ask(pieces ...[]byte) uint32 { return r.run("on_request", pieces) }

func (r *readers) answer(pieces ...[]byte) uint32 { return r.run("on_reply", pieces) }

func (r *readers) run(program string, pieces [][]byte) (phase uint32) {
	r.t.Helper()
	for _, p := range pieces {
		start := copy(r.memory, r.before)
		require.Equal(r.t, len(p), copy(r.memory[start:], p))
		copy(r.memory[start+len(p):], r.behind)
		var err error
		args := []uint64{uint64(uintptr(unsafe.Pointer(&r.memory[start]))), uint64(len(p))}
		phase, err = r.coll.Programs[program].Run(&ebpf.RunOptions{Context: args})
		require.NoError(r.t, err)
	}
	return phase
}

func (r *readers) state() queryCoreConnection {
	r.t.Helper()
	var c queryCoreConnection
	require.NoError(r.t, r.coll.Maps["connections"].Lookup(uint64(1), &c))
	return c
}

// operation is the name of the request's, with a "!" behind it for an error.
func (r *readers) operation() string {
	c := r.state()
	name := operationNames()[c.Operation]
	if c.Error != 0 {
		name += "!"
	}
	return name
}

// pack writes a conversation down as one text: each piece behind a byte that is odd where
// the server sent it, and two with its length.
func pack(steps []wire.Step) []byte {
	var all []byte
	for _, step := range steps {
		for _, piece := range step.Pieces {
			piece = piece[:min(len(piece), 4096)] // the readers look at less
			from := byte(0)
			if step.FromServer {
				from = 1
			}
			all = append(append(all, from, byte(len(piece)), byte(len(piece)>>8)), piece...)
		}
	}
	return all
}

// play has the readers hear a conversation that was packed, or anything else.
func (r *readers) play(p Protocol, packed []byte) queryCoreConnection {
	r.t.Helper()
	r.begin(p)
	for len(packed) > 3 {
		from := packed[0]
		size := int(packed[1]) | int(packed[2])<<8
		packed = packed[3:]
		piece := packed[:min(size, len(packed))]
		packed = packed[len(piece):]
		if len(piece) == 0 {
			continue
		}
		if from&1 == 0 {
			require.LessOrEqual(r.t, r.ask(piece), uint32(phaseReply))
		} else {
			require.LessOrEqual(r.t, r.answer(piece), uint32(phaseReply))
		}
	}
	return r.state()
}

// reset forgets the previous conversation, restores the budget and empties the ring buffer. A connection's
// flags record whether either ran out.
func (r *readers) reset(events *ringbuf.Reader) {
	r.t.Helper()
	for _, name := range []string{"prepared", "spilled", "cursors", "long_texts", "batches", "requests", "transactions"} {
		m := r.coll.Maps[name]
		key, err := m.NextKeyBytes(nil)
		for ; key != nil; key, err = m.NextKeyBytes(nil) {
			require.NoError(r.t, m.Delete(key), name)
		}
		require.NoError(r.t, err, name)
	}

	require.NoError(r.t, r.coll.Maps["traffic"].Put(uint32(1), &queryCoreServerTraffic{}))
	events.SetDeadline(time.Now()) // most events do not wake the reader
	var record ringbuf.Record
	for events.AvailableBytes() > 0 {
		if err := events.ReadInto(&record); !errors.Is(err, os.ErrDeadlineExceeded) {
			require.NoError(r.t, err)
		}
	}
}

// newBoundsCheck returns a check that the readers use only the bytes of a packed conversation, and none of those
// around its pieces.
func newBoundsCheck(t testing.TB) func(t *testing.T, p Protocol, conversation []byte) {
	loaded := newReaders(t)
	events, err := ringbuf.NewReader(loaded.coll.Maps["events"])
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, events.Close()) })
	return func(t *testing.T, p Protocol, conversation []byte) {
		var heard [2]queryCoreConnection
		stale := strings.Repeat("\xffinsert ", 8)
		for i, r := range []readers{{behind: strings.Repeat("\x00", len(stale))}, {before: stale, behind: stale}} {
			r.t = t
			r.coll = loaded.coll
			r.memory = loaded.memory
			r.reset(events)
			c := r.play(p, conversation)
			heard[i] = queryCoreConnection{
				Operation: c.Operation, Text: c.Text, Error: c.Error, Code: c.Code, Rows: c.Rows,
				Phase: c.Phase, Flags: c.Flags, Statements: c.Statements,
			}
			// Go sees only the first member of the union. Each member starts with its flags and a byte count.
			heard[i].Pg.Flags = c.Pg.Flags
			heard[i].Pg.Remaining = c.Pg.Remaining
		}

		require.Less(t, int(heard[0].Operation), len(operationNames()))
		require.Equal(t, heard[0], heard[1], "after %.300q", conversation)
	}
}

// FuzzReaders looks for bytes that make a reader fail, or go by what is not of a message.
func FuzzReaders(f *testing.F) {
	for _, c := range conversations() {
		for _, s := range c.scenarios {
			f.Add(uint8(c.protocol), pack(s.Steps))
		}
	}
	check := newBoundsCheck(f)
	f.Fuzz(func(t *testing.T, protocol uint8, conversation []byte) {
		check(t, ProtocolPostgres+Protocol(protocol-1)%ProtocolMongo, conversation)
	})
}

// The fuzzer rarely splits a piece, so this splits every step near its start and its end.
func TestReadersStayWithinSplitMessages(t *testing.T) {
	const reach = 40
	check := newBoundsCheck(t)
	for _, c := range conversations() {
		for _, s := range c.scenarios {
			t.Run(s.Name, func(t *testing.T) {
				for i, step := range s.Steps {
					all := slices.Concat(step.Pieces...)
					for cut := 1; cut < len(all); cut++ {
						if cut > reach && cut < len(all)-reach {
							continue
						}
						step.Pieces = [][]byte{all[:cut], all[cut:]}
						check(t, c.protocol, pack(append(slices.Clone(s.Steps[:i]), step)))
					}
				}
			})
		}
	}
}

// However the answers to a batch are cut, each row counts once.
func TestTheRowsOfABatch(t *testing.T) {
	r := newReaders(t)
	bind := wire.PG('B', "\x00s\x00\x00\x00\x00\x00\x00\x00")
	execute := wire.PG('E', "\x00\x00\x00\x00\x00")
	ready := wire.PG('Z', "I")
	for _, tag := range []string{"INSERT 0 1", "UPDATE 12345", "BEGIN"} {
		answer := slices.Concat(wire.PG('2', ""), wire.PG('n', ""), wire.PG('C', tag+"\x00"))
		all := append(bytes.Repeat(answer, 250), ready...)
		var each uint64
		if _, number, ok := strings.Cut(tag, " "); ok {
			each, _ = strconv.ParseUint(number[strings.LastIndex(number, " ")+1:], 10, 64)
		}

		for cut := range len(answer) + 1 {
			r.begin(ProtocolPostgres)
			r.ask(bytes.Repeat(append(bind, execute...), 100), append(bytes.Repeat(append(bind, execute...), 150), wire.PG('S', "")...))
			middle := 100*len(answer) + cut
			last := len(all) - len(ready) - cut
			r.answer(all[:middle], all[middle:last], all[last:])
			require.Equal(t, 250*each, r.state().Rows, "%s, cut behind %d bytes", tag, cut)
		}
	}
}

// A server reuses its buffer, so an earlier request follows the received bytes in memory.
func TestRedisTextEndsWithTheReceive(t *testing.T) {
	r := newReaders(t)
	for _, request := range [][]byte{
		wire.RESP("GET", "k"), wire.RESP("CONFIG", "GET", "k"), wire.RESP(slices.Repeat([]string{"ZRANGEBYSCORE"}, 100)...)[:30],
		slices.Concat(wire.RESP("GET", "k"), wire.RESP("CONFIG", "GET", "k")), []byte("\r\n*1\r\n$4\r\nINFO\r\n"), []byte("GET k\r\n"),
	} {
		for n := 1; n <= len(request); n++ {
			hashes := func(stale string) [2]uint64 {
				r.behind = strings.Repeat(stale, 200)
				r.begin(ProtocolRedis)
				r.ask(request[:n])
				return [2]uint64{r.state().Text, r.state().Member}
			}
			require.Equal(t, hashes("secret"), hashes("123456"), "%q", request[:n])
		}
	}
}
