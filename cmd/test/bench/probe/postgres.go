package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// postgresConn is a client that takes its answers when it likes, which no ready
// one does: PostgreSQL manual, "Frontend/Backend Protocol".
type postgresConn struct {
	net.Conn
	server *dbserver.Server
	in     *bufio.Reader
}

// receiveBuffer is how much is read at once.
const receiveBuffer = 64 << 10

func dialPostgres(ctx context.Context, s *dbserver.Server) (*postgresConn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(s.Address, strconv.Itoa(s.Port)))
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}

	c := &postgresConn{Conn: conn, server: s, in: bufio.NewReaderSize(conn, receiveBuffer)}
	const parameters = "user\x00postgres\x00database\x00postgres\x00\x00"
	hello := binary.BigEndian.AppendUint32(nil, uint32(8+len(parameters)))
	hello = binary.BigEndian.AppendUint32(hello, 3<<16) // the protocol's version
	if _, err = conn.Write(append(hello, parameters...)); err == nil {
		err = c.answer()
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("log in to PostgreSQL: %w", err)
	}
	return c, nil
}

// send sends a query and does not wait for the answer.
func (c *postgresConn) send(sql string) error {
	m := binary.BigEndian.AppendUint32([]byte{'Q'}, uint32(4+len(sql)+1))
	_, err := c.Write(append(append(m, sql...), 0))
	return err
}

// answer reads up to the message that says the server is ready for more.
func (c *postgresConn) answer() error {
	for {
		var head [5]byte
		if _, err := io.ReadFull(c.in, head[:]); err != nil {
			return err
		}

		size := int(binary.BigEndian.Uint32(head[1:])) - 4
		if head[0] == 'E' {
			text, err := c.in.Peek(min(size, 200))
			return errors.Join(fmt.Errorf("PostgreSQL refused: %q", text), err)
		}
		if _, err := c.in.Discard(size); err != nil {
			return err
		}
		if head[0] == 'Z' {
			return nil
		}
	}
}

// ask sends a query and reads its whole answer.
func (c *postgresConn) ask(sql string) error {
	if err := c.send(sql); err != nil {
		return err
	}
	return c.answer()
}

// askOften asks for next to nothing, a hundred times.
func (c *postgresConn) askOften() error {
	for range 100 {
		if err := c.ask("SELECT 1"); err != nil {
			return err
		}
	}
	return nil
}
