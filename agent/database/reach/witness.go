// Package reach tests whether a server on another node responds. It never logs in.
//
// Any reply counts, and so does a closed connection: that is how a port that requires TLS or a PROXY protocol header
// answers. Only a running process does either, whereas the kernel accepts connections even for a frozen one.
package reach

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	connectTimeout = 2 * time.Second
	replyTimeout   = 3 * time.Second
	// maxHandshakes is the limit for one run of a MySQL server, which blocks a host after max_connect_errors (100)
	// handshakes without a login. Clients can share this node's address.
	maxHandshakes = 24
	// maxServers limits the memory for those counts.
	maxServers = 1 << 14
	// proxyHeader names no client. Some MySQL servers send no greeting until they have a header.
	proxyHeader = "PROXY UNKNOWN\r\n"
)

// requests has a message that needs no login for each protocol in which the client starts.
var requests = map[state.Wire]string{
	state.WirePostgreSQL: "\x00\x00\x00\x08\x04\xd2\x16\x2f", // SSLRequest
	state.WireRedis:      "*1\r\n$4\r\nPING\r\n",
	// Every release accepts isMaster as an OP_QUERY.
	state.WireMongoDB: "\x3a\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\xd4\x07\x00\x00" +
		"\x00\x00\x00\x00admin.$cmd\x00\x00\x00\x00\x00\xff\xff\xff\xff" +
		"\x13\x00\x00\x00\x10isMaster\x00\x01\x00\x00\x00\x00",
}

// Witness is safe for concurrent use. The zero value is ready.
type Witness struct {
	mu         sync.Mutex
	handshakes map[string]int
}

// Test returns one of the outcomes in agentpb, and the error if there is no connection. server identifies one run of
// the server. With an unknown protocol, it tests only the port.
func (w *Witness) Test(ctx context.Context, to netip.AddrPort, wire state.Wire, server string) (string, error) {
	outcome, err := testPort(ctx, to)
	waits := err == nil && (requests[wire] != "" || wire == state.WireMySQL && w.allowHandshake(to.String()+" "+server))
	if !waits {
		return outcome, err
	}

	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", to.String())
	if err != nil {
		return failure(err)
	}
	defer conn.Close()
	if wire != state.WireMySQL && replies(conn, requests[wire], replyTimeout) {
		return agentpb.ReachAnswered, nil
	}
	if wire == state.WireMySQL && (replies(conn, "", replyTimeout/2) || replies(conn, proxyHeader, replyTimeout/2)) {
		return agentpb.ReachAnswered, nil
	}

	reset(conn)
	return agentpb.ReachSilent, nil
}

// testPort resets the connection in place of the last ACK of the TCP handshake, so the server never sees it. On a
// client, TCP_DEFER_ACCEPT delays that ACK (tcp_rcv_synsent_state_process in net/ipv4/tcp_input.c).
func testPort(ctx context.Context, to netip.AddrPort) (string, error) {
	dialer := net.Dialer{Timeout: connectTimeout, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			// A failure must not look like a dead server.
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_DEFER_ACCEPT, 1)
		})
	}}
	conn, err := dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return failure(err)
	}

	reset(conn)
	return agentpb.ReachOpen, nil
}

// reset closes a connection so that a server that accepts it later finds no peer to count an error for.
func reset(conn net.Conn) {
	_ = conn.(*net.TCPConn).SetLinger(0) // both fail only if the connection is closed
	_ = conn.Close()
}

func failure(err error) (string, error) {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return agentpb.ReachRefused, err
	}
	return agentpb.ReachUnreachable, err
}

// replies sends a request, and reports whether the server reacts in any way.
func replies(conn net.Conn, request string, timeout time.Duration) bool {
	_ = conn.SetDeadline(time.Now().Add(timeout)) // Read reports a broken connection
	_, _ = conn.Write([]byte(request))
	var reply [4096]byte // unread data would make Close send a reset, which servers log
	_, err := conn.Read(reply[:])
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func (w *Witness) allowHandshake(server string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handshakes == nil || len(w.handshakes) >= maxServers {
		w.handshakes = map[string]int{}
	}
	w.handshakes[server]++
	return w.handshakes[server] <= maxHandshakes
}
