package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// controlLink joins the agent to a network namespace, in which controllers are.
	controlLink  = "veth-control"
	controlNetns = "control"
	edge         = "10.77.9.1:9751"
	certificates = "/run/mooring-certs"
)

// controller commands the agent as the real one does: from elsewhere, under mutual TLS.
type controller struct {
	agentpb.AgentClient
	conn *grpc.ClientConn
}

// makeControl makes the link to controllers and the certificates of both sides. It returns the
// arguments of an agent that listens there.
func (d *suite) makeControl(ctx context.Context) ([]string, error) {
	if err := bed.JoinNetns(ctx, controlNetns, controlLink, 9); err != nil {
		return nil, err
	}
	out, err := exec.CommandContext(ctx, filepath.Join(d.Bin, "mooringctl"), "certs", "--out", certificates).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("make certificates: %w: %s", err, out)
	}
	return []string{"--listen", edge, "--tls-dir", filepath.Join(certificates, "agent")}, nil
}

func newController() (*controller, error) {
	dir := filepath.Join(certificates, "controller")
	cert, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	ca, cerr := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err := errors.Join(err, cerr); err != nil {
		return nil, fmt.Errorf("read the controller's certificate: %w", err)
	}

	agents := x509.NewCertPool()
	agents.AppendCertsFromPEM(ca)
	conn, err := grpc.NewClient("passthrough:///"+edge, grpc.WithContextDialer(dialFromControl),
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{
			MinVersion: tls.VersionTLS13, ServerName: "mooring-agent", RootCAs: agents, Certificates: []tls.Certificate{cert},
		})))
	if err != nil {
		return nil, fmt.Errorf("reach the agent: %w", err)
	}
	return &controller{agentpb.NewAgentClient(conn), conn}, nil
}

func (c *controller) close() { _ = c.conn.Close() } // of no use any more, whatever it says

// dialFromControl connects from the network namespace of controllers.
func dialFromControl(ctx context.Context, address string) (net.Conn, error) {
	return dialFrom(ctx, controlNetns, new(net.Dialer), address)
}

// dialFrom connects from a named network namespace. The thread is never
// unlocked, so that it ends with the goroutine and nobody else gets into that namespace.
func dialFrom(ctx context.Context, namespace string, dialer *net.Dialer, address string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		ns, oerr := os.Open(filepath.Join("/run/netns", namespace))
		if err = oerr; err != nil {
			return
		}
		defer ns.Close()
		if err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = dialer.DialContext(ctx, "tcp", address)
		}
	}()
	<-done
	return conn, err
}

// cutControl takes the link down or up again: what is sent on it is lost, and neither side is
// told.
func cutControl(ctx context.Context, state string) error {
	if out, err := exec.CommandContext(ctx, "ip", "link", "set", controlLink, state).CombinedOutput(); err != nil {
		return fmt.Errorf("take the controller's link %s: %w: %s", state, err, out)
	}
	return nil
}
