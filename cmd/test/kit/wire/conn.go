package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// patience is how long a conversation may take where the context does not say.
const patience = 20 * time.Second

// Conn is a connection both sides of which are this process.
type Conn struct {
	Client, Server *net.TCPConn
	calls          Calls
}

// Open connects to the listener, for as long as ctx says.
func Open(ctx context.Context, l *net.TCPListener, calls Calls) (*Conn, error) {
	dialed, err := (&net.Dialer{}).DialContext(ctx, "tcp4", l.Addr().String())
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	c := &Conn{Client: dialed.(*net.TCPConn), calls: calls}

	c.Server, err = l.AcceptTCP()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("accept: %w", err), c.Client.Close())
	}

	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(patience)
	}
	if err := errors.Join(c.Client.SetDeadline(deadline), c.Server.SetDeadline(deadline)); err != nil {
		return nil, errors.Join(err, c.Abandon())
	}
	return c, nil
}

// Ask has the client send a request and the server answer it, each by one call.
// Both must fit into the buffers of the sockets: one goroutine plays both sides,
// which makes this some ten times as fast as a step of a Scenario.
func (c *Conn) Ask(request, reply []byte) error {
	if err := c.Request(request); err != nil {
		return err
	}
	if err := c.Reply(reply); err != nil {
		return err
	}
	if _, err := io.ReadFull(c.Client, make([]byte, len(reply))); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	return nil
}

// Request has the client send a request and the server receive it.
func (c *Conn) Request(request []byte) error {
	if _, err := c.Client.Write(request); err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	return receiveFull(c.Server, c.calls, make([]byte, len(request)))
}

// Receive has the server fill a buffer with what the client has sent.
func (c *Conn) Receive(buffer []byte) error { return receiveFull(c.Server, c.calls, buffer) }

// Reply has the server send, and waits until the client's buffers have room.
func (c *Conn) Reply(reply []byte) error { return send(c.Server, c.calls, reply) }

// Close closes the client's side first. The server learns of that as servers do,
// by asking for more.
func (c *Conn) Close() error {
	if err := c.Client.Close(); err != nil {
		return errors.Join(fmt.Errorf("close client: %w", err), c.Server.Close())
	}
	n, err := receive(c.Server, c.calls, make([]byte, 1))
	if err == nil && n != 0 {
		err = fmt.Errorf("the server was to receive nothing more and got %d bytes", n)
	}
	return errors.Join(err, c.Server.Close())
}

// Abandon closes both sides where they are.
func (c *Conn) Abandon() error { return errors.Join(c.Client.Close(), c.Server.Close()) }
