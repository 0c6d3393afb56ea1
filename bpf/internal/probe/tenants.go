package probe

import "fmt"

// eventsSize is EVENTS_SIZE.
const eventsSize = 4 << 20

// ringShare returns how many bytes each of so many servers may add to the events while the agent is far behind,
// or 0 for no limit. A server can have twice its share waiting, so all together leave a quarter of the ring free.
func ringShare(servers int) uint32 {
	if servers < 2 {
		return 0
	}
	return uint32(eventsSize / (4 * servers))
}

// shareConnections limits each server to three quarters of the entries that the others leave in the map
// of connections, so that none can fill it. entries has their numbers by slot, if they were just counted.
func (s *Statements) shareConnections(entries map[uint32]uint32) error {
	// The kernel's count misses what the agent adds and deletes, so the limit is relative to it.
	counted, used, all := map[uint32]uint32{}, entries, uint32(0)
	if entries == nil {
		used = counted
	}
	for id, server := range s.servers {
		var t queryCoreServerTraffic
		if err := s.coll.Maps["traffic"].Lookup(server.slot%maxServers, &t); err != nil {
			return fmt.Errorf("read the connection count of server %q: %w", id, err)
		}
		counted[server.slot] = t.Connections
		all += used[server.slot]
	}
	s.rulesMu.Lock()
	defer s.rulesMu.Unlock()
	capacity := s.coll.Maps["connections"].MaxEntries()
	for id, server := range s.servers {
		own := used[server.slot]
		limit := (capacity - min(capacity, all-own)) / 4 * 3
		server.connections = max(1, counted[server.slot]-own+limit)
		rules := server.rules()
		if err := s.coll.Maps["rules"].Put(server.slot%maxServers, &rules); err != nil {
			return fmt.Errorf("write rules of server %q: %w", id, err)
		}
	}
	return nil
}
