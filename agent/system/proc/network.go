package proc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// replySize is the most that the kernel sends in one reply (netlink_recvmsg in net/netlink/af_netlink.c).
	replySize = 32 << 10
	// lookupBatch is how many replies safely fit into a socket's default receive buffer.
	lookupBatch = 32
)

var replyBuffers = sync.Pool{New: func() any { return new([replySize]byte) }}

// Network queries the TCP sockets of a network namespace with sock_diag. Close it soon, because it keeps the
// namespace and its links alive. It is unusable after an error.
type Network struct {
	// Statistics requests the round-trip time and the segment counts of each socket.
	Statistics bool

	fd      int
	replies *[replySize]byte
}

// OpenNetwork opens the network namespace of a process.
func OpenNetwork(root string, pid int) (*Network, error) {
	const kind = unix.SOCK_RAW | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	n := &Network{}
	err := InNetwork(root, pid, func() (err error) {
		n.fd, err = unix.Socket(unix.AF_NETLINK, kind, unix.NETLINK_INET_DIAG)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("open network namespace of process %d: %w", pid, err)
	}
	n.replies = replyBuffers.Get().(*[replySize]byte)
	return n, nil
}

// InNetwork calls f in the network namespace of a process. Any but the caller's own needs CAP_SYS_ADMIN.
func InNetwork(root string, pid int, f func() error) error {
	target, err := unix.Open(pathOf(root, pid, "ns/net"), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(target)
	OnBorrowedThread(func() (restored bool) {
		restored, err = visitNetwork(target, f)
		return restored
	})
	return err
}

func visitNetwork(target int, f func() error) (restored bool, err error) {
	home, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return true, err
	}
	defer unix.Close(home)
	var here, there unix.Stat_t
	if unix.Fstat(home, &here) == nil && unix.Fstat(target, &there) == nil && here.Ino == there.Ino {
		return true, f()
	}

	if err := unix.Setns(target, unix.CLONE_NEWNET); err != nil {
		return true, err
	}

	err = f()
	return unix.Setns(home, unix.CLONE_NEWNET) == nil, err
}

// Close releases the namespace.
func (n *Network) Close() {
	unix.Close(n.fd)
	replyBuffers.Put(n.replies)
}

// Dump visits the sockets with a local port, or with any if port is 0. Unless only listeners are wanted, the kernel
// walks the connections of all namespaces, which takes about 10 ms on a large node.
func (n *Network) Dump(states States, port uint16, visit func(Socket)) error {
	request := n.appendRequest(nil, unix.NLM_F_DUMP, states, Ends{localPort: port})
	_, err := unix.Write(n.fd, request)
	for done := false; err == nil && !done; {
		done, err = n.receive(states, visit)
	}
	if err != nil {
		// Without the module tcp_diag, the error is ENOENT, which callers must not take for an exit.
		return fmt.Errorf("list sockets: %v", err)
	}
	return nil
}

// Lookup visits those of the connections that are established, at a cost that is independent of all others. It misses
// sockets that are bound to a device.
func (n *Network) Lookup(connections []Ends, visit func(Socket)) error {
	var requests []byte
	for batch := range slices.Chunk(connections, lookupBatch) {
		requests = requests[:0]
		for _, ends := range batch {
			requests = n.appendRequest(requests, 0, Established, ends)
		}
		if _, err := unix.Write(n.fd, requests); err != nil {
			return fmt.Errorf("look up sockets: %w", err)
		}

		for range batch {
			if _, err := n.receive(Established, visit); err != nil && !errors.Is(err, unix.ENOENT) {
				return fmt.Errorf("look up a socket: %w", err)
			}
		}
	}
	return nil
}

// receive reads one datagram. The kernel has queued it during the previous call, so there is no need to wait.
func (n *Network) receive(states States, visit func(Socket)) (done bool, err error) {
	size, err := unix.Read(n.fd, n.replies[:])
	if err != nil {
		return false, err
	}

	messages, err := syscall.ParseNetlinkMessage(n.replies[:size])
	for _, m := range messages {
		if m.Header.Type == unix.NLMSG_DONE || m.Header.Type == unix.NLMSG_ERROR {
			return true, errorIn(m.Data)
		}
		s, err := parseMessage(m.Data)
		if err != nil {
			return false, err
		}
		if s.State&states != 0 {
			visit(s)
		}
	}
	return false, err
}

func errorIn(message []byte) error {
	if len(message) < unix.SizeofInt || binary.NativeEndian.Uint32(message) == 0 {
		return nil
	}
	return unix.Errno(-binary.NativeEndian.Uint32(message))
}
