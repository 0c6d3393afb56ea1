package probe

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Activity is the state of a connection that is not known to be idle.
type Activity struct {
	// Connection and Client are as in Record. Connection is 0 if Silent is true.
	Connection uint64
	Client     netip.AddrPort
	// PID is the process or thread that serves the connection, or 0.
	PID int
	// Silent is true if the client has sent nothing since its server is watched. Unreadable is true if its last
	// request was encrypted or compressed. In both cases, a transaction may be open.
	Silent, Unreadable bool
	Running            bool
	// Age is that of the running request, or else the time since the last reply.
	Age time.Duration
	// Transaction identifies the connection's open transaction, or is 0.
	Transaction    uint64
	TransactionAge time.Duration
	// Hash and Operation describe the running request, or else the last one.
	Hash      uint64
	Operation string
}

// silentSocket is a connection that was open before its server was watched.
type silentSocket struct {
	descriptor
	inode   uint64
	client  netip.AddrPort
	checked time.Duration
}

// silentCheck is the interval between checks that a silent socket is still open. It grows with their number.
const silentCheck = 5 * time.Second

// SeesClients reports whether the probe knows client addresses. If so, a connection without one is a Unix socket.
func (pr *programs) SeesClients() bool { return !pr.syscalls }

func (sa *sampler) activityOf(key uint64, c *queryCoreConnection, now time.Duration, running bool) Activity {
	a := Activity{
		Connection: key, Client: addrPort(c.Family, c.Address, c.Port), PID: int(c.Mark.Thread),
		Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation),
		Age: max(0, now-time.Duration(max(c.Sent, c.Started))),
	}
	if sa.syscalls {
		a.PID = int(key >> 32)
	}
	if a.Running = running; running {
		a.Age = max(0, now-time.Duration(c.Started))
	}
	if a.Unreadable = isUnreadable(c); inTransaction(c) && !a.Unreadable {
		a.Transaction, a.TransactionAge = c.Transaction, max(1, now-time.Duration(c.Transaction))
	}
	return a
}

// socketName returns a connection's inode number, or its key in system call mode.
func (pr *programs) socketName(key uint64, c *queryCoreConnection) uint64 {
	switch {
	case pr.syscalls:
		return key
	case pr.mode == ModeFentry:
		return uint64(uint32(c.Cookie)) // see inode_cookie
	}
	return c.Socket
}

// findSilentSockets lists the connections of each new server, because the programs see only those with traffic.
func (sa *sampler) findSilentSockets() error {
	if sa.silent == nil {
		sa.silent = map[uint32]map[uint64]silentSocket{}
	}
	maps.DeleteFunc(sa.silent, func(slot uint32, _ map[uint64]silentSocket) bool { return sa.ids[slot] == "" })
	var errs []error
	tables := newSocketTables(sa.proc)
	for _, server := range sa.servers {
		if sa.silent[server.slot] != nil {
			continue
		}
		sa.silent[server.slot] = map[uint64]silentSocket{}
		for _, pid := range server.PIDs {
			if err := sa.addSilentSockets(server, pid, tables); err != nil && sa.proc.Alive(pid) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

func (sa *sampler) addSilentSockets(server *watchedServer, pid int, tables *socketTables) error {
	fds, err := socketsOf(sa.proc, pid)
	if err != nil {
		return err
	}
	table, err := tables.table(pid)
	ports := portSet(server.Ports)
	for fd, inode := range fds {
		if end := table[inode]; end.role(ports) == connServer {
			name := sa.socketName(uint64(pid)<<32|uint64(fd), &queryCoreConnection{Cookie: inode, Socket: inode})
			sa.silent[server.slot][name] = silentSocket{descriptor: descriptor{pid, fd}, inode: inode, client: end.peer}
		}
	}
	return err
}

// appendSilent appends the sockets that are still open, and forgets the others.
func (sa *sampler) appendSilent(all []Activity, sockets map[uint64]silentSocket, now, interval time.Duration) []Activity {
	all = slices.Grow(all, len(sockets))
	for name, x := range sockets {
		if now-x.checked >= interval {
			if !isSocket(sa.proc, x.pid, x.fd, x.inode) {
				delete(sockets, name)
				continue
			}
			x.checked = now
			sockets[name] = x
		}
		all = append(all, Activity{Client: x.client, PID: x.pid, Silent: true})
	}
	return all
}
