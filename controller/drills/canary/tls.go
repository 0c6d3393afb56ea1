package canary

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
)

// A tlsProbe reports whether a server offers TLS. It sends no credentials.
type tlsProbe func(context.Context, dialFunc, *tls.Config) (bool, error)

// withPreferredTLS calls open with the login for one address. If TLS is only preferred, it first finds out whether the
// server offers it. That happens until a login has worked there, so that a drill measures no extra connection.
func withPreferredTLS[S any](
	ctx context.Context, r *route, address string, dial dialFunc, open func(context.Context, *login, dialFunc) (S, error),
) (s S, err error) {
	if r.engine.offersTLS == nil || !r.login.tlsOptional {
		return open(ctx, r.login, dial)
	}

	stored, _ := r.offersTLS.Load(address)
	offered, known := stored.(bool)
	if !known {
		offered, err = r.engine.offersTLS(ctx, dial, r.login.tls)
		if err != nil {
			return s, err
		}
	}

	l := *r.login
	if !offered {
		l.tls = nil
	}

	s, err = open(ctx, &l, dial)
	if err == nil {
		r.offersTLS.Store(address, offered)
	}
	return s, err
}

// firstReplyByte sends a request, and reads the start of the reply.
func firstReplyByte(ctx context.Context, conn net.Conn, request []byte) (byte, error) {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()

	if _, err := conn.Write(request); err != nil {
		return 0, err
	}

	var reply [1]byte
	_, err := io.ReadFull(conn, reply[:])
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	return reply[0], err
}

// handshake closes the connection afterwards.
func handshake(ctx context.Context, conn net.Conn, config *tls.Config) error {
	client := tls.Client(conn, config)
	defer client.Close()
	return client.HandshakeContext(ctx)
}

// postgresSSLRequest is the message SSLRequest.
var postgresSSLRequest = []byte{0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f}

func postgresOffersTLS(ctx context.Context, dial dialFunc, config *tls.Config) (bool, error) {
	conn, err := dial(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()

	reply, err := firstReplyByte(ctx, conn, postgresSSLRequest)
	switch {
	case err != nil:
		return false, err
	case reply == 'N':
		return false, nil
	case reply != 'S':
		return false, fmt.Errorf("the server answered the request for TLS with %q", reply)
	}
	return true, handshake(ctx, conn, config) // otherwise the server logs an error
}

// redisOffersTLS tries plain text first, because a port without TLS does not answer a handshake.
func redisOffersTLS(ctx context.Context, dial dialFunc, config *tls.Config) (bool, error) {
	plain, err := dial(ctx)
	if err != nil {
		return false, err
	}
	defer plain.Close()

	reply, err := firstReplyByte(ctx, plain, []byte("*1\r\n$4\r\nPING\r\n"))
	if err == nil && (reply == '+' || reply == '-') {
		return false, nil
	}

	conn, err := dial(ctx)
	if err != nil {
		return false, err
	}
	return true, handshake(ctx, conn, config)
}

// mongoOffersTLS relies on a server without TLS to close the connection.
func mongoOffersTLS(ctx context.Context, dial dialFunc, config *tls.Config) (bool, error) {
	conn, err := dial(ctx)
	if err != nil {
		return false, err
	}

	err = handshake(ctx, conn, config)
	_, plainReply := errors.AsType[tls.RecordHeaderError](err)
	if plainReply || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return false, nil
	}
	return true, err
}
