//go:build kernel

package probe

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

func heldStandIns() map[string]Protocol {
	return map[string]Protocol{"TiDB": ProtocolMySQL, "MongoDB": ProtocolMongo}
}

func TestHeldRequests(t *testing.T) {
	eachHeldTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		for name, protocol := range heldStandIns() {
			t.Run(name, (&heldLab{startStandIn(t, protocol, false), timer, heard}).test)
			t.Run("unlike "+name, (&heldLab{startStandIn(t, protocol, true), timer, heard}).foreign)
		}
	})
}

func eachHeldTimer(t *testing.T, test func(*testing.T, *Statements, *listener)) {
	withoutNUMABalancing(t)
	eachTimer(t, func(t *testing.T, timer *Statements) { test(t, timer, listen(t, timer)) })
}

// heldLab is a server that holds its requests, and a probe.
type heldLab struct {
	*heldServer
	timer *Statements
	heard *listener
}

func (l *heldLab) test(t *testing.T) {
	t.Run("counts as without TLS", l.likePlaintext)
	t.Run("stored rows that look like requests", l.lookalikes)
	t.Run("connections that are older than the probe", l.olderConnections)
	t.Run("a statement that hangs", l.hanging)
	t.Run("key updates", l.keyUpdates)
	t.Run("without TLSText", l.forbidden)
	if l.Protocol == ProtocolMySQL {
		t.Run("prepared statements", l.preparedStatements)
	} else {
		t.Run("unacknowledged writes", l.unacknowledged)
	}
}

// watched returns the server under a new name.
func (l *heldLab) watched(t testing.TB) Watched {
	w := l.Watched
	w.ID = t.Name() + strconv.FormatUint(rand.Uint64(), 36)
	w.TLSText = true
	w.Polls = w.Protocol == ProtocolMySQL
	w.Pooled = w.Protocol == ProtocolMySQL
	return w
}

// watch makes it the only watched server, with an audit of everything.
func (l *heldLab) watch(t *testing.T) Watched {
	w := l.watched(t)
	w.Audit = AuditAll
	require.NoError(t, l.timer.Set([]Watched{w}))
	return w
}

// observe closes the client, and returns what was counted.
func (l *heldLab) observe(t *testing.T, w Watched, c *heldClient) observed {
	require.NoError(t, c.Close())
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, l.timer.Set([]Watched{w}))
		open, err := l.timer.Open()
		require.NoError(c, err)
		require.Zero(c, open[w.ID].Connections)
	}, tlsPatience, tlsPoll)
	l.heard.hearsAll(t)
	o := inPlaceLab{timer: l.timer, heard: l.heard}.observe(t, w.ID)
	// The listener names a digest after any of its texts, whose sizes and values differ.
	byStart := map[string]digestTally{}
	for text, d := range o.Digests {
		if l.Protocol == ProtocolMongo && len(text) > 4 {
			text = text[4:]
		}
		start := text[:min(len(text), 20)]
		sum := byStart[start]
		byStart[start] = digestTally{calls: sum.calls + d.calls, errors: sum.errors + d.errors, rows: sum.rows + d.rows}
	}

	o.Digests = byStart
	return o
}

// conversation has errors, and large requests and replies.
func (l *heldLab) conversation() [][]byte {
	requests := append(l.store(make([]byte, sized(100_000, 1_000_000))), l.short, l.failing)
	for _, size := range []int{10, 1500, 8150, 16300, 40_000} {
		requests = append(append(requests, l.store(bytes.Repeat([]byte("v"), size))...), l.fetch, l.short)
	}
	return append(append(requests, l.longReply), slices.Repeat([][]byte{l.short, l.failing}, sized(20, 400))...)
}

func (l *heldLab) likePlaintext(t *testing.T) {
	// Without TLS, system call mode does not read pipelines.
	converse := func(config *tls.Config, cut func() int, again func(*heldClient, ...[]byte)) observed {
		w := l.watch(t)
		c := l.dial(t, config)
		c.cut = cut
		c.ask(l.conversation()...)
		lost, err := l.timer.LostOf(w.ID)
		require.NoError(t, err)
		require.Empty(t, lost)
		again(c, l.conversation()...)
		return l.observe(t, w, c)
	}
	require.NoError(t, l.timer.Set(nil))
	writer := l.dial(t, nil)
	writer.ask(l.store(nil)...) // each conversation starts with one row
	require.NoError(t, writer.Close())
	want := converse(nil, nil, (*heldClient).ask)
	require.NotEmpty(t, want.Errors)
	require.Empty(t, want.Lost)
	random := rand.New(rand.NewPCG(1, 0))
	fullRecords := tlsConfig()
	fullRecords.DynamicRecordSizingDisabled = true
	for _, tt := range []struct {
		name   string
		config *tls.Config
		cut    func() int
	}{
		{"TLS 1.3", tlsConfig(), nil},
		{"TLS 1.3, full records", fullRecords, nil},
		{"TLS 1.3, records cut at random", tlsConfig(), func() int { return 1 + random.IntN(1<<random.IntN(15)) }},
		{"TLS 1.2, AES-GCM", tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), nil},
		{"TLS 1.2, ChaCha20", tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305), nil},
	} {
		got := converse(tt.config, tt.cut, (*heldClient).pipeline)
		if l.Protocol == ProtocolMongo {
			delete(got.Lost, "audit") // the start of the next request can look like an unacknowledged write
		}
		assert.Equal(t, want, got, tt.name)
	}
}

// lookalikes stores requests with the size and the ID of those that fetch them, alone and as a server holds them.
func (l *heldLab) lookalikes(t *testing.T) {
	require.Len(t, l.destroy, len(l.fetch))
	held := binary.LittleEndian.AppendUint64(nil, uint64(len(l.destroy))<<32|1)
	writer := l.dial(t, nil)
	for _, value := range [][]byte{l.destroy, l.destroy[4:], bytes.Repeat(append(held, l.destroy...), 300)} {
		require.NoError(t, l.timer.Set(nil))
		writer.ask(l.store(value)...)
		c := l.dial(t, tlsConfig())
		w := l.watch(t) // so that the search runs while the rows are sent
		c.ask(slices.Repeat([][]byte{l.fetch}, 20)...)
		requireCounts(t, l.timer, w.ID, counts{l.reading: 20})
		l.heard.hearsAll(t)
		require.Len(t, l.heard.digests(t, w.ID), 1)
	}
}

func (l *heldLab) olderConnections(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	clients := []*heldClient{l.dial(t, tlsConfig()), l.dial(t, tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256))}
	w := l.watch(t)
	for _, c := range clients {
		c.ask(l.store(make([]byte, 28_000))[1], l.longReply)
	}

	for _, c := range clients {
		c.ask(l.short)
	}

	requireCounts(t, l.timer, w.ID, counts{"insert": 2, l.reading: 4})
	got, _ := l.timer.TLSText(w.ID)
	require.True(t, got.On, got.Detail)
}

// hanging lets the first statement of a connection hang. For TiDB, it is in the middle of a pipeline.
func (l *heldLab) hanging(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	holder := l.dial(t, nil)
	holder.ask(l.lock)
	w := l.watch(t)
	waiter := l.dial(t, tlsConfig())
	requests := [][]byte{l.hangs}
	if l.Protocol == ProtocolMySQL {
		requests = [][]byte{l.short, l.hangs, l.unlock}
		if l.timer.syscalls { // it sees a later command of a pipeline only with its reply
			requests[0] = l.hangs
			requests[1] = l.short
		}
	}
	require.NoError(t, waiter.send(requests...))
	var age time.Duration
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		running, err := l.timer.Running(100 * time.Millisecond)
		require.NoError(c, err)
		require.Len(c, running[w.ID], 1)
		r := running[w.ID][0]

		age = r.Age
		if l.timer.syscalls { // the text is read with the reply
			return
		}

		require.Equal(c, l.hangsAs, r.Operation)
		l.heard.whilePaused(func() {
			require.NotEmpty(c, l.heard.byHash[r.Hash])
			require.Contains(c, string(l.hangs), l.heard.byHash[r.Hash])
		})
	}, tlsPatience, tlsPoll)
	holder.ask(l.unlock)
	waiter.await(len(requests))
	want := counts{"ping": 1, "insert": 1, "admin": 1}
	if l.Protocol == ProtocolMySQL {
		want = counts{"auth": 1, "select": 4}
	}
	requireCounts(t, l.timer, w.ID, want)
	require.GreaterOrEqual(t, l.duration(t, w.ID, l.hangsAs), age)
}

func (l *heldLab) duration(t *testing.T, id, operation string) (sum time.Duration) {
	operations, err := l.timer.Read(id)
	require.NoError(t, err)
	for _, op := range operations {
		if op.Name == operation {
			sum += time.Duration(op.SumNanoseconds)
		}
	}
	return sum
}

// keyUpdates has OpenSSL as the client, which changes its own key, and then both keys, between requests.
func (l *heldLab) keyUpdates(t *testing.T) {
	w := l.watch(t)
	var exchange func(input, output string)
	reply := "code"
	want := counts{"other!": 3}
	if l.Protocol == ProtocolMySQL {
		exchange = openSSLClient(t, "-connect", l.address(), "-starttls", "mysql")
		exchange(framedMySQL(2, sslRequest()+"root\x00\x00mysql_native_password\x00"), "\x00\x00\x00\x02\x00\x00\x00")
		reply = "missing"
		want = counts{"auth": 1, "select!": 3}
	} else {
		exchange = openSSLClient(t, "-connect", l.address())
	}

	exchange(string(l.failing), reply)
	for _, update := range []string{"k\n", "K\n"} {
		exchange(update, "KEYUPDATE\n")
		exchange(string(l.failing), reply)
	}

	requireCounts(t, l.timer, w.ID, want)
	lost, err := l.timer.LostOf(w.ID)
	require.NoError(t, err)
	require.Empty(t, lost)
}

// forbidden turns TLSText off for a connection that is being read, and on again.
func (l *heldLab) forbidden(t *testing.T) {
	w := l.watch(t)
	c := l.dial(t, tlsConfig())
	c.ask(l.short)
	requireCounts(t, l.timer, w.ID, counts{l.first: 1, l.reading: 1})
	w.TLSText = false
	require.NoError(t, l.timer.Set([]Watched{w}))
	c.ask(l.store(nil)...)
	c.ask(l.fetch)
	w.TLSText = true
	require.NoError(t, l.timer.Set([]Watched{w}))
	c.ask(l.short)
	requireCounts(t, l.timer, w.ID, counts{l.first: 1, l.reading: 2, "tls": 3})
	l.heard.hearsAll(t)
	require.Len(t, l.heard.digests(t, w.ID), 3, "none, tls and one text")
}

// foreign requires that a server with other structures shows what it shows without TLSText.
func (l *heldLab) foreign(t *testing.T) {
	const requests = 100
	require.NoError(t, l.timer.Set(nil))
	c := l.dial(t, tlsConfig())
	w := l.watch(t)
	c.ask(slices.Repeat([][]byte{l.short}, requests+1)...)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		got := read(t, l.timer, w.ID)
		require.Len(c, got, 1)
		require.GreaterOrEqual(c, got["tls"], uint64(requests))
	}, tlsPatience, tlsPoll)
	require.NoError(t, l.timer.Set([]Watched{w}))
	got, _ := l.timer.TLSText(w.ID)
	require.Equal(t, TLSText{Detail: errNotHeld.Error()}, got)
}

// preparedStatements closes each statement without a reply, alone or together with the next command.
func (l *heldLab) preparedStatements(t *testing.T) {
	const statements = 50
	w := l.watch(t)
	c := l.dial(t, tlsConfig())
	for id := range uint32(statements) {
		named := func(command rune, rest string) []byte {
			return wire.Packet(0, string(command)+string(binary.LittleEndian.AppendUint32(nil, id+1))+rest)
		}
		c.ask(wire.Packet(0, string(rune(comStmtPrepare))+"DELETE FROM test.held"), named(comStmtExecute, "\x00\x01\x00\x00\x00"))
		require.NoError(t, c.send(named(comStmtClose, "")))
	}

	requireCounts(t, l.timer, w.ID, counts{"auth": 1, "prepare": statements, "delete": statements})
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		traffic, err := l.timer.trafficOf(l.timer.servers[w.ID])
		require.NoError(c, err)
		require.Zero(c, traffic.Entries[tablePrepared])
		open, err := l.timer.Open()
		require.NoError(c, err)
		require.Zero(c, open[w.ID].InFlight)
	}, tlsPatience, tlsPoll)
}

// unacknowledged requires that such a write is an audit gap, and that the idle time after it is no latency.
func (l *heldLab) unacknowledged(t *testing.T) {
	w := l.watch(t)
	c := l.dial(t, tlsConfig())
	write := l.store(nil)[1]
	write[16] |= wire.MongoMoreToCome
	require.NoError(t, c.send(write))
	time.Sleep(200 * time.Millisecond)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		open, err := l.timer.Open()
		require.NoError(c, err)
		require.True(c, open[w.ID].InFlight == 0 || l.timer.syscalls)
	}, tlsPatience, tlsPoll)
	began := time.Now()
	c.ask(l.short)
	requireCounts(t, l.timer, w.ID, counts{"ping": 1, "read": 1})
	require.Less(t, l.duration(t, w.ID, "read"), time.Since(began))
	c.pipeline(append(write, l.short...))
	require.Equal(t, map[string]uint64{"audit": 2}, l.observe(t, w, c).Lost)
}
