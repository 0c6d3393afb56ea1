package probe

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// registry has the watched servers. All parts of Statements share it.
type registry struct {
	programs
	// rulesMu orders the writes to the map of rules, which the goroutines of TLS probes also make.
	rulesMu sync.Mutex

	mu      sync.RWMutex // guards the following against readers
	servers map[string]*watchedServer
	ids     map[uint32]string // by slot
	slots   uint32            // the last one assigned
	// kept is the number of entries after the last sweep, by map name.
	kept map[string]int
	// The losses that the sweeper counts.
	aborted, lostLogouts, unaudited atomic.Uint64
}

// watchedServer is a server that has a slot in the kernel's maps.
type watchedServer struct {
	Watched
	slot uint32
	// digests has the digests for which MapText created a counter. registry.mu guards it.
	digests map[uint32]bool
	tls     serverTLS
	// abilities are the flags of its rules that describe the node.
	abilities uint32
	// ringShare and connections are its shares of the events and the connections: see tenants.go.
	ringShare, connections uint32
}

func (s *watchedServer) value() queryCoreServer {
	return queryCoreServer{Slot: s.slot, Protocol: uint8(s.Protocol), Reads: uint8(boolean(s.reads()))}
}

// plan keeps or assigns each server's slot. fresh has the servers whose sockets must be scanned.
func (re *registry) plan(w []Watched) (next map[string]*watchedServer, fresh map[string]bool) {
	next, fresh = make(map[string]*watchedServer, len(w)), map[string]bool{}
	for _, server := range w {
		server.PIDs, server.Ports = slices.Clone(server.PIDs), slices.Clone(server.Ports)
		old, ok := re.servers[server.ID]
		if ok && old.Protocol == server.Protocol {
			next[server.ID] = &watchedServer{Watched: server, slot: old.slot, digests: old.digests, connections: old.connections}
			fresh[server.ID] = old.CgroupID != server.CgroupID || !sameSet(old.Ports, server.Ports)
			continue
		}
		next[server.ID] = &watchedServer{Watched: server, slot: re.nextSlot(next), digests: map[uint32]bool{}}
		fresh[server.ID] = true
	}
	for _, server := range next {
		server.abilities, server.ringShare = re.abilities(), ringShare(len(next))
	}
	return next, fresh
}

// nextSlot returns a new slot whose index in the kernel's arrays is not used by a current server or one in next.
func (re *registry) nextSlot(next map[string]*watchedServer) uint32 {
	claims := map[uint32]bool{}
	for _, servers := range []map[string]*watchedServer{re.servers, next} {
		for _, server := range servers {
			claims[server.slot%maxServers] = true
		}
	}
	for re.slots++; claims[re.slots%maxServers]; re.slots++ {
	}
	return re.slots
}

// sameSet reports whether two lists have the same ports.
func sameSet(a, b []uint16) bool {
	return maps.Equal(portSet(a), portSet(b))
}

func portSet(ports []uint16) map[uint16]bool {
	set := make(map[uint16]bool, len(ports))
	for _, p := range ports {
		set[p] = true
	}
	return set
}

// watched returns the list Set was last given, in any order.
func (re *registry) watched() []Watched {
	var list []Watched
	for _, id := range slices.Sorted(maps.Keys(re.servers)) {
		list = append(list, re.servers[id].Watched)
	}
	return list
}
