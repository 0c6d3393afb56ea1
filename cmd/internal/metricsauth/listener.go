package metricsauth

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
)

// recordHandshake is the first byte that a TLS client sends. No HTTP method starts with it.
const recordHandshake = 0x16

// listener accepts connections with and without TLS.
type listener struct {
	net.Listener
	config *tls.Config
}

func (l listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	// The first read decides, so that a silent client cannot block Accept.
	return &conn{raw, sync.OnceValue(func() net.Conn {
		c := bufferedConn{raw, bufio.NewReaderSize(raw, 16)}
		if first, err := c.reader.Peek(1); err == nil && first[0] == recordHandshake {
			return tls.Server(c, l.config)
		}
		return c
	})}, nil
}

type conn struct {
	net.Conn
	stream func() net.Conn
}

func (c *conn) Read(p []byte) (int, error)  { return c.stream().Read(p) }
func (c *conn) Write(p []byte) (int, error) { return c.stream().Write(p) }

func (c *conn) encrypted() bool {
	_, ok := c.stream().(*tls.Conn)
	return ok
}

type bufferedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
