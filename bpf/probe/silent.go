package probe

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"
)

const (
	// silentCheck is the interval between checks that a silent socket is still open. It grows with their number.
	silentCheck = 5 * time.Second
	// serversPerSample limits the servers whose sockets SampleActive lists or checks, so that it stays short.
	serversPerSample = 5
)

// silentSocket is a connection that was open before its server was watched. The programs see only those with traffic.
type silentSocket struct {
	pid, fd int32
	inode   uint32
	client  [16]byte
	// port is 0 for a Unix socket.
	port uint16
}

// silentSockets has those of one server, by socketName.
type silentSockets struct {
	byName  map[uint64]silentSocket
	checked time.Duration
}

// refreshSilent lists the sockets of new servers and forgets closed ones, for at most limit servers. If it has added
// any, a scan of all connections must remove those that have had traffic. The caller holds sampling.
func (sa *sampler) refreshSilent(limit int) (added bool, err error) {
	sa.mu.RLock()
	servers := sa.servers
	ids := sa.ids // Set replaces the maps
	sa.mu.RUnlock()
	if sa.silent == nil {
		sa.silent = map[uint32]silentSockets{}
		if len(servers) > limit {
			return false, nil // the agent is ready only after its first sample
		}
	}

	maps.DeleteFunc(sa.silent, func(slot uint32, _ silentSockets) bool { return ids[slot] == "" })
	now := monotonic()
	tables := newSocketTables(sa.proc)
	total := 0
	for _, server := range servers {
		own, listed := sa.silent[server.slot]
		if !listed && limit > 0 {
			limit--
			own = silentSockets{map[uint64]silentSocket{}, now}
			sa.silent[server.slot] = own
			err = errors.Join(err, sa.listSockets(server, tables, own.byName))
			added = added || len(own.byName) > 0
		}
		total += len(own.byName)
	}

	interval := silentCheck * time.Duration(1+total/checkRate)
	for slot, own := range sa.silent {
		if limit > 0 && own.byName != nil && now-own.checked >= interval {
			limit--
			sa.silent[slot] = silentSockets{sa.stillOpen(own.byName), now}
		}
	}
	return added, err
}

func (sa *sampler) listSockets(server *watchedServer, tables *socketTables, into map[uint64]silentSocket) error {
	var errs []error
	ports := portSet(server.Ports)
	for _, pid := range server.PIDs {
		fds, errFiles := socketsOf(sa.proc, pid)
		table, errTable := tables.table(pid)
		if err := errors.Join(errFiles, errTable); err != nil && sa.proc.Alive(pid) {
			errs = append(errs, err)
		}
		for fd, inode := range fds {
			if end := table[inode]; end.role(ports) == connServer {
				name := sa.socketName(uint64(pid)<<32|uint64(fd), &queryCoreConnection{Cookie: inode, Socket: uint32(inode)})
				into[name] = silentSocket{int32(pid), int32(fd), uint32(inode), end.peer.Addr().As16(), end.peer.Port()}
			}
		}
	}
	return errors.Join(errs...)
}

// stillOpen returns a new map or nil, because a map keeps the memory of deleted entries.
func (sa *sampler) stillOpen(sockets map[uint64]silentSocket) map[uint64]silentSocket {
	maps.DeleteFunc(sockets, func(_ uint64, x silentSocket) bool {
		return !isSocket(sa.proc, int(x.pid), int(x.fd), uint64(x.inode))
	})
	if len(sockets) == 0 {
		return nil
	}
	return maps.Collect(maps.All(sockets))
}

// Silent lists a server's connections that had sent nothing at the last sample, ordered by client. Any goroutine may
// call it.
func (sa *sampler) Silent(id string) (all []Activity) {
	sa.mu.RLock()
	server := sa.servers[id]
	sa.mu.RUnlock()
	if server == nil {
		return nil
	}

	sa.sampling.Lock()
	defer sa.sampling.Unlock()
	for _, x := range sa.silent[server.slot].byName {
		a := Activity{PID: int(x.pid), Silent: true}
		if x.port != 0 {
			a.Client = netip.AddrPortFrom(netip.AddrFrom16(x.client).Unmap(), x.port)
		}
		all = append(all, a)
	}

	slices.SortFunc(all, func(a, b Activity) int { return a.Client.Compare(b.Client) })
	return all
}

// withSilent adds the silent connections to the activity of a sample.
func (sa *sampler) withSilent(all Sample) Sample {
	for id := range all.Silent {
		all.Activity[id] = append(all.Activity[id], sa.Silent(id)...)
	}
	return all
}
