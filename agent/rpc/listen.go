package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/system/transport"
)

// Limits and intervals of the TLS listener. They apply to any client that can reach the port.
const (
	// retryListen is the retry interval for loading the certificate and binding the port.
	retryListen = 3 * time.Second
	// MaxConnections limits authenticated and unauthenticated connections separately. Only one
	// controller is active at a time.
	MaxConnections = 64
	MaxStreams     = 32
	// MaxMessage is large enough for a Policy with more pods than a node can run.
	MaxMessage = 4 << 20
	// maxAge is the maximum lifetime of a connection. Reconnecting verifies the controller's certificate
	// again, which limits the use of an expired or untrusted certificate.
	maxAge = time.Hour
	// logEvery is the minimum interval between log messages about rejected peers.
	logEvery = 10 * time.Second
)

// ServeTLS serves controllers over mutual TLS 1.3 on Config.Listen until ctx ends. If Config.Listen is
// empty, it only waits for ctx. There is no plaintext mode. If the certificates are missing or the port
// is in use, it logs that and retries, because databases and the Unix socket do not depend on this
// listener.
func (s *Server) ServeTLS(ctx context.Context) error {
	cfg := s.Agent.Config
	if cfg.Listen == "" {
		<-ctx.Done()
		return nil
	}

	certs := newCertificates(cfg.TLSDir, cfg.ControllerName, s.log)
	s.Agent.Certificates.Store(certs)
	if !certs.await(ctx.Done(), retryListen) {
		return nil
	}

	l, err := s.listen(ctx, cfg.Listen)
	if err != nil {
		return nil // ctx ended
	}

	s.log.Info("listening for controllers", "component", "tls", "address", l.Addr().String(), "controller", cfg.ControllerName)
	return s.serveTLS(ctx, l, certs)
}

// listen retries until the port is free. It fails only when ctx ends.
func (s *Server) listen(ctx context.Context, address string) (net.Listener, error) {
	t := time.NewTicker(retryListen)
	defer t.Stop()
	for lastErr := ""; ; {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err == nil {
			return l, nil
		}
		if err.Error() != lastErr && ctx.Err() == nil {
			lastErr = err.Error()
			s.log.Error("cannot listen for controllers; choose another --listen address, or stop the process that uses the port",
				"component", "tls", "err", err)
		}

		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-t.C:
		}
	}
}

// serveTLS serves on l until ctx ends, and closes it.
func (s *Server) serveTLS(ctx context.Context, l net.Listener, certs *Certificates) error {
	config := &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return certs.current()
		},
	}
	creds := &handshakeLogger{TransportCredentials: credentials.NewTLS(config), log: s.log}
	g := grpc.NewServer(
		grpc.Creds(creds),
		grpc.ChainUnaryInterceptor(s.recoverUnary, admit, s.slots.await), grpc.ChainStreamInterceptor(s.recoverStream, admitStream),
		grpc.WaitForHandlers(true),
		grpc.ConnectionTimeout(10*time.Second),
		grpc.MaxConcurrentStreams(MaxStreams), grpc.MaxRecvMsgSize(MaxMessage), grpc.MaxHeaderListSize(16<<10),
		// Disable the HPACK dynamic table. Each request has a different grpc-timeout header, and the
		// controller would cache the last 80 per agent: 9 MiB for 1,000 agents.
		grpc.HeaderTableSize(0),
		// A Watch stream can be idle for an hour, so both sides use pings to detect a dead peer.
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time: 30 * time.Second, Timeout: 10 * time.Second, MaxConnectionAge: maxAge, MaxConnectionAgeGrace: time.Minute,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
	)
	agentpb.RegisterAgentServer(g, ControllerServer{s})
	agentpb.RegisterShardsServer(g, shardsServer{agent: s.Agent})
	s.registerQueries(g)
	stop := context.AfterFunc(ctx, g.Stop)
	defer stop()
	if err := g.Serve(transport.NewLimitedListener(l, MaxConnections)); err != nil && ctx.Err() == nil {
		return fmt.Errorf("serve controllers: %w", err)
	}
	return nil
}

// ControllerServer is the gRPC service for controllers. It requires the current leader's epoch for every change,
// and removes statement text from status replies.
type ControllerServer struct{ *Server }

// Status implements agentpb.AgentServer.
func (s ControllerServer) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return s.status(brief)
}

// Watch implements agentpb.AgentServer.
func (s ControllerServer) Watch(r *agentpb.WatchRequest, stream grpc.ServerStreamingServer[agentpb.StatusReply]) error {
	return s.Server.Watch(&agentpb.WatchRequest{Interval: r.GetInterval(), Brief: true}, stream)
}

// Apply implements agentpb.AgentServer.
func (s ControllerServer) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	leave, err := s.Agent.Fence.enter(ctx, r.GetEpoch(), kindOf(r))
	if err != nil {
		return nil, StatusOf(err)
	}
	defer leave()
	return s.Server.Apply(ctx, r)
}

// handshakeLogger wraps credentials.TransportCredentials to log failed handshakes.
type handshakeLogger struct {
	credentials.TransportCredentials
	log *slog.Logger

	mu sync.Mutex
	// next is the earliest time of the next log message. Peers with and without a certificate are
	// rate-limited separately, so that port scans cannot hide a rejected controller.
	next       [2]time.Time
	suppressed [2]int
}

// ServerHandshake implements credentials.TransportCredentials.
func (d *handshakeLogger) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := d.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		d.logRejection(raw.RemoteAddr(), err)
	} else if g, ok := raw.(*transport.Guest); ok {
		g.Known()
	}
	return conn, info, err
}

// logRejection logs a failed handshake, subject to the rate limit.
func (d *handshakeLogger) logRejection(from net.Addr, err error) {
	who := peerOf(err)
	i := 0
	if who == "" {
		i = 1
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if now.Before(d.next[i]) {
		d.suppressed[i]++
		return
	}

	d.next[i] = now.Add(logEvery)
	d.log.Warn("TLS peer rejected", "component", "tls", "from", from.String(), "certificate", who, "err", err, "unlogged", d.suppressed[i])
	d.suppressed[i] = 0
}

// peerOf describes the peer certificate that caused err, or returns "" if there is none.
func peerOf(err error) string {
	var leaf *x509.Certificate
	var wrong *peerNameError
	var unverified *tls.CertificateVerificationError
	switch {
	case errors.As(err, &wrong):
		leaf = wrong.leaf
	case errors.As(err, &unverified) && len(unverified.UnverifiedCertificates) > 0:
		leaf = unverified.UnverifiedCertificates[0]
	default:
		return ""
	}
	return describe(leaf)
}
