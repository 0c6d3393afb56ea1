package probe

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// preparedTable reads and maintains the maps of prepared statements.
type preparedTable struct {
	*registry
	tookOver time.Time
	// purged is the number of entries after the last purge, and skipped the number of sweeps since then.
	purged, skipped int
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
// several large maps.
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
		if c.Slot == server.slot && hasRequests(c) {
			clients[preparedOn(c, key)] = addrPort(c.Family, c.Address, c.Port)
		}
	})
	if err != nil {
		return nil, err
	}

	var all []Execution
	err = eachPrepared(ps.coll, func(k queryCorePreparedKey, v *queryCorePreparedValue) {
		if c := clients[k.Connection]; texts[v.Text] && c.IsValid() {
			all = append(all, Execution{c, k.Statement})
		}
	})
	return all, err
}

// insert adds a statement that the kernel has not seen being prepared.
func (ps *preparedTable) insert(k queryCorePreparedKey, v queryCorePreparedValue, flags ebpf.MapUpdateFlags) error {
	name := "spilled"
	if _, common := ps.limits(tablePrepared); ps.tables[tablePrepared].total < common {
		name = "prepared"
		ps.tables[tablePrepared].add(v.Slot, 1)
	}
	return ps.coll.Maps[name].Update(&k, &v, flags)
}

func eachPrepared(coll *ebpf.Collection, f func(queryCorePreparedKey, *queryCorePreparedValue)) error {
	return errors.Join(kernel.Each(coll.Maps["prepared"], f), kernel.Each(coll.Maps["spilled"], f))
}

const (
	// purgeRate is how many statements a sweep reads on average while their number is stable.
	purgeRate = 16384
	// takeOverGrace is how long the statements of the previous probe keep their room if their connection is silent.
	takeOverGrace = time.Hour
)

// hasGrown reports whether enough statements were added since the last purge to call for another.
func (ps *preparedTable) hasGrown() bool {
	return ps.tables[tablePrepared].total > ps.purged+ps.purged/16
}

// purgeCandidates returns the connections that have statements, or nil if no purge is due. Call it before the scan
// that removes the open ones, because a newer connection can be missing from that scan.
func (ps *preparedTable) purgeCandidates() (map[uint64]bool, error) {
	if ps.skipped <= ps.tables[tablePrepared].total/purgeRate && !ps.hasGrown() {
		return nil, nil
	}
	names := map[uint64]bool{}
	return names, eachPrepared(ps.coll, func(k queryCorePreparedKey, _ *queryCorePreparedValue) { names[k.Connection] = true })
}

// purge deletes the statements of untracked connections. One that was seen only by the previous probe, or for a
// removed server, may still be open. Its statements are left to the LRU map.
func (ps *preparedTable) purge(untracked map[uint64]bool) error {
	var c queryCoreConnection
	gone := func(name uint64) bool {
		// A descriptor may have been reused since the scan.
		return untracked[name] && (!ps.syscalls || ps.coll.Maps["connections"].Lookup(&name, &c) != nil)
	}
	spilled := ps.coll.Maps["spilled"]
	grace := time.Since(ps.tookOver) < takeOverGrace
	errs := []error{kernel.DeleteFunc(spilled, func(k queryCorePreparedKey, v *queryCorePreparedValue) bool {
		return ps.ids[v.Slot] != "" && gone(k.Connection)
	})}
	var use tableUse
	err := kernel.DeleteFunc(ps.coll.Maps["prepared"], func(k queryCorePreparedKey, v *queryCorePreparedValue) bool {
		if v.Slot == 0 && grace || !gone(k.Connection) {
			use.add(v.Slot, 1)
			return false
		}
		if ps.ids[v.Slot] == "" {
			errs = append(errs, spilled.Put(k, v))
		}
		return true
	})
	ps.purged = use.total
	ps.skipped = 0
	return errors.Join(append(errs, err, ps.recounted(tablePrepared, use))...)
}
