package probe

import (
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/system/proc"
)

// serverPeers is the state of a peerFinder for one server.
type serverPeers struct {
	server  *watchedServer
	budgets peerBudgets
	// listed has the result of a recent list of sockets, by inode.
	listed map[uint64]tcpEnds
	// lost is the number of session events that the kernel has dropped, and lostAt when it was seen to change.
	lost   uint64
	lostAt time.Duration
}

// peersOf returns nil if the server is no longer watched.
func (f *peerFinder) peersOf(slot uint32) *serverPeers {
	f.mu.RLock()
	server := f.servers[f.ids[slot]]
	f.mu.RUnlock()
	if server == nil {
		return nil
	}

	own := f.bySlot[slot]
	if own == nil {
		own = &serverPeers{}
		f.bySlot[slot] = own
	}
	own.server = server
	return own
}

// look reads a descriptor. It returns s with later times if that is still its socket, and false if it cannot tell.
func (f *peerFinder) look(own *serverPeers, key uint64, s peerSocket) (peerSocket, bool) {
	before := monotonic()
	if !f.budgets.checks.allows(before, budgetWindow) || !own.budgets.checks.allows(before, budgetWindow) {
		return peerSocket{}, false
	}

	inode, err := proc.SocketAt(f.proc.Root, int(key>>32), int(uint32(key)))
	after := monotonic()
	chargeBoth(&f.budgets.checks, &own.budgets.checks, before, after)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return peerSocket{}, false
	}

	if inode == 0 || inode != s.inode {
		s = peerSocket{inode: inode, since: after}
	}
	s.seen = before
	s.until = max(before, s.since)
	return s, true
}

// socketAfterHello returns the socket that a descriptor has after a login has started at q.at.
func (f *peerFinder) socketAfterHello(q peerQuery, s peerSocket) peerSocket {
	own := f.peersOf(q.slot)
	if own == nil {
		return peerSocket{}
	}

	s, ok := f.look(own, q.key, s)
	if !ok {
		return peerSocket{}
	}

	s.hello = 0
	if s.seen-q.at <= maxPeerLag {
		s.hello = q.at
	}

	// Many short connections must leave some of the budget to those that last.
	f.identify(own, q.key, &s, budgetWindow/2)
	return s
}

// find returns the client at q.at, and updates the descriptor's socket s.
func (f *peerFinder) find(q peerQuery, s *peerSocket) Peer {
	if s.covers(q.at) {
		return s.peer
	}

	own := f.peersOf(q.slot)
	if own == nil {
		return Peer{}
	}

	current, ok := f.look(own, q.key, *s)
	if !ok {
		return Peer{}
	}

	if current.inode != s.inode {
		f.extend(own, q.key, s, false)
		if s.covers(q.at) {
			return s.peer
		}
	}

	*s = current
	window := budgetWindow
	if s.seen-s.since < time.Second && s.hello != 0 {
		window /= 2 // as in socketAfterHello
	}
	f.identify(own, q.key, s, window)
	if !s.covers(q.at) {
		f.extend(own, q.key, s, true)
	}

	if !s.covers(q.at) {
		return Peer{}
	}
	return s.peer
}

// extend widens the period of a socket by what the kernel's entry proves. open is false if the descriptor no longer has
// the socket.
//
// The kernel clears an entry when accept, connect or bind returns its descriptor. If the entry is the socket's own or a
// later one, either of these facts shows that it is the socket's own:
//
//   - Its last request started before the socket was seen.
//   - It has a login or is a backend's, the socket was seen after the last login that was delivered, and no other
//     login is queued or lost.
func (f *peerFinder) extend(own *serverPeers, key uint64, s *peerSocket, open bool) {
	if !s.peer.known() {
		return
	}

	before := monotonic()
	defer func() { chargeBoth(&f.budgets.checks, &own.budgets.checks, before, monotonic()) }()

	// A socket is in /proc just before accept returns, and before a process with a reused ID has received anything.
	// The entry is then still that of an earlier connection.
	if open && !s.peer.Local && !hasReplied(f.proc.Root, own.server, s) && socketAt(f.proc, key) == s.inode {
		return
	}

	var c queryCoreConnection
	err := f.coll.Maps["connections"].Lookup(&key, &c)
	if err != nil || c.Slot != own.server.slot || c.Started == 0 || !hasRequests(&c) {
		return
	}

	// The flag is set just before the login's event is sent.
	reported := c.Flags&connLoginRead != 0 && (c.Operation != operationAuth || c.Phase != phaseRequest)

	// A PostgreSQL backend accepts nothing, and has one client for life.
	inherited := c.Flags&connServer == 0 && own.server.Protocol == ProtocolPostgres

	var since time.Duration
	switch {
	case s.hello != 0 && (reported || inherited) && f.isLastLogin(own, key, s.hello):
		since = s.hello
	case time.Duration(c.Started) <= s.seen:
		since = time.Duration(c.Started)
	default:
		return
	}

	// Nothing shows that a Unix socket has replied. It must be the one that a new process has inherited.
	if !s.peer.Local || inherited && s.since-since <= maxPeerLag {
		s.since = min(s.since, since)
	}
	s.until = max(s.until, before)
}

// isLastLogin reports whether no login on a descriptor has followed the delivered one that started at hello.
func (f *peerFinder) isLastLogin(own *serverPeers, key uint64, hello time.Duration) bool {
	if !f.events.readAhead() || f.events.hasLogin(key) {
		return false
	}

	traffic, err := f.trafficOf(own.server)
	if err != nil {
		return false
	}

	lost := traffic.Lost[slices.Index(lossNames(), "sessions")]
	if lost != own.lost {
		own.lost = lost
		own.lostAt = monotonic()
	}
	return own.lostAt < hello
}
