package activeprobe

import (
	"errors"
	"maps"
	"net"
	"slices"
	"time"
)

// PostgreSQL operators such as CloudNativePG put a fixed peer rule for the unix socket before the
// user's own rules. The server then rejects the probe without asking for a password. That says
// nothing about the secret, so the probe switches to TCP and does not count a failed login.

// firstByte remembers the type of the first message that a PostgreSQL server sends.
type firstByte struct {
	net.Conn
	first byte
}

// Read implements net.Conn.
func (c *firstByte) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.first == 0 {
		c.first = b[0]
	}
	return n, err
}

// rejectedByRule marks an authentication failure that came before any request for a password.
// Inside TLS, the first byte is hidden. The probe has started TLS by itself only after such a rejection.
func rejectedByRule(err error, c *firstByte, t Target) error {
	var f *Failure
	if (c.first == 'E' || t.Encrypt) && errors.As(err, &f) && f.Reason == ReasonAuth && f.Detail == "SQLSTATE 28000" {
		f.ByRule = true
		f.Detail += " (rejected by pg_hba.conf: add a rule for the account)"
	}
	return err
}

// switchesToTCP reports whether a rejected login is to be repeated over TCP, and remembers that.
// If TCP is rejected by a rule too, the next attempt starts with the unix socket again.
func (w *worker) switchesToTCP(f *Failure) bool {
	if !f.ByRule {
		return false
	}
	t := &w.target
	tcp := unixSocket(w.conn) && t.Spec.SocketUser == "" && len(t.Ports) > 0
	w.prober.refusals.setTCP(t.ID, tcp)
	return tcp
}

// usesTCP reports whether an instance's unix socket is known to reject password logins.
func (r *refusals) usesTCP(id string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.tcp[id]
	return ok
}

// setTCP saves the choice of transport, so that it survives an agent restart.
func (r *refusals) setTCP(id string, tcp bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.tcp, id)
	if tcp {
		r.tcp[id] = time.Now()
	}
	if len(r.tcp) > maxRemembered {
		older := func(a, b string) int { return r.tcp[a].Compare(r.tcp[b]) }
		delete(r.tcp, slices.MinFunc(slices.Collect(maps.Keys(r.tcp)), older))
	}
	r.persist()
}
