package probe

import (
	"fmt"
	"sync"

	"github.com/cilium/ebpf"
)

// keptNames decides which of PostgreSQL's statement names survive a pause. Most drivers derive a name from a counter
// or from the text, and never give it to another statement.
type keptNames struct {
	// texts has the statements at the previous pause.
	texts map[queryCorePreparedKey]uint64
	// reused has the slots of the servers on which a name has changed its text.
	reused map[uint32]bool
}

// observe looks for reused names on the given connections.
func (n *keptNames) observe(coll *ebpf.Collection, connections map[uint64]*watchedServer) error {
	before := n.texts
	n.texts = make(map[queryCorePreparedKey]uint64, len(before))
	if n.reused == nil {
		n.reused = map[uint32]bool{}
	}

	return eachPrepared(coll, func(k queryCorePreparedKey, v *queryCorePreparedValue) {
		server := connections[k.Connection]
		if server == nil || v.Text == 0 {
			return
		}
		n.texts[k] = v.Text
		if text, ok := before[k]; ok && text != v.Text {
			n.reused[server.slot] = true
		}
	})
}

// trusts is false under an audit, because a client could cause a pause in order to disguise a statement.
func (n *keptNames) trusts(server *watchedServer, k queryCorePreparedKey) bool {
	return server.Audit&^AuditSession == 0 && !n.reused[server.slot] && !recycledNames()[k.Statement]
}

// recycledNames has the names that Npgsql uses again after it drops statements (PreparedStatementManager.cs).
var recycledNames = sync.OnceValue(func() map[uint64]bool {
	const largestCache = 4096
	names := make(map[uint64]bool, largestCache)
	for i := range largestCache {
		names[nameHash(fmt.Sprint("_auto", i))] = true
		names[nameHash(fmt.Sprint("_p", i))] = true
	}
	return names
})

// nameHash is name_hash of postgres/prepared.h.
func nameHash(name string) uint64 {
	const (
		seed       = 0xcbf29ce484222325
		multiplier = 0x9e3779b97f4a7c15
		shift      = 29
		nameSize   = 64
	)
	hash := uint64(seed)
	for i := 0; i < nameSize; i += 8 {
		hash = (hash ^ words(name).at(i)) * multiplier
		hash ^= hash >> shift
	}
	return hash
}
