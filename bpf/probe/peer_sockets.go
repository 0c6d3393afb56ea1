package probe

import (
	"net/netip"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

const (
	// maxListWait is the longest that events wait for a list of sockets.
	maxListWait = 250 * time.Millisecond
	// readAheadInterval is how often the kernel's buffers are emptied during that time.
	readAheadInterval = 2 * time.Millisecond
	// networkTries is how many processes of a server are tried for its network namespace.
	networkTries = 4
)

// tcpEnds are the addresses of a connection.
type tcpEnds struct{ local, remote netip.AddrPort }

// identify finds the other end of a socket, unless it is known. window selects how much of the budget it may use.
func (f *peerFinder) identify(own *serverPeers, key uint64, s *peerSocket, window time.Duration) {
	if s.inode == 0 || s.peer.known() {
		return
	}

	ends, ok := own.listed[s.inode]
	if !ok {
		local := proc.IsUnixSocket(f.proc.Root, int(key>>32), int(uint32(key)))
		if local {
			s.peer.Local = socketAt(f.proc, key) == s.inode
			return
		}

		f.list(own, window)
		ends = own.listed[s.inode]
	}

	s.local = ends.local
	s.peer.Address = ends.remote
}

// list replaces the list of a server's sockets. Linux cannot look up a socket by its inode.
func (f *peerFinder) list(own *serverPeers, window time.Duration) {
	before := monotonic()
	if !f.budgets.lists.allows(before, window) || !own.budgets.lists.allows(before, window) {
		return
	}
	defer func() { chargeBoth(&f.budgets.lists, &own.budgets.lists, before, monotonic()) }()

	server := own.server
	result := make(chan map[uint64]tcpEnds, 1)
	go func() { result <- acceptedSockets(f.proc.Root, server) }()

	ticker := time.NewTicker(readAheadInterval)
	defer ticker.Stop()
	for monotonic()-before < maxListWait {
		select {
		case own.listed = <-result:
			return
		case <-ticker.C:
			f.events.readAhead()
		}
	}
}

// acceptedSockets returns the connections to a server's ports, by inode. After an error, some are missing.
func acceptedSockets(root string, server *watchedServer) map[uint64]tcpEnds {
	network := networkOf(root, server)
	if network == nil {
		return nil
	}
	defer network.Close()

	sockets := map[uint64]tcpEnds{}
	_ = network.Dump(proc.Established, 0, func(s proc.Socket) {
		if s.Inode != 0 && slices.Contains(server.Ports, s.Local.Port()) {
			sockets[s.Inode] = tcpEnds{s.Local, s.Remote}
		}
	})
	return sockets
}

// hasReplied reports whether a server is known to have sent data on an open TCP socket.
func hasReplied(root string, server *watchedServer, s *peerSocket) (replied bool) {
	network := networkOf(root, server)
	if network == nil {
		return false
	}
	defer network.Close()

	network.Statistics = true
	_ = network.Lookup([]proc.Ends{proc.EndsOf(s.local, s.peer.Address)}, func(found proc.Socket) {
		replied = found.Inode == s.inode && found.DataSent > 0
	})
	return replied
}

// networkOf opens a server's network namespace, or returns nil. It does not use the process of an event, whose ID
// may have been reused in another pod.
func networkOf(root string, server *watchedServer) *proc.Network {
	for _, pid := range server.PIDs[:min(len(server.PIDs), networkTries)] {
		network, err := proc.OpenNetwork(root, pid)
		if err == nil {
			return network
		}
	}
	return nil
}
