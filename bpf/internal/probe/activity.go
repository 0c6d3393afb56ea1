package probe

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"time"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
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

// silentCheck is the interval between checks that a silent socket is still open.
const silentCheck = 5 * time.Second

// SeesClients reports whether the probe knows client addresses. If so, a connection without one is a Unix socket.
func (s *Statements) SeesClients() bool { return !s.syscalls }

// DigestOf returns the digest under which a server's text counts, or 0.
func (s *Statements) DigestOf(id string, hash uint64) uint32 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var text queryCoreTextValue
	if server, ok := s.servers[id]; ok {
		_ = s.coll.Maps["texts"].Lookup(&queryCoreTextKey{Hash: hash, Slot: server.slot}, &text) // 0 if it is missing
	}
	return text.Digest
}

// Activity returns the connections that are not known to be idle, by Watched.ID.
func (s *Statements) Activity() (map[string][]Activity, error) {
	s.sampling.Lock()
	defer s.sampling.Unlock()
	s.mu.RLock()
	defer s.mu.RUnlock()
	scanErr := s.findSilentSockets()
	all, now := map[string][]Activity{}, monotonic()
	err := kernel.Each(s.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		id, ok := s.ids[c.Slot]
		if !ok || c.Started == 0 && c.Flags&connStream == 0 {
			return
		}
		if silent := s.silent[c.Slot]; len(silent) > 0 {
			delete(silent, s.socketName(key, c))
		}
		if c.Flags&(connIgnored|connListener) != 0 {
			return
		}
		if a := s.activityOf(key, c, now, s.servers[id].Polls); a.Running || a.Unreadable || a.Transaction != 0 {
			all[id] = append(all[id], a)
		}
	})
	for slot, id := range s.ids {
		all[id] = s.appendSilent(all[id], s.silent[slot], now)
	}
	return all, errors.Join(scanErr, err)
}

func (s *Statements) activityOf(key uint64, c *queryCoreConnection, now time.Duration, polls bool) Activity {
	a := Activity{
		Connection: key, Client: addrPort(c.Family, c.Address, c.Port), PID: int(c.Mark.Thread),
		Hash: cmp.Or(c.Counted, c.Text), Operation: operationName(c.Operation),
		Age: max(0, now-time.Duration(max(c.Sent, c.Started))),
	}
	if s.syscalls {
		a.PID = int(key >> 32)
	}
	if a.Operation == "auth" {
		return a
	}
	paused := c.WaitingSince != 0 && Protocol(c.Protocol) == ProtocolPostgres
	if a.Running = inFlight(c, polls) && !paused; a.Running {
		a.Age = max(0, now-time.Duration(c.Started))
	}
	a.Unreadable = a.Operation == "tls" || c.Flags&connCompressed != 0
	if c.Transaction != 0 && c.DetachedAt == 0 && !a.Unreadable {
		a.Transaction, a.TransactionAge = c.Transaction, max(1, now-time.Duration(c.Transaction))
	}
	return a
}

// socketName returns a connection's inode number, or its key in system call mode.
func (s *Statements) socketName(key uint64, c *queryCoreConnection) uint64 {
	switch {
	case s.syscalls:
		return key
	case s.mode == ModeFentry:
		return uint64(uint32(c.Cookie)) // see cookie_of
	}
	return c.Socket
}

// findSilentSockets lists the connections of each new server, because the programs see only those with traffic.
func (s *Statements) findSilentSockets() error {
	if s.silent == nil {
		s.silent = map[uint32]map[uint64]silentSocket{}
	}
	maps.DeleteFunc(s.silent, func(slot uint32, _ map[uint64]silentSocket) bool { return s.ids[slot] == "" })
	var errs []error
	tables := newSocketTables(s.proc)
	for _, server := range s.servers {
		if s.silent[server.slot] != nil {
			continue
		}
		s.silent[server.slot] = map[uint64]silentSocket{}
		for _, pid := range server.PIDs {
			if err := s.addSilentSockets(server, pid, tables); err != nil && s.proc.Alive(pid) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

func (s *Statements) addSilentSockets(server *watchedServer, pid int, tables *socketTables) error {
	fds, err := socketsOf(s.proc, pid)
	if err != nil {
		return err
	}
	table, err := tables.table(pid)
	ports := portSet(server.Ports)
	for fd, inode := range fds {
		if end := table[inode]; end.role(ports) == connServer {
			name := s.socketName(uint64(pid)<<32|uint64(fd), &queryCoreConnection{Cookie: inode, Socket: inode})
			s.silent[server.slot][name] = silentSocket{descriptor: descriptor{pid, fd}, inode: inode, client: end.peer}
		}
	}
	return err
}

// appendSilent appends the sockets that are still open, and forgets the others.
func (s *Statements) appendSilent(all []Activity, sockets map[uint64]silentSocket, now time.Duration) []Activity {
	for name, x := range sockets {
		if now-x.checked >= silentCheck {
			if !isSocket(s.proc, x.pid, x.fd, x.inode) {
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
