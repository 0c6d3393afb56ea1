package activeprobe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// Dialer returns a Dial that locates servers through /proc. It prefers the server's unix socket, unless
// the target or its engine requires TLS or TCP. Otherwise it connects over TCP in the server's network namespace. A
// SocketUser can use only the unix socket.
func Dialer(procRoot string) Dial {
	return dialer(&safefile.Files{}, procRoot)
}

func dialer(files *safefile.Files, procRoot string) Dial {
	return func(ctx context.Context, t Target) (net.Conn, error) {
		if t.Spec.SocketUser != "" {
			return dialPeer(ctx, files, procRoot, t)
		}
		if !t.usesTLS() && !t.Engine.Description().TCPOnly && (!t.TCP || len(t.Ports) == 0) {
			c, err := dialUnix(ctx, files, procRoot, t, os.Geteuid())
			if err == nil {
				return c, nil
			}
			if f := temporaryFailure(ctx, err); f != nil && t.awaitSocket {
				return nil, f
			}
		}
		return dialTCP(ctx, procRoot, t)
	}
}

// dialTCP connects to the server's listening address from inside its network namespace.
func dialTCP(ctx context.Context, procRoot string, t Target) (net.Conn, error) {
	dir := filepath.Join(procRoot, strconv.Itoa(t.PID))
	addrs, err := listenAddresses(procRoot, t.PID, t.Ports)
	if err != nil {
		return nil, err
	}

	dial := func() (conn net.Conn, err error) {
		for _, addr := range addrs {
			conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", addr.String())
			if !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENETUNREACH) {
				break
			}
		}
		return conn, err
	}
	there, err := os.Readlink(filepath.Join(dir, "ns/net"))
	if err != nil {
		return nil, fmt.Errorf("read network namespace: %w", err)
	}

	if here, err := os.Readlink(filepath.Join(procRoot, "self/ns/net")); err == nil && here == there {
		return dial()
	}

	ns, err := os.Open(filepath.Join(dir, "ns/net"))
	if err != nil {
		return nil, fmt.Errorf("open network namespace: %w", err)
	}
	defer ns.Close()
	var conn net.Conn
	proc.OnDiscardedThread(func() {
		if err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			err = fmt.Errorf("enter network namespace: %w", err)
			return
		}
		// A socket stays in the namespace it was made in.
		conn, err = dial()
	})
	return conn, err
}

// Address returns the address at which clients in the same network namespace can reach the server
// process.
func Address(procRoot string, pid int, ports []uint16) (netip.AddrPort, error) {
	addrs, err := listenAddresses(procRoot, pid, ports)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return addrs[0], nil
}

// listenAddresses returns the addresses for the lowest of the given ports.
// It prefers loopback, because MySQL never blocks that host. Other processes in the network
// namespace may listen on the same port at another address, so only the server's own sockets count. A
// second address, if any, is the fallback for when IPv6 is disabled.
func listenAddresses(procRoot string, pid int, ports []uint16) ([]netip.AddrPort, error) {
	if len(ports) == 0 {
		return nil, &Failure{Reason: ReasonGone, Detail: "the server listens on no TCP port and its unix socket cannot be used"}
	}
	port := slices.Min(ports)
	own, err := socketsOf(procRoot, pid)
	if err != nil {
		return nil, fmt.Errorf("read descriptors: %w", err)
	}

	listeners, err := proc.Sockets(procRoot, pid, proc.Listening)
	if err != nil {
		return nil, fmt.Errorf("list listening sockets: %w", err)
	}

	var found []netip.Addr
	var any6 bool
	others := map[netip.Addr]bool{}
	for _, l := range listeners {
		switch address := l.Local.Addr(); {
		case l.Local.Port() != port:
		case own[l.Inode]:
			found = append(found, dialAddress(address))
			any6 = any6 || address == netip.IPv6Unspecified()
		default:
			others[address] = true
		}
	}

	// The kernel prefers a listener on the exact address to a wildcard listener.
	found = slices.DeleteFunc(found, func(a netip.Addr) bool { return others[a] })
	if len(found) == 0 {
		return nil, &Failure{
			Reason: ReasonGone,
			Detail: fmt.Sprintf("the server no longer listens on port %d, or another process receives its connections", port),
		}
	}
	if i := slices.IndexFunc(found, netip.Addr.IsLoopback); i > 0 {
		found[0] = found[i]
	}
	sure := netip.AddrPortFrom(found[0], port)
	local := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	// An IPv6 wildcard listener may also accept IPv4, but /proc does not show whether it does. IPv4 is
	// only the fallback, because another process could start listening there and receive the password.
	if any6 && found[0].Is6() && !others[local] && !others[netip.IPv4Unspecified()] {
		return []netip.AddrPort{sure, netip.AddrPortFrom(local, port)}, nil
	}
	return []netip.AddrPort{sure}, nil
}

// dialAddress returns the address to dial. It maps a wildcard address to loopback.
func dialAddress(listening netip.Addr) netip.Addr {
	switch listening {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return listening
}
