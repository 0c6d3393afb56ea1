package activeprobe

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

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
	addrs, err := listenAddresses(dir, t.Ports)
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
	addrs, err := listenAddresses(filepath.Join(procRoot, strconv.Itoa(pid)), ports)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return addrs[0], nil
}

// listenAddresses returns the addresses for the lowest of the given ports.
// It prefers loopback, because MySQL never blocks that host. Other processes in the network
// namespace may listen on the same port at another address, so only the server's own sockets count. A
// second address, if any, is the fallback for when IPv6 is disabled.
func listenAddresses(proc string, ports []uint16) ([]netip.AddrPort, error) {
	if len(ports) == 0 {
		return nil, &Failure{Reason: ReasonGone, Detail: "the server listens on no TCP port and its unix socket cannot be used"}
	}
	port := slices.Min(ports)
	own, err := socketsOf(filepath.Join(proc, "fd"))
	if err != nil {
		return nil, fmt.Errorf("read descriptors: %w", err)
	}
	var found []netip.Addr
	var any6 bool
	others := map[netip.Addr]bool{}
	for _, name := range []string{"net/tcp", "net/tcp6"} {
		f, err := os.Open(filepath.Join(proc, name))
		if errors.Is(err, os.ErrNotExist) && name == "net/tcp6" {
			continue // IPv6 is off
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		all, err := parseListeners(f, port)
		f.Close()
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		for _, l := range all {
			if own[l.inode] {
				found, any6 = append(found, l.dialAddress()), any6 || l.addr == netip.IPv6Unspecified()
			} else {
				others[l.addr] = true
			}
		}
	}
	// The kernel prefers a listener on the exact address to a wildcard listener.
	found = slices.DeleteFunc(found, func(a netip.Addr) bool { return others[a] })
	if len(found) == 0 {
		return nil, &Failure{Reason: ReasonGone, Detail: fmt.Sprintf("the server no longer listens on port %d, or another process receives its connections", port)}
	}
	if i := slices.IndexFunc(found, netip.Addr.IsLoopback); i > 0 {
		found[0] = found[i]
	}
	sure, local := netip.AddrPortFrom(found[0], port), netip.AddrFrom4([4]byte{127, 0, 0, 1})
	// An IPv6 wildcard listener may also accept IPv4, but /proc does not show whether it does. IPv4 is
	// only the fallback, because another process could start listening there and receive the password.
	if any6 && found[0].Is6() && !others[local] && !others[netip.AddrFrom16(local.As16())] && !others[netip.IPv4Unspecified()] {
		return []netip.AddrPort{sure, netip.AddrPortFrom(local, port)}, nil
	}
	return []netip.AddrPort{sure}, nil
}

// listener is a listening socket.
type listener struct {
	addr  netip.Addr
	inode uint64
}

// dialAddress returns the address to dial. It maps a wildcard address to loopback.
func (l listener) dialAddress() netip.Addr {
	switch l.addr {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return l.addr
}

// parseListeners parses /proc/net/tcp or tcp6 and returns the listeners on a port. The kernel lists listening
// sockets first (tcp_get_idx in net/ipv4/tcp_ipv4.c).
func parseListeners(r io.Reader, port uint16) ([]listener, error) {
	var out []listener
	lines := bufio.NewScanner(r)
	for first := true; lines.Scan(); first = false {
		f := strings.Fields(lines.Text())
		if first || len(f) == 0 {
			continue
		}
		if len(f) < 4 || f[3] != "0A" { // TCP_LISTEN
			return out, nil
		}
		host, p, ok := strings.Cut(f[1], ":")
		n, err := strconv.ParseUint(p, 16, 16)
		if !ok || err != nil || uint16(n) != port || len(f) < 10 {
			continue
		}
		// get_tcp4_sock prints the inode after the queues, timers, UID and timeouts.
		inode, err := strconv.ParseUint(f[9], 10, 64)
		if a, ok := kernelAddr(host); ok && err == nil {
			out = append(out, listener{a, inode})
		}
	}
	return out, lines.Err()
}

// kernelAddr reads an address as the kernel prints it: 32-bit words in the byte
// order of the machine.
func kernelAddr(s string) (netip.Addr, bool) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != 4 && len(b) != 16 {
		return netip.Addr{}, false
	}
	for i := 0; i < len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	return netip.AddrFromSlice(b)
}
