//go:build kernel

package probe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestHostileClients is about clients that no server would put up with, and about
// those that are merely too many or too slow.
func TestHostileClients(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			lab := newHostileLab(t, mode)
			t.Run("what is no conversation costs no later one", lab.spoiled)
			t.Run("no byte of a password is reported, however a login is cut", lab.cutLogins)
			t.Run("connections come and go", lab.comeAndGo)
			t.Run("a statement of 64 MiB", lab.endless)
			t.Run("a client that never reads", lab.neverReads)
			t.Run("one that reads late", lab.readsLate)
			t.Run("a server that closes by itself", lab.serverCloses)
		})
	}
}

// sized chooses between what an emulated CPU can do in seconds and the full size.
func sized(emulated, full int) int {
	if os.Getenv("VMTEST") != "" {
		return emulated
	}
	return full
}

// hostileLab is this process as a server, and as its clients.
type hostileLab struct {
	timer *Statements
	port  *net.TCPListener
	names int
	// readsTLS is Watched.TLSText.
	readsTLS bool
}

func newHostileLab(t *testing.T, mode Mode) *hostileLab {
	t.Helper()
	return hostileLabOf(t, openTimer(t, mode))
}

func hostileLabOf(t *testing.T, timer *Statements) *hostileLab {
	t.Helper()
	port, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, port.Close()) })
	if timer.syscalls {
		listNoSockets(timer)
	}
	return &hostileLab{timer: timer, port: port}
}

func (l *hostileLab) watched(protocol Protocol) Watched {
	return Watched{
		ID: fmt.Sprintf("hostile-%d", l.names), Protocol: protocol, PIDs: []int{os.Getpid()},
		Ports: []uint16{uint16(l.port.Addr().(*net.TCPAddr).Port)}, TLSText: l.readsTLS,
	}
}

// watch makes this process the only watched server, with no counts yet.
func (l *hostileLab) watch(t *testing.T, protocol Protocol) string {
	t.Helper()
	l.names++
	require.NoError(t, l.timer.Set([]Watched{l.watched(protocol)}))
	return l.watched(protocol).ID
}

// sweep says once more what is watched, as the agent does all the time.
func (l *hostileLab) sweep(t *testing.T, protocol Protocol) {
	t.Helper()
	require.NoError(t, l.timer.Set([]Watched{l.watched(protocol)}))
}

func (l *hostileLab) open(t *testing.T) *wire.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	c, err := wire.Open(ctx, l.port, wire.RecvSend)
	require.NoError(t, err)
	return c
}

// lost returns what more was lost since before.
func (l *hostileLab) lost(t *testing.T, before map[string]uint64) map[string]uint64 {
	t.Helper()
	now, err := l.timer.Lost()
	require.NoError(t, err)
	for reason, n := range before {
		now[reason] -= n
	}
	return now
}

// pgAsk and pgAnswer are a statement and its reply.
func pgAsk(text string) []byte { return wire.PG('Q', text+"\x00") }

func pgAnswer(tag string) []byte {
	return append(wire.PG('C', tag+"\x00"), wire.PG('Z', "I")...)
}

// spoilers make of a conversation what is none.
func spoilers() map[string]func(*rand.Rand, []wire.Step) []wire.Step {
	each := func(change func(*rand.Rand, []byte)) func(*rand.Rand, []wire.Step) []wire.Step {
		return func(r *rand.Rand, steps []wire.Step) []wire.Step {
			for _, s := range steps {
				for _, p := range s.Pieces {
					if len(p) > 0 {
						change(r, p)
					}
				}
			}
			return steps
		}
	}
	return map[string]func(*rand.Rand, []wire.Step) []wire.Step{
		"truncated": func(r *rand.Rand, steps []wire.Step) []wire.Step {
			steps = steps[:1+r.IntN(len(steps))]
			last := &steps[len(steps)-1]
			last.Pieces = last.Pieces[:1+r.IntN(len(last.Pieces))]
			end := &last.Pieces[len(last.Pieces)-1]
			*end = (*end)[:r.IntN(len(*end)+1)]
			return steps
		},
		"reordered": func(r *rand.Rand, steps []wire.Step) []wire.Step {
			r.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
			return steps
		},
		"oversized": each(func(r *rand.Rand, p []byte) {
			for i := range p[:min(len(p), 4+r.IntN(5))] {
				if i > 0 { // the type of PostgreSQL's messages stays
					p[i] = 0xff >> r.IntN(3)
				}
			}
		}),
		"random":  each(func(r *rand.Rand, p []byte) { fillRandom(r, p) }),
		"damaged": each(func(r *rand.Rand, p []byte) { p[r.IntN(len(p))] ^= 1 << r.IntN(8) }),
	}
}

func fillRandom(r *rand.Rand, p []byte) {
	for i := range p {
		p[i] = byte(r.Uint32())
	}
}

// copied is a conversation that may be changed, without its pauses. What is longer
// than a server receives in one call is cut.
func copied(steps []wire.Step) []wire.Step {
	var out []wire.Step
	for _, s := range steps {
		if len(s.Pieces) == 0 {
			continue
		}
		step := wire.Step{FromServer: s.FromServer}
		for _, p := range s.Pieces {
			step.Pieces = append(step.Pieces, slices.Clone(p[:min(len(p), 16<<10)]))
		}
		out = append(out, step)
	}
	return out
}

// spoiled plays what is no conversation, and after each kind of it a good one. No
// time comes out of it that has not passed.
func (l *hostileLab) spoiled(t *testing.T) {
	heard := listen(t, l.timer)
	r := rand.New(rand.NewPCG(1, 2))
	for _, p := range conversations() {
		id := l.watch(t, p.protocol)
		began := time.Now()
		before := l.lost(t, nil)
		for name, spoil := range spoilers() {
			for _, s := range p.scenarios {
				for range sized(1, 20) {
					bad := wire.Scenario{Calls: s.Calls, Steps: spoil(r, copied(s.Steps))}
					require.NoError(t, wire.Play(t.Context(), l.port, bad), "%s, %s, %s", p.name, name, s.Name)
				}
			}

			want := read(t, l.timer, id)
			good := p.scenarios[0]
			for operation, n := range good.Want {
				want[operation] += n
			}

			require.NoError(t, wire.Play(t.Context(), l.port, good))
			requireCounts(t, l.timer, id, want)
		}

		ops, err := l.timer.Read(id)
		require.NoError(t, err)
		var sum time.Duration
		for _, op := range ops {
			sum += time.Duration(op.SumNanoseconds)
			require.LessOrEqual(t, op.FirstByte.SumNanoseconds, op.SumNanoseconds, op.Name)
			require.LessOrEqual(t, op.BlockedNanoseconds, op.SumNanoseconds, op.Name)
		}

		require.Positive(t, sum)
		require.Less(t, sum, time.Since(began), "one conversation at a time")
		lost := l.lost(t, before)
		t.Logf("%s: %v counted, lost %v", p.name, read(t, l.timer, id), lost)
		require.Zero(t, lost["connections_full"], "%v", lost)
		heard.hearsAll(t)
	}
}

// cutLogins cuts a login at each byte, as a client or the network may.
func (l *hostileLab) cutLogins(t *testing.T) {
	const password = "hunter2hunter2"
	heard := listen(t, l.timer)
	startup := wire.PG(0, "\x00\x03\x00\x00user\x00eve\x00database\x00Q\x00\x00")
	// 0x8 is CLIENT_CONNECT_WITH_DB, 0x8000 that the answer has its length in front.
	response := func(capabilities, answer string) []byte {
		return wire.Packet(1, capabilities+"\x00\x00\x00\x01\x2d"+strings.Repeat("\x00", 23)+"eve\x00"+answer+"Q\x00")
	}
	for _, login := range []struct {
		protocol      Protocol
		first, secret []byte
	}{
		{ProtocolPostgres, startup, wire.PG('p', password+"\x00")},
		{ProtocolMySQL, response("\x08\x82\x08\x00", "\x0e"+password), wire.Packet(3, password+"\x00")},
		{ProtocolMySQL, response("\x08\x02\x08\x00", "\x01\x01"+password+"\x00"), wire.Packet(3, password+"\x00")},
		{ProtocolRedis, []byte("*3\r\n$4\r\nAUTH\r\n$3\r\neve\r\n$14\r\n"), []byte(password + "\r\n")},
		{
			ProtocolRedis, []byte("*7\r\n$5\r\nHELLO\r\n$1\r\n3\r\n$4\r\nAUTH\r\n$3\r\neve\r\n$14\r\n"),
			[]byte(password + "\r\n$7\r\nSETNAME\r\n$1\r\na\r\n"),
		},
	} {
		id := l.watch(t, login.protocol)
		for at := 1; at < len(login.first); at += sized(3, 1) {
			for _, steps := range [][]wire.Step{
				{wire.Client(login.first[:at], login.first[at:]), wire.Client(login.secret)},
				{wire.Client(login.first[:at]), wire.Client(login.secret)},
				{wire.Client(login.first[:at]), wire.Server([]byte("N")), wire.Client(login.first[at:], login.secret)},
			} {
				require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Steps: steps}))
			}
		}

		answer := append(wire.PG('R', "\x00\x00\x00\x00"), wire.PG('Z', "I")...)
		switch login.protocol {
		case ProtocolMySQL:
			answer = wire.Packet(2, "\x00\x00\x00\x02\x00\x00\x00")
		case ProtocolRedis:
			answer = []byte("+OK\r\n")
		}

		whole := wire.Scenario{Steps: []wire.Step{wire.Client(login.first), wire.Server(answer)}}
		require.NoError(t, wire.Play(t.Context(), l.port, whole))
		heard.hearsAll(t)
		words := heard.words(id)
		require.Contains(t, words, "eve")
		require.NotContains(t, strings.Join(words, " "), "hunter2")
	}
}

// words are the names in a server's sessions, and the texts of all.
func (l *listener) words(id string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	words := slices.Collect(maps.Keys(l.numbers))
	for _, s := range l.sessions {
		if s.ID == id {
			words = append(words, s.User, s.Database)
		}
	}
	return words
}

// comeAndGo has thousands of connections of one statement each, fifty at a time.
func (l *hostileLab) comeAndGo(t *testing.T) {
	const atOnce = 50
	n := sized(500, 10_000)
	heard := listen(t, l.timer)
	id := l.watch(t, ProtocolPostgres)
	before := l.lost(t, nil)
	began := time.Now()
	request := pgAsk("SELECT 1")
	reply := pgAnswer("SELECT 1")
	for range n / atOnce {
		var conns []*wire.Conn
		for range atOnce {
			c := l.open(t)
			require.NoError(t, c.Ask(request, reply))
			conns = append(conns, c)
		}
		for _, c := range conns {
			require.NoError(t, c.Close())
		}
	}

	requireCounts(t, l.timer, id, counts{"select": uint64(n)})
	l.sweep(t, ProtocolPostgres)
	h, err := l.timer.Health()
	require.NoError(t, err)
	lost := l.lost(t, before)
	t.Logf("%d connections in %v: %d are left in the map, lost %v", n, time.Since(began), h.Maps["connections"].Entries, lost)
	require.Less(t, h.Maps["connections"].Entries, atOnce, "what has ended is forgotten")
	require.Zero(t, lost["connections_full"]+lost["aborted"], "%v", lost)
	if l.timer.syscalls {
		return // it sees no close, and the next connection takes the descriptor
	}
	require.Eventually(t, func() bool { return heard.logouts(id) == n }, 45*time.Second, 20*time.Millisecond, "each logout is reported")
}

func (l *listener) logouts(id string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sessions {
		if s.ID == id && s.Event == SessionLogout {
			n++
		}
	}
	return n
}

// endless has one statement as long as servers take, received in the pieces in
// which they do.
func (l *hostileLab) endless(t *testing.T) {
	size := sized(2<<20, 64<<20)
	text := "INSERT INTO t VALUES ('" + strings.Repeat("x", size) + "')"
	for _, tt := range []struct {
		protocol    Protocol
		long, short []byte
		done        []byte
		first, then string
	}{
		{ProtocolPostgres, pgAsk(text), pgAsk("DELETE FROM t"), pgAnswer("INSERT 0 1"), "insert", "delete"},
		{
			ProtocolMySQL, wire.Packet(0, "\x03"+text), wire.Packet(0, "\x03DELETE FROM t"), wire.Packet(1, "\x00\x01\x00\x02\x00\x00\x00"),
			"insert", "delete",
		},
		{ProtocolRedis, wire.RESP("SET", "k", text), wire.RESP("PING"), []byte("+OK\r\n"), "write", "ping"},
		// Its messages have 48 MB at most.
		{ProtocolMongo, wire.Msg(0, wire.D{{Name: "insert", Value: "t"}, {Name: "documents", Value: text[:size/2]}}),
			wire.Msg(0, wire.D{{Name: "delete", Value: "t"}}), wire.Msg(0, wire.D{{Name: "ok", Value: 1.0}}), "insert", "delete"},
	} {
		id := l.watch(t, tt.protocol)
		before := l.lost(t, nil)
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		pieces := slices.Collect(slices.Chunk(tt.long, 8192))
		if tt.protocol == ProtocolMySQL {
			pieces = wire.Pieces(tt.long)
		}

		require.NoError(t, wire.Play(ctx, l.port, wire.Scenario{Steps: []wire.Step{
			wire.Client(pieces...), wire.Server(tt.done), wire.Client(tt.short), wire.Server(tt.done),
		}}))
		requireCounts(t, l.timer, id, counts{tt.first: 1, tt.then: 1})
		require.EqualValues(t, len(tt.long), readDetails(t, l.timer, id)[tt.first].in)
		lost := l.lost(t, before)
		t.Logf("protocol %d: %d bytes in %v, lost %v", tt.protocol, len(tt.long), time.Since(began), lost)
		require.Zero(t, lost["unreadable"]+lost["aborted"], "%v", lost)
	}
}

// longReply is a request, and a reply to it that no buffers hold.
type longReply struct {
	name, operation string
	protocol        Protocol
	request, reply  []byte
}

func longReplies() []longReply {
	value := strings.Repeat("x", 15<<20)
	eof := "\xfe\x00\x00\x02\x00"
	return []longReply{
		{"PostgreSQL", "select", ProtocolPostgres, pgAsk("SELECT * FROM t"), append(wire.PG('D', value), pgAnswer("SELECT 1")...)},
		{
			"MySQL", "select", ProtocolMySQL, wire.Packet(0, "\x03SELECT * FROM t"),
			slices.Concat(wire.Packet(1, "\x01"), wire.Packet(2, value), wire.Packet(3, eof)),
		},
		{"Redis", "read", ProtocolRedis, wire.RESP("GET", "k"), fmt.Appendf(nil, "$%d\r\n%s\r\n", len(value), value)},
		{
			"MongoDB", "read", ProtocolMongo, wire.Msg(0, wire.D{{Name: "find", Value: "t"}}),
			wire.Msg(0, wire.D{{Name: "cursor", Value: value}, {Name: "ok", Value: 1.0}}),
		},
	}
}

// block has a client ask and take nothing. It returns once that shows, with what tells how the send ends.
func (l *hostileLab) block(t *testing.T, id string, r longReply) (*wire.Conn, <-chan error) {
	t.Helper()
	c := l.open(t)
	require.NoError(t, c.Request(r.request))
	sent := make(chan error, 1)
	go func() { sent <- c.Reply(r.reply) }()
	requireBlocked(t, l.timer, id)
	return c, sent
}

// neverReads has a client that takes nothing of its reply, and resets the connection in the end.
func (l *hostileLab) neverReads(t *testing.T) {
	for _, r := range longReplies() {
		id := l.watch(t, r.protocol)
		before := l.lost(t, nil)
		c, sent := l.block(t, id, r)
		require.NoError(t, c.Client.SetLinger(0))
		require.NoError(t, c.Client.Close())
		require.Error(t, <-sent)
		require.NoError(t, c.Server.Close())
		l.sweep(t, r.protocol)
		// Only the system-call programs cannot tell that the client has left.
		want := counts{r.operation: 1}
		aborted := 0
		if l.timer.syscalls {
			want = counts{}
			aborted = 1
		}

		require.Equal(t, want, read(t, l.timer, id), r.name)
		open, err := l.timer.Open()
		require.NoError(t, err)
		require.Zero(t, open[id].InFlight, r.name)
		lost := l.lost(t, before)
		require.EqualValues(t, aborted, lost["aborted"], "%s: %v", r.name, lost)
	}
}

// readsLate has one that takes all of it after a while.
func (l *hostileLab) readsLate(t *testing.T) {
	for _, r := range longReplies() {
		id := l.watch(t, r.protocol)
		c, sent := l.block(t, id, r)
		_, err := io.CopyN(io.Discard, c.Client, int64(len(r.reply)))
		require.NoError(t, errors.Join(err, <-sent, c.Close()))
		requireCounts(t, l.timer, id, counts{r.operation: 1})
		ops, err := l.timer.Read(id)
		require.NoError(t, err)
		require.Greater(t, time.Duration(ops[0].BlockedNanoseconds), 100*time.Millisecond, r.name)
		require.Less(t, ops[0].BlockedNanoseconds, ops[0].SumNanoseconds, r.name)
		require.EqualValues(t, len(r.reply), ops[0].ResponseBytes, r.name)
	}
}

// serverCloses has a server of MySQL that refuses a login and closes without
// asking for more, as they do. Each connection takes the descriptor of the one
// before.
func (l *hostileLab) serverCloses(t *testing.T) {
	const n = 5
	id := l.watch(t, ProtocolMySQL)
	before := l.lost(t, nil)
	login := wire.Packet(1, "\x08\x82\x08\x00\x00\x00\x00\x01\x2d"+strings.Repeat("\x00", 23)+"eve\x00\x02xxQ\x00")
	for range n {
		c := l.open(t)
		require.NoError(t, c.Ask(login, wire.Packet(2, "\xff\x15\x04#28000no")))
		require.NoError(t, c.Server.Close())
		require.NoError(t, c.Client.Close())
	}

	l.sweep(t, ProtocolMySQL)
	require.Equal(t, counts{"auth!": n}, read(t, l.timer, id))
	require.Zero(t, l.lost(t, before)["aborted"])
}
