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

// ormSelect returns a statement of about size bytes. Its end depends on column, and its literals on i.
func ormSelect(size int, column string, i int) string {
	var b strings.Builder
	b.WriteString("select o1_0.id")
	for n := 0; b.Len() < size; n++ {
		fmt.Fprintf(&b, ",o1_0.column_%d", n)
	}
	return fmt.Sprintf("%s from orders o1_0 where o1_0.%s=%d and o1_0.note='%s'", &b, column, i*i*i, strings.Repeat("x", i%23))
}

// sqlSender is one way in which clients send SQL.
type sqlSender struct {
	name     string
	protocol Protocol
	request  func(text string) []byte
	reply    []byte
}

func sqlSenders() []sqlSender {
	extended := func(name, text string) string {
		return pgParse(name, text) + pgBind(name) + pgDescribe() + pgExecute() + pgSync()
	}
	done := pgAnswer("SELECT 1")
	return []sqlSender{
		{"MySQL", ProtocolMySQL, func(text string) []byte { return wire.Packet(0, "\x03"+text) }, wire.Packet(1, mysqlOK)},
		{"Query", ProtocolPostgres, pgAsk, done},
		{"Query after a comment", ProtocolPostgres, func(text string) []byte { return pgAsk("\n /* shop */ " + text) }, done},
		{"unnamed Parse", ProtocolPostgres, func(text string) []byte { return []byte(extended("", text)) }, done},
		{"named Parse", ProtocolPostgres, func(text string) []byte { return []byte(extended("S_1", text)) }, done},
	}
}

// Statements that differ only at their end are different texts, and their literals make no further ones.
func TestLongStatementsKeepTheirDigests(t *testing.T) {
	const repeats = 20
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, s := range sqlSenders() {
			t.Run(s.name, func(t *testing.T) {
				id := l.watch(t, s.protocol)
				c := l.open(t)
				var texts []string
				for _, size := range []int{20, 300, 1500, 3950} {
					for _, column := range []string{"id", "customer"} {
						texts = append(texts, ormSelect(size, column, 0))
						for i := range repeats {
							require.NoError(t, c.Ask(s.request(ormSelect(size, column, i)), s.reply))
							if i == 0 {
								heard.awaitText(t, texts[len(texts)-1])
							}
						}
					}
				}

				require.NoError(t, c.Close())
				requireCounts(t, timer, id, counts{"select": uint64(repeats * len(texts))})
				heard.hearsAll(t)
				got := heard.digests(t, id)
				require.Len(t, got, len(texts))
				for text, n := range got {
					require.EqualValues(t, repeats, n, text)
				}
				heard.forgetTexts()
			})
		}
	})
}

// awaitText waits until the listener has given a number to a text that contains part.
func (l *listener) awaitText(t testing.TB, part string) {
	t.Helper()
	require.Eventually(t, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		for text := range l.numbers {
			if strings.Contains(text, part) {
				return true
			}
		}
		return false
	}, 45*time.Second, time.Millisecond, part)
}

func (l *listener) forgetTexts() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.numbers)
}

// The agent drops a text whose hash it cannot reproduce. These end at each border between the kernel's pieces.
func TestSystemCallModeHashesAsTheAgentDoes(t *testing.T) {
	timer := openSyscallTimer(t)
	l := hostileLabOf(t, timer)
	heard := listen(t, timer)
	var sizes []int
	for _, border := range []int{24, 176, 240, 368, 384, 416, 2048, 2416, maxSyscallText} {
		for size := border - 9; size <= border+9; size++ {
			sizes = append(sizes, size)
		}
	}

	for name, filler := range map[string]string{
		"names": "a_1,", "literals": "1+'b'-", "markers": "?a", "ambiguous": `'\'' `, "one string": "'" + strings.Repeat("x", 5000),
	} {
		for _, s := range sqlSenders()[:2] {
			t.Run(name+"/"+s.name, func(t *testing.T) {
				id := l.watch(t, s.protocol)
				c := l.open(t)
				for _, size := range sizes {
					start := fmt.Sprintf("select t%d ", size)
					require.NoError(t, c.Ask(s.request((start + strings.Repeat(filler, 1+size/len(filler)))[:size]), s.reply))
					heard.awaitText(t, start)
				}
				require.NoError(t, c.Close())
				requireCounts(t, timer, id, counts{"select": uint64(len(sizes))})
				heard.forgetTexts()
			})
		}
	}

	t.Run("documents", func(t *testing.T) {
		l.watch(t, ProtocolMongo)
		c := l.open(t)
		for _, fields := range []int{0, 5, 6, 7, 100, 200, 330, 1000} {
			collection := fmt.Sprintf("orders%d.", fields)
			find := append(wire.D{{Name: "find", Value: collection}}, slices.Repeat(wire.D{{Name: "a", Value: true}}, fields)...)
			require.NoError(t, c.Ask(wire.Msg(0, find), wire.Msg(0, wire.D{{Name: "ok", Value: 1.0}})))
			heard.awaitText(t, collection)
		}
		require.NoError(t, c.Close())
	})
}

func TestATruncatedInsertIsNotACompleteOne(t *testing.T) {
	const (
		start = "INSERT INTO t VALUES (10)"
		row   = ",(2)"
	)
	timer := openSyscallTimer(t)
	l := hostileLabOf(t, timer)
	heard := listen(t, timer)
	l.watch(t, ProtocolMySQL)
	c := l.open(t)
	// One of these is cut right after a row.
	for shift := range len(row) {
		short := strings.Replace(start, " t ", " t"+strings.Repeat("x", shift)+" ", 1)
		long := short + strings.Repeat(row, maxSyscallText/len(row)) + " ON DUPLICATE KEY UPDATE a = 1"
		for _, text := range []string{short, long} {
			require.NoError(t, c.Ask(wire.Packet(0, "\x03"+text), wire.Packet(1, mysqlOK)))
			heard.awaitText(t, text[:min(len(text), maxSyscallText)])
		}
	}
	require.NoError(t, c.Close())
}

// The agent gets the text of each statement that a client prepares together with others.
func TestStatementsThatArePreparedTogetherHaveTheirTexts(t *testing.T) {
	timer := openSyscallTimer(t)
	l := hostileLabOf(t, timer)
	heard := listen(t, timer)
	l.watch(t, ProtocolPostgres)
	var texts []string
	var request string
	for i, size := range []int{20, 20, 180, 200, 220, 2500, 20, 20} {
		texts = append(texts, ormSelect(size, fmt.Sprint("column", i), 0))
		request += pgParse(fmt.Sprint("S_", i), texts[i])
	}

	l.play(t, wire.Client([]byte(request+pgSync())), wire.Server(slices.Concat(wire.PG('1', ""), wire.PG('Z', "I"))))
	for _, text := range texts {
		heard.awaitText(t, text)
	}
}

// Hashing takes tail calls, which the other messages of a receive also need.
func TestLongTextsLeaveRoomForTheirPipeline(t *testing.T) {
	timer := openSyscallTimer(t)
	l := hostileLabOf(t, timer)
	run := func(size int) string {
		return pgParse("", ormSelect(size, "id", 1)) + pgBind("") + pgDescribe() + pgExecute()
	}
	for name, tt := range map[string]struct {
		messages   string
		statements uint64
	}{
		"BEGIN and the longest text": {pgRun("BEGIN") + run(4000), 2},
		"short texts":                {strings.Repeat(run(20), 7), 7},
		"long texts":                 {strings.Repeat(run(1000), 7), 7},
	} {
		t.Run(name, func(t *testing.T) {
			id := l.watch(t, ProtocolPostgres)
			l.play(t, wire.Client([]byte(tt.messages+pgSync())), wire.Server(pgAnswer("SELECT 1")))
			requireCounts(t, timer, id, counts{"select": 1})
			require.Equal(t, tt.statements, readDetails(t, timer, id)["select"].statements)
			lost, err := timer.LostOf(id)
			require.NoError(t, err)
			require.Zero(t, lost["unparsed"])
		})
	}
}
