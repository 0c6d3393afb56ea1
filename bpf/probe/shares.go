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

// sharedTable is a map in which each server has a reserve: enum shared_table.
//
// A fifth of the map is divided into reserves. The rest follows demand, but a server gets at most shareFactor times
// what is still free, so that it leaves room for the growth of others.
type sharedTable uint32

const (
	tableConnections sharedTable = iota
	tablePrepared
	tablePIDs
	tableLongTexts
	tableTemplates
	sharedTables
)

const shareFactor = 4 // SHARE_FACTOR

func (t sharedTable) String() string {
	return [...]string{"connections", "prepared", "pids", "long_texts", "templates"}[t]
}

func unreserved(size int) int { return size - size/5 }

// tableUse counts the entries of a shared table.
type tableUse struct {
	bySlot map[uint32]int
	total  int
}

func (u *tableUse) add(slot uint32, n int) {
	if u.bySlot == nil {
		u.bySlot = map[uint32]int{}
	}
	u.bySlot[slot] += n
	u.total += n
}

// limits returns each server's reserve in a table, and the entries that follow demand. One reserve is always
// left for the next server.
func (re *registry) limits(t sharedTable) (reserve, common int) {
	m := re.coll.Maps[t.String()]
	if m == nil {
		return 0, 0 // system call mode has no long texts
	}
	size := int(m.MaxEntries())
	common = unreserved(size)
	return max(1, (size-common)/max(re.capacity.Instances, len(re.servers)+1)), common
}

// admit counts an entry that the agent wants to add, unless has_room of servers.h would reject it.
func (re *registry) admit(t sharedTable, slot uint32) bool {
	reserve, common := re.limits(t)
	u := &re.tables[t]
	if u.bySlot[slot] >= max(reserve, shareFactor*(common-u.total)) {
		return false
	}
	u.add(slot, 1)
	return true
}

// fill returns the use of a table, and the number of entries at which its largest server gets no more.
func (re *registry) fill(t sharedTable) Fill {
	u := re.tables[t]
	_, common := re.limits(t)
	largest := 0
	for slot := range re.ids {
		largest = max(largest, u.bySlot[slot])
	}
	return Fill{max(0, u.total), max(u.total, common-largest/shareFactor)}
}

// kernelUse is what the programs have counted. The counts wrap around, and miss what the agent adds and deletes.
type kernelUse struct {
	bySlot map[uint32][sharedTables]uint32
	totals [sharedTables]uint32
}

// refreshUse adds the programs' changes since the last call to the use of the tables.
func (re *registry) refreshUse() error {
	now := kernelUse{bySlot: make(map[uint32][sharedTables]uint32, len(re.servers))}
	err := re.eachTraffic(func(server *watchedServer, row *queryCoreServerTraffic) { now.bySlot[server.slot] = row.Entries })
	if err != nil {
		return err
	}

	for t := range sharedTables {
		if err := re.coll.Maps["totals"].Lookup(uint32(t), &now.totals[t]); err != nil {
			return fmt.Errorf("count the entries of %s: %w", t, err)
		}
	}

	for t := range sharedTables {
		u := &re.tables[t]
		total := u.total + int(int32(now.totals[t]-re.counted.totals[t]))
		for slot, entries := range now.bySlot {
			u.add(slot, int(int32(entries[t]-re.counted.bySlot[slot][t])))
		}
		u.total = total
	}

	re.counted = now
	return nil
}

// recounted replaces the use of a table with the result of a scan that has just ended.
func (re *registry) recounted(t sharedTable, u tableUse) error {
	err := re.refreshUse()
	re.tables[t] = u
	return err
}

// writeShares writes the rules of all servers, with their current shares.
func (re *registry) writeShares() error {
	re.rulesMu.Lock()
	defer re.rulesMu.Unlock()
	for _, server := range re.servers {
		for t := range sharedTables {
			reserve, common := re.limits(t)
			server.shares[t] = queryCoreShare{
				Offset:  uint32(re.tables[t].bySlot[server.slot]) - re.counted.bySlot[server.slot][t],
				Reserve: uint32(reserve),
				Ceiling: re.counted.totals[t] + uint32(common-re.tables[t].total),
			}
		}
		if err := re.putRules(server); err != nil {
			return err
		}
	}
	return nil
}
