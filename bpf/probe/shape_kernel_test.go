//go:build kernel

package probe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestLiteralsMakeNoNewText has clients write other values into the same statement each time.
func TestLiteralsMakeNoNewText(t *testing.T) {
	const asked = 40
	find := func(i int) []byte {
		value := strings.Repeat(fmt.Sprint(i), 1+i%9)
		return wire.Msg(0, wire.D{{Name: "find", Value: "orders"}, {
			Name:  "filter",
			Value: wire.D{{Name: "customer", Value: value}, {Name: "at", Value: []wire.D{{{Name: "x", Value: int64(i)}}}}},
		},
			{Name: "lsid", Value: wire.D{{Name: "id", Value: []byte(value)}}}, {Name: "$db", Value: "shop"}})
	}
	sql := func(i int) string {
		return fmt.Sprintf("SELECT a FROM `orders` /* shop */ WHERE customer = '%s' AND sum > %d.%02d", strings.Repeat("it''s ", i%5),
			i*i*i, i)
	}
	play := func(t *testing.T, timer *Statements) {
		for _, tt := range []struct {
			protocol Protocol
			ask      func(i int) []byte
			reply    []byte
		}{
			{ProtocolMySQL, func(i int) []byte { return wire.Packet(0, "\x03"+sql(i)) }, wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00")},
			{
				ProtocolPostgres, func(i int) []byte { return wire.PG('Q', sql(i)+"\x00") },
				append(wire.PG('C', "SELECT 1\x00"), wire.PG('Z', "I")...),
			},
			{ProtocolMongo, find, wire.Msg(0, wire.D{{Name: "ok", Value: 1.0}})},
		} {
			l := hostileLabOf(t, timer)
			heard, deaf := listenUntil(t, timer)
			id := l.watch(t, tt.protocol)
			c := l.open(t)
			for i := range asked {
				require.NoError(t, c.Ask(tt.ask(i), tt.reply))
				if i == 0 {
					require.Eventually(t, func() bool { return heard.texts() == 1 }, 45*time.Second, 20*time.Millisecond)
					heard.hearsAll(t) // and has given it a number
				}
			}

			require.NoError(t, c.Close())
			requireCounted(t, timer, id, asked)
			heard.hearsAll(t)
			require.Equal(t, 1, heard.texts(), "protocol %d", tt.protocol)
			deaf()
		}
	}
	eachTimer(t, play)
}

// texts is how many were told.
func (l *listener) texts() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.numbers)
}

// FuzzTheKernelHashesAsTheAgentDoes compares the two, which take different short cuts. A text with
// another hash in the agent would never get a digest.
func FuzzTheKernelHashesAsTheAgentDoes(f *testing.F) {
	for _, text := range []string{
		`SELECT "t"."a", "t"."value1", c1_0.b FROM "t" WHERE a IN (1, 2) AND b = 'it''s' /* traceparent='x' */`,
		"UPDATE `t` SET `a b` = 1, `名称` = '" + strings.Repeat("张", 200) + "' -- c\n",
		"insert into t values (1, 'a'), (2, 'b')", "select 'a\\'b' " + strings.Repeat("x", 1500), `DECLARE "c_1" CURSOR FOR SELECT 1`,
		string(wire.BSON(wire.D{{Name: "delete", Value: "a"}})) + "\x01\x20\x00\x00\x00deletes\x00" +
			string(wire.BSON(wire.D{{Name: "q", Value: "b"}})),
	} {
		for pad := range 9 {
			f.Add([]byte(strings.Replace(text, " ", strings.Repeat(" ", 1+pad), 1)))
		}
	}

	// Whole blocks of names, with each byte at each offset, and after literals that shift the output.
	for pad := range 64 {
		for _, column := range []string{`"t"."a 1", `, `"t"."a_1", `, "`t`.`value`, "} {
			names := strings.Repeat(column, 20)
			f.Add([]byte("SELECT " + strings.Repeat("x", pad) + ", " + names + strings.Repeat("7", 1+pad%7) + ", " + names + "2"))
		}
	}

	// Names that end at each offset, with the text or before a literal.
	names := "SELECT " + strings.Repeat("\"a\".q, `b` x, ", 10)
	for end := range names {
		for _, rest := range []string{"", "1, a FROM accounts", "'" + names + "' FROM accounts; DO 1"} {
			f.Add([]byte(names[:end] + rest))
		}
	}

	loaded := newReaders(f)
	require.NoError(f, loaded.coll.Maps["rules"].Put(uint32(1), &queryCoreServerRules{Slot: 1, Secret: hashSecret}))
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) == 0 || len(text) > maxText {
			return
		}
		r := &readers{t: t, coll: loaded.coll, memory: loaded.memory, behind: "'1 x"}
		for _, protocol := range []Protocol{ProtocolPostgres, ProtocolMySQL, ProtocolMongo} {
			operation := uint8(slices.Index(operationNames(), "delete"))
			c := queryCoreConnection{Key: 1, Slot: 1, Protocol: uint8(protocol), Operation: operation}
			require.NoError(t, r.coll.Maps["connections"].Put(uint64(1), &c))
			r.run("on_hash", [][]byte{text})
			require.Equal(t, textHash(protocol, operation, text, uint32(len(text)), shaped), r.state().Text, "protocol %d", protocol)
		}
	})
}
