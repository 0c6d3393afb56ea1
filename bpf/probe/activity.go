package probe

import (
	"cmp"
	"net/netip"
	"time"
)

// Activity is the state of a connection that is not known to be idle.
type Activity struct {
	// Connection and Client are as in Record. Connection is 0 if Silent is true.
	Connection uint64
	Client     netip.AddrPort
	// Peer replaces Client in system call mode, except if Silent is true.
	Peer Peer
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

// SeesClients reports whether the kernel reports client addresses. If so, a connection without one is a Unix socket.
func (pr *programs) SeesClients() bool { return !pr.syscalls }

func (sa *sampler) activityOf(key uint64, c *queryCoreConnection, now time.Duration, running bool) Activity {
	a := Activity{
		Connection: key, Client: addrPort(c.Family, c.Address, c.Port), PID: int(c.Mark.Thread),
		Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation),
		Age: max(0, now-time.Duration(max(c.Sent, c.Started))),
	}
	if sa.syscalls {
		a.PID = int(key >> 32)
		a.Peer = sa.peers.ofRequest(peerQuery{slot: c.Slot, key: key, at: time.Duration(c.Started)}, &sa.peerReads)
	}

	a.Running = running
	if running {
		a.Age = max(0, now-time.Duration(c.Started))
	}

	a.Unreadable = isUnreadable(c)
	if inTransaction(c) && !a.Unreadable {
		a.TransactionAge = max(1, now-time.Duration(c.Transaction))
		a.Transaction = c.Transaction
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
	return uint64(c.Socket)
}
