//go:build kernel

package probe

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	tlsPatience = 45 * time.Second
	tlsPoll     = 20 * time.Millisecond
)

func TestTLSInPlace(t *testing.T) { testInPlace(t, tlsServerKinds("")) }

// inPlaceLab is a server and a probe that can read TLS.
type inPlaceLab struct {
	*tlsServer
	timer *Statements
	heard *listener
}

func eachInPlaceLab(t *testing.T, kinds map[string]func(testing.TB) *tlsServer, test func(*testing.T, inPlaceLab)) {
	withoutNUMABalancing(t)
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			if timer.syscalls {
				return // see TestTLSInSystemCallMode
			}
			heard := listen(t, timer)
			for name, start := range kinds {
				t.Run(name, func(t *testing.T) { test(t, inPlaceLab{start(t), timer, heard}) })
			}
		})
	}
}

func testInPlace(t *testing.T, kinds map[string]func(testing.TB) *tlsServer) {
	eachInPlaceLab(t, kinds, func(t *testing.T, l inPlaceLab) {
		l.testReading(t)
		t.Run("absent pages", l.absentPages)
		if l.protocol == ProtocolPostgres {
			t.Run("a name that is reused on an absent page", l.absentParse)
		}
		require.Nil(t, l.timer.tls.coll, "uprobes were loaded")
	})
}

func (l inPlaceLab) testReading(t *testing.T) {
	t.Run("counts as without TLS", l.likePlaintext)
	t.Run("a connection that is older than the probe", l.olderConnection)
	t.Run("a statement that hangs", l.hanging)
	t.Run("key updates", func(t *testing.T) { l.keyUpdates(t) })
}

// observed is all that the probe counts of a server, except for times and the bytes of logins.
type observed struct {
	Operations           map[string]string
	Digests              map[string]digestTally
	Errors, Transactions counts
	Lost                 map[string]uint64
	User                 string
}

func (l inPlaceLab) observe(t require.TestingT, id string) observed {
	o := observed{
		Operations: map[string]string{}, Errors: counts{}, Transactions: counts{},
		User: l.heard.login(id).User,
	}
	o.Digests, _ = l.heard.tallies(t, id)
	operations, err := l.timer.Read(id)
	require.NoError(t, err)
	for _, op := range operations {
		if op.Name == "auth" {
			op.RequestBytes = 0
			op.ResponseBytes = 0
		}
		o.Operations[fmt.Sprint(op.Name, op.Error)] = fmt.Sprint(op.Count, op.Statements, op.Rows, op.RequestBytes, op.ResponseBytes)
	}

	codes, err := l.timer.Errors()
	require.NoError(t, err)
	for _, e := range codes[id] {
		o.Errors[e.Code] = e.Count
	}

	transactions, err := l.timer.Transactions(id)
	require.NoError(t, err)
	for _, tx := range transactions {
		o.Transactions[tx.Outcome] = tx.Count
	}

	o.Lost, err = l.timer.LostOf(id)
	require.NoError(t, err)
	return o
}

// conversation returns what is counted of a whole session.
func (l inPlaceLab) conversation(t *testing.T, config *tls.Config) observed {
	w := l.watch(t, l.timer)
	session := l.connect(t, config)
	session.converse()
	require.NoError(t, session.close())
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, l.timer.Set([]Watched{w}))
		open, err := l.timer.Open()
		require.NoError(c, err)
		require.Zero(c, open[w.ID].Connections)
	}, tlsPatience, tlsPoll)
	traffic, err := l.timer.trafficOf(l.timer.servers[w.ID])
	require.NoError(t, err)
	require.Zero(t, traffic.TlsFailed)
	l.heard.hearsAll(t)
	return l.observe(t, w.ID)
}

func (l inPlaceLab) likePlaintext(t *testing.T) {
	want := l.conversation(t, nil)
	require.NotEmpty(t, want.Errors)
	fullRecords := tlsConfig()
	fullRecords.DynamicRecordSizingDisabled = true
	for name, config := range map[string]*tls.Config{
		"TLS 1.3":               tlsConfig(),
		"TLS 1.3, full records": fullRecords,
		"TLS 1.2, AES-GCM":      tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256),
		"TLS 1.2, ChaCha20":     tlsConfig(tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305),
	} {
		assert.Equal(t, want, l.conversation(t, config), name)
	}
}

func (l inPlaceLab) olderConnection(t *testing.T) {
	script := l.script()
	require.NoError(t, l.timer.Set(nil))
	session := l.connect(t, tlsConfig())
	require.NoError(t, session.run(script.short))
	w := l.watch(t, l.timer)
	require.NoError(t, session.run(script.short))
	require.Error(t, session.run(script.failing))
	requireCounts(t, l.timer, w.ID, counts{script.operation: 1, script.operation + "!": 1})
}

func (l inPlaceLab) hanging(t *testing.T) {
	script := l.script()
	w := l.watch(t, l.timer)
	holder := l.connect(t, nil)
	waiter := l.connect(t, tlsConfig())
	require.NoError(t, holder.run(script.lock))
	done := make(chan error, 1)
	go func() { done <- waiter.run(script.wait) }()
	var age time.Duration
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		running, err := l.timer.Running(0)
		require.NoError(c, err)
		if l.protocol == ProtocolRedis { // a blocking command is not a running statement
			require.True(c, l.hasParsed(c, framedRedis(script.wait)))
			require.Empty(c, running[w.ID])
			return
		}
		require.Len(c, running[w.ID], 1)
		require.NotZero(c, l.heard.number(script.wait))
		require.Equal(c, l.heard.number(script.wait), running[w.ID][0].Digest)
		age = running[w.ID][0].Age
	}, tlsPatience, tlsPoll)
	require.NoError(t, holder.run(script.unlock))
	require.NoError(t, <-done)
	require.Error(t, waiter.run(script.failing))
	want := counts{"auth": 2, "select": 3, "select!": 1}
	if l.protocol == ProtocolRedis {
		want = counts{"write": 2, "read!": 1}
	}

	requireCounts(t, l.timer, w.ID, want)
	operations, err := l.timer.Read(w.ID)
	require.NoError(t, err)
	for _, op := range operations {
		if op.Name == "select" && !op.Error {
			require.GreaterOrEqual(t, time.Duration(op.SumNanoseconds), age)
		}
	}
}

// hasParsed reports whether the last request of a TLS connection has the size of the given one, and is not deferred.
func (l inPlaceLab) hasParsed(t require.TestingT, request string) (found bool) {
	require.NoError(t, kernel.Each(l.timer.coll.Maps["connections"], func(_ uint64, c *queryCoreConnection) {
		found = found || c.State == stateTLSRead && c.Deferred == 0 && c.In == uint64(len(request))
	}))
	return found
}

// openSSLClient starts openssl s_client, and returns a function that types input and waits for some output.
func openSSLClient(t *testing.T, args ...string) func(input, output string) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close()
	client := exec.CommandContext(t.Context(), "openssl", append([]string{"s_client", "-brief", "-tls1_3"}, args...)...)
	client.Stdout = w
	client.Stderr = w
	in, err := client.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, client.Start())
	t.Cleanup(func() {
		_ = client.Wait()
		_ = r.Close()
	}) // it is killed
	out := bufio.NewReader(r)
	return func(input, output string) {
		_, err := io.WriteString(in, input)
		require.NoError(t, err)
		require.NoError(t, r.SetReadDeadline(time.Now().Add(tlsPatience)))
		for seen := ""; !strings.HasSuffix(seen, output); {
			more, err := out.ReadString(output[len(output)-1])
			seen += more
			require.NoError(t, err, "%q", seen)
		}
	}
}

// keyUpdates changes the client's key, and then both keys, between statements.
func (l inPlaceLab) keyUpdates(t *testing.T, args ...string) {
	w := l.watch(t, l.timer)
	args = append(args, "-connect", l.tlsAddress())
	var exchange func(input, output string)
	var request, reply string
	want := counts{"auth": 1, "select": 3}
	switch l.protocol {
	case ProtocolPostgres:
		exchange = openSSLClient(t, append(args, "-starttls", "postgres")...)
		// s_client would take a Query for its command to quit.
		request = dbserver.Message('P', "\x00SELECT 1\x00\x00\x00") + dbserver.Message('B', strings.Repeat("\x00", 8)) +
			dbserver.Message('E', strings.Repeat("\x00", 5)) + dbserver.Message('S', "")
		reply = dbserver.Message('Z', "I")
		exchange(dbserver.Message(0, "\x00\x03\x00\x00user\x00postgres\x00\x00")[1:], reply)
	case ProtocolMySQL:
		exchange = openSSLClient(t, append(args, "-starttls", "mysql")...)
		// The capabilities and the character set are those that s_client has announced.
		login := "\x85\xae\x7f\x00\x00\x00\x00\x01\x21" + strings.Repeat("\x00", 23) + "root\x00\x00" + l.plugin + "\x00\x00"
		exchange(framedMySQL(2, login), "\x00\x00\x00\x02\x00\x00\x00")
		// A pipeline in one record.
		request = framedMySQL(0, "\x03DO 1") + framedMySQL(0, "\x03SELECT missing")
		reply = "missing"
		want = counts{"auth": 1, "call": 3, "select!": 3}
		if l.timer.syscalls { // it parses one command of each receive
			request = framedMySQL(0, "\x03SELECT missing")
			want = counts{"auth": 1, "select!": 3}
		}
	default:
		exchange = openSSLClient(t, args...)
		request = framedRedis("SET k v")
		reply = "+OK\r\n"
		want = counts{"write": 3} // as long as a key update
	}

	exchange(request, reply)
	for _, update := range []string{"k\n", "K\n"} {
		exchange(update, "KEYUPDATE\n")
		exchange(request, reply)
	}

	requireCounts(t, l.timer, w.ID, want)
	require.Empty(t, l.observe(t, w.ID).Lost)
}
