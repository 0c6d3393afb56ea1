//go:build kernel

package probe

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

const (
	mysqlOK  = "\x00\x00\x00\x02\x00\x00\x00"
	mysqlEOF = "\xfe\x00\x00\x42\x00"
)

func (l *hostileLab) play(t *testing.T, steps ...wire.Step) {
	t.Helper()
	require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Calls: wire.RecvSend, Steps: steps}))
}

func TestLongTextsAndCursorsOfMySQL(t *testing.T) {
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolMySQL)
		want := map[string]digestTally{}
		var steps []wire.Step
		for _, table := range []string{"a", "b"} {
			text := "SELECT " + strings.Repeat("`name`, ", 1900) + "id FROM " + table
			packet := wire.Packet(0, "\x03"+text)
			for _, pieces := range [][][]byte{{packet}, {packet[:4], packet[4:1500], packet[1500:9000], packet[9000:]}} {
				steps = append(steps, wire.Client(pieces...), wire.Server(wire.Packet(1, mysqlOK)))
			}
			want[text] = digestTally{calls: 2}
		}

		const query = "SELECT id FROM item"
		rows := slices.Concat(slices.Repeat(wire.Packet(1, "\x00\x00\x01\x00\x00\x00"), 300), wire.Packet(2, mysqlEOF))
		fetch := wire.Client(wire.Packet(0, "\x1c\x07\x00\x00\x00\x2c\x01\x00\x00"))
		steps = append(steps,
			wire.Client(wire.Packet(0, "\x16"+query)), wire.Server(wire.Packet(1, "\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")),
			wire.Client(wire.Packet(0, "\x17\x07\x00\x00\x00\x01\x01\x00\x00\x00")),
			wire.Server(slices.Concat(wire.Packet(1, "\x01"), wire.Packet(2, mysqlEOF))),
			fetch, wire.Server(rows),
			fetch, wire.Server(rows[:1001], rows[1001:1013], rows[1013:2007], rows[2007:]), // cut in a length, a header and a row
			fetch, wire.Server(wire.Packet(1, mysqlEOF)))
		want[query] = digestTally{calls: 4, rows: 600}
		l.play(t, steps...)
		heard.requireTallies(t, id, want)
	})
}

func TestTruncatedBatchOfMySQLCountsItsResults(t *testing.T) {
	const (
		statements = 600
		textMax    = 16 << 10
	)
	const (
		oneRowAndMore = "\x00\x01\x00\x0a\x00\x00\x00"
		oneRow        = "\x00\x01\x00\x02\x00\x00\x00"
	)
	text := strings.Repeat("UPDATE account SET note = 'a' WHERE id = 1;", statements)
	var results [][]byte
	for i := range statements - 1 {
		results = append(results, wire.Packet(byte(i+1), oneRowAndMore))
	}

	results = append(results, wire.Packet(statements%256, oneRow))
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolMySQL)
		l.play(t, wire.Client(wire.Packet(0, "\x03"+text)), wire.Server(results...))
		heard.requireTallies(t, id, map[string]digestTally{text[:textMax]: {calls: statements, rows: statements}})
	})
}

func TestSequencesAndCursorsOfMongoDB(t *testing.T) {
	field := func(name string, value any) wire.D { return wire.D{{Name: name, Value: value}} }
	ok := field("ok", 1.0)
	sequence := func(filter string, value int32) []byte {
		section := slices.Concat([]byte("deletes\x00"), wire.BSON(field("q", field(filter, value))))
		return slices.Concat([]byte{1}, binary.LittleEndian.AppendUint32(nil, uint32(4+len(section))), section)
	}
	cursor := func(batch string, rows int, id int64) []byte {
		documents := slices.Repeat([]wire.D{field("a", "b")}, rows)
		return wire.Msg(0, slices.Concat(field("cursor", slices.Concat(field(batch, documents), field("id", id))), ok))
	}
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolMongo)
		want := map[string]digestTally{}
		command := wire.BSON(field("delete", "item"))
		flags := make([]byte, 4)
		for _, filter := range []string{"name", "stock"} {
			text := strings.TrimRight(string(slices.Concat(command, sequence(filter, 1))), "\x00")
			l.play(t, wire.Client(wire.MongoMessage(wire.MongoMsg, slices.Concat(flags, []byte{0}, command, sequence(filter, 1)))),
				wire.Server(wire.Msg(0, ok)))
			want[text] = digestTally{calls: 1}
			heard.requireTallies(t, id, want)
			l.play(t, wire.Client(wire.MongoMessage(wire.MongoMsg, slices.Concat(flags, sequence(filter, 2), []byte{0}, command))),
				wire.Server(wire.Msg(0, ok)))
			want[text] = digestTally{calls: 2}
		}

		// Another connection of the pool may fetch.
		find := slices.Concat(field("find", "item"), field("comment", strings.Repeat("x", 3000)), field("filter", field("a", true)))
		message := wire.Msg(0, find)
		l.play(t, wire.Client(message[:16], message[16:1400], message[1400:]), wire.Server(cursor("firstBatch", 101, 77)))
		more := wire.Client(wire.Msg(0, slices.Concat(field("getMore", int64(77)), field("collection", "item"))))
		l.play(t, more, wire.Server(cursor("nextBatch", 1000, 77)), more, wire.Server(cursor("nextBatch", 5, 0)))
		want[strings.TrimRight(string(wire.BSON(find)), "\x00")] = digestTally{calls: 3, rows: 1106}
		heard.requireTallies(t, id, want)
	})
}

func TestAStatementWhoseClientHasLeftIsAbandoned(t *testing.T) {
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		for _, r := range longReplies() {
			for _, answers := range []bool{true, false} {
				l.names++
				w := l.watched(r.protocol)
				w.Slow = time.Hour
				require.NoError(t, timer.Set([]Watched{w}))
				c := l.open(t)
				require.NoError(t, c.Request(r.request))
				require.NoError(t, c.Client.Close())
				time.Sleep(100 * time.Millisecond)
				if answers {
					require.Error(t, c.Reply(r.reply))
				}

				require.NoError(t, c.Server.Close())
				require.NoError(t, timer.Set([]Watched{w}))
				record := heard.slowRecords(t, w.ID, 1)[0]
				require.True(t, record.Abandoned, r.name)
				require.GreaterOrEqual(t, record.Duration, 100*time.Millisecond, r.name)
				require.Equal(t, record.Duration, record.Time.sum(), r.name)
				requireCounts(t, timer, w.ID, counts{r.operation: 1})
			}
		}
	})
}

func TestTheFallbackLabelsWhatItCannotTell(t *testing.T) {
	onOneCPU(t)
	timer := openSyscallTimer(t)
	l := hostileLabOf(t, timer)
	heard := listen(t, timer)
	id := l.watch(t, ProtocolPostgres)
	l.play(t, wire.Client(slices.Concat(pgExecuted("SELECT a"), pgExecuted("SELECT b"), wire.PG('S', ""))), wire.Server(pgAnswer("DONE")))
	batch := fmt.Sprint(DigestBatch)
	split := heard.requireTallies(t, id, map[string]digestTally{batch: {calls: 1}})[batch]
	require.Positive(t, split.Unattributed)
	require.Equal(t, split.Unattributed, split.sum())
	require.NotEmpty(t, timer.TimeSplitLimits())
}

// watchWithNeighbor watches this process as an audited server, beside an idle one.
func (l *hostileLab) watchWithNeighbor(t *testing.T) Watched {
	l.names++
	own := l.watched(ProtocolPostgres)
	own.Audit = AuditAll
	require.NoError(t, l.timer.Set([]Watched{own, {ID: "idle", Protocol: ProtocolPostgres, CgroupID: 1 << 62}}))
	return own
}

func TestOneServerCannotFillTheMaps(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			l := newHostileLab(t, mode)
			if !l.timer.syscalls { // whose buffers cannot be asked how full they are
				t.Run("events", l.eventShare)
			}
		})
	}
}

func (l *hostileLab) eventShare(t *testing.T) {
	own := l.watchWithNeighbor(t)
	l.allow(t, own.ID, 1<<31)
	c := l.open(t)
	before := l.lost(t, nil)
	for i := range 300 { // more than the ring holds, while it is not read
		l.ask(t, c, fmt.Sprintf("DROP TABLE t%d%s", i, strings.Repeat(" ", 16000)))
	}
	require.Positive(t, l.lost(t, before)["audit"])
	require.NoError(t, c.Close())

	// The neighbor takes over this process, and all that it has to say still fits.
	neighbor := l.watched(ProtocolPostgres)
	neighbor.ID = "next"
	neighbor.Audit = AuditAll
	own.PIDs = nil
	own.Ports = nil
	require.NoError(t, l.timer.Set([]Watched{own, neighbor}))
	c = l.open(t)
	before = l.lost(t, nil)
	for range 100 {
		l.ask(t, c, "DELETE FROM t")
	}
	requireCounts(t, l.timer, neighbor.ID, counts{"delete": 100})
	require.Zero(t, l.lost(t, before)["audit"])
	require.NoError(t, c.Close())
}

// However the receives cut a batch, each execution counts under its statement.
func TestABatchThatIsCutInTheNameOfItsStatement(t *testing.T) {
	const (
		text = "UPDATE t SET a = $1"
		name = "stmtcache_0123456789"
	)
	execution := []byte(pgBind(name) + pgExecute())
	batch := slices.Concat(execution, execution, execution, wire.PG('S', ""))
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		id := l.watch(t, ProtocolPostgres)
		steps := []wire.Step{
			wire.Client([]byte(pgParse("", "SELECT 1") + pgParse(name, text) + pgSync())),
			wire.Server(slices.Concat(wire.PG('1', ""), wire.PG('Z', "I"))),
		}
		for cut := len(execution); cut < 2*len(execution); cut++ {
			steps = append(steps, wire.Client(batch[:cut], batch[cut:]), wire.Server(pgAnswer("DONE")))
		}
		l.play(t, steps...)
		heard.requireTallies(t, id, map[string]digestTally{text: {calls: uint64(3 * len(execution))}})
	})
}

func TestRedisCommandsSplitAcrossReads(t *testing.T) {
	const (
		get = "*2\r\n$3\r\nGET\r\n"
		set = "*3\r\n$3\r\nSET\r\n"
	)
	const both = "batch: " + get + "; " + set
	read := wire.RESP("GET", "a")
	write := wire.RESP("SET", "k", strings.Repeat("v", 300))
	none := []byte("$-1\r\n")
	ok := []byte("+OK\r\n")
	header := len(write) - 302
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		l := hostileLabOf(t, timer)
		for name, tt := range map[string]struct {
			steps []wire.Step
			want  map[string]digestTally
		}{
			"the rest of a value after a reply": {
				[]wire.Step{
					wire.Client(slices.Concat(read, write[:100])), wire.Server(none), wire.Client(write[100:]), wire.Server(ok),
					wire.Client(read), wire.Server(none),
				},
				map[string]digestTally{both: {calls: 1}, get: {calls: 1, batched: 1}, set: {batched: 1}},
			},
			"a value after its header": {
				[]wire.Step{wire.Client(write[:header], slices.Concat(write[header:], read)), wire.Server(slices.Concat(ok, none))},
				map[string]digestTally{both: {calls: 1}, get: {batched: 1}, set: {batched: 1}},
			},
			"half of a name": {
				[]wire.Step{
					wire.Client(slices.Concat(read, read, read[:10]), slices.Concat(read[10:], read)), wire.Server(slices.Repeat(none, 4)),
				},
				map[string]digestTally{get: {calls: 3}, fmt.Sprint(DigestUnsampled): {batched: 1}},
			},
		} {
			t.Run(name, func(t *testing.T) {
				id := l.watch(t, ProtocolRedis)
				l.play(t, tt.steps...)
				heard.requireTallies(t, id, tt.want)
			})
		}
	})
}
