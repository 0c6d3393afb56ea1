//go:build kernel

package probe

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

const (
	comQuery       = 0x03
	comStmtPrepare = 0x16
	comStmtExecute = 0x17
	comStmtClose   = 0x19
)

// heldDialect has the requests that the tests need of each protocol. All of MongoDB's have the same ID.
type heldDialect struct {
	// open logs in, and returns the connection with or without TLS.
	open func(t testing.TB, conn net.Conn, config *tls.Config) net.Conn
	// skipReply reads one reply.
	skipReply func(io.Reader) error
	// first is the operation of what open sends, and reading that of short.
	first, reading string
	short, failing []byte
	// store replaces a value, which fetch returns. destroy is never sent.
	store               func(value []byte) [][]byte
	fetch, destroy      []byte
	longReply           []byte
	lock, hangs, unlock []byte
	// hangsAs is the operation of hangs.
	hangsAs string
}

func heldDialects() map[Protocol]heldDialect {
	query := func(text string) []byte { return wire.Packet(0, string(rune(comQuery))+text) }
	command := func(name string, value any, rest ...wire.E) []byte {
		return wire.Msg(0, slices.Concat(wire.D{{Name: name, Value: value}}, rest, wire.D{{Name: "$db", Value: "admin"}}))
	}
	insert := func(value []byte) []byte {
		return command("insert", "held", wire.E{Name: "documents", Value: []wire.D{{{Name: "v", Value: value}}}})
	}
	return map[Protocol]heldDialect{
		ProtocolMySQL: {
			open: logInToMySQL, skipReply: skipMySQLReply, first: "auth", reading: "select", hangsAs: "select",
			short: query("SELECT 1"), failing: query("SELECT missing"),
			store: func(value []byte) [][]byte {
				return [][]byte{query("DELETE FROM test.held"), query(fmt.Sprintf("INSERT INTO test.held VALUES (x'%x')", value))}
			},
			fetch: query("SELECT v FROM test.held"), destroy: query("DROP TABLE test.held   "),
			longReply: query("SELECT repeat('x', 100000) UNION ALL SELECT repeat('y', 100000)"),
			lock:      query("SELECT GET_LOCK('l', 600)"), hangs: query("SELECT GET_LOCK('l', 600) AS waits"),
			unlock: query("SELECT RELEASE_LOCK('l')"),
		},
		ProtocolMongo: {
			open: func(t testing.TB, conn net.Conn, config *tls.Config) net.Conn {
				if config != nil {
					conn = tls.Client(conn, config)
				}
				_, err := conn.Write(command("hello", int32(1)))
				require.NoError(t, err)
				require.NoError(t, skipMongoReply(conn))
				return conn
			},
			skipReply: skipMongoReply, first: "ping", reading: "read", hangsAs: "insert",
			short: command("count", "none"), failing: command("missing", int32(1)),
			store: func(value []byte) [][]byte {
				all := wire.D{{Name: "q", Value: wire.D{}}, {Name: "limit", Value: int32(0)}}
				return [][]byte{command("delete", "held", wire.E{Name: "deletes", Value: []wire.D{all}}), insert(value)}
			},
			fetch: command("find", "held"), destroy: command("drop", "held"), longReply: command("find", "held"),
			lock: command("fsync", int32(1), wire.E{Name: "lock", Value: true}), hangs: insert(nil),
			unlock: command("fsyncUnlock", int32(1)),
		},
	}
}

func readPacket(r io.Reader) (sequence byte, payload []byte, err error) {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, nil, err
	}
	payload = make([]byte, binary.LittleEndian.Uint32(header[:])&0xffffff)
	_, err = io.ReadFull(r, payload)
	return header[3], payload, err
}

// sslRequest has the capabilities of protocol 4.1 with plugins and TLS.
func sslRequest() string { return "\x01\xaa\x08\x00\x00\x00\x00\x01\x21" + strings.Repeat("\x00", 23) }

func logInToMySQL(t testing.TB, conn net.Conn, config *tls.Config) net.Conn {
	_, _, err := readPacket(conn)
	require.NoError(t, err)
	login := []byte(sslRequest() + "root\x00\x00mysql_native_password\x00")
	sequence := byte(1)
	if config == nil {
		login[1] &^= 0x08
	} else {
		_, err = conn.Write(wire.Packet(sequence, sslRequest()))
		require.NoError(t, err)
		conn = tls.Client(conn, config)
		sequence = 2
	}

	_, err = conn.Write(wire.Packet(sequence, string(login)))
	require.NoError(t, err)
	_, result, err := readPacket(conn)
	require.NoError(t, err)
	require.Zero(t, result[0], "%q", result)
	return conn
}

// skipMySQLReply does not expect the definitions of a prepared statement.
func skipMySQLReply(r io.Reader) error {
	for packets, ends := 0, 0; ends < 2; packets++ {
		_, payload, err := readPacket(r)
		if err != nil || payload[0] == 0xff || packets == 0 && payload[0] == 0 {
			return err
		}
		ends += int(boolean(payload[0] == 0xfe && len(payload) < 9))
	}
	return nil
}

func skipMongoReply(r io.Reader) error {
	var size uint32
	if err := binary.Read(r, binary.LittleEndian, &size); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, r, int64(size)-4)
	return err
}

// heldServer accepts clients with and without TLS.
type heldServer struct {
	Watched
	heldDialect
}

// heldClient sends exactly the bytes that it is told to.
type heldClient struct {
	net.Conn
	t         testing.TB
	in        *bufio.Reader
	skipReply func(io.Reader) error
	// cut returns the size of the next write, and so of a record. Without it, requests are not cut.
	cut func() int
}

func (s *heldServer) address() string { return fmt.Sprint("127.0.0.1:", s.Ports[0]) }

// dial uses no TLS if config is nil.
func (s *heldServer) dial(t testing.TB, config *tls.Config) *heldClient {
	conn, err := net.Dial("tcp4", s.address())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // the test may have closed it
	require.NoError(t, conn.SetDeadline(time.Now().Add(5*time.Minute)))
	opened := s.open(t, conn, config)
	return &heldClient{Conn: opened, t: t, in: bufio.NewReader(opened), skipReply: s.skipReply}
}

func (c *heldClient) send(requests ...[]byte) error {
	for rest := slices.Concat(requests...); len(rest) > 0; {
		n := len(rest)
		if c.cut != nil {
			n = min(n, c.cut())
		}
		if _, err := c.Write(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

func (c *heldClient) await(replies int) {
	c.t.Helper()
	for range replies {
		require.NoError(c.t, c.skipReply(c.in))
	}
}

// pipeline sends the requests without waiting for their replies.
func (c *heldClient) pipeline(requests ...[]byte) {
	c.t.Helper()
	sent := make(chan error, 1)
	go func() { sent <- c.send(requests...) }()
	c.await(len(requests))
	require.NoError(c.t, <-sent)
}

// ask waits for each reply.
func (c *heldClient) ask(requests ...[]byte) {
	c.t.Helper()
	for _, request := range requests {
		c.pipeline(request)
	}
}
