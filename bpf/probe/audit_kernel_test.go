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

// talk is how a statement is said and answered.
type talk struct {
	name     string
	protocol Protocol
	ask      func(text string) []byte
	answer   []byte
}

func talks() []talk {
	return []talk{
		{"PostgreSQL", ProtocolPostgres, pgAsk, pgAnswer("DONE")},
		{
			"MySQL", ProtocolMySQL, func(text string) []byte { return wire.Packet(0, "\x03"+text) },
			wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00"),
		},
	}
}

// TestAFloodOfNewTextsPushesNoChangeOutOfTheAudit has a client say something new all the
// time, far more than the event budget allows, and change something now and then.
func TestAFloodOfNewTextsPushesNoChangeOutOfTheAudit(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range talks() {
			t.Run(p.name, func(t *testing.T) {
				id := l.audit(t, p.protocol, AuditDDL)
				before := l.lost(t, nil)
				l.allow(t, id, 200)
				c := l.open(t)
				changes := []string{}
				say := func(text string) { require.NoError(t, c.Ask(p.ask(text), p.answer)) }
				for i := range 10 {
					for j := range 200 {
						say(fmt.Sprintf("SELECT c%d_%d FROM t", i, j))
					}
					for _, change := range []string{
						"DROP TABLE %s_%d", "GRANT %s_%d TO somebody", "SET a = 1; DROP TABLE %s_%d", "/* why */ TRUNCATE %s_%d",
					} {
						changes = append(changes, fmt.Sprintf(change, p.name, i))
						say(changes[len(changes)-1])
					}
				}

				require.NoError(t, c.Close())
				require.Eventually(t, func() bool { return len(heard.audited(id, changes)) == len(changes) }, 45*time.Second,
					50*time.Millisecond)
				lost := l.lost(t, before)
				require.Positive(t, lost["budget"], "there was no flood")
				require.Zero(t, lost["audit"], "%v", lost)
				require.Zero(t, lost["notable"], "fast statements have no records: %v", lost)
			})
		}
	})
}

// TestPossibleWriteIsAuditedWithoutText is about servers whose texts stay in the kernel.
func TestPossibleWriteIsAuditedWithoutText(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range talks() {
			l.names++
			w := l.watched(p.protocol)
			w.NoText = true
			w.Audit = AuditWrite
			require.NoError(t, timer.Set([]Watched{w}))
			c := l.open(t)
			for _, text := range []string{
				"SELECT 1", "with d as (delete from t returning a) select a from d", "EXPLAIN ANALYZE DELETE FROM t", "SHOW a",
				"UPDATE t SET a = 1",
				"ANALYZE UPDATE t SET a = 1", "DESC ANALYZE UPDATE t, u SET t.a = 1",
			} {
				require.NoError(t, c.Ask(p.ask(text), p.answer))
			}

			require.NoError(t, c.Close())
			requireCounts(t, timer, w.ID, counts{"select": 2, "show": 3, "update": 1, "admin": 1})
			var recorded []string
			require.Eventually(t, func() bool {
				recorded = heard.recorded(w.ID)
				return len(recorded) >= 5
			}, 45*time.Second, 20*time.Millisecond, "%s: %v", p.name, &recorded)
			// Each processor has a buffer of its own by system calls, so the order is any.
			require.ElementsMatch(t, []string{"select?", "show?", "show?", "admin?", "update"}, recorded, p.name)
		}
	})
}

// TestAPipelineOfRedisHidesNothingFromAnAudit has changes stand behind what no audit is to have.
func TestAPipelineOfRedisHidesNothingFromAnAudit(t *testing.T) {
	gets := slices.Repeat([]string{"GET a"}, 20)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range []struct {
			audit    AuditClass
			commands []string
			want     string // the operation, and the command whose text it has but by system calls
		}{
			{AuditWrite, []string{"GET a", "MGET a b"}, ""},
			{AuditWrite, []string{"GET a", "SET a secret", "GET a"}, "write SET"},
			{AuditWrite, append(slices.Clone(gets), "ZREMRANGEBYRANK a 0 1"), "write ZREMRANGEBYRANK"},
			{AuditWrite | AuditDDL, []string{"SET a b", "SET c d", "FLUSHALL", "CONFIG SET a b"}, "admin FLUSHALL"},
			{AuditDDL, []string{"SET a b", "SET c d"}, ""},
			{AuditWrite, []string{"MULTI", "INCR a", "EXEC"}, "write INCR"},
			{AuditWrite, []string{"BLPOP a 1", "DEL a"}, "write DEL"},
			{AuditDDL, []string{"REPLCONF ACK 0", "FLUSHALL"}, "admin FLUSHALL"},
			{AuditWrite, []string{"AUTH root secret", "DEL a"}, "auth? "},
			{AuditWrite, []string{"GET a", "AUTH root secret", "DEL a"}, "write "},
			{AuditRead, []string{"SET a b", "GET a"}, "read GET"},
			// Redis takes 16 KiB at a time, so that the rest of a long one may begin anywhere.
			{AuditWrite, []string{"~alue", "GET a", "DEL a"}, "write "},
			{AuditWrite, []string{"~42", "DEL a"}, "write "},
			{AuditWrite, []string{"~synchronous", "DEL a"}, "write DEL"},
		} {
			w := l.watched(ProtocolRedis)
			all := []byte(nil)
			w.Audit = p.audit
			require.NoError(t, timer.Set([]Watched{w}))
			before, others := heard.pipelines(w.ID)
			for _, c := range p.commands {
				if rest, cut := strings.CutPrefix(c, "~"); cut {
					all = append(all, rest+"\r\n"...)
				} else {
					all = append(all, wire.RESP(strings.Fields(c)...)...)
				}
			}

			c := l.open(t)
			require.NoError(t, c.Ask(all, []byte(strings.Repeat("+OK\r\n", len(p.commands)))))
			require.NoError(t, c.Ask(wire.RESP("SET", "last", "one"), []byte("+OK\r\n"))) // which tells when all has come
			require.NoError(t, c.Ask(wire.RESP("GET", "last"), []byte("+OK\r\n")))
			require.NoError(t, c.Ask(wire.RESP("FLUSHDB"), []byte("+OK\r\n")))
			require.NoError(t, c.Close())
			var got []string
			require.Eventually(t, func() bool {
				now, more := heard.pipelines(w.ID)
				got = now[len(before):]
				return more > others && (len(got) > 0 || p.want == "")
			}, 45*time.Second, 20*time.Millisecond, "%q", p.commands)
			operation, command, _ := strings.Cut(p.want, " ")
			switch {
			case p.want == "":
				require.Empty(t, got, "%q", p.commands)
			case timer.syscalls:
				require.Equal(t, []string{operation + " "}, got, "%q", p.commands)
			default:
				require.Equal(t, []string{operation + " " + command}, got, "%q", p.commands)
			}
		}
	})
}

// TestAChangeBehindAFullBufferOfRedisIsAudited has a pipeline of which the server gets 16 KiB first,
// and the rest in the middle of a command.
func TestAChangeBehindAFullBufferOfRedisIsAudited(t *testing.T) {
	var all []byte
	for range 2000 {
		all = append(all, wire.RESP("GET", "a")...)
	}

	const buffer = 16384
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		w := l.watched(ProtocolRedis)
		w.Audit = AuditDDL
		require.NoError(t, timer.Set([]Watched{w}))
		c := l.open(t)
		for _, part := range [][]byte{
			all[:buffer], append(slices.Clone(all[buffer:buffer+16]), wire.RESP("FLUSHALL")...), wire.RESP("GET", "a"),
		} {
			require.NoError(t, c.Ask(part, []byte("+OK\r\n")))
		}

		require.NoError(t, c.Close())
		require.Eventually(t, func() bool { return len(heard.recorded(w.ID)) > 0 }, 45*time.Second, 20*time.Millisecond)
		heard.hearsAll(t)
		require.Equal(t, []string{"admin"}, heard.recorded(w.ID))
	})
}

// TestKeysAndValuesOfRedisMakeNoNewText has the same few commands come with others each time.
func TestKeysAndValuesOfRedisMakeNoNewText(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		id := l.watch(t, ProtocolRedis)
		c := l.open(t)
		for i := range 50 {
			n := fmt.Sprint(i)
			for _, words := range [][]string{
				{"SET", "key" + n, strings.Repeat(n, 1+i)}, {"ZREMRANGEBYSCORE", n, n, n}, {"CONFIG", "GET", "save"}, {"get", n},
			} {
				require.NoError(t, c.Ask(wire.RESP(words...), []byte("+OK\r\n")))
			}
		}

		require.NoError(t, c.Close())
		requireCounted(t, timer, id, 200)
		var texts []string
		require.Eventually(t, func() bool {
			texts = slices.Compact(slices.Sorted(slices.Values(heard.words(id))))
			texts = slices.DeleteFunc(texts, func(s string) bool { return s == "" }) // a logout has no name
			return len(texts) == 4
		}, 45*time.Second, 20*time.Millisecond, "%q", &texts)
		require.Equal(t, []string{
			"*2\r\n$3\r\nget\r\n", "*3\r\n$3\r\nSET\r\n", "*3\r\n$6\r\nCONFIG\r\n$3\r\nGET\r\n$4\r\nsave\r\n",
			"*4\r\n$16\r\nZREMRANGEBYSCORE\r\n",
		}, texts)
	})
}

// TestABatchOfPostgresHidesNothingFromAnAudit has drivers send several statements in one request, as they do.
func TestABatchOfPostgresHidesNothingFromAnAudit(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, b := range []struct {
			audit AuditClass
			texts []string
			want  string // the one that is recorded
		}{
			{AuditDDL, []string{"DROP TABLE x", "SELECT 1"}, "DROP TABLE x"},
			{AuditDDL, []string{"SELECT 1", "DROP TABLE x", "COMMIT"}, "DROP TABLE x"},
			{AuditDDL, []string{"INSERT INTO x VALUES (1)", "SELECT 1"}, ""},
			{AuditWrite, []string{"INSERT INTO x VALUES (1)", "SELECT 1"}, "INSERT INTO x VALUES (1)"},
			{
				AuditWrite, []string{"WITH d AS (DELETE FROM x RETURNING a) SELECT a FROM d", "SELECT 1"},
				"WITH d AS (DELETE FROM x RETURNING a) SELECT a FROM d",
			},
			{AuditWrite | AuditDDL, []string{"DROP TABLE x", "DELETE FROM y", "SELECT 1"}, "DROP TABLE x"},
			{AuditRead, []string{"INSERT INTO x VALUES (1)", "SELECT 1"}, "SELECT 1"},
			{AuditDDL, []string{"REASSIGN OWNED BY a TO b", "SELECT 1"}, "REASSIGN OWNED BY a TO b"},
		} {
			for name, ask := range map[string]func(string) []byte{"in a batch": pgExecuted, "each by itself": pgAsk} {
				id := l.audit(t, ProtocolPostgres, b.audit)
				all := []byte(nil)
				answers := []byte(nil)
				for _, text := range b.texts {
					all = append(all, ask(text)...)
					answers = append(answers, wire.PG('C', "DONE\x00")...)
				}

				c := l.open(t)
				require.NoError(t, c.Ask(append(all, wire.PG('S', "")...), append(answers, wire.PG('Z', "I")...)))
				require.NoError(t, c.Close())
				requireCounted(t, timer, id, 1)
				heard.hearsAll(t)
				want := map[string]bool{}
				if b.want != "" {
					want[b.want] = true
				}

				// Each Query is a request of its own, and an audit has all that it asks for.
				if name == "each by itself" && !timer.syscalls && slices.Contains(b.texts, "DELETE FROM y") {
					want["DELETE FROM y"] = true
				}
				require.Equal(t, want, heard.audited(id, b.texts), "%q %s", b.texts, name)
			}
		}
	})
}

// pgExecuted is a statement as drivers send it, without the Sync.
func pgExecuted(text string) []byte {
	return slices.Concat(wire.PG('P', "\x00"+text+"\x00\x00\x00"), wire.PG('B', "\x00\x00\x00\x00\x00\x00\x00\x00"),
		wire.PG('E', "\x00\x00\x00\x00\x00"))
}

// pipelines returns what was recorded for an audit of requests with several commands, and
// how many records there are of others.
func (l *listener) pipelines(id string) (all []string, others int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records {
		if r.ID != id || !r.Audited {
			continue
		}
		if r.Statements < 2 {
			others++
			continue
		}

		operation := r.Operation
		command := ""
		if r.Unclear {
			operation += "?"
		}
		if lines := strings.Split(l.byHash[r.Hash], "\r\n"); len(lines) > 2 {
			command = lines[2]
		}
		all = append(all, operation+" "+command)
	}
	return all, others
}

// recorded returns the operations of a server's records for an audit; those that may be
// something else have a "?" behind.
func (l *listener) recorded(id string) (operations []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records {
		switch {
		case r.ID != id || !r.Audited:
		case r.Unclear:
			operations = append(operations, r.Operation+"?")
		default:
			operations = append(operations, r.Operation)
		}
	}
	return operations
}

// TestAHoleInTheAuditIsCounted has more changes than the event budget allows.
func TestAHoleInTheAuditIsCounted(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		listen(t, timer)
		lost := func(audit AuditClass, text string) map[string]uint64 {
			id := l.audit(t, ProtocolPostgres, audit)
			before := l.lost(t, nil)
			l.allow(t, id, 20)
			c := l.open(t)
			for i := range 500 {
				l.ask(t, c, fmt.Sprintf(text, i))
			}
			require.NoError(t, c.Close())
			requireCounted(t, timer, id, 500)
			return l.lost(t, before)
		}
		all := lost(AuditDDL, "DROP TABLE a%d")
		require.Positive(t, all["audit"], "%v", all)
		require.Equal(t, all["budget"]+all["texts"]+all["records"], all["audit"], "it is counted besides why it was lost")
		for _, audit := range []AuditClass{0, AuditSession, AuditDDL} {
			all = lost(audit, "SELECT a%d")
			require.Positive(t, all["budget"], "%v", all)
			require.Zero(t, all["audit"], "these are not audited")
		}

		require.Positive(t, lost(AuditRead, "SELECT b%d")["audit"])
		require.Positive(t, lost(0, "DROP TABLE b%d")["notable"], "a change has a record without an audit")
	})
}

// TestUnansweredRequestIsAnAuditGap has a client of Redis ask for no replies.
func TestUnansweredRequestIsAnAuditGap(t *testing.T) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		for audit, want := range map[AuditClass]uint64{AuditWrite: 2, AuditSession: 0} {
			l.audit(t, ProtocolRedis, audit)
			before := l.lost(t, nil)
			c := l.open(t)
			for _, command := range [][]byte{wire.RESP("CLIENT", "REPLY", "OFF"), wire.RESP("DEL", "a"), wire.RESP("DEL", "b")} {
				require.NoError(t, c.Request(command))
			}
			require.NoError(t, c.Close())
			require.Equal(t, want, l.lost(t, before)["audit"])
		}
	})
}

// audit makes this process the only watched server, and has it audited.
func (l *hostileLab) audit(t *testing.T, protocol Protocol, audit AuditClass) string {
	t.Helper()
	l.names++
	w := l.watched(protocol)
	w.Audit = audit
	require.NoError(t, l.timer.Set([]Watched{w}))
	return w.ID
}

// requireCounted waits until all statements of a server are counted.
func requireCounted(t *testing.T, timer *Statements, id string, want uint64) {
	t.Helper()
	require.Eventually(t, func() bool {
		var sum uint64
		for _, n := range read(t, timer, id) {
			sum += n
		}
		return sum == want
	}, 45*time.Second, 20*time.Millisecond)
}

// audited returns which of these texts were recorded for an audit, each with its text.
func (l *listener) audited(id string, texts []string) map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	recorded := map[string]bool{}
	for _, r := range l.records {
		if r.ID == id && r.Audited {
			recorded[l.byHash[r.Hash]] = true
		}
	}

	found := map[string]bool{}
	for _, text := range texts {
		if recorded[text] {
			found[text] = true
		}
	}
	return found
}
