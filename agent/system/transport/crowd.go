package transport

import (
	"cmp"
	"net"
	"slices"
	"sync"
)

// This file is a connection limiter for ports that every pod can reach.

// LimitedListener limits the number of open connections, but always accepts new ones. At the limit, it closes
// the oldest connection of the address that has the most. A client that floods the port therefore loses
// its own connections, and cannot block kubelet probes or the controller.
type LimitedListener struct {
	net.Listener
	maxConns int

	mu sync.Mutex
	// all contains the connections, oldest first.
	all []*Guest
}

// NewLimitedListener wraps l with a connection limit. Authenticated and unauthenticated connections are counted
// separately.
func NewLimitedListener(l net.Listener, maxConns int) *LimitedListener {
	return &LimitedListener{Listener: l, maxConns: maxConns}
}

// Guest is a connection accepted by a Listener.
type Guest struct {
	net.Conn
	listener *LimitedListener
	from     string
	// authenticated is true if the client has presented a certificate. Unauthenticated connections never evict
	// such a connection.
	authenticated bool
}

// Accept implements net.Listener.
func (c *LimitedListener) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err != nil {
		return nil, err
	}
	from, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	g := &Guest{Conn: conn, listener: c, from: from}
	c.admit(g, false)
	return g, nil
}

// admit adds g to the authenticated or unauthenticated group, and evicts one connection if that group
// exceeds the limit.
func (c *LimitedListener) admit(g *Guest, authenticated bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g.authenticated = authenticated
	c.all = append(c.without(g), g)
	var group []*Guest
	has := map[string]int{}
	for _, o := range c.all {
		if o.authenticated == authenticated {
			group = append(group, o)
			has[o.from]++
		}
	}

	if len(group) > c.maxConns {
		// MaxFunc returns the first of equal elements, which is the oldest connection.
		out := slices.MaxFunc(group, func(a, b *Guest) int { return cmp.Compare(has[a.from], has[b.from]) })
		c.all = c.without(out)
		_ = out.Conn.Close() // the connection's reader gets an error
	}
}

// without removes g from the connections and returns the rest. The caller holds mu.
func (c *LimitedListener) without(g *Guest) []*Guest {
	return slices.DeleteFunc(c.all, func(o *Guest) bool { return o == g })
}

// Known marks the connection as authenticated by a client certificate.
func (g *Guest) Known() { g.listener.admit(g, true) }

// Close implements net.Conn.
func (g *Guest) Close() error {
	g.listener.mu.Lock()
	g.listener.all = g.listener.without(g)
	g.listener.mu.Unlock()
	return g.Conn.Close()
}
