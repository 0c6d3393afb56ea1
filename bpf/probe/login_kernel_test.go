//go:build kernel

package probe

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// played is a conversation and the users of the logins that are reported, "-" where none is
// named, with a "!" behind the user for one that was refused.
type played struct {
	name  string
	steps []wire.Step
	want  string
}

// playLogins has each of the timer's objects hear the conversations, each with a login of "last"
// behind it.
func playLogins(t *testing.T, protocol Protocol, calls wire.Calls, last []wire.Step, all []played) {
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		for _, p := range all {
			t.Run(p.name, func(t *testing.T) {
				id := l.watch(t, protocol)
				steps := slices.Concat(p.steps, last)
				require.NoError(t, wire.Play(t.Context(), l.port, wire.Scenario{Calls: calls, Steps: steps}))
				require.Eventually(t, func() bool { return slices.Contains(heard.users(id), "last") }, 45*time.Second, 20*time.Millisecond)
				require.Equal(t, strings.Fields(p.want+" last"), heard.users(id))
				if protocol != ProtocolRedis || !timer.syscalls { // there a pipeline's text is read before what is in it
					require.NotContains(t, strings.Join(heard.words(id), " "), "secret")
				}
			})
		}
	})
}

// users returns whose the logins of a server were: see played.
func (l *listener) users(id string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []string
	for _, s := range l.sessions {
		if s.ID != id || s.Event == SessionLogout {
			continue
		}
		user := cmp.Or(s.User, "-")
		if s.Event == SessionRefused {
			user += "!"
		}
		all = append(all, user)
	}
	return all
}

func TestRedisConnectionUser(t *testing.T) {
	say := func(text string) wire.Step { return wire.Server([]byte(text)) }
	ask := func(commands ...string) wire.Step {
		var all []byte
		for _, c := range commands {
			all = append(all, wire.RESP(strings.Fields(c)...)...)
		}
		return wire.Client(all)
	}
	eve := []wire.Step{ask("AUTH eve secret"), say("+OK\r\n")}
	playLogins(t, ProtocolRedis, wire.ReadWrite, []wire.Step{ask("AUTH last secret"), say("+OK\r\n")}, []played{
		{
			"HELLO without AUTH keeps the user", append(slices.Clone(eve), ask("HELLO 3"), say("%1\r\n$5\r\nproto\r\n:3\r\n"),
				ask("HELLO 3 SETNAME a"), say("%0\r\n")), "eve",
		},
		{"with AUTH it does", append(slices.Clone(eve), ask("HELLO 3 AUTH root secret SETNAME a"), say("%0\r\n")), "eve root"},
		{"RESET goes back to the default user", append(slices.Clone(eve), ask("RESET"), say("+RESET\r\n")), "eve default"},
		{"a login behind another command", append(slices.Clone(eve), ask("PING", "auth root secret"), say("+PONG\r\n+OK\r\n")), "eve -"},
		{
			"and behind a long one", append(slices.Clone(eve), ask("SET k "+strings.Repeat("v", 150), "HELLO 3 AUTH root secret", "GET k"),
				say("+OK\r\n%0\r\n$-1\r\n")), "eve -",
		},
		{
			"and behind many", append(slices.Clone(eve), ask(append(slices.Repeat([]string{"GET a"}, 20), "AUTH root secret")...),
				say(strings.Repeat("$-1\r\n", 20)+"+OK\r\n")), "eve -",
		},
		{"RESET behind another", append(slices.Clone(eve), ask("GET a", "GET b", "RESET"), say("$-1\r\n$-1\r\n+RESET\r\n")), "eve -"},
		{"two in one pipeline", []wire.Step{ask("AUTH eve wrong", "AUTH root secret"), say("-WRONGPASS no\r\n+OK\r\n")}, "- -!"},
		{"what only has such words",
			append(slices.Clone(eve), ask("PING", "SADD auth AUTH", "HSET hello auth reset", "HELLO 3", "RESTORE a 0 b"),
				say("+PONG\r\n:1\r\n:1\r\n%0\r\n-ERR no\r\n")), "eve"},
		{
			"an error behind a login",
			[]wire.Step{ask("AUTH eve secret", "CLIENT SETINFO LIB-NAME x"), say("+OK\r\n-ERR Unknown subcommand\r\n")}, "eve",
		},
		{"logins that MULTI puts off", append(slices.Clone(eve), ask("MULTI"), say("+OK\r\n"), ask("AUTH root wrong"), say("+QUEUED\r\n"),
			ask("HELLO 3 AUTH root wrong"), say("+QUEUED\r\n"), ask("DISCARD"), say("+OK\r\n")), "eve - -"},
		{
			"a refusal behind what the server says unasked", append(slices.Clone(eve), ask("AUTH root wrong"),
				say(">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n-WRONGPASS no\r\n")), "eve -",
		},
		{
			"a login behind a command that waits",
			append(slices.Clone(eve), ask("BLPOP k 0.01", "AUTH root secret"), say("*-1\r\n+OK\r\n")), "eve -",
		},
		{
			"a login that is refused", append(slices.Clone(eve), ask("AUTH root wrong", "PING"), say("-WRONGPASS no\r\n+PONG\r\n")),
			"eve root!",
		},
	})
}

func TestPostgresConnectionUser(t *testing.T) {
	login := wire.Client(wire.PG(0, "\x00\x03\x00\x00options\x00"+strings.Repeat("-c a=b ", 50)+"\x00user\x00last\x00\x00"))
	accepted := wire.Server(slices.Concat(wire.PG('R', "\x00\x00\x00\x00"), wire.PG('Z', "I")))
	playLogins(t, ProtocolPostgres, wire.RecvSend, []wire.Step{login, accepted}, []played{{"the user comes last", nil, ""}})
}

func TestMySQLConnectionUser(t *testing.T) {
	asked := func(m []byte) wire.Step { return wire.Step{Pieces: wire.Pieces(m)} }
	ok := wire.Server(wire.Packet(2, "\x00\x00\x00\x02\x00\x00\x00"))
	login := func(before ...[]byte) []wire.Step {
		response := wire.Packet(1, "\x85\xa2\x81\x00"+strings.Repeat("\x00", 28)+"eve\x00\x14"+strings.Repeat("x", 20))
		return []wire.Step{wire.Server(wire.Packet(0, "\x0a8.0.36\x00")), {Pieces: append(before, wire.Pieces(response)...)}, ok}
	}
	var first [][]byte // as MariaDB reads it: four bytes, then one at a time
	for _, b := range []byte("Y TCP4 10.0.0.1 10.0.0.2 5000 3306\r\n") {
		first = append(first, []byte{b})
	}

	last := asked(wire.Packet(0, "\x11last\x00\x14"+strings.Repeat("x", 20)+"db\x00"))
	playLogins(t, ProtocolMySQL, wire.RecvSend, []wire.Step{last, ok}, []played{
		{"a login", login(), "eve"},
		{"behind a proxy", login(append([][]byte{[]byte("PROX")}, first...)...), "eve"},
		{
			"behind one of version 2", login([]byte("\r\n\r\n"), []byte("\x00\r\nQUIT\n\x21\x11\x00\x0c"),
				[]byte("\x0a\x00\x00\x01\x0a\x00\x00\x02\x13\x88\x0c\xea")), "eve",
		},
		{"behind one whose header is read in one call", login([]byte("PROXY TCP4 10.0.0.1 10.0.0.2 5000 3306\r\n")), "eve"},
	})
}

func TestMongoDBConnectionUser(t *testing.T) {
	asked := func(m []byte) wire.Step { return wire.Client(m[:16], m[16:]) }
	start := func(payload string) wire.D {
		return wire.D{
			{Name: "saslStart", Value: int32(1)}, {Name: "mechanism", Value: "SCRAM-SHA-256"}, {Name: "payload", Value: []byte(payload)},
			{Name: "$db", Value: "admin"},
		}
	}
	answer := func(done bool) wire.Step {
		return wire.Server(wire.Msg(0, wire.D{
			{Name: "conversationId", Value: int32(1)}, {Name: "done", Value: done}, {Name: "payload", Value: []byte("r=x")},
			{Name: "ok", Value: 1.0},
		}))
	}
	proof := []wire.Step{
		asked(wire.Msg(0, wire.D{{Name: "saslContinue", Value: int32(1)}, {Name: "payload", Value: []byte("c=biws,r=n,,n=root,p=x")}})),
		answer(true),
	}
	login := func(payload string) []wire.Step {
		return append([]wire.Step{asked(wire.Msg(0, start(payload))), answer(false)}, proof...)
	}
	hello := wire.D{{Name: "isMaster", Value: int32(1)}, {Name: "helloOk", Value: true},
		{Name: "client", Value: wire.D{{Name: "driver", Value: strings.Repeat("d", 200)}}},
		{Name: "compression", Value: []wire.D{}}, {Name: "saslSupportedMechs", Value: "admin.eve"},
		{Name: "speculativeAuthenticate", Value: start("n,,n=eve,r=x")}}
	ok := wire.D{{Name: "ok", Value: 1.0}}
	left := []wire.Step{
		asked(wire.Msg(0, start("n,,n=root,r=x"))), answer(false), asked(wire.Msg(0, wire.D{{Name: "ping", Value: int32(1)}})),
		wire.Server(wire.Msg(0, ok)),
	}
	long := strings.Repeat("e", 63)
	playLogins(t, ProtocolMongo, wire.Messages, login("n,,n=last,r=x"), []played{
		{"SCRAM", login("n,,n=eve,r=secret"), "eve"},
		{"a name with signs", login("n,,n=a=2Cb=3Dc,r=secret"), "a,b=c"},
		{"a long name", login("n,,n=" + long + ",r=secret"), long},
		{"one that is too long", login("n,,n=e" + long + ",r=secret"), "-"},
		{"another way to log in", login("\x00eve\x00secret"), "-"},
		{
			"a name that is not the login's",
			append([]wire.Step{asked(wire.Msg(0, hello)), wire.Server(wire.Msg(0, ok))}, login("\x00root\x00secret")...), "-",
		},
		{
			"begun by an old hello",
			append([]wire.Step{asked(wire.LegacyQuery("admin.$cmd", hello)), wire.Server(wire.LegacyReply(0, ok))}, proof...), "eve",
		},
		{"one that is begun and left", append(login("n,,n=eve,r=secret"), left...), "eve"},
		{"begun by a hello", append([]wire.Step{asked(wire.Msg(0, hello)), wire.Server(wire.Msg(0, ok))}, proof...), "eve"},
	})
}

// Wherever a login stands in a pipeline, nothing of that is a text.
func TestALoginIsFoundAnywhereInAPipeline(t *testing.T) {
	const unread = 1 << 17 // REQ_UNREAD
	r := newReaders(t)
	for size := range 400 {
		first := wire.RESP("SET", "k", strings.Repeat("v", size))
		for _, second := range [][]byte{
			wire.RESP("AUTH", "eve", "secret"), wire.RESP("auth", "secret"), wire.RESP("HELLO", "3", "AUTH", "eve", "secret"),
			wire.RESP("RESET"),
		} {
			r.begin(ProtocolRedis)
			r.ask(slices.Concat(first, second))
			require.NotZero(t, r.state().Flags&unread, "%q behind %d bytes", second, len(first))
			require.EqualValues(t, 2, r.state().Statements)
		}

		for _, second := range [][]byte{
			wire.RESP("HELLO", "3"), wire.RESP("SADD", "auth", "RESET"), wire.RESP("RESTORE", "a", "0", "AUTH"),
		} {
			r.begin(ProtocolRedis)
			r.ask(slices.Concat(first, second))
			require.Zero(t, r.state().Flags&unread, "%q behind %d bytes", second, len(first))
		}
	}
}
