//go:build scenario

package scenarios

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	// Each connection of a paced application is due to send a request this often, and waits requestTimeout for the reply.
	requestPeriod  = 250 * time.Millisecond
	requestTimeout = 700 * time.Millisecond
	// connectionLifetime makes the pool depend on new connections too.
	connectionLifetime = 10 * time.Second
)

// pacedApplication sends requests on a schedule. One that fails, times out or misses its turn is lost.
type pacedApplication struct {
	mu     sync.Mutex
	served []time.Time
	// connections is the size of the pool.
	connections int
}

// start adds one connection from each pod.
func (a *pacedApplication) start(k *ledger, statement string, from ...*testbed.Pod) {
	a.connections = len(from)
	for _, pod := range from {
		c := &pacedConnection{from: pod}
		c.ledger = &ledger{Database: k.Database, bed: k.bed, engine: k.engine, ctx: k.ctx, dialer: c.dial}
		go func() {
			time.Sleep(rand.N(requestPeriod))
			c.expires = time.Now().Add(rand.N(connectionLifetime))
			for turns := time.Tick(requestPeriod); k.ctx.Err() == nil; <-turns {
				if c.send(statement) {
					a.mu.Lock()
					a.served = append(a.served, time.Now())
					a.mu.Unlock()
				}
			}
		}()
	}
}

// lost returns the share of a period's requests that were not served.
func (a *pacedApplication) lost(from, to time.Time) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	var served float64
	for _, at := range a.served {
		if at.After(from) && !at.After(to) {
			served++
		}
	}
	due := float64(a.connections) * to.Sub(from).Seconds() / requestPeriod.Seconds()
	return max(0, 1-served/due)
}

// pacedConnection is one place in the pool.
type pacedConnection struct {
	ledger  *ledger
	from    *testbed.Pod
	session *ledgerSession
	socket  net.Conn
	expires time.Time
}

func (c *pacedConnection) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	socket, err := c.from.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.socket = socket
	return socket, socket.SetDeadline(time.Now().Add(requestTimeout))
}

// send reports whether a request has succeeded. It replaces the connection after any error.
func (c *pacedConnection) send(statement string) bool {
	if c.session == nil {
		c.session = c.ledger.connect("teller")
	} else {
		c.session.err = c.socket.SetDeadline(time.Now().Add(requestTimeout))
	}

	c.session.run(statement)
	served := c.session.err == nil
	if !served || time.Now().After(c.expires) {
		c.session.close()
		c.session = nil
		c.expires = time.Now().Add(connectionLifetime)
	}
	return served
}
