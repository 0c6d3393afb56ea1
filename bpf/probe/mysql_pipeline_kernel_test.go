//go:build kernel

package probe

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// mysqlExchange is a command and its reply, if it gets one.
type mysqlExchange struct{ command, reply []byte }

func readExchanges(t *testing.T, path string) (exchanges []mysqlExchange) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		side, quoted, _ := strings.Cut(strings.TrimSpace(line), " ")
		if side == "#" {
			continue
		}
		data, err := strconv.Unquote(quoted)
		require.NoError(t, err)
		if side == ">" {
			exchanges = append(exchanges, mysqlExchange{command: []byte(data)})
		} else {
			exchanges[len(exchanges)-1].reply = []byte(data)
		}
	}
	return exchanges
}

// readAhead is a server that gets all commands at once, and receives and sends them in pieces of at most these sizes.
type readAhead struct {
	receive, send int
	// merges is true if the replies to one receive share their sends.
	merges bool
	// lag is the number of receives by which its replies are late, as those of a gateway can be.
	lag int
}

const tidbBuffer = 16 << 10

func (s readAhead) steps(exchanges []mysqlExchange) (steps []wire.Step) {
	var stream []byte
	due := map[int][][]byte{}
	for _, x := range exchanges {
		stream = append(stream, x.command...)
		turn := (len(stream)-1)/s.receive + s.lag
		due[turn] = append(due[turn], x.reply)
	}

	receives := slices.Collect(slices.Chunk(stream, s.receive))
	for turn := range len(receives) + s.lag {
		if turn < len(receives) {
			steps = append(steps, wire.Client(receives[turn]))
		}
		if s.merges {
			due[turn] = [][]byte{slices.Concat(due[turn]...)}
		}
		for _, reply := range due[turn] {
			steps = append(steps, wire.Server(slices.Collect(slices.Chunk(reply, s.send))...))
		}
	}
	return steps
}

func mysqlQuery(text string) mysqlExchange {
	return mysqlExchange{wire.Packet(0, "\x03"+text), wire.Packet(1, mysqlOK)}
}

func (l *hostileLab) requireNoLoss(t *testing.T, before map[string]uint64) {
	t.Helper()
	for reason, n := range l.lost(t, before) {
		require.Zero(t, n, reason)
	}
}

// However a server cuts and merges a recorded conversation, the results are the same.
func TestRecordedPipelinesOfTiDB(t *testing.T) {
	servers := []readAhead{{receive: tidbBuffer, send: tidbBuffer}, {receive: tidbBuffer, send: tidbBuffer, merges: true}}
	for size := 1; size < 60; size += sized(19, 1) {
		servers = append(servers,
			readAhead{receive: size, send: tidbBuffer},
			readAhead{receive: tidbBuffer, send: size, merges: true},
			readAhead{receive: 20 + size, send: tidbBuffer, merges: true, lag: 2})
	}

	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		for _, path := range []string{"testdata/tidb-eof.txt", "testdata/tidb-ok.txt"} {
			exchanges := readExchanges(t, path)
			login := []wire.Step{wire.Client(exchanges[0].command), wire.Server(exchanges[0].reply)}
			id := l.watchAs(t, ProtocolMySQL, func(w *Watched) { w.Polls = true })
			before := l.lost(t, nil)
			l.allow(t, id, 1<<31)
			l.play(t, servers[0].steps(exchanges)...) // in the receive of the login
			l.requireRecorded(t, heard, id, 1)
			for i, s := range servers {
				t.Logf("%s: %+v", path, s)
				l.play(t, slices.Concat(login, s.steps(exchanges[1:]))...)
				l.requireRecorded(t, heard, id, uint64(2+i))
			}
			l.requireNoLoss(t, before)
		}
	})
}

// requireRecorded expects the results of n of these conversations.
func (l *hostileLab) requireRecorded(t *testing.T, heard *listener, id string, n uint64) {
	require.Equal(t, counts{
		"auth": n, "update": 3 * n, "select": 2 * n, "insert": n, "insert!": n, "prepare": 2 * n, "fetch": n,
		"show": n, "admin": n, "ping": n, "delete!": n, "replace": n, "txn": 4 * n, "txn!": 3 * n,
	}, read(t, l.timer, id))
	requireErrors(t, l.timer, id, map[string]uint64{"1062": 2 * n, "1054": n, "1064": n, "9007": n})
	requireTransactions(t, l.timer, id, counts{"commit": n, "rollback": 2 * n})
	heard.requireTallies(t, id, map[string]digestTally{
		"delete from t where id = 9; select 1; select b from t": {calls: n, errors: n, rows: n},

		"/* app */ select a from t where id < 3": {calls: n},
		"update t set a = 1":                     {calls: n, rows: 300 * n},
		"update t set a = ? where id = 2":        {calls: 2 * n, rows: 2 * n},
		"insert into t values (1, 0)":            {calls: 2 * n, errors: n, rows: n},
		"replace into t values (1, 5)":           {calls: n, rows: 2 * n},
		"select id from t limit 3":               {calls: 2 * n, rows: 3 * n},
		"start transaction":                      {calls: n},
		"begin optimistic":                       {calls: 2 * n},
		"commit x":                               {calls: n, errors: n},
		"commit":                                 {calls: 3 * n, errors: 2 * n},
	})
}

func TestEveryPipelinedCommandIsAuditedOrLost(t *testing.T) {
	const updates = 50
	batch := slices.Repeat([]mysqlExchange{mysqlQuery("UPDATE t SET a = 1")}, updates)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		// System call mode reads only the first command, and finds one loss per send.
		for merges, fallbackLoss := range map[bool]uint64{false: updates - 1, true: 1} {
			id := l.audit(t, ProtocolMySQL, AuditWrite)
			before := l.lost(t, nil)
			l.play(t, readAhead{receive: tidbBuffer, send: tidbBuffer, merges: merges}.steps(batch)...)
			counted := updates
			missed := uint64(0)
			if timer.syscalls {
				counted = 1
				missed = fallbackLoss
			}

			requireCounts(t, timer, id, counts{"update": uint64(counted)})
			lost := l.lost(t, before)
			require.Equal(t, []uint64{missed, missed}, []uint64{lost["unparsed"], lost["audit"]})
			heard.hearsAll(t)
			require.Len(t, slices.DeleteFunc(heard.of(id), func(r Record) bool { return !r.Audited }), counted)
		}
	})
}

func TestPipelinesOfMySQL(t *testing.T) {
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		t.Run("long commands and replies", l.longPipelines)
		t.Run("what cannot be read is a loss", l.unreadPipelines)
		t.Run("a missed reply", l.missedReply)
		t.Run("the slow command gets the time", func(t *testing.T) {
			id := l.watch(t, ProtocolMySQL)
			fast := mysqlQuery("DO a")
			slow := mysqlQuery("DO b")
			began := time.Now()
			l.play(t, wire.Client(slices.Concat(fast.command, slow.command, fast.command)),
				wire.Server(fast.reply), wire.Pause(), wire.Server(slow.reply, fast.reply))
			elapsed := time.Since(began)
			times := heard.requireTallies(t, id, map[string]digestTally{"DO a": {calls: 2}, "DO b": {calls: 1}})
			require.GreaterOrEqual(t, times["DO b"].sum(), wire.Pause().Rest)
			require.Less(t, times["DO a"].sum(), elapsed-wire.Pause().Rest/2)
		})
	})
}

func (l *hostileLab) longPipelines(t *testing.T) {
	const (
		fullPacket = 1<<24 - 1
		closes     = 10
		executions = 1400
	)
	decoy := string(mysqlQuery("DROP TABLE t").command)
	filled := func(start string) string { return (start + strings.Repeat(decoy, fullPacket/len(decoy)))[:fullPacket] }
	// The sequence numbers of these replies pass through 1.
	packets := func(payloads ...[]string) (reply []byte) {
		for i, payload := range slices.Concat(payloads...) {
			reply = append(reply, wire.Packet(byte(i+1), payload)...)
		}
		return reply
	}
	eof := []string{"\xfe\x00\x00\x02\x00"}
	rows := packets([]string{"\x01", "\x03def"}, eof, slices.Repeat([]string{mysqlOK}, 3000), eof)
	prepared := packets([]string{"\x00\x07\x00\x00\x00\x00\x00\xff\x00\x00\x00\x00"}, slices.Repeat([]string{"\x03def"}, 255), eof)
	executeLast := mysqlExchange{wire.Packet(0, "\x17\xff\xff\xff\xff\x00\x01\x00\x00\x00"), wire.Packet(1, mysqlOK)}
	exchanges := slices.Concat(
		slices.Repeat([]mysqlExchange{{command: wire.Packet(0, "\x19\x01\x00\x00\x00")}}, closes),
		[]mysqlExchange{{wire.Packet(0, "\x03SELECT a"), rows}, {wire.Packet(0, "\x16DELETE FROM t"), prepared}},
		slices.Repeat([]mysqlExchange{executeLast}, executions),
		[]mysqlExchange{
			{command: wire.Packet(0, filled("\x18"))},
			{wire.Packet(0, filled("\x03INSERT INTO t VALUES ('")+decoy), wire.Packet(2, mysqlOK)},
			mysqlQuery("UPDATE t"),
		})
	for _, merges := range []bool{false, true} {
		id := l.watch(t, ProtocolMySQL)
		before := l.lost(t, nil)
		l.play(t, readAhead{receive: 2 * tidbBuffer, send: tidbBuffer, merges: merges}.steps(exchanges)...)
		requireCounts(t, l.timer, id, counts{"select": 1, "prepare": 1, "delete": executions, "insert": 1, "update": 1})
		require.EqualValues(t, len(rows), readDetails(t, l.timer, id)["select"].out)
		require.EqualValues(t, executions*len(executeLast.command), readDetails(t, l.timer, id)["delete"].in)
		l.requireNoLoss(t, before)
	}
}

func (l *hostileLab) unreadPipelines(t *testing.T) {
	update := mysqlQuery("UPDATE t").command
	ok := wire.Packet(1, mysqlOK)
	framed := wire.OceanBase20(0, "", update)
	compressed := wire.Compressed(0, update, false)
	login := wire.Packet(1, "\x20\x82\x08\x00\x00\x00\x00\x01\x2d"+strings.Repeat("\x00", 23)+"app\x00\x00")
	for name, tt := range map[string]struct {
		steps []wire.Step
		want  counts
	}{
		"a packet out of sequence": {[]wire.Step{
			wire.Client(slices.Concat(update, update, wire.Packet(7, "\x03DROP TABLE t"))), wire.Server(ok, ok),
			wire.Client(update), wire.Server(ok),
		}, counts{"update": 3}},
		"a command after a file": {[]wire.Step{
			wire.Client(slices.Concat(update, mysqlQuery("LOAD DATA").command)), wire.Server(ok, wire.Packet(1, "\xfbf")),
			wire.Client(slices.Concat(wire.Packet(2, "1\n"), wire.Packet(3, ""), update)), wire.Server(wire.Packet(4, mysqlOK), ok),
		}, counts{"update": 1, "copy": 1}},
		"OceanBase frames": {[]wire.Step{
			wire.Client(slices.Repeat(framed, 2)), wire.Server(slices.Repeat(wire.OceanBase20(1, "", ok), 2)),
		}, counts{"update": 1}},
		"compressed frames": {[]wire.Step{
			wire.Client(login), wire.Server(wire.Packet(2, mysqlOK)),
			wire.Client(slices.Repeat(compressed, 2)), wire.Server(slices.Repeat(wire.Compressed(1, ok, false), 2)),
		}, counts{"auth": 1, "other": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			id := l.audit(t, ProtocolMySQL, AuditWrite)
			before := l.lost(t, nil)
			l.play(t, tt.steps...)
			requireCounts(t, l.timer, id, tt.want)
			lost := l.lost(t, before)
			require.Equal(t, []uint64{1, 1}, []uint64{lost["unparsed"], lost["audit"]})
		})
	}

	t.Run("a client that leaves", func(t *testing.T) {
		const commands = 5
		id := l.watch(t, ProtocolMySQL)
		before := l.lost(t, nil)
		l.play(t, wire.Client(slices.Repeat(update, commands)), wire.Server(ok))
		l.sweep(t, ProtocolMySQL)
		require.EqualValues(t, commands, read(t, l.timer, id)["update"]+l.lost(t, before)["aborted"])
	})
}

func (l *hostileLab) missedReply(t *testing.T) {
	id := l.watch(t, ProtocolMySQL)
	before := l.lost(t, nil)
	x := mysqlQuery("SELECT a")
	steps := []wire.Step{wire.Client(slices.Repeat(x.command, 2)), wire.Server(x.reply)}
	steps = append(steps, slices.Repeat([]wire.Step{wire.Client(x.command), wire.Server(x.reply)}, 40)...)
	steps = append(steps, wire.Client(mysqlQuery("UPDATE t").command), wire.Server(wire.Packet(1, "\xff\x26\x04#23000")))
	l.play(t, steps...)
	requireCounts(t, l.timer, id, counts{"select": 41, "update!": 1})
	require.EqualValues(t, 1, l.lost(t, before)["unparsed"])
}
