package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// engine describes how to probe the servers of one engine.
type engine struct {
	// greet checks that the server responds, without logging in. It is nil if the server would count
	// that as a connection error.
	greet func(conn net.Conn, t Target) error
	// login logs in over conn. If the server does not respond, it blocks until conn is closed.
	login func(conn net.Conn, t Target, l *Login) (session, error)
	// implicitTLS is true if the protocol does not negotiate TLS, so that the client must know whether to start it.
	implicitTLS bool
	// heartbeat is true if the engine supports heartbeats.
	heartbeat bool
	// multiPrimary is true if all servers accept writes, regardless of their role. They also share accounts and
	// failed-login counters.
	multiPrimary bool
}

// acceptsHeartbeat reports whether the probe may write heartbeats to a server. A primary that replicates from
// another source is excluded, because the write would make it diverge from that source.
func (e engine) acceptsHeartbeat(a *state.Active) bool {
	if e.multiPrimary {
		return e.heartbeat && (a.ReadOnly == nil || !*a.ReadOnly)
	}
	return e.heartbeat && a.Role == state.RolePrimary && a.Replicating == nil
}

// session is an authenticated connection. If the server does not respond, its methods block until the
// connection is closed.
type session interface {
	Read() (reading, error)
	// Write writes the heartbeat row of the instance id.
	Write(id string) error
	// Close logs out.
	Close()
}

// reading is the result of one read probe.
type reading struct {
	role         string
	readOnly     *bool
	lag          *time.Duration
	lagBytes     *int64
	replicating  *bool
	multiPrimary bool
	heartbeatAge *time.Duration
	replication  state.Replication
	// copy is set if the role and the lag do not determine state.Active.Copy.
	copy   string
	votes  *bool
	voters int
	// partial is the error that prevented a complete result. note tells the user how to fix that, or why
	// the server is not replicating.
	partial *Failure
	note    string
}

// engines returns the engines that can be probed. The dialects of engines that are not certified
// follow the vendors' documentation and have not been tested against real servers.
func engines() map[state.Engine]engine {
	byWire := map[state.Wire]engine{
		state.WirePostgreSQL: {greet: greetPostgres, login: loginPostgres},
		state.WireMySQL:      {login: loginMySQL},
		state.WireRedis:      {greet: greetRedis, login: loginRedis, implicitTLS: true},
		state.WireMongoDB:    {greet: greetMongoDB, login: loginMongoDB, implicitTLS: true},
	}
	all := map[state.Engine]engine{}
	for _, f := range state.Engines() {
		e := byWire[f.Wire]
		traits := f.Engine.Traits()
		switch traits.Dialect {
		case "":
			continue
		case state.OpenGauss:
			e.login = loginOpenGauss
		case state.TiDB:
			e.login = loginTiDB
		case state.OceanBase:
			e.login = loginOceanBase
		}

		e.heartbeat = traits.Heartbeat
		e.multiPrimary = traits.MultiPrimary
		all[f.Engine] = e
	}
	return all
}

// Failure reasons. They are used as metric label values.
const (
	// ReasonTimeout means that the request timed out in the client or the server.
	ReasonTimeout = "timeout"
	// ReasonGone means that the server is not listening or the connection was closed.
	ReasonGone = "gone"
	// ReasonAuth means that the server rejected the login.
	ReasonAuth = "auth"
	// ReasonSecret means that the secret is missing or unusable, or that a socket login is not possible.
	ReasonSecret = "secret"
	// ReasonDenied means that the account lacks a privilege.
	ReasonDenied = "denied"
	// ReasonSchema means that the heartbeat table is missing or has a different definition.
	ReasonSchema = "schema"
	// ReasonStarting means that the server is starting, recovering or shutting down.
	ReasonStarting = "starting"
	// ReasonBusy means that the server accepts no more connections.
	ReasonBusy = "busy"
	// ReasonTLS means that TLS is unavailable or the CA did not sign the server's certificate.
	ReasonTLS = "tls"
	// ReasonReadOnly means that the server rejects writes.
	ReasonReadOnly = "read_only"
	// ReasonProtocol means that the reply was malformed or too large.
	ReasonProtocol = "protocol"
	// ReasonEngine means that the engine cannot be probed.
	ReasonEngine = "engine"
	// ReasonError is any other error of the server.
	ReasonError = "error"
)

// Failure describes why a probe failed.
type Failure struct {
	Reason string
	// Detail is a message from the agent. It may include the server's error code, but not its text.
	Detail string
	// Answered is true if the server returned the error and the connection is still usable.
	Answered bool
	// Locked is true if the server has locked the account after failed logins.
	Locked bool
	// ByRule is set if the server rejected the login before it asked for a password.
	ByRule bool
	// outage is set for a ReasonError with which the server says that it cannot serve anyone.
	outage bool
	// ownLimit is set for a ReasonBusy that concerns only the probe's account or host.
	ownLimit bool
}

func (f *Failure) Error() string { return f.Reason + ": " + f.Detail }

// errReplyTooLong is returned when a reply exceeds the size limit.
var errReplyTooLong = errors.New("reply too long")

// ErrReplyTooLarge is the failure of such a request. Its connection cannot be used again.
var ErrReplyTooLarge = &Failure{Reason: ReasonProtocol, Detail: fmt.Sprintf("the reply exceeds %d bytes", maxReply)}

// transportFailure classifies a connection-level error.
func transportFailure(err error) *Failure {
	var timedOut net.Error
	switch {
	case errors.Is(err, errNeedsClient):
		return errNeedsClient
	case errors.Is(err, errReplyTooLong):
		return ErrReplyTooLarge
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &timedOut) && timedOut.Timeout():
		return &Failure{Reason: ReasonTimeout, Detail: "no response within 2s"}
	case errors.Is(err, syscall.ECONNREFUSED):
		return &Failure{Reason: ReasonGone, Detail: "connection refused"}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE),
		errors.Is(err, net.ErrClosed), errors.Is(err, syscall.ENOTCONN):
		return &Failure{Reason: ReasonGone, Detail: "the connection ended"}
	case errors.Is(err, os.ErrNotExist), errors.Is(err, syscall.ESRCH):
		return &Failure{Reason: ReasonGone, Detail: "the server process has exited"}
	}

	var op *net.OpError
	if errors.As(err, &op) && (op.Op == "remote error" || op.Op == "local error") { // how crypto/tls reports an alert
		return &Failure{Reason: ReasonTLS, Detail: "the server and the probe cannot agree on a TLS connection"}
	}
	if op != nil {
		return &Failure{Reason: ReasonGone, Detail: "connection failed"}
	}
	return &Failure{Reason: ReasonProtocol, Detail: "the server's reply violates the protocol"}
}

// call is one request in flight.
type call struct {
	kind string
	done chan struct{}
	// optional is true for a query of inspect.go.
	optional bool
	// out and took are valid after done is closed.
	out  outcome
	took time.Duration
}

type outcome struct {
	reading reading
	session session
	err     error
}

// start runs f in a new goroutine. If the driver panics on a reply, the call fails with ReasonProtocol.
func start(kind string, f func() outcome) *call {
	c := &call{kind: kind, done: make(chan struct{})}
	began := time.Now()
	go func() {
		defer close(c.done)
		defer func() {
			c.took = time.Since(began)
			if r := recover(); r != nil {
				c.out = outcome{err: &Failure{Reason: ReasonProtocol, Detail: "the driver failed on the server's reply"}}
			}
		}()
		c.out = f()
	}()
	return c
}

// maxReply is the maximum size of one reply, in bytes.
const maxReply = 1 << 20

// limitedConn is a connection that limits how many bytes can be read.
type limitedConn struct {
	net.Conn
	left atomic.Int64
	// onWrite, if set, sees each request before it is sent.
	onWrite func([]byte)
}

func newLimitedConn(c net.Conn) *limitedConn {
	g := &limitedConn{Conn: c}
	g.allow(maxReply)
	return g
}

// allow lets the server send n bytes from now on.
func (g *limitedConn) allow(n int64) { g.left.Store(n) }

// Read implements net.Conn.
func (g *limitedConn) Read(b []byte) (int, error) {
	left := g.left.Load()
	if left <= 0 {
		return 0, errReplyTooLong
	}
	n, err := g.Conn.Read(b[:min(int64(len(b)), left)])
	g.left.Add(-int64(n))
	return n, err
}

// logout runs the logout function f with a short deadline.
func (g *limitedConn) logout(f func()) {
	defer func() { _ = recover() }() // the connection is closed next in any case
	if g.SetDeadline(time.Now().Add(200*time.Millisecond)) == nil {
		f()
	}
}

// unixSocket reports whether c is a unix socket connection.
func unixSocket(c net.Conn) bool {
	a := c.RemoteAddr()
	return a != nil && a.Network() == "unix"
}
