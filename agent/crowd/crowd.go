// Package crowd is a connection limiter for ports that every pod can reach.
package crowd

import (
	"cmp"
	"net"
	"slices"
	"sync"
)

// Listener limits the number of open connections, but always accepts new ones. At the limit, it closes
// the oldest connection of the address that has the most. A client that floods the port therefore loses
// its own connections, and cannot block kubelet probes or the controller.
type Listener struct {
	net.Listener
	most int

	mu sync.Mutex
	// all contains the connections, oldest first.
	all []*Guest
}

// New wraps l with a connection limit. Authenticated and unauthenticated connections are counted
// separately.
func New(l net.Listener, most int) *Listener { return &Listener{Listener: l, most: most} }

// Guest is a connection accepted by a Listener.
type Guest struct {
	net.Conn
	crowd *Listener
	from  string
	// known is true if the client has presented a certificate. Unauthenticated connections never evict
	// such a connection.
	known bool
}

// Accept implements net.Listener.
func (c *Listener) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err != nil {
		return nil, err
	}
	from, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	g := &Guest{Conn: conn, crowd: c, from: from}
	c.enter(g, false)
	return g, nil
}

// enter adds g to the authenticated or unauthenticated group, and evicts one connection if that group
// exceeds the limit.
func (c *Listener) enter(g *Guest, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g.known = known
	c.all = append(c.without(g), g)
	var like []*Guest
	has := map[string]int{}
	for _, o := range c.all {
		if o.known == known {
			like = append(like, o)
			has[o.from]++
		}
	}
	if len(like) > c.most {
		// MaxFunc returns the first of equal elements, which is the oldest connection.
		out := slices.MaxFunc(like, func(a, b *Guest) int { return cmp.Compare(has[a.from], has[b.from]) })
		c.all = c.without(out)
		_ = out.Conn.Close() // the connection's reader gets an error
	}
}

// without removes g from the connections and returns the rest. The caller holds mu.
func (c *Listener) without(g *Guest) []*Guest {
	return slices.DeleteFunc(c.all, func(o *Guest) bool { return o == g })
}

// Known marks the connection as authenticated by a client certificate.
func (g *Guest) Known() { g.crowd.enter(g, true) }

// Close implements net.Conn.
func (g *Guest) Close() error {
	g.crowd.mu.Lock()
	g.crowd.all = g.crowd.without(g)
	g.crowd.mu.Unlock()
	return g.Conn.Close()
}
