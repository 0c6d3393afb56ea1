//go:build kernel

package probe

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestUnusualTLSRecords(t *testing.T) {
	kinds := tlsServerKinds("")
	delete(kinds, "MariaDB")
	eachInPlaceLab(t, kinds, func(t *testing.T, l inPlaceLab) {
		t.Run("padding", func(t *testing.T) { l.keyUpdates(t, "-record_padding", "512") })
		if l.protocol == ProtocolPostgres {
			t.Run("the middle of a statement is not read", l.middleOfStatement)
		} else {
			t.Run("records in pieces, and a damaged one", l.damagedRecord)
			t.Run("a command that resembles TLS leaves an audit gap", l.resemblingTLS)
			t.Run("a reply as long as an alert", l.shortReply)
			t.Run("a pipeline of many records", l.longPipeline)
		}
		t.Run("a client with a CBC cipher has uprobes while it is there", l.oldClient)
	})
}

func (l inPlaceLab) oldClient(t *testing.T) {
	const cipher = tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA
	script := l.script()
	w := l.watch(t, l.timer)
	status := func() TLSText {
		require.NoError(t, l.timer.Set([]Watched{w}))
		text, _ := l.timer.TLSText(w.ID)
		return TLSText{Method: text.Method, NeededBy: text.NeededBy}
	}
	var failures uint64
	isRead := func(session driverSession) {
		require.Error(t, session.run(script.failing))
		failures++
		require.Eventually(t, func() bool { return read(t, l.timer, w.ID)[script.operation+"!"] == failures }, tlsPatience, tlsPoll)
	}
	modern := l.connect(t, tlsConfig())
	old := l.connect(t, tlsConfig(cipher))
	isRead(modern)
	require.Equal(t, TLSText{Method: TLSInPlace}, status())
	for range uprobesAfter + 1 {
		require.NoError(t, old.run(script.short))
	}
	both := TLSText{Method: TLSInPlaceAndUprobes, NeededBy: "client 127.0.0.1 with " + tls.CipherSuiteName(cipher)}
	require.Equal(t, both, status())
	require.NoError(t, old.run(script.short)) // its server may have been inside SSL_read
	isRead(old)
	second := l.connect(t, tlsConfig(cipher))
	isRead(second)

	pause, resume := manualSlices(t, l.timer, w.ID)
	later := l.connect(t, tlsConfig())
	pause()
	isRead(modern)
	isRead(later)
	resume()

	l.timer.tls.skipped += time.Hour
	require.Equal(t, both, status(), "idle connections keep them")
	require.NoError(t, errors.Join(old.close(), second.close()))
	require.Eventually(t, func() bool {
		l.timer.tls.skipped += uprobesLinger
		return status() == TLSText{Method: TLSInPlace}
	}, tlsPatience, tlsPoll)
	require.Empty(t, l.timer.tls.attached)
	isRead(modern)
}

// middleOfStatement starts to watch while a parameter arrives, one record of which looks like a Query.
func (l inPlaceLab) middleOfStatement(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	c := dialPostgresTLS(t, &l.Database)
	filler := "the start of a value"
	imitation := dbserver.Message('Q', "SELECT a_secret\x00")
	size := string(rune(len(filler + imitation)))
	request := dbserver.Message('P', "\x00SELECT $1::bytea\x00\x00\x00") + dbserver.Message('H', "") +
		dbserver.Message('B', "\x00\x00\x00\x01\x00\x01\x00\x01\x00\x00\x00"+size+filler+imitation+"\x00\x00") +
		dbserver.Message('S', "")
	before, after, _ := strings.Cut(request, filler+imitation)
	c.write(before)
	_, err := c.in.Peek(1) // the server has received that record
	require.NoError(t, err)
	w := l.watch(t, l.timer)
	c.write(filler)
	c.write(imitation)
	c.postgres(after)
	c.postgres(dbserver.Message('Q', "SELECT 1\x00"))
	requireCounts(t, l.timer, w.ID, counts{"tls": 1, "select": 1})
	l.heard.requireNoText(t, "a_secret")
}

func (l inPlaceLab) resemblingTLS(t *testing.T) {
	require.NoError(t, l.timer.Set(nil)) // so that the cipher is unknown
	conn, err := tls.Dial("tcp4", l.tlsAddress(), tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305))
	require.NoError(t, err)
	defer conn.Close()
	client := tlsClient{t, conn, bufio.NewReader(conn)}
	require.NoError(t, client.redis(framedRedis("PING")))
	w := l.watch(t, l.timer)
	w.Audit = AuditWrite
	require.NoError(t, l.timer.Set([]Watched{w}))
	require.NoError(t, client.redis(framedRedis("SET k v")+"\x16")) // how a handshake record of TLS 1.3 ends
	require.NoError(t, conn.Close())
	require.Eventually(t, func() bool { return l.observe(t, w.ID).Lost["audit"] == 1 }, tlsPatience, tlsPoll)
}

// shortReply has RESP3's null, which ChaCha20 makes as long as an alert of TLS 1.3.
func (l inPlaceLab) shortReply(t *testing.T) {
	const misses = 10
	dial := func() driverSession {
		conn, err := tls.Dial("tcp4", l.tlsAddress(), tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305))
		require.NoError(t, err)
		client := tlsClient{t, conn, bufio.NewReader(conn)}
		client.write(framedRedis("HELLO 3;PING"))
		for line := ""; line != "+PONG\r\n"; {
			line, err = client.in.ReadString('\n')
			require.NoError(t, err)
		}
		return driverSession{run: func(command string) error { return client.redis(framedRedis(command)) }, close: conn.Close}
	}
	require.NoError(t, l.timer.Set(nil))
	older := dial()
	w := l.watch(t, l.timer)
	for _, session := range []driverSession{older, dial()} {
		for range misses {
			require.NoError(t, session.run("GET none"))
		}
		require.NoError(t, session.close())
	}

	requireCounts(t, l.timer, w.ID, counts{"set": 1, "read": 2 * misses})
	require.Empty(t, l.observe(t, w.ID).Lost)
}

func (l inPlaceLab) longPipeline(t *testing.T) {
	const pairs = 200
	w := l.watch(t, l.timer)
	config := tlsConfig()
	config.DynamicRecordSizingDisabled = true
	pipeline := strings.Repeat("SET k "+largeValue()[:500]+";LPUSH k 1;", pairs) + "PING"
	require.Error(t, l.connect(t, config).run(pipeline))
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.Equal(c, counts{"WRONGTYPE": pairs}, l.observe(c, w.ID).Errors)
	}, tlsPatience, tlsPoll)
	require.Zero(t, read(t, l.timer, w.ID)["tls"])
	l.heard.requireNoText(t, "literal")
}

// faultyConn can send each byte alone. If damage is also set, it flips a bit of the byte at that offset.
type faultyConn struct {
	net.Conn
	inPieces bool
	damage   int
}

func (c *faultyConn) Write(data []byte) (int, error) {
	if !c.inPieces {
		return c.Conn.Write(data)
	}

	for i, b := range data {
		if c.damage != 0 && i == c.damage {
			b ^= 1
		}
		if _, err := c.Conn.Write([]byte{b}); err != nil {
			return i, err
		}
	}
	return len(data), nil
}

func (l inPlaceLab) damagedRecord(t *testing.T) {
	require.NoError(t, l.timer.Set(nil))
	raw, err := net.Dial("tcp4", l.tlsAddress())
	require.NoError(t, err)
	defer raw.Close()
	faulty := &faultyConn{Conn: raw}
	conn := tls.Client(faulty, tlsConfig())
	request := framedRedis("STRLEN a-missing-key")
	ask := func() error {
		_, err := io.WriteString(conn, request)
		require.NoError(t, err)
		_, err = io.ReadFull(conn, make([]byte, len(":0\r\n")))
		return err
	}
	require.NoError(t, ask())
	w := l.watch(t, l.timer)
	require.NoError(t, ask())
	faulty.inPieces = true
	for range 20 {
		require.NoError(t, ask())
	}

	faulty.damage = tlsHeaderSize + strings.Index(request, "N")
	require.ErrorContains(t, ask(), "bad record MAC")
	require.Eventually(t, func() bool { return l.observe(t, w.ID).Lost["aborted"] == 1 }, tlsPatience, tlsPoll)
	requireCounts(t, l.timer, w.ID, counts{"read": 21})
	l.heard.requireNoText(t, "STRLEO")
}
