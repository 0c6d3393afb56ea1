package probe

import (
	"fmt"
	"net/netip"

	"github.com/mooring-dev/mooring/bpf/internal/kernel"
)

// preparedTable reads and maintains the maps of prepared statements.
type preparedTable struct {
	*registry
}

// Execution identifies a prepared statement on one connection, which the client can execute without its text.
type Execution struct {
	Client netip.AddrPort
	// Statement is the number of a MySQL statement, or a hash of the name that
	// PostgreSQL's clients gave.
	Statement uint64
}

// Prepared returns a server's prepared statements that count under one of the digests. It misses those prepared
// before the connection was seen, and all in system call mode, which has no client addresses. It iterates over
// maps of up to 65,536 entries.
func (ps *preparedTable) Prepared(id string, digests map[uint32]bool) ([]Execution, error) {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	server, ok := ps.servers[id]
	if !ok {
		return nil, fmt.Errorf("list prepared statements: server %q is not watched", id)
	}
	texts := map[uint64]bool{}
	err := kernel.Each(ps.coll.Maps["texts"], func(k queryCoreTextKey, v *queryCoreTextValue) {
		if k.Slot == server.slot && digests[v.Digest] {
			texts[k.Hash] = true
		}
	})
	if err != nil || len(texts) == 0 {
		return nil, err
	}
	clients := map[uint64]netip.AddrPort{}
	err = kernel.Each(ps.coll.Maps["connections"], func(key uint64, c *queryCoreConnection) {
		if c.Slot == server.slot && c.Flags&connIgnored == 0 {
			clients[preparedOn(c, key)] = addrPort(c.Family, c.Address, c.Port)
		}
	})
	if err != nil {
		return nil, err
	}
	var all []Execution
	err = kernel.Each(ps.coll.Maps["prepared"], func(k queryCorePreparedKey, v *queryCorePreparedValue) {
		if c := clients[k.Connection]; texts[v.Text] && c.IsValid() {
			all = append(all, Execution{c, k.Statement})
		}
	})
	return all, err
}
