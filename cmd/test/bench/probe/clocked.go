package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// clocked is this process as a server that looks at the clock when it has received
// a statement, and again when it has sent the reply: what the probe is to tell. The
// clocks of databases run for a part of that only.
type clocked struct {
	*dbserver.Server
	port *net.TCPListener
}

func listenClocked() (*clocked, error) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, fmt.Errorf("listen on loopback: %w", err)
	}
	return &clocked{&dbserver.Server{PID: os.Getpid(), Options: dbserver.Options{Port: l.Addr().(*net.TCPAddr).Port}}, l}, nil
}

// time has the server asked something that takes it as long as told.
func (s *clocked) time(ctx context.Context, p *statementProbe, d time.Duration) (t timing, err error) {
	conn, err := wire.Open(ctx, s.port, wire.RecvSend)
	if err != nil {
		return t, err
	}
	defer func() { err = errors.Join(err, conn.Abandon()) }()
	op, err := p.next(s.Server, "select", func() error {
		if err := conn.Request(wire.PG('Q', "SELECT 1\x00")); err != nil {
			return err
		}
		begin := time.Now()
		time.Sleep(d)
		err := conn.Reply(append(wire.PG('C', "SELECT 1\x00"), wire.PG('Z', "I")...))
		t.own = time.Since(begin)
		return err
	})
	t.ours = time.Duration(op.SumNanoseconds)
	return t, err
}
