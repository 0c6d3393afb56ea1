package probe

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/cilium/ebpf"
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

	// tables has the use of the shared tables at the time of counted.
	tables  [sharedTables]tableUse
	counted kernelUse

	trafficBuffer trafficBuffer
	peers         *peerFinder
}

// watchedServer is a server that has a slot in the kernel's maps.
type watchedServer struct {
	Watched
	slot uint32
	*serverCounters
	tls serverTLS
	// abilities are the flags of its rules that describe the node.
	abilities uint32
	// ringShare and shares are its claims to the events and the shared tables. rulesMu guards the latter.
	ringShare uint32
	shares    [sharedTables]queryCoreShare
}

// serverCounters lasts as long as a server keeps its slot. registry.mu guards it.
type serverCounters struct {
	// histograms is nil if it could not be created.
	histograms *ebpf.Map
	// digests has the digests for which MapText created a counter.
	digests map[uint32]bool
	// checksums identifies the counts that ChangedDigestsOf has returned last, by digest.
	checksums map[uint32]uint64
	// lost has the losses that the agent has counted, by reason.
	lost map[string]uint64
	// polled is the traffic at the last Poll, and moving the number of polls that have yet to report a change.
	polled queryCoreServerTraffic
	moving int
	// operations has the histograms that Totals has returned last, by index.
	operations map[int]*decodedOperation
}

func newServerCounters() *serverCounters {
	return &serverCounters{
		digests: map[uint32]bool{}, checksums: map[uint32]uint64{}, lost: map[string]uint64{},
		operations: map[int]*decodedOperation{},
	}
}

func (s *watchedServer) value() queryCoreServer {
	return queryCoreServer{Slot: s.slot, Protocol: uint8(s.Protocol), Reads: uint8(boolean(s.reads()))}
}

// plan keeps or assigns each server's slot. fresh has the servers whose sockets must be scanned.
func (re *registry) plan(w []Watched) (next map[string]*watchedServer, fresh map[string]bool) {
	next = make(map[string]*watchedServer, len(w))
	fresh = map[string]bool{}
	for _, server := range w {
		server.PIDs = slices.Clone(server.PIDs)
		server.Ports = slices.Clone(server.Ports)
		old, ok := re.servers[server.ID]
		if ok && old.Protocol == server.Protocol {
			next[server.ID] = &watchedServer{Watched: server, slot: old.slot, serverCounters: old.serverCounters, shares: old.shares}
			fresh[server.ID] = old.CgroupID != server.CgroupID || !sameSet(old.Ports, server.Ports)
			continue
		}
		next[server.ID] = &watchedServer{Watched: server, slot: re.nextSlot(next), serverCounters: newServerCounters()}
		fresh[server.ID] = true
	}

	for _, server := range next {
		server.abilities = re.abilities()
		server.ringShare = ringShare(len(next))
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

// putRules writes a server's rules. The caller holds rulesMu.
func (re *registry) putRules(server *watchedServer) error {
	rules := server.rules()
	if err := re.coll.Maps["rules"].Put(server.slot%maxServers, &rules); err != nil {
		return fmt.Errorf("write rules of server %q: %w", server.ID, err)
	}
	return nil
}

// trafficOf reads a server's entry in the map of traffic. It is zero until Set has reset it.
func (re *registry) trafficOf(server *watchedServer) (queryCoreServerTraffic, error) {
	var t queryCoreServerTraffic
	if err := re.coll.Maps["traffic"].Lookup(server.slot%maxServers, &t); err != nil {
		return t, fmt.Errorf("read traffic of server %q: %w", server.ID, err)
	}
	if t.Slot != server.slot {
		t = queryCoreServerTraffic{}
	}
	return t, nil
}

// countLoss counts a loss that the kernel has not seen, and the resulting audit gap.
func (re *registry) countLoss(server *watchedServer, reason string, audited bool) {
	re.mu.Lock()
	defer re.mu.Unlock()
	server.lost[reason]++
	server.moving = movedPolls
	if audited {
		server.lost["audit"]++
	}
}

// without returns the servers of a whose slots are not in b.
func without(a, b map[string]*watchedServer) (rest []*watchedServer) {
	for id, server := range a {
		if other, ok := b[id]; !ok || other.slot != server.slot {
			rest = append(rest, server)
		}
	}
	return rest
}
