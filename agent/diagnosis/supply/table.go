// Package supply has the table of what a server can run out of, and the rule that finds shortages in its history.
package supply

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Kind is the kind of the finding about a shortage.
const Kind = "resource-exhausted"

// Effects is a set of the symptoms that a shortage can cause.
type Effects uint8

// The effects.
const (
	StallsWrites Effects = 1 << iota
	RefusesLogins
	ReadsDisk
)

// entry says how a supply runs out. A zero disables a threshold.
type entry struct {
	kind    state.SupplyKind
	subject string
	// of lists the families that have the supply. It is empty if all servers do.
	of []state.Engine
	// full and low are the shares of the limit from which it is used up, and nearly so.
	full, low float64
	// fullBelow and lowBelow are remainders that are enough, whatever their share.
	fullBelow, lowBelow int64
	// fullWithin is set for a log that is only full if its writers would use the remainder in this time.
	fullWithin time.Duration
	// forecast is the share from which steady growth is a warning.
	forecast float64
	// stalled is the use from which a holder that makes no progress is a warning.
	stalled int64
	// misses is set for a cache, which is full by design. It is the added share of misses that matters.
	misses float64
	// slows is true if the server only slows down at the limit, and fatal if it may not survive a moment there.
	slows, fatal bool
	effects      Effects
	held         state.Held
	// proofs are the errors that have no other cause. codes are those that do.
	proofs, codes []string
}

const (
	mebibyte = 1 << 20
	gibibyte = 1 << 30
)

var (
	postgres = []state.Engine{state.PostgreSQL}
	noSpace  = []string{"53100", "58030", "3", "1004", "1005", "1021", "1026", "1030", "1114", "14031", "MISCONF"}
)

var table = []entry{
	// A server removes a log segment that it could not finish, so a full volume can have two of them free.
	{
		kind: state.SupplySpace, subject: "space", full: 0.97, fullBelow: 32 * mebibyte, low: 0.95, lowBelow: gibibyte,
		forecast: 0.5, fatal: true, effects: StallsWrites, held: state.HeldLog, codes: noSpace,
	},
	{
		kind: state.SupplyInodes, subject: "inodes", full: 0.99, fullBelow: 8, low: 0.95, forecast: 0.5, fatal: true,
		effects: StallsWrites, codes: noSpace,
	},
	// Servers keep files open up to just below their limit.
	{
		kind: state.SupplyDescriptors, subject: "descriptors", full: 0.9, fullBelow: 3, effects: RefusesLogins,
		codes: []string{"53000", "23", "24", "1016", "264"},
	},
	{
		kind: state.SupplyThreads, subject: "threads", full: 0.99, forecast: 0.8, effects: RefusesLogins,
		codes: []string{"1135"},
	},
	{kind: state.SupplyConntrack, subject: "conntrack", full: 0.98, low: 0.9, effects: RefusesLogins},
	{kind: state.SupplyListenQueue, subject: "listen-queue", slows: true, effects: RefusesLogins},
	// Pools are often sized to use nearly all connections.
	{
		kind: state.SupplyConnections, subject: "connections", full: 1, forecast: 0.8, effects: RefusesLogins,
		of:   []state.Engine{state.PostgreSQL, state.MySQL, state.TiDB, state.Redis, state.MongoDB},
		held: state.HeldConnections, codes: []string{"53300", "1040"},
	},
	{
		kind: state.SupplyPreparedStatements, subject: "prepared-statements", full: 1, low: 0.9, forecast: 0.5,
		of: []state.Engine{state.MySQL, state.TiDB}, proofs: []string{"1461"},
	},
	{
		kind: state.SupplyMemory, subject: "server-memory", full: 0.99, low: 0.9, forecast: 0.7,
		of:   []state.Engine{state.Redis, state.TiDB},
		held: state.HeldMemory, proofs: []string{"OOM", "8176"}, codes: []string{"EXECABORT"},
	},
	{
		kind: state.SupplyKeyCache, subject: "key-cache", of: []state.Engine{state.Redis}, misses: 0.2,
		held: state.HeldMemory,
	},
	{
		kind: state.SupplyPageCache, subject: "cache", misses: 0.01, slows: true, effects: ReadsDisk,
		of: []state.Engine{state.PostgreSQL, state.MySQL, state.MongoDB},
	},
	{
		kind: state.SupplyDirtyCache, subject: "dirty-cache", of: []state.Engine{state.MongoDB}, full: 0.95,
		slows: true, effects: StallsWrites,
	},
	// InnoDB starts to flush synchronously well before the end of its log. A quiet MariaDB leaves up to 7/8 in use.
	{
		kind: state.SupplyRedoLog, subject: "redo-log", of: []state.Engine{state.MySQL}, full: 0.75, slows: true,
		fullWithin: time.Minute, effects: StallsWrites,
	},
	{
		kind: state.SupplySlotLog, subject: "slot-log", of: postgres, full: 1, low: 0.8, forecast: 0.5,
		stalled: gibibyte, held: state.HeldLog,
	},
	{
		kind: state.SupplyUnarchivedLog, subject: "unarchived-log", of: postgres, stalled: 48 * mebibyte,
		held: state.HeldLog,
	},
	// Large installations start to freeze only at half of the IDs.
	{
		kind: state.SupplyTransactionIDs, subject: "transaction-ids", of: postgres, full: 0.999, low: 0.75,
		forecast: 0.6, held: state.HeldSnapshot, codes: []string{"54000"},
	},
	{
		kind: state.SupplyMultixactIDs, subject: "multixact-ids", of: postgres, full: 0.999, low: 0.75,
		forecast: 0.6, held: state.HeldSnapshot, codes: []string{"54000"},
	},
}

func entryOf(kind state.SupplyKind) *entry {
	return &table[slices.IndexFunc(table, func(e entry) bool { return e.kind == kind })]
}

var families = map[state.Wire]state.Engine{
	state.WirePostgreSQL: state.PostgreSQL, state.WireMySQL: state.MySQL,
	state.WireRedis: state.Redis, state.WireMongoDB: state.MongoDB,
}

// Family returns the engine whose limits and settings e has, or "" if they are unknown.
func Family(e state.Engine) state.Engine {
	switch {
	case e == state.TiDB:
		return e
	case e.Description().Inspected:
		return families[e.Wire()]
	}
	return ""
}

// reaches reports whether a reading is at a share of its limit, with less than a remainder left.
func reaches(s state.Supply, share float64, remainder int64) bool {
	return share > 0 && s.Limit > 0 && float64(s.Used) >= share*float64(s.Limit) &&
		(remainder == 0 || s.Limit-s.Used < remainder)
}
