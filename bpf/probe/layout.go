package probe

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"
)

// layoutTimeout bounds the connections of measureLayout.
const layoutTimeout = 5 * time.Second

// socketSample is a loopback connection whose counters are known, and the kernel's memory of its server side.
type socketSample struct {
	// received and sent are unlike the buffer sizes and windows that a socket also stores.
	received, sent int
	reset          bool
	memory         queryOutcomeSocketCopy
}

// measureLayout finds the members of the kernel's sockets by their values in two connections, because Linux 4.19 has
// no BTF. on_copy must be attached.
func measureLayout(copies *ebpf.Map) (layout queryOutcomeSocketLayout, err error) {
	closed := &socketSample{received: 1237, sent: 2741}
	reset := &socketSample{received: 3559, sent: 953, reset: true}
	var namespace unix.Stat_t
	if err := errors.Join(unix.Stat("/proc/self/ns/net", &namespace), closed.take(copies), reset.take(copies)); err != nil {
		return layout, fmt.Errorf("sample a socket: %w", err)
	}
	return findLayout(closed, reset, uint32(namespace.Ino))
}

func findLayout(closed, reset *socketSample, namespace uint32) (layout queryOutcomeSocketLayout, err error) {
	const fin = 1 // it counts as a byte in bytes_received and bytes_acked, but not in bytes_sent
	a := &closed.memory
	b := &reset.memory
	for _, member := range []struct {
		name   string
		offset *uint32
		found  int
	}{
		{"ns.inum", &layout.Namespace, offsetOf(a.Net[:], b.Net[:], namespace, namespace)},
		{"sk_err", &layout.Error, offsetOf(a.Sock[:], b.Sock[:], 0, uint32(unix.ECONNRESET))},
		{"bytes_received", &layout.Received, offsetOf(a.Sock[:], b.Sock[:], uint64(closed.received+fin), uint64(reset.received))},
		{"bytes_sent", &layout.Sent, offsetOf(a.Sock[:], b.Sock[:], uint64(closed.sent), uint64(reset.sent))},
	} {
		if member.found < 0 {
			return layout, fmt.Errorf("cannot find %s in this kernel's sockets", member.name)
		}
		*member.offset = uint32(member.found)
	}
	return layout, nil
}

// offsetOf returns the first aligned offset at which a has the value x and b has y, or -1.
func offsetOf[T uint32 | uint64](a, b []byte, x, y T) int {
	for at := 0; at < len(a); at += binary.Size(x) {
		var inA, inB T
		_, errA := binary.Decode(a[at:], binary.NativeEndian, &inA)
		_, errB := binary.Decode(b[at:], binary.NativeEndian, &inB)
		if errA == nil && errB == nil && inA == x && inB == y {
			return at
		}
	}
	return -1
}

// take runs the connection, which the client ends.
func (s *socketSample) take(copies *ebpf.Map) error {
	client, server, err := loopbackPair()
	if err != nil {
		return err
	}
	defer client.Close()
	defer server.Close()
	peer := client.LocalAddr().(*net.TCPAddr).AddrPort()
	s.memory.Peer = binary.NativeEndian.Uint32(peer.Addr().Unmap().AsSlice())
	s.memory.PeerPort = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, peer.Port()))
	deadline := time.Now().Add(layoutTimeout)
	err = errors.Join(copies.Put(uint32(0), &s.memory), client.SetDeadline(deadline), server.SetDeadline(deadline),
		sendBytes(client, server, s.received), sendBytes(server, client, s.sent))
	if s.reset {
		err = errors.Join(err, client.SetLinger(0))
	}

	if err := errors.Join(err, client.Close()); err != nil {
		return err
	}
	if !s.reset { // a receive would clear sk_err
		_, _ = server.Read(make([]byte, 1)) // waits for the FIN
		server.Close()
	}

	for ; time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if err := copies.Lookup(uint32(0), &s.memory); err != nil || s.memory.Copied != 0 {
			return err
		}
	}
	return errors.New("the tracepoint inet_sock_set_state did not report a closed connection")
}

// loopbackPair returns both ends of a plain TCP connection.
func loopbackPair() (client, server *net.TCPConn, err error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	ctx, cancel := context.WithTimeout(context.Background(), layoutTimeout)
	defer cancel()
	listener, err := config.Listen(ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	dialed, err := (&net.Dialer{}).DialContext(ctx, "tcp4", listener.Addr().String())
	if err != nil {
		return nil, nil, err
	}

	accepted, err := listener.Accept()
	if err != nil {
		return nil, nil, errors.Join(err, dialed.Close())
	}
	return dialed.(*net.TCPConn), accepted.(*net.TCPConn), nil
}

func sendBytes(from, to net.Conn, n int) error {
	buffer := make([]byte, n)
	if _, err := from.Write(buffer); err != nil {
		return err
	}
	_, err := io.ReadFull(to, buffer)
	return err
}
