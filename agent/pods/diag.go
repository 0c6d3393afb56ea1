package pods

import (
	"encoding/binary"
	"fmt"
	"os"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/osthread"
)

// From include/uapi/linux/inet_diag.h and include/net/tcp_states.h.
const (
	diagRequestSize = 56 // struct inet_diag_req_v2
	diagMessageSize = 72 // struct inet_diag_msg
	diagPortAt      = 4  // offset in inet_diag_msg; the port is in network byte order
	diagInodeAt     = 68
	listening       = 10 // TCP_LISTEN
)

// diagListeners calls visit for every listening TCP socket in the network namespace at the given path. It
// uses sock_diag, for which the kernel scans only listeners. Reading /proc/net/tcp also scans all
// connections of the host, which takes tens of milliseconds per namespace.
func diagListeners(namespace string, visit func(inode uint64, port uint16)) error {
	ns, err := os.Open(namespace)
	if err != nil {
		return fmt.Errorf("open network namespace: %w", err)
	}
	defer ns.Close()
	ask := func() error {
		for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
			if err := dumpListeners(family, visit); err != nil {
				return fmt.Errorf("list listening sockets: %w", err)
			}
		}
		return nil
	}
	if own, err := os.Stat("/proc/thread-self/ns/net"); err == nil {
		if other, err := ns.Stat(); err == nil && os.SameFile(own, other) {
			return ask()
		}
	}
	osthread.Discard(func() {
		if err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err == nil {
			err = ask()
		}
	})
	return err
}

// dumpListeners lists the listeners in the calling thread's network namespace.
func dumpListeners(family uint8, visit func(inode uint64, port uint16)) error {
	req := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
	b := make([]byte, diagRequestSize)
	b[0], b[1] = family, unix.IPPROTO_TCP
	binary.NativeEndian.PutUint32(b[4:], 1<<listening)
	req.AddRawData(b)
	messages, err := req.Execute(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	if err != nil {
		return err
	}
	for _, m := range messages {
		if len(m) < diagMessageSize {
			return fmt.Errorf("socket message of %d bytes is too short", len(m))
		}
		if inode := binary.NativeEndian.Uint32(m[diagInodeAt:]); inode != 0 {
			visit(uint64(inode), binary.BigEndian.Uint16(m[diagPortAt:]))
		}
	}
	return nil
}
