package rules

import (
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

const (
	// maxPreparedAge is far more than a coordinator needs between the two phases.
	maxPreparedAge = 10 * time.Second
	// maxCopiedSlotBytes applies on a standby, where operators keep inactive copies of the primary's slots and advance them.
	maxCopiedSlotBytes = 1 << 30
)

// postgresLiteral has the same value with and without standard_conforming_strings.
func postgresLiteral(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.Contains(text, `\`) {
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}

func replicationSlots(in *Input, r *result) {
	r.describe("reconnect its standby or subscriber, or drop the slot; without it, that client must be copied again",
		"checked %s", units.Counted(len(in.Risks.Slots), "replication slot"))

	for _, slot := range in.Risks.Slots {
		if slot.Active || !mayBePrimary(in) && slot.RetainedBytes < maxCopiedSlotBytes {
			continue
		}
		// Dropping it cannot be undone, so the remedy is a decision.
		remedy := "if its client will not return, run SELECT pg_drop_replication_slot(" + postgresLiteral(slot.Name) + ")"
		r.add(slot.Name, inDatabase(remedy, slot.Database), "is an inactive slot, for which the server keeps %s of log",
			size(slot.RetainedBytes))
	}
}

func preparedTransactions(in *Input, r *result) {
	r.describe("ask its coordinator or the other participants for the outcome; a wrong choice breaks the transaction",
		"checked %s", units.Counted(len(in.Risks.Prepared), "prepared transaction"))

	for _, x := range in.Risks.Prepared {
		if x.Age < maxPreparedAge {
			continue
		}
		remedy := "find its XID with XA RECOVER, then end it with XA COMMIT or XA ROLLBACK"
		if in.Engine == state.PostgreSQL {
			remedy = inDatabase("<COMMIT or ROLLBACK> PREPARED "+postgresLiteral(x.ID)+";", x.Database)
		}
		r.add(dotted(x.Database, x.ID), remedy,
			"is a prepared transaction that has kept its locks for %s, and prevents the cleanup of old rows", period(x.Age))
	}
}
