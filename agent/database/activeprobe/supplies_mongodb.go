package activeprobe

import "github.com/mooring-dev/mooring/agent/api/state"

// dirtyPercent is WiredTiger's default eviction_dirty_trigger, from which operations must write pages themselves.
const dirtyPercent = 20

func (s *mongodb) readSupplies(v *inventory) error {
	rows, err := s.execute(mongoStatus, "connections/current", "connections/available", "connections/rejected",
		"wiredTiger/cache/maximum bytes configured", "wiredTiger/cache/bytes currently in the cache",
		"wiredTiger/cache/tracked dirty bytes in the cache")
	for _, r := range rows {
		open := r[0]
		available := r[1]
		rejected := r[2]
		cache := amountOf(r[3])
		cached := r[4]
		dirty := r[5]
		v.addWithOverflows(state.SupplyConnections, open, amountOf(open)+amountOf(available), rejected)
		v.add(state.SupplyPageCache, cached, cache)
		v.add(state.SupplyDirtyCache, dirty, cache*dirtyPercent/100)
		v.synchronous = new(false) // updateSupplies corrects this for a replica set
	}
	return err
}
