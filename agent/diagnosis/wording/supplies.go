package wording

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
)

// supplyWords has the name of each supply, and the title of its exhaustion. $ is its directory or setting.
var supplyWords = map[state.SupplyKind]struct {
	name, out string
	bytes     bool
}{
	state.SupplySpace:       {"disk space", "the $ volume is full: it has no free space", true},
	state.SupplyInodes:      {"inodes", "the $ volume is full: it has no free inodes", false},
	state.SupplyDescriptors: {"file descriptors", "the limit on open files (descriptors) is reached", false},
	state.SupplyThreads:     {"threads", "the limit on processes and threads (pids.max) is reached", false},
	state.SupplyConntrack:   {"conntrack entries", "the node's connection tracking table (conntrack) is full", false},
	state.SupplyListenQueue: {"listen queue", "the listen queue overflows, which delays new connections", false},
	state.SupplyConnections: {"connections", "the connection limit is reached ($)", false},
	state.SupplyPreparedStatements: {
		"prepared statements", "the limit on prepared statements is reached (max_prepared_stmt_count)", false,
	},
	state.SupplyMemory:         {"server memory", "the server's own memory limit is reached ($)", true},
	state.SupplyKeyCache:       {"key cache", "keys in use are evicted at maxmemory, so more lookups miss", true},
	state.SupplyPageCache:      {"cache", "the working set no longer fits in the cache ($)", true},
	state.SupplyDirtyCache:     {"dirty cache", "WiredTiger's cache is full of changes that are not written yet", true},
	state.SupplyRedoLog:        {"redo log", "the redo log is nearly full, which forces checkpoints", true},
	state.SupplySlotLog:        {"WAL for slots", "retained WAL exceeds max_slot_wal_keep_size", true},
	state.SupplyUnarchivedLog:  {"unarchived WAL", "WAL is not archived", true},
	state.SupplyTransactionIDs: {"transaction IDs", "transaction IDs are exhausted (wraparound)", false},
	state.SupplyMultixactIDs:   {"multixact IDs", "multixact IDs are exhausted (wraparound)", false},
}

var supplySettings = map[state.SupplyKind]map[state.Engine]string{
	state.SupplyConnections: {
		state.PostgreSQL: "max_connections", state.MySQL: "max_connections", state.TiDB: "max_connections",
		state.Redis: "maxclients", state.MongoDB: "maxIncomingConnections",
	},
	state.SupplyMemory: {state.Redis: "maxmemory", state.TiDB: "tidb_server_memory_limit"},
	state.SupplyPageCache: {
		state.PostgreSQL: "shared_buffers", state.MySQL: "buffer pool", state.MongoDB: "WiredTiger",
	},
	state.SupplySlotLog:        {state.PostgreSQL: "max_slot_wal_keep_size"},
	state.SupplyTransactionIDs: {state.PostgreSQL: "wraparound"},
	state.SupplyMultixactIDs:   {state.PostgreSQL: "wraparound"},
}

// unreadSupplies can run out too, but no cheap query shows them.
var unreadSupplies = map[state.Engine]string{
	state.PostgreSQL: "sequences",
	state.MySQL:      "the size of binary logs, and AUTO_INCREMENT values",
	state.TiDB:       "the space of TiKV, and AUTO_INCREMENT values",
	state.MongoDB:    "the oplog window",
	state.Redis:      "the replication backlog",
}

func supplyName(kind state.SupplyKind, detail string) string {
	return strings.TrimSuffix(supplyWords[kind].name+" ("+detail+")", " ()")
}

func supplyAmount(kind state.SupplyKind, n int64) string {
	if supplyWords[kind].bytes {
		return units.Bytes(n)
	}
	return fmt.Sprint(n)
}

// shortageTitle names the supply and the kind of its consumer.
func shortageTitle(e state.Engine, s supply.Shortage) string {
	detail := cmp.Or(s.Name, supplySettings[s.Kind][supply.Family(e)])
	title := strings.Replace(supplyWords[s.Kind].out, "$", detail, 1)
	switch {
	case s.Level != supply.Low:
	case s.Holder != nil && s.Holder.Of == state.HeldLog && s.Kind != state.SupplySpace:
		title = "the log cannot be recycled"
	case s.Left > 0:
		title = fmt.Sprintf("running out of %s: full in %s at this rate", supplyName(s.Kind, detail), units.Duration(s.Left))
	default:
		title = fmt.Sprintf("running out of %s: %s full", supplyName(s.Kind, detail),
			units.Percent(float64(s.Used)/float64(s.Limit)))
	}

	if s.Holder != nil && s.Holder.Of != state.HeldConnections {
		title += "; " + holderText(s.Holder, false)
	}
	return title
}

// shortageEvidence has the most important line first.
func shortageEvidence(s supply.Shortage, identify bool) (lines []string) {
	if s.Limit > 0 || s.Used > 0 {
		lines = append(lines, supplyText(s.Row))
	}
	if s.Holder != nil && identify {
		lines = append(lines, holderText(s.Holder, true))
	}
	if s.Misses > 0 {
		lines = append(lines, fmt.Sprintf("%s of lookups miss it, normally %s", units.Percent(s.Misses), units.Percent(s.UsualMisses)))
	}

	if s.Overflows > 0 {
		lines = append(lines, fmt.Sprintf("%d were dropped at the limit", s.Overflows))
	}
	if len(s.Codes) > 0 {
		lines = append(lines, "requests fail with "+strings.Join(s.Codes, ", "))
	}
	return lines
}

func supplyText(r supply.Row) string {
	name := supplyName(r.Kind, r.Name)
	used := supplyAmount(r.Kind, r.Used)
	limit := supplyAmount(r.Kind, r.Limit)
	text := name + " " + used
	switch {
	case r.Kind == state.SupplyListenQueue:
		return "overflows of the " + name
	case r.Kind == state.SupplyPageCache && r.Used == 0:
		return name + " of " + limit
	case r.Limit > 0:
		text += " of " + limit
	}

	if hourly := int64(r.Growth * time.Hour.Seconds()); hourly > 0 {
		text += " and rising by " + supplyAmount(r.Kind, hourly) + " an hour"
	}
	return text
}

var holderNames = map[state.HolderKind][2]string{ // working, and stalled
	state.HolderSession:  {"a session"},
	state.HolderClients:  {"a group of clients"},
	state.HolderPrepared: {"a prepared transaction"},
	state.HolderSlot:     {"a replication slot", "an inactive replication slot"},
	state.HolderStandby:  {"a standby with hot_standby_feedback"},
	state.HolderArchiver: {"the archiver", "the failing archiver"},
	state.HolderPause:    {"a requested pause"},
	state.HolderDelay:    {"a configured delay"},
}

// holderText is a clause that says who holds what. It has names only if identify is true.
func holderText(h *state.Holder, identify bool) string {
	who := holderNames[h.Kind][0]
	if h.Stalled {
		who = holderNames[h.Kind][1]
	}

	var names []string
	if h.Session.ID != 0 {
		names = append(names, fmt.Sprint("ID ", h.Session.ID))
	}

	for _, name := range [][2]string{{"", h.Name}, {"user ", h.Session.User}, {"application ", h.Session.Application}} {
		if name[1] != "" {
			names = append(names, fmt.Sprintf("%s%q", name[0], name[1]))
		}
	}
	if identify && names != nil {
		who += " (" + strings.Join(names, ", ") + ")"
	}

	return who + " " + map[state.Held]string{
		state.HeldSnapshot:    "holds the oldest snapshot",
		state.HeldReplay:      "holds back replay",
		state.HeldLog:         "retains " + units.Bytes(h.Amount) + " of WAL",
		state.HeldConnections: fmt.Sprintf("holds %d connections", h.Amount),
		state.HeldMemory:      "holds " + units.Bytes(h.Amount) + " in buffers",
	}[h.Of]
}

// suppliesChecked lists the use of everything that was measured.
func suppliesChecked(r supply.Report) []string {
	var all []string
	for _, row := range r.Rows {
		all = append(all, supplyText(row))
	}
	if all == nil {
		return nil
	}
	return []string{"capacity: " + strings.Join(all, ", ")}
}

// suppliesNotMeasured lists the rest, with the reasons.
func suppliesNotMeasured(e state.Engine, r supply.Report) (lines []string) {
	var kernel, server []string
	for _, kind := range r.Missing {
		if kind < state.SupplyConnections {
			kernel = append(kernel, supplyWords[kind].name)
		} else {
			server = append(server, supplyWords[kind].name)
		}
	}
	if kernel != nil {
		lines = append(lines, strings.Join(kernel, ", ")+": not read for this instance")
	}

	if server != nil {
		lines = append(lines, strings.Join(server, ", ")+": not reported to an active probe")
	}
	return append(lines, cmp.Or(unreadSupplies[supply.Family(e)], "the server's own limits")+": not read by Mooring")
}
