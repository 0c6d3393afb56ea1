//go:build kernel

package probe

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// A text has one digest, in a frame of OceanBase's protocol 2.0 or not.
func TestTextsInFramesOfOceanBase(t *testing.T) {
	const text = "SELECT a FROM orders"
	packet := wire.Packet(0, "\x03"+text)
	framed := wire.OceanBase20(0, "a trace", packet)
	ok := wire.Server(wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00"))
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		id := l.watch(t, ProtocolMySQL)
		var steps []wire.Step
		for _, request := range [][][]byte{
			{packet}, {framed}, {wire.OceanBase20(0, "", packet)}, {framed[:30], framed[30:]}, {framed[:60], framed[60:]},
		} {
			steps = append(steps, wire.Client(request...), ok)
		}

		require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Calls: wire.ReadWrite, Steps: steps}))
		requireCounts(t, timer, id, counts{"select": 5})
		heard.requireDigests(t, id, counts{text: 5})
	})
}

func TestOceanBaseConnectionUser(t *testing.T) {
	ok := wire.Server(wire.Packet(2, "\x00\x00\x00\x02\x00\x00\x00"))
	// 0x8 is CLIENT_CONNECT_WITH_DB, 0x8000 that the answer has its length in front.
	login := func(user, attributes string) []wire.Step {
		m := wire.Packet(1, "\x08\x82\x08\x00\x00\x00\x00\x01\x2d"+strings.Repeat("\x00", 23)+user+"\x00\x06secretdb\x00"+attributes)
		return []wire.Step{wire.Client(slices.Collect(slices.Chunk(m, 36))...), ok}
	}
	change := wire.OceanBase20(0, "a trace", wire.Packet(0, "\x11last\x00\x06secretdb\x00"))
	long := "mooring@payments#production_cluster_of_the_north:100001"
	playLogins(t, ProtocolMySQL, wire.ReadWrite, []wire.Step{
		wire.Client(change), wire.Server(wire.OceanBase20(1, "", wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00\x00"))),
	}, []played{
		{"a user", login("root@sys", ""), "root@sys"},
		{"a user of a cluster, by its proxy", login(long, strings.Repeat("\x0c__proxy_mode\x01a", 20)), long},
	})
}

// COM_STMT_PREXECUTE is a PREPARE and its first execution in one, or a later one.
func TestOceanBasePrepareAndExecute(t *testing.T) {
	r := newReaders(t)
	request := func(number byte, text string) []byte {
		return wire.Packet(0, "\xa1"+string([]byte{number, 0, 0, 0, 0, 1, 0, 0, 0, byte(len(text))})+text+"\x01\x00\x00\x00; DROP")
	}
	// What answers a PREPARE, flags and whether there are rows.
	answer := wire.Packet(1, "\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"+"\x00\x00\x00\x00\x00")
	r.begin(ProtocolMySQL)
	r.ask(request(0, "DELETE FROM t WHERE a = ?"))
	text := r.state().Text
	require.NotZero(t, text)
	r.answer(answer)
	require.Equal(t, "delete", r.operation())
	require.Zero(t, r.state().Rows, "the number of the statement is none of rows")
	for _, again := range [][]byte{
		request(7, ""), wire.Packet(0, "\x17\x07\x00\x00\x00\x00\x01\x00\x00\x00"), request(7, "DELETE FROM t WHERE a = ?"),
	} {
		r.ask(again)
		require.Equal(t, "delete", r.operation())
		require.Equal(t, text, r.state().Text)
		r.answer(answer)
	}
}
