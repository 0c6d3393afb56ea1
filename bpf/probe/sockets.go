package probe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/netip"
	"os"

	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// isSocket reports whether a descriptor is still a socket, with the given inode number unless that is 0. An
// unreadable descriptor counts as one.
func isSocket(p kernel.ProcFS, pid, fd int, inode uint64) bool {
	found, err := proc.SocketAt(p.Root, pid, fd)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return found != 0 && (inode == 0 || inode == found)
}

// socketAt returns the socket inode number for a connection key of process and descriptor, or 0.
func socketAt(p kernel.ProcFS, connection uint64) uint64 {
	inode, _ := proc.SocketAt(p.Root, int(connection>>32), int(uint32(connection)))
	return inode
}

// socketTable has the local ends of sockets, by inode. Other sockets are ignored.
type socketTable map[uint64]localEnd

// localEnd is a socket's own address: a TCP port, or for a Unix socket whether
// it has a name. An accepted Unix socket has its listener's.
type localEnd struct {
	port    uint16
	named   bool
	listens bool
	// peer is the other end of a TCP connection.
	peer    netip.AddrPort
	pathEnd uint64
}

// pathEnd returns the last eight bytes of a socket's path as the kernel compares them, or 0 for a shorter path.
func pathEnd(path string) uint64 {
	if len(path) < 8 {
		return 0
	}
	return binary.LittleEndian.Uint64([]byte(path[len(path)-8:]))
}

// role returns what a socket is to a server of these ports: connListener, connServer
// for what was accepted, or connIgnored.
func (e localEnd) role(ports map[uint16]bool) uint32 {
	switch {
	case !e.named && !ports[e.port]:
		return connIgnored
	case e.listens:
		return connListener
	default:
		return connServer
	}
}

// socketTables caches the tables by network namespace, because many processes share one.
type socketTables struct {
	proc kernel.ProcFS
	byNS map[string]socketTable
}

func newSocketTables(proc kernel.ProcFS) *socketTables {
	return &socketTables{proc: proc, byNS: map[string]socketTable{}}
}

// roles returns the open socket descriptors of a process with the role of each. On
// the server side are those whose own end is one of ports, or a named Unix socket
// whose pathEnd is not other. A process that has gone has none.
func (t *socketTables) roles(pid int, ports map[uint16]bool, other uint64) (map[int]uint32, error) {
	fds, err := socketsOf(t.proc, pid)
	if errors.Is(err, fs.ErrNotExist) || len(fds) == 0 && err == nil {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list sockets of process %d: %w", pid, err)
	}

	table, err := t.table(pid)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read socket tables of process %d: %w", pid, err)
	}

	roles := make(map[int]uint32, len(fds))
	for fd, inode := range fds {
		roles[fd] = connIgnored
		if end, ok := table[inode]; ok && (other == 0 || end.pathEnd != other) {
			roles[fd] = end.role(ports)
		}
	}
	return roles, nil
}

// socketsOf returns the inodes of a process's sockets by descriptor.
func socketsOf(p kernel.ProcFS, pid int) (map[int]uint64, error) {
	fds := map[int]uint64{}
	_, _, err := proc.Descriptors(p.Root, pid, math.MaxInt, func(fd int, link string) bool {
		if inode := proc.SocketInode(link); inode != 0 {
			fds[fd] = inode
		}
		return true
	})
	return fds, err
}

// table reads the tables of a process's network namespace.
func (t *socketTables) table(pid int) (socketTable, error) {
	ns, err := os.Readlink(t.proc.Path(pid, "ns", "net"))
	if err != nil {
		return nil, err
	}
	if table, ok := t.byNS[ns]; ok {
		return table, nil
	}
	sockets, err := proc.Sockets(t.proc.Root, pid, proc.AnyState)
	if err != nil {
		return nil, err
	}
	table := make(socketTable, len(sockets))
	for _, s := range sockets {
		if s.Inode != 0 {
			table[s.Inode] = localEnd{port: s.Local.Port(), listens: s.State == proc.Listening, peer: s.Remote}
		}
	}

	local, err := proc.UnixSockets(t.proc.Root, pid)
	if err != nil {
		return nil, err
	}
	for _, s := range local {
		table[s.Inode] = localEnd{named: s.Path != "", listens: s.Listening, pathEnd: pathEnd(s.Path)}
	}

	t.byNS[ns] = table
	return table, nil
}
