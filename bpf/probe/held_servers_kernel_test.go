//go:build kernel

package probe

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// standIn is a server that holds its requests as TiDB or MongoDB does, and answers what heldDialect asks.
// The real servers are too large for "make test".
type standIn struct {
	config *tls.Config
	// foreign omits one of the references by which the probe recognizes the server.
	foreign bool
	lock    sync.Mutex
	stored  []byte
	// newest makes the state of each connection escape to the heap. A stack can move.
	newest atomic.Value
}

// standInVariable makes the test binary a standIn. It has the protocol, foreign, and the folder of the certificate.
const standInVariable = "MOORING_STAND_IN"

// startStandIn starts a process, because system call mode takes a file with a closed socket's number for a client.
func startStandIn(t *testing.T, protocol Protocol, foreign bool) *heldServer {
	dir := t.TempDir()
	dbserver.Certificate(t, dir, &syscall.Credential{})
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket, err := listener.File()
	require.NoError(t, err)
	defer socket.Close()
	server := exec.CommandContext(t.Context(), "/proc/self/exe")
	server.Env = []string{fmt.Sprintf("%s=%d %t %q", standInVariable, protocol, foreign, dir)}
	server.Stdin = socket
	server.Stderr = os.Stderr
	ready, err := server.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // it is killed
	_, err = ready.Read(make([]byte, 1))
	require.NoError(t, err)
	port := uint16(listener.Addr().(*net.TCPAddr).Port)
	return &heldServer{Watched{Protocol: protocol, PIDs: []int{server.Process.Pid}, Ports: []uint16{port}}, heldDialects()[protocol]}
}

func TestMain(m *testing.M) {
	if settings := os.Getenv(standInVariable); settings != "" {
		log.Fatal(runStandIn(settings))
	}
	m.Run()
}

// runStandIn serves the listener that is its standard input.
func runStandIn(settings string) error {
	var s standIn
	var protocol Protocol
	var dir string
	if _, err := fmt.Sscanf(settings, "%d %t %q", &protocol, &s.foreign, &dir); err != nil {
		return err
	}

	certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.crt"), filepath.Join(dir, "server.key"))
	if err != nil {
		return err
	}

	s.config = &tls.Config{Certificates: []tls.Certificate{certificate}, DynamicRecordSizingDisabled: protocol == ProtocolMongo}
	listener, err := net.FileListener(os.Stdin)
	if err != nil {
		return err
	}

	fmt.Println("ready")
	serve := map[Protocol]func(net.Conn){ProtocolMySQL: s.serveMySQL, ProtocolMongo: s.serveMongo}[protocol]
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go serve(conn)
	}
}

// bufferedConn, packetWriter and standInClient have the layouts of headers/held/tidb.h.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c *bufferedConn) Read(b []byte) (int, error) { return c.in.Read(b) }

type packetWriter struct {
	conn     *bufferedConn
	out      *bufio.Writer
	sequence byte
}

type standInClient struct {
	packets *packetWriter
	conn    *bufferedConn
	tls     *tls.Conn
	_       [12]uint64
	arena   any
	command []byte
}

func (c *standInClient) use(conn net.Conn) {
	const size = 16 << 10
	c.conn = &bufferedConn{conn, bufio.NewReaderSize(conn, size)}
	c.packets.out = bufio.NewWriterSize(c.conn, size)
	c.packets.conn = c.conn
}

func (c *standInClient) read() ([]byte, error) {
	sequence, payload, err := readPacket(c.conn)
	c.packets.sequence = sequence + 1
	return payload, err
}

// send ignores errors, because the next read also fails.
//
//go:noinline
func (c *standInClient) send(payloads ...string) {
	for _, payload := range payloads {
		_, _ = c.packets.out.Write(wire.Packet(c.packets.sequence, payload))
		c.packets.sequence++
	}
	_ = c.packets.out.Flush()
	runtime.KeepAlive(c)
}

const (
	standInOK     = "\x00\x00\x00\x02\x00\x00\x00"
	standInEOF    = "\xfe\x00\x00\x02\x00"
	standInColumn = "\x03def\x00\x00\x00\x01c\x00\x0c\x3f\x00\x00\x00\x00\x01\xfb\x00\x00\x00\x00\x00"
)

func (s *standIn) serveMySQL(conn net.Conn) {
	c := &standInClient{packets: &packetWriter{}, arena: s}
	s.newest.Store(c)
	c.use(conn)
	defer func() { _ = c.conn.Close() }()
	c.send("\x0a8.0.11-TiDB\x00" + strings.Repeat("?", 12) + "\x00" + strings.Repeat("\xff", 50))
	login, err := c.read()
	if len(login) == len(sslRequest()) {
		encrypted := tls.Server(c.conn, s.config)

		c.use(encrypted)
		if !s.foreign {
			c.tls = encrypted
		}

		_, err = c.read()
	}
	if err != nil {
		return
	}
	c.send(standInOK)
	for prepared := uint32(1); ; {
		command, err := c.read()
		if err != nil {
			return
		}
		c.command = command
		switch command[0] {
		case comStmtClose:
		case comStmtPrepare:
			c.send("\x00" + string(binary.LittleEndian.AppendUint32(nil, prepared)) + strings.Repeat("\x00", 7))
			prepared++
		default:
			c.send(s.answerMySQL(string(command[1:]))...)
		}
	}
}

func (s *standIn) answerMySQL(text string) []string {
	rows := func(n int, value string) []string {
		all := []string{"\x01", standInColumn, standInEOF}
		for range n {
			all = append(all, "\xfd"+string(binary.LittleEndian.AppendUint32(nil, uint32(len(value)))[:3])+value)
		}
		return append(all, standInEOF)
	}
	switch {
	case strings.Contains(text, "missing"):
		return []string{"\xff\x1e\x04#42S22Unknown column missing"}
	case strings.Contains(text, "GET_LOCK"):
		s.lock.Lock()
	case strings.Contains(text, "RELEASE_LOCK"):
		s.lock.Unlock()
	case strings.Contains(text, "repeat"):
		return rows(3, strings.Repeat("x", 100_000))
	case strings.HasPrefix(text, "INSERT"):
		s.stored = []byte(text)
	case strings.HasPrefix(text, "SELECT v"):
		return rows(1, string(s.stored))
	}
	return []string{standInOK}
}

// standInWorkflow and standInWork have the layouts of headers/held/mongod.h.
type standInWorkflow struct {
	conn net.Conn
	work *standInWork
}

type standInWork struct {
	workflow *standInWorkflow
	request  *byte
}

// sharedBuffer returns room for a message, and the start of its buffer.
func sharedBuffer(size uint32) (message []byte, start *byte) {
	all := make([]byte, mongodMessageAt+size)
	references := uint64(1 + size/32) // as if each small document had one
	binary.LittleEndian.PutUint64(all, uint64(size)<<32|references)
	return all[mongodMessageAt:], &all[0]
}

//go:noinline
func (w *standInWorkflow) send(request []byte, answer wire.D) {
	message := wire.Msg(0, answer)
	reply, _ := sharedBuffer(uint32(len(message)))
	copy(reply, message)
	copy(reply[8:12], request[4:8])
	_, _ = w.conn.Write(reply) // the next read also fails
	runtime.KeepAlive(w)
	runtime.KeepAlive(reply)
}

func (s *standIn) serveMongo(conn net.Conn) {
	header := make([]byte, 16)
	_, err := io.ReadFull(conn, header)
	w := &standInWorkflow{conn: conn}
	s.newest.Store(w)
	if err == nil && binary.LittleEndian.Uint32(header[12:]) != wire.MongoMsg {
		received := io.MultiReader(bytes.NewReader(bytes.Clone(header)), conn)
		w.conn = tls.Server(&bufferedConn{conn, bufio.NewReader(received)}, s.config)
		_, err = io.ReadFull(w.conn, header)
	}
	defer w.conn.Close()
	for ; err == nil; _, err = io.ReadFull(w.conn, header) {
		request, start := sharedBuffer(binary.LittleEndian.Uint32(header))
		if _, err := io.ReadFull(w.conn, request[copy(request, header):]); err != nil {
			return
		}
		work := &standInWork{request: start}

		w.work = work
		if !s.foreign {
			work.workflow = w
		}

		if answer := s.answerMongo(request); request[16]&wire.MongoMoreToCome == 0 {
			w.send(request, answer)
		}
		runtime.KeepAlive(work)
		w.work = nil
	}
}

func (s *standIn) answerMongo(request []byte) wire.D {
	ok := wire.E{Name: "ok", Value: 1.0}
	switch command, _, _ := bytes.Cut(request[26:], []byte{0}); string(command) {
	case "missing":
		return wire.D{{Name: "ok", Value: 0.0}, {Name: "code", Value: int32(59)}}
	case "fsync":
		s.lock.Lock()
	case "fsyncUnlock":
		s.lock.Unlock()
	case "insert":
		s.lock.Lock()
		defer s.lock.Unlock()
		s.stored = request
		return wire.D{{Name: "n", Value: int32(1)}, ok}
	case "find":
		batch := wire.E{Name: "firstBatch", Value: []wire.D{{{Name: "v", Value: s.stored}}}}
		return wire.D{{Name: "cursor", Value: wire.D{batch, {Name: "id", Value: int64(0)}}}, ok}
	}
	return wire.D{ok}
}

func heldServerOf(t testing.TB, s *tlsServer) *heldServer {
	return &heldServer{watchedWithTLS(t, "", s.protocol, &s.Database), heldDialects()[s.protocol]}
}
