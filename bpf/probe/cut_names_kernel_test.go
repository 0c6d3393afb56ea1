//go:build kernel

package probe

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// requestUnresolved is REQ_UNRESOLVED of connection.h.
const requestUnresolved = 1 << 20

// A receive can end inside the name of a statement or a portal. The server's buffer then continues with an
// earlier message, which can complete the name to that of another statement.
func TestPostgresNamesEndWithTheReceive(t *testing.T) {
	r := newReaders(t)
	parse := func(name, sql string) []byte { return wire.PG('P', name+"\x00"+sql+"\x00\x00\x00") }
	bind := func(portal, name string) []byte {
		return wire.PG('B', portal+"\x00"+name+"\x00\x00\x00\x00\x00\x00\x00")
	}
	execute := func(portal string) []byte { return wire.PG('E', portal+"\x00\x00\x00\x00\x00") }
	sync := wire.PG('S', "")
	ready := wire.PG('Z', "I")
	const (
		selection = "SELECT 1"
		deletion  = "DELETE FROM t"
	)
	// prepare starts a connection whose portals C_1 and C_2 hold the statements S_1 and S_2.
	prepare := func() {
		r.begin(ProtocolPostgres)
		r.ask(slices.Concat(parse("S_1", selection), parse("S_2", deletion), bind("C_1", "S_1"), bind("C_2", "S_2"), sync))
		r.answer(ready)
	}
	// receive delivers a message in pieces of the given sizes, each over the earlier message, and then the rest.
	receive := func(message, earlier, rest []byte, ends ...int) {
		start := 0
		for _, end := range ends {
			r.behind = string(earlier[end:])
			r.ask(message[start:end])
			start = end
		}
		r.ask(slices.Concat(message[start:], rest))
	}
	textOf := func(name string) uint64 {
		r.ask(slices.Concat(bind("", name), execute(""), sync))
		text := r.state().Text
		r.answer(ready)
		return text
	}
	prepare()
	selectionText := textOf("S_1")
	deletionText := textOf("S_2")
	require.NotZero(t, selectionText)
	require.NotEqual(t, selectionText, deletionText)

	for name, c := range map[string]struct {
		message, earlier, rest []byte
		// names is the length of the message up to the end of its names.
		names int
	}{
		"Bind":             {bind("", "S_1"), bind("", "S_2"), slices.Concat(execute(""), sync), 10},
		"Bind of a portal": {bind("C_3", "S_1"), bind("C_3", "S_2"), slices.Concat(execute("C_3"), sync), 13},
		"Execute":          {execute("C_1"), execute("C_2"), sync, 9},
	} {
		t.Run(name, func(t *testing.T) {
			for first := 6; first < len(c.message); first++ {
				for _, ends := range [][]int{{first}, {first, first + 1}} {
					prepare()
					receive(c.message, c.earlier, c.rest, ends...)
					got := r.state()
					if got.Flags&requestUnresolved != 0 {
						require.Less(t, first, c.names, "the names are whole after %v bytes", ends)
						require.Zero(t, got.Text, "cut after %v bytes", ends)
					} else {
						require.Equal(t, selectionText, got.Text, "cut after %v bytes", ends)
					}
				}
			}
		})
	}
	t.Run("Parse", func(t *testing.T) {
		message := parse("S_3", selection)
		for end := 1; end < len(message); end++ {
			prepare()
			receive(message, parse("S_2", deletion), sync, end)
			r.answer(ready)
			require.Equal(t, deletionText, textOf("S_2"), "cut after %d bytes", end)
		}
	})
}
